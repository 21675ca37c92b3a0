import QuarterdeckModel

extension ClientSurroundings {
    package init(_ verdict: ClusterVerdict, faults: [ActiveFault]) {
        self.init()
        self.faults = faults
        for member in verdict.members {
            names[member.id] = member.name
            starts[member.id] = member.since
            failures[member.id] =
                switch member.state {
                case .down: "is down"
                case .cutOff: "is isolated"
                case .paused: "is paused"
                case .hung: "hangs"
                case .unknown: "does not answer"
                default: nil
                }
        }
    }
}
