import Base
import Raft

/// The figures of a member's consensus that a console draws. It is cheap enough for every turn.
package struct ConsensusOutline: Equatable {
    package var role: Role
    package var hardState: HardState
    package var leader: MemberID
    package var last: LogPosition
    package var commit: LogIndex
    package var durable: LogIndex
    /// nil where no timer runs.
    package var electionDeadline: Instant?
    package var electionSpan: TimeSpan
    /// The writes whose callers wait on this member.
    package var awaitedCount: Int
}

// The end of the log, for a console that draws it. Nothing here changes the member.
extension Replica {
    package var outline: ConsensusOutline {
        let timer = raft.electionTimer
        return ConsensusOutline(
            role: raft.role, hardState: HardState(term: raft.term, vote: raft.vote), leader: raft.leader,
            last: raft.lastPosition, commit: raft.commit, durable: raft.durableIndex, electionDeadline: timer?.deadline,
            electionSpan: timer?.length ?? .zero, awaitedCount: proposals.numberOfToken.count)
    }

    /// Grows with each change of the users, the roles and the switch of authentication.
    package var rightsVersion: UInt64 { ReplicaStatus.rightsVersion(auth.revision, isEnabled: auth.isEnabled) }

    package func termStarts(limit: Int) -> [LogPosition] { raft.termStarts(limit: limit) }
    package func hasLost(_ position: LogPosition) -> Bool { raft.hasLost(position) }
    package func entry(at index: LogIndex) -> Entry? { raft.entry(at: index) }

    /// Whether a caller waits on this member for the result of the entry.
    package func isAwaited(_ entry: Entry) -> Bool {
        guard let header = entry.commandHeader, header.proposer == id else { return false }
        return proposals.pending[header.number]?.token != nil
    }
}

extension ReplicaStatus {
    /// As `Replica.rightsVersion`.
    package var rightsVersion: UInt64 { Self.rightsVersion(authRevision, isEnabled: isAuthEnabled) }

    package static func isAuthEnabled(inRightsVersion version: UInt64) -> Bool { version & 1 == 1 }

    package static func rightsVersion(_ revision: UInt64, isEnabled: Bool) -> UInt64 {
        revision << 1 | (isEnabled ? 1 : 0)
    }
}

extension Entry {
    /// The envelope of a command. `proposer` is `.none` for the cluster's own commands. nil for other entries.
    package var commandOutline: (kind: Command.Kind, proposer: MemberID, bodyStart: Int)? {
        commandHeader.map { ($0.kind, $0.origin == .member ? .none : $0.proposer, $0.size) }
    }
}
