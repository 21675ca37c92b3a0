/// A part of a project's settings that a playground leaves out.
struct Omission: Hashable, Sendable {
    static let ownReason: String = "it has its own"
    static let unknownReason: String = "not a setting of etcd"

    /// As the user wrote it.
    let label: String
    let reason: String

    init(_ label: String, _ reason: String) {
        self.label = label
        self.reason = reason
    }
}
