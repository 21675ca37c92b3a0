import QuarterdeckModel

/// The effect of an event on its key.
package enum ChangeKind: Int, CaseIterable, Sendable {
    case created, changed, unchanged, newLease, deleted, expired

    package init(_ event: ReceivedEvent) {
        if event.isDelete {
            self = event.hasLeaseEnded == true ? .expired : .deleted
        } else if event.traits?.contains(where: ReceivedEvent.isField) == true {
            self = .changed
        } else if let previous = event.change.previous {
            self =
                previous.value != event.kv.value ? .changed : previous.lease == event.kv.lease ? .unchanged : .newLease
        } else {
            self = event.kv.version == 1 ? .created : .changed
        }
    }
}
