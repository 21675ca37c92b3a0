/// A file of a backup that cannot be used, and why.
package struct BrokenFile: Error, CustomStringConvertible {
    package enum Cause: Hashable, Sendable {
        /// Its end is missing: whoever wrote it was interrupted.
        case cutOff
        case damaged
        /// It is encrypted, with another key or without one here.
        case otherKey
        /// It has what another name promises.
        case otherFile
        case laterForm
        /// It was there when the names were read. Its content may be in another one now.
        case gone
    }
    package var cause: Cause
    package var file: String
    private var what: String

    package var description: String { file + " " + what }

    /// - Parameter what: behind the file's name.
    init(_ cause: Cause, _ file: String, _ what: String) {
        self.cause = cause
        self.file = file
        self.what = what
    }
}

extension BrokenFile {
    /// A backup without a key would follow this encrypted one.
    static func lacksKey(for full: BackupName) -> BrokenFile {
        BrokenFile(.otherKey, full.description, "is encrypted: continue with its --key-file, or begin in another place")
    }
}
