import QuarterdeckModel
import QuarterdeckWidgets

extension ClusterReader {
    /// Why the sample shop cannot be started or stopped. nil: it can.
    package var shopObstacle: Obstacle? {
        if let readOnlyObstacle { return readOnlyObstacle }
        guard cluster.kind == .playground, cluster.isGuest != true else {
            return "the shop runs only on nodes that this console started"
        }
        return world.lesson == nil ? nil : "a lesson or scenario is open"
    }

    /// The line with which an empty view offers the shop. nil: it runs, or cannot run.
    package var shopOffer: [Span]? {
        guard shopObstacle == nil, !world.isShopOpen else { return nil }
        return [Span("Z", .key, .bold), Span(" starts a sample shop", .dim)]
    }

    /// The setting that the shop's checkout watches.
    package var shopRateKey: String { "/shop/config/prod/checkout/rate" }

    package var shopBugTip: Sentence.Line? {
        guard world.isShopOpen, shopObstacle == nil, faults.isEmpty, timeMode == .normal else { return nil }
        let texts = [
            "The shop's mailer has a classic bug. To reveal it, type  :cut client mailer for 8s",
            "mailer has a classic bug. To reveal it, type  :cut client mailer for 8s", "Try :cut client mailer for 8s",
        ]
        return Sentence.Line(tone: .neutral, texts: texts)
    }
}
