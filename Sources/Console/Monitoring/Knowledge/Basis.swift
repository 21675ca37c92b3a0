/// How a fact is known. A sentence must not claim more than this.
package struct Basis: Hashable, Sendable {
    package enum Source: Hashable, Sendable {
        /// This console runs the node, or has injected the fault.
        case owner
        /// A call from this machine.
        case probe
        /// The reports that our own nodes push.
        case stream
        /// The other members' metrics or responses.
        case peers
        case log
    }

    package var source: Source
    /// False: the source states the fact itself.
    package var isInferred: Bool
    /// False: the fact may have held for any time before it was first observed.
    package var isBeginningSeen: Bool

    package init(_ source: Source, isInferred: Bool = false, isBeginningSeen: Bool) {
        self.source = source
        self.isInferred = isInferred
        self.isBeginningSeen = isBeginningSeen
    }
}
