/// Parts of a path. None of them asks the file system.
extension String {
    private var withoutLastSlashes: Substring {
        var bytes = Substring(self).utf8
        while bytes.count > 1, bytes.last == UInt8(ascii: "/") { bytes.removeLast() }
        return Substring(bytes)
    }

    /// `b.txt` of `/a/b.txt` and of `/a/b.txt/`.
    package var fileName: String {
        let path = withoutLastSlashes
        guard path != "/", let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return String(path) }
        return String(Substring(path.utf8[slash...].dropFirst()))
    }

    /// `/a` of `/a/b.txt`, and `/` of `/a`. Empty for a name without a folder.
    package var parentFolder: String {
        let path = withoutLastSlashes
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "" }
        return String(String(Substring(path.utf8[...slash])).withoutLastSlashes)
    }

    /// `.txt` of `/a/b.txt`. Empty for `b` and `.b`.
    package var fileEnding: String {
        let name = fileName
        return name.dropFirst().lastIndex(of: ".").map { String(name[$0...]) } ?? ""
    }

    /// The path of `name` in this folder.
    package func joined(path name: String) -> String { isEmpty || hasSuffix("/") ? self + name : self + "/" + name }
}

/// `$TMPDIR`, or else `/tmp`.
package func temporaryFolder() -> String {
    guard let folder = getenv("TMPDIR").map({ String(cString: $0) }), !folder.isEmpty else { return "/tmp" }
    return folder.joined(path: "name").parentFolder
}

extension Error {
    /// The cause of a failed call of `FileManager` or `Data`, in the system's words: `permission denied`. Other errors describe themselves.
    package var fileReason: String {
        guard let posix = (self as? CocoaError)?.underlying as? POSIXError ?? self as? POSIXError else { return "\(self)" }
        return String(cString: strerror(posix.code.rawValue)).lowercased()
    }
}
