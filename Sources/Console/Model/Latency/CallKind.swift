package enum CallKind: String, CaseIterable, Codable, Sendable {
    case put, get, txn, del, lease, other

    package var plural: String {
        switch self {
        case .put: "puts"
        case .get: "gets"
        case .txn: "transactions"
        case .del: "deletions"
        case .lease: "lease calls"
        case .other: "other calls"
        }
    }
}
