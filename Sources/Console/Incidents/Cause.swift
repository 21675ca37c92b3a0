import QuarterdeckModel
import QuarterdeckMonitoring

/// Programs read these names in `report --json`.
enum Cause: String, Encodable {
    case corruption, quota, transfer, compaction, overload, clock, defragmentation, snapshots, unknown
    case processEnded = "process-ended", plannedRestart = "planned-restart", diskFull = "disk-full"
    case slowDisk = "slow-disk", memberSilent = "member-silent", linkCut = "link-cut", slowNetwork = "slow-network"
    case largeRanges = "large-ranges", largeValues = "large-values"
    case leaseStorm = "lease-storm", watchFlood = "watch-flood"
}

extension Cause {
    /// The name of an election's cause. nil: its record shows only how the leader was lost, so a recorder's
    /// measurements may show why. That includes a logged slow fsync, which a process that was held up logs too.
    init?(of election: Election) {
        switch election.cause {
        case .logged(_, .fatal), .logged(_, .removed): self = .processEnded
        // A port also closes in a shutdown with a hand-over.
        case .died where election.record.isHandOver == false: self = .processEnded
        case .majorityLost where [.restart, .ended].contains(election.record.quote?.kind): self = .processEnded
        case .stopped: self = .plannedRestart
        case .transfer: self = .transfer
        default: return nil
        }
    }
}

/// A cause on a member. `report --json` has these fields.
struct Attribution: Hashable, Encodable {
    var cause: Cause
    /// nil: the cluster as a whole, or not known.
    var member: String?

    init(_ cause: Cause, _ member: String? = nil) {
        self.cause = cause
        self.member = member
    }

    /// As one of several candidates.
    var phrase: String {
        let name = member ?? "a member"
        return switch cause {
        case .slowDisk: "a slow disk on \(name)"
        case .overload: "too little processor time for \(name)"
        case .memberSilent: "a pause of \(member ?? "all members")"
        case .linkCut: "a cut in the links \(member.map { "of \($0)" } ?? "between the members")"
        case .slowNetwork: "a slow network"
        case .transfer: "a hand-over of the leadership"
        case .largeRanges: "large ranges"
        case .largeValues: "large values"
        case .leaseStorm: "many leases that ended together"
        case .watchFlood: "a flood of watch events"
        case .compaction: "a compaction"
        case .plannedRestart: "a planned restart"
        default: cause.rawValue.replacing("-", with: " ")
        }
    }
}

/// The causes that the recording cannot distinguish. `report --json` has these fields.
struct OpenQuestion: Hashable, Encodable {
    /// The most likely one first.
    var candidates: [Attribution]
    /// The one measurement that would decide, as a noun phrase.
    var measurement: String

    var sentences: String {
        "The facts allow \(Format.list(candidates.map(\.phrase), "or")), among other causes. "
            + "This would help to decide: \(measurement)."
    }
}

/// Something that happened, and may explain harm.
struct Suspect {
    /// The harm that it can explain on other members than its own.
    enum Reach {
        case ownMember
        /// Calls through any member, until another member leads.
        case untilElection
        /// Calls through any member, elections, and members that seem silent or cut off.
        case cluster
    }

    var attribution: Attribution
    var span: TimeRange
    var reach = Reach.ownMember
    /// A sentence without its full stop. An election that it explains is added to it.
    var fact: String
    /// Whole sentences.
    var details: [String] = []
    var evidence: [Finding] = []
    var advice: [String] = []
    /// Set if its rivals are not excluded.
    var question: OpenQuestion?
    /// Whether a measurement shows that it did harm. Otherwise it only coincides with harm, and must explain more.
    var isProven = true
    /// The most significant oddity of its time that it does not explain.
    var openFact: String?
    /// The members of one statement, if there are several.
    var companions: [String] = []

    init(_ cause: Cause, _ member: String?, during span: TimeRange, _ fact: String) {
        attribution = Attribution(cause, member)
        self.span = span
        self.fact = fact
    }

    var members: [String] { (attribution.member.map { [$0] } ?? []) + companions }
}
