/// A limit at which a member answers "too many requests". Clients see only that text, so the node logs the cause.
package enum ReplicaLimit: String, Sendable {
    case pendingWrites = "too many writes wait for their commit"
    case unproposedWrites = "too many writes wait for a leader"
    case uncommittedEntries = "too many bytes of the log are not committed or not applied"
    case unwrittenChanges = "the store's disk is too far behind"
    case jobs = "too many long requests wait"
    case leaseKeyLists = "too many requests for the keys of a lease wait"
    case watchRequests = "too many watch requests wait"
    case membershipChanges = "too many changes of the membership wait"
    case alarms = "too many alarms are raised"
}

extension ReplicaEffects {
    mutating func report(_ limit: ReplicaLimit) {
        if !reachedLimits.contains(limit) { reachedLimits.append(limit) }
    }

    mutating func refuse(_ token: RequestToken, at limit: ReplicaLimit) {
        report(limit)
        answers.append((token, .failed(.requestTooManyRequests)))
    }
}
