import QuarterdeckModel
import QuarterdeckPlatform
import Server

/// The file beside a full backup: it says that the backup is whole, what the cluster had at its revision, and how the last proof went.
package struct BackupNote: Hashable, Codable, Sendable {
    package typealias KeyHash = ClusterFingerprint.KeyHash

    package struct Proof: Hashable, Codable, Sendable {
        package var result: BackupState.Proof
        package var at: Date
        package var reason: String?
    }

    package static let currentVersion = 1
    package var version = BackupNote.currentVersion
    /// The name that the cluster had where it was backed up.
    package var cluster: String
    package var server: String?
    package var takenAt: Date
    package var revision: Int64
    /// Of the file on the target.
    package var storedBytes: Int64
    package var sha256: String
    /// Of the snapshot in it.
    package var snapshotBytes: Int64
    /// nil: nobody answered; `proof` says why.
    package var keyHash: KeyHash?
    package var proof: Proof?
    /// The same for this backup with deltas up to a revision.
    package var deltasHash: KeyHash?
    package var deltasProof: Proof?
    /// The addresses of the cluster. nil: an earlier version has written the note.
    package var addresses: [String]?
    /// The machine that `localhost` means in them. nil, as the next two: a version before 2.0 has written the note.
    package var machine: String?
    package var accounts: AccountsVersion?
    /// True: only a change of the accounts has caused this backup, so `--keep-full` does not count it.
    package var isExtra: Bool?

    private static let limitBytes = 1 << 20

    package static func read(_ name: BackupName, from target: any BackupTarget, _ stop: StopSign) throws -> BackupNote {
        let bytes = try target.get(name.note, limit: limitBytes, stop)
        struct Version: Decodable { var version: Int }
        let decoder = JSONDecoder()
        decoder.dateDecodingStrategy = .iso8601
        do {
            let version = try decoder.decode(Version.self, from: Data(bytes)).version
            guard version <= currentVersion else { throw BrokenFile(.laterForm, "\(name.note)", "was written by a later version (form \(version)): use that one") }
            return try decoder.decode(BackupNote.self, from: Data(bytes))
        } catch let failure as BrokenFile { throw failure } catch { throw BrokenFile(.damaged, "\(name.note)", "is damaged: it is not the note of a backup") }
    }

    func write(_ name: BackupName, to target: any BackupTarget, _ stop: StopSign) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        encoder.dateEncodingStrategy = .iso8601
        try target.put(name.note, [UInt8](encoder.encode(self)) + [10], stop)
    }
}
