import CQuarterdeckIncluded
import QuarterdeckPlatform

/// The themes or the scenarios: YAML files that came along, that people add to, and that are compiled in. A name counts once.
package struct SharedFiles: Sendable {
    package struct Folder: Hashable, Sendable {
        package var path: String
        /// Where everything is for this program. Elsewhere, as in the folder that one stands in, files of another project may lie.
        package var isOurs: Bool

        package init(_ path: String, isOurs: Bool) {
            self.path = path
            self.isOurs = isOurs
        }
    }

    package struct File: Sendable {
        package var text: String
        /// For messages.
        package var place: String
    }

    /// Searched in this order; the first file of a name wins. What is compiled in comes last.
    package var folders: [Folder]
    private let included: [String: String]
    /// Whether a text is meant for this program, also if it has mistakes.
    private let isMeantForUs: @Sendable (_ text: String) -> Bool

    package init(folders: [Folder], included: [String: String] = [:], isMeantForUs: @escaping @Sendable (String) -> Bool = { _ in true }) {
        self.folders = folders
        self.included = included
        self.isMeantForUs = isMeantForUs
    }

    /// - Parameter kind: the name of their folders.
    package init(_ kind: String, executable: String? = OwnExecutable.path, isMeantForUs: @escaping @Sendable (String) -> Bool) {
        self.init(folders: SharedFiles.folders(kind, executable: executable), included: SharedFiles.included(kind), isMeantForUs: isMeantForUs)
    }

    /// Each name once, in order.
    package func names() -> [String] {
        var found = Set(included.keys)
        for folder in folders {
            let names = ((try? FileManager.default.contentsOfDirectory(atPath: folder.path)) ?? []).filter { $0.hasSuffix(".yaml") && !$0.hasPrefix(".") }
            // Each file of such a folder has to be read.
            guard folder.isOurs || names.count <= SharedFiles.mostStrangers else { continue }
            for name in names.map({ String($0.dropLast(5)) }) where !found.contains(name) && (folder.isOurs || isOurs(folder.path + "/" + name + ".yaml")) {
                found.insert(name)
            }
        }
        return found.sorted()
    }

    /// nil: there is none.
    /// - Throws: why it cannot be read, with the file's path.
    package func file(named name: String) throws(Failure) -> File? {
        guard !name.contains("/") else { return nil }
        for folder in folders {
            let path = folder.path + "/" + name + ".yaml"
            guard folder.isOurs || isOurs(path) else { continue }
            let place = Paths.abbreviated(path)
            do {
                if let text = try TextFile.read(path) { return File(text: text, place: place) }
            } catch { throw Failure(place: place, fault: error) }
        }
        return included[name].map { File(text: $0, place: name + ".yaml") }
    }

    package struct Failure: Error {
        package var place: String
        package var fault: TextFile.Fault
    }

    /// A folder with more files than this is somebody else's.
    private static let mostStrangers = 200

    private func isOurs(_ path: String) -> Bool { TextFile.draft(path).map(isMeantForUs) ?? false }

    // MARK: Places

    private static func folders(_ kind: String, executable: String?) -> [Folder] {
        var folders = [Folder(Paths.configuration() + "/" + kind, isOurs: true), Folder(kind, isOurs: false)]
        // Installed (bin/quarterdeck beside share/quarterdeck), or run from a build directory below the checkout.
        var place = executable ?? ""
        for _ in 0..<5 where place.count > 1 {
            let isBuildDirectory = place.fileName.hasPrefix(".build")
            place = place.parentFolder
            folders.append(Folder(place.joined(path: "share/quarterdeck/" + kind), isOurs: true))
            folders.append(Folder(place.joined(path: kind), isOurs: isBuildDirectory))
        }
        return folders
    }

    /// What is compiled in, by name.
    static func included(_ kind: String) -> [String: String] {
        var files: [String: String] = [:]
        var file = qd_included_files()!
        while let path = file.pointee.path {
            let parts = String(cString: path).split(separator: "/")
            if parts[0] == kind { files[String(parts[1].dropLast(5))] = String(cString: file.pointee.text) }
            file += 1
        }
        return files
    }
}
