import ArgumentParser

/// How our nodes fail over in a playground.
enum FailoverFlag: EnumerableFlag {
    case failLikeEtcd, fastFailover

    static func help(for value: FailoverFlag) -> ArgumentHelp? {
        switch value {
        case .failLikeEtcd: "Fail over as slowly as etcd, and with its errors."
        case .fastFailover: "Fail over as `serve` does: at once after a kill, and without errors for clients."
        }
    }
}
