import Algorithms
import QuarterdeckMemberLogs
import QuarterdeckModel

/// The next step for a member that does not work.
package enum Repair: Hashable, Sendable {
    case resume
    /// It is shutting down.
    case wait
    /// It was added, and has not joined.
    case join
    /// No process has its address, and nothing shows that a start would fail.
    case start
    /// Its fatal line names an obstacle that is not in its data.
    case fixError, freeDisk, raiseMemory, changeAddress
    /// It ends soon after its start, without an error of its own.
    case findKiller
    /// Its data cannot be used again.
    case replace(FatalLine.Cause)
    /// It runs without the others.
    case reconnect
    /// Neither its peers nor this console reach it.
    case findMachine
    /// It may run.
    case inspect
}

extension MemberVerdict {
    /// The only rule that chooses a repair. nil: the member responds, and is not cut off.
    package var repair: Repair? {
        switch state {
        case .paused: return .resume
        case .stopping: return .wait
        case .blocked: return .inspect
        case .starting: return hasJoined ? nil : .join
        case .cutOff: return .reconnect
        case .noLeader: return isReached ? nil : .reconnect
        case .down, .hung, .unknown: break
        default: return nil
        }
        if let fatalLine {
            switch fatalLine.cause {
            case .dataLost, .dataDamaged, .removed: return fatalLine.cause.map(Repair.replace)
            case .diskFull: return .freeDisk
            case .outOfMemory: return .raiseMemory
            case .addressGone: return .changeAddress
            case .panic where starts > 0: return .replace(.panic)
            case nil, .panic: return .fixError
            case .killed: break
            }
        }
        guard state == .down, !isHeardByPeers else { return .inspect }
        if starts >= 2 || trouble?.shortRun != nil { return .findKiller }
        return basis.isInferred ? .findMachine : .start
    }

    package var canBeStarted: Bool { repair == .start }
    /// Its log shows that a start alone fails.
    package var needsRepair: Bool {
        fatalLine != nil && fatalLine?.cause != .killed || repair == .findKiller && starts >= 2
    }
    var hasLostData: Bool { if case .replace = repair { true } else { false } }

    /// `cp1 logged: "...".` nil: it has no fatal line.
    package var quote: String? {
        fatalLine.map { line in
            let writer = line.isSupervisors ? "The supervisor of \(name)" : name
            return "\(writer) logged: \"\(line.text.trimmingSuffix { $0 == "." })\"."
        }
    }
}
