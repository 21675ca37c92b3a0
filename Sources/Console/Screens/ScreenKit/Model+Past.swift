import QuarterdeckModel

extension Model {
    /// A jump to an election begins this long before it.
    package static let leadTime: TimeSpan = .seconds(1)

    /// Shows a recorded moment in all views.
    package mutating func show(_ moment: Moment) {
        guard let replay else { return ask(.openPast(moment)) }
        let target = min(max(moment, replay.start), replay.end)
        replayTarget = target
        ask(.replay(.seek(target)))
    }

    /// Shows the time just before a mark. An incident plays from there on.
    package mutating func show(mark: Moment) {
        show(mark.earlier(by: Model.leadTime))
        if recorded?.folder != nil { ask(.replay(.play)) }
    }
}
