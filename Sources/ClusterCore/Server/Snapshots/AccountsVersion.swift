import QuarterdeckAuth
import QuarterdeckBoltFile
import Replica
import Store

/// One state of a cluster's users, roles and switch for authentication. Within one history it rises with each change.
package struct AccountsVersion: RawRepresentable, Hashable, Comparable, Codable, Sendable {
    /// The cluster does not report its version. No state has this one.
    package static let unknown = AccountsVersion(rawValue: 1)

    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    /// - Parameter revision: as AuthStatus has it. It stays when authentication is turned on.
    package init(revision: UInt64, isEnabled: Bool) {
        rawValue = ReplicaStatus.rightsVersion(max(1, revision), isEnabled: isEnabled)
    }

    /// Reads only the pages of the file that have the version.
    package init(ofSnapshot path: String) throws {
        let walk = try BoltWalk(BoltReader(SnapshotFile(path: path)))
        var loader = AuthStore.Loader()
        for bucket in walk.buckets where Table(bucket: bucket.name) == .auth {
            var cursor = walk.cursor(bucket)
            while try cursor.advance() {
                try cursor.withEntry { key, value in Result { try loader.take(.settings, key: key, value: value) } }
                    .get()
            }
        }
        let accounts: AuthStore = loader.finish()
        self.init(revision: accounts.revision, isEnabled: accounts.isEnabled)
    }

    package var isEnabled: Bool { self != .unknown && ReplicaStatus.isAuthEnabled(inRightsVersion: rawValue) }

    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}
