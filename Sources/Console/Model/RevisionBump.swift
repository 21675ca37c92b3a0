/// How a restore raises the revision, and marks all earlier ones as compacted.
///
/// Clients have seen revisions that the snapshot lacks. If the restored cluster used those again, their watches would
/// miss writes without an error.
package enum RevisionBump {
    /// A week of 1,600 writes a second. It is a constant, so that each member can be restored by itself.
    package static let standard: UInt64 = 1_000_000_000

    /// The flags of `snapshot restore`, for etcd's tools and for ours.
    package static func flags(_ amount: UInt64 = standard) -> [String] {
        ["--bump-revision", "\(amount)"] + (amount > 0 ? ["--mark-compacted"] : [])
    }

    /// The first patch release of etcd's tools that has these flags. nil: this release has them.
    package static func neededRelease(inPlaceOf release: Release) -> Release? {
        [Release("3.4.27"), Release("3.5.10")].first { $0.minor == release.minor && release < $0 }
    }
}
