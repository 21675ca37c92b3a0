import Base
import QuarterdeckModel

/// Decides whether a member's disk was slow.
///
/// A process that waits for the processor measures long fsyncs too. So a long fsync points at the disk only if
/// something excludes the process: every fsync is slow, or the process has responded to probes at the same time.
package struct DiskRule: Sendable {
    /// The duration of a member's fsyncs, or of its backend commits.
    package enum Delay: Sendable {
        /// Every fsync takes this long. A lack of processor time would delay only some.
        case steady(TimeSpan)
        /// Several fsyncs took this long, and others were quick.
        case repeated(TimeSpan)
        /// An isolated wait.
        case stall(TimeSpan)
    }

    package enum Verdict: Hashable, Sendable {
        /// The delay is short, or a stall of the whole process accounts for it.
        case notSlow
        /// `isStarved`: the process was seen to wait. Otherwise there is too little evidence to exclude it.
        case diskOrProcessor(isStarved: Bool)
        case disk
    }

    /// The levels of etcd's alert rules (contrib/mixin) for the 99th percentile.
    package static let stall = TimeSpan.milliseconds(500)
    static let criticalStall = TimeSpan.seconds(1)
    /// A write waits for the fsync that is under way, and then for its own.
    package static let defaultLevel = TimeSpan.milliseconds(50)

    /// Steady and repeated fsyncs are slow above this level.
    private let level: TimeSpan
    /// Probes can exclude the process for a stall of at least this length. A shorter one may be any hiccup.
    private let conclusiveStall: TimeSpan

    package init(level: TimeSpan = defaultLevel, conclusiveStall: TimeSpan = .seconds(1)) {
        self.level = level
        self.conclusiveStall = conclusiveStall
    }

    package func verdict(on delay: Delay, _ process: ProcessEvidence = ProcessEvidence()) -> Verdict {
        switch delay {
        case .steady(let time):
            guard time > level, !process.wasStalled(for: time) else { return .notSlow }
            return process.mayBeStarved(delay: time, isSteady: true) ? .diskOrProcessor(isStarved: true) : .disk
        case .repeated(let time):
            return time > level ? verdict(on: time, process, isConclusive: true) : .notSlow
        case .stall(let time):
            return time >= Self.stall ? verdict(on: time, process, isConclusive: time >= conclusiveStall) : .notSlow
        }
    }

    private func verdict(on time: TimeSpan, _ process: ProcessEvidence, isConclusive: Bool) -> Verdict {
        if process.wasStalled(for: time) { return .notSlow }
        if process.mayBeStarved(delay: time, isSteady: false) { return .diskOrProcessor(isStarved: true) }
        return process.isProbed && isConclusive ? .disk : .diskOrProcessor(isStarved: false)
    }
}

/// The evidence about a member's process during a delay, from probes that need neither its disk nor its peers.
package struct ProcessEvidence: Sendable {
    /// The process was probed all the time, and did not wait.
    package static let responsive = ProcessEvidence(isProbed: true)

    /// There were enough probes to have met a wait.
    let isProbed: Bool
    /// The wait of each probe.
    private let waits: [TimeSpan]
    /// Other signs show that it lacked processor time.
    private let isStrained: Bool
    /// The longest confirmed stall of the whole process.
    private let stall: TimeSpan?

    package init(isProbed: Bool = false, waits: [TimeSpan] = [], isStrained: Bool = false, stall: TimeSpan? = nil) {
        self.isProbed = isProbed
        self.waits = waits
        self.isStrained = isStrained
        self.stall = stall
    }

    /// Whether the process waits long enough to explain a delay.
    /// - Parameter isSteady: all operations have that delay. A starved process would then delay most probes too.
    func mayBeStarved(delay: TimeSpan, isSteady: Bool) -> Bool {
        if isStrained { return true }
        return isSteady ? 3 * waits.count { $0 * 3 >= delay } > waits.count : waits.contains { $0 * 5 >= delay }
    }

    /// A probe meets only a part of a stall.
    fileprivate func wasStalled(for delay: TimeSpan) -> Bool { stall.map { $0 >= delay * 2 / 5 } ?? false }
}
