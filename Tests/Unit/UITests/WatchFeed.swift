import Base

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckValues
@testable import QuarterdeckWidgets

/// A console with an open watch, and a plain key space whose events reach it.
struct WatchFeed {
    var session: Session
    private var keys: [String: KeyValue] = [:]
    private var events: [ReceivedEvent] = []
    private(set) var revision: Revision = 100_000

    init(_ size: Size = Size(columns: 120, rows: 36)) { session = WatchTests.open(size) }

    init(playingIn session: Session) {
        self.session = session
        self.session.tell(.cluster(session.model.cluster))
        self.session.type("3")
    }

    var watch: WatchSession { session.model.watch.sessions[0] }

    /// The lines that stay listed when newer ones arrive, oldest first.
    var lastingLines: [StreamLine] {
        let watch = watch
        return watch.list.lines.compactMap { watch.log[$0] }.filter { line in
            !watch.recent.numbers.contains(line.number) || !line.changes.allSatisfy(\.isFolded)
        }
    }

    /// The events of `lastingLines`.
    var listed: [ReceivedEvent] {
        let watch = watch
        return lastingLines.flatMap { line in
            watch.listedChanges(of: line).map { line.changes[$0].event }
        }
    }

    /// The texts of the rows that count events, oldest first.
    var folds: [String] {
        let watch = watch
        return watch.list.lines.compactMap { watch.fold(in: .init(line: $0)) }.map { watch.texts(of: $0)[0] }
    }

    var busyNames: [String] {
        let watch = watch
        return watch.busy.panel.rows.compactMap { watch.families[$0] }.map { Format.text($0.name) }
    }

    /// Sets a key that existed before the watch.
    mutating func seed(_ key: String, _ value: String, lease: LeaseID = 0) {
        keys[key] = KeyValue(key: Array(key.utf8), value: Array(value.utf8), modRevision: 7, version: 1, lease: lease)
    }

    /// One revision. A value of nil deletes its key.
    @discardableResult
    mutating func write(_ changes: [(String, String?)], lease: LeaseID = 0, hasLeaseEnded: Bool? = nil) -> Revision {
        revision += 1
        for (key, value) in changes {
            let previous = keys[key]
            let kv = KeyValue(
                key: Array(key.utf8), value: Array((value ?? "").utf8), modRevision: revision,
                version: value == nil ? 0 : (previous?.version ?? 0) + 1, lease: lease)
            keys[key] = value == nil ? nil : kv
            let change = WatchEvent(kind: value == nil ? .delete : .put, kv: kv, previous: previous)
            var event = ReceivedEvent(change, at: session.model.now)
            event.compare()
            event.hasLeaseEnded = hasLeaseEnded
            events.append(event)
        }
        return revision
    }

    @discardableResult
    mutating func put(_ key: String, _ value: String?) -> Revision { write([(key, value)]) }

    /// Delivers the events, and lets time pass.
    mutating func deliver(wait milliseconds: Int64 = 300) {
        session.tell(.watch(WatchID(number: 1), .events(events)))
        events = []
        session.wait(milliseconds)
        finishFiltering()
    }

    mutating func filter(_ text: String) {
        session.type("/")
        session.press(.control("u"))
        session.act(.paste(text))
        session.type("\n")
        finishFiltering()
        session.wait(300)
    }

    private mutating func finishFiltering() {
        while !watch.unjudged.isEmpty { session.act(.tick) }
    }

    /// The row of the screen with this text, without the frame at its end.
    func row(_ text: String) -> String {
        let line: String = session.grid.lines.first { $0.contains(text) } ?? ""
        return String(line.reversed().drop(while: " │┃".contains).reversed())
    }

    var selectedRow: String { session.grid.lines.first { $0.hasPrefix("▸") } ?? "" }

    /// Patroni's members, a counter and a writer of orders, for some seconds.
    mutating func playCluster(seconds: Int, primary: Int = 1) {
        for _ in 0..<seconds {
            let second = Int(session.model.now.milliseconds / 1_000 % 10_000)
            for member in 1...3 {
                let (role, lag) = (member == primary ? "primary" : "replica", second * member % 97)
                let state = #"{"role":"\#(role)","xlog_location":\#(second * 4_096),"lag":\#(lag)}"#
                put("/service/pg/members/pg-\(member)", state)
            }
            for order in 0..<9 {
                put("/counters/orders", String(second * 9 + order))
                if order < 2 { put("/orders/\(second * 2 + order)", #"{"item":"tea"}"#) }
            }
            deliver(wait: 1_000)
        }
    }

    /// The recorded screen: a deployment, a lost node, a new primary, and two pins.
    mutating func playFailover() {
        let timeouts = ["cart", "search", "mail"].map { "/config/prod/\($0)/timeout_ms" }
        for key in timeouts { seed(key, "2500") }
        seed("/service/pg/leader", "pg-1", lease: 9)
        seed("/routes/900", #"{"uri":"/shop","plugins":{"limit":{"count":100,"window":60}},"status":1}"#)
        playCluster(seconds: 25)
        write(timeouts.map { ($0, "4000") })
        session.tell(.watch(WatchID(number: 1), .resuming(afterRevision: revision - 1, reason: "lost n3")))
        session.tell(
            .watch(WatchID(number: 1), .resumed(afterRevision: revision - 1, endpoint: "n2", milliseconds: 212)))
        write([("/service/pg/leader", nil)], hasLeaseEnded: true)
        playCluster(seconds: 2)
        put("/service/pg/leader", "pg-2")
        playCluster(seconds: 12, primary: 2)
        put("/routes/900", #"{"uri":"/shop","plugins":{"limit":{"count":1,"window":60}},"status":0}"#)
        playCluster(seconds: 2, primary: 2)
        session.type("\tjjppg-2 lag\nppg-2 role\n")
        session.press(.escape)
        session.tell(.cluster(session.model.cluster))
    }
}
