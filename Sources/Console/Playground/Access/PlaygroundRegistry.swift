import QuarterdeckPlatform

/// The running playgrounds of this user. Each has a file in a temporary directory that only the user can read, and
/// that ends with its process.
package enum PlaygroundRegistry {
    private static let fileName = "playground.json"

    /// - Parameter folder: a `TemporaryDirectory` of this process. nil: a new one.
    /// - Parameter access: gets the folder with the links of `CtlProgram`.
    /// - Returns: the path to remove at the playground's end.
    package static func register(_ access: inout PlaygroundAccess, in folder: String?) throws -> String {
        let place = try folder ?? TemporaryDirectory.makeUntilExit()
        access.toolFolder = CtlProgram.makeLinks(in: place)
        let path = place.joined(path: fileName)
        // A reader must not see half of it.
        try AtomicFile.write(JSONEncoder().encode(access), to: path)
        return folder == nil ? place : path
    }

    /// - Parameter entry: the result of `register`.
    package static func update(_ entry: String, with access: PlaygroundAccess) throws {
        let path = entry.fileName == fileName ? entry : entry.joined(path: fileName)
        let old: PlaygroundAccess? = playground(in: path.parentFolder)
        var access = access
        access.formerEndpoints = ((old?.formerEndpoints ?? []) + (old?.endpoints ?? [])).filter {
            !access.endpoints.contains($0)
        }
        try AtomicFile.write(JSONEncoder().encode(access), to: path)
    }

    package static func running() -> [PlaygroundAccess] {
        TemporaryDirectory.inUse().compactMap(playground(in:))
            .sorted { $0.endpoints.lexicographicallyPrecedes($1.endpoints) }
    }

    static func playground(in folder: String) -> PlaygroundAccess? {
        let data = FileManager.default.contents(atPath: folder.joined(path: fileName))
        return data.flatMap { try? JSONDecoder().decode(PlaygroundAccess.self, from: $0) }
    }

    /// The playground that has all of these endpoints.
    package static func playground(at endpoints: [String]) -> PlaygroundAccess? {
        func place(_ endpoint: String) -> Substring {
            endpoint.withoutScheme.replacing("localhost:", with: "127.0.0.1:").prefix { $0 != "/" }
        }
        let wanted = Set(endpoints.map(place))
        guard !wanted.isEmpty, wanted.allSatisfy({ $0.hasPrefix("127.0.0.1:") }) else { return nil }
        return running().first { wanted.isSubset(of: $0.endpoints.map(place)) }
    }
}
