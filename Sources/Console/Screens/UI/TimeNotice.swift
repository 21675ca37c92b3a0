import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit

extension Model {
    /// The top line's notice of the present pace, from the longest text to the shortest. Empty at normal speed.
    var timeNotices: [String] {
        if let played = console.electionReplay {
            return [played.slowdown(in: elections.time).map { "REPLAY 1/\(Format.count($0))" } ?? "REPLAY ‖", "REPLAY"]
        }
        let clocks = "your own programs run in real time"
        let way = [.overview, .elections, .chaos].contains(screen) ? "" : " · 1, then S, ends it"
        switch elections.time.now.mode {
        case .slow:
            let pace = "1/\(elections.time.now.slowdown)"
            let long = "SLOW MOTION \(pace): \(clocks)"
            return [long + way, long, "SLOW MOTION \(pace)", "SLOW \(pace)", "SLOW"]
        case .held, .stepping: return ["TIME HELD: \(clocks)\(way)", "TIME HELD: \(clocks)", "TIME HELD", "HELD"]
        case .normal: return []
        }
    }
}
