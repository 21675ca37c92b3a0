import Base

@testable import QuarterdeckClusterScreens
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Brings the action of a toggle or cycle into reach, and into its next state.
enum ToggleScenes {
    /// The changes of the cluster, without the numbers of their requests.
    static func changes(_ session: Session) -> [String] {
        session.commands.filter(\.changesCluster).map { "\($0)".replacing(#/RequestID\([^)]*\)/#, with: "") }
    }

    static func open(_ entry: CatalogueEntry, _ size: Size) -> Session {
        var session = Session(size)
        session.tell(.cluster(session.model.cluster))
        switch entry.context.screen {
        case .keys?: session = SessionTests.at("/app/web/cfg/limits", size)
        case .watch?:
            var feed = WatchFeed(size)
            for count in 0..<40 { feed.write([("/busy", "\(count)")]) }
            feed.deliver()
            session = feed.session
        case .leases?: _ = session.cluster.leases.grant(600, since: session.cluster.now)
        case _ where entry.context.screen == .elections || entry.name == "replay-on-diagram":
            session = Scene.play(.electionsReplaced, size)
            session.tell(.time(ClusterTime(mode: .normal, atMicroseconds: session.model.now.microseconds)))
        case .log?:
            session.tell(.logs([LogLine(at: session.model.now, node: 0, level: .error, part: "raft", text: "one")]))
            session.type("0/one\n")
        case .clients?: session = Scene.play(.clients, size)
        case nil where entry.context == .replay: session = Scene.play(.replay, size)
        default: break
        }
        if let view = entry.context.screen { session.model.enter(view) }
        if let panel = entry.context.panels.first { session.model.panel = panel }
        session.wait()
        switch entry.name {
        case "fold", "fold-all", "value-mode":
            session.meanwhile { $0.put("/app/web/cfg/limits", #"{"a": {"b": 1}, "c": [2]}"#) }
            session.wait()
            if entry.name == "fold" { session.press(KeyPress("j")) }
        case "cut": session.press(.right)
        case "read-old":
            var cluster = session.model.cluster
            for index in cluster.members.indices { cluster.members[index].role = .follower }
            session.tell(.cluster(cluster))
        default: break
        }
        return session
    }

    /// Presses the key. Where the state comes from the cluster, it reports that state in place of the key.
    static func advance(_ entry: CatalogueEntry, _ session: inout Session) {
        let now = session.model.now
        var cluster = session.model.cluster
        let member = session.model.console.member
        switch entry.name {
        case "pause-node", "pause-leader": cluster.members[member].presence = .paused(since: now)
        case "isolate-node", "cut-off-leader": cluster.members[member].presence = .cutOff(since: now)
        case "cut":
            let ends = ChaosScreen.seen(in: session.model).chaosTarget
            guard let peer = ends?.peer, let node = ends?.node else { break }
            return session.tell(.faults([ActiveFault(id: 1, fault: .cut(from: node.id, to: peer.id), since: now)]))
        case "cut-program", "lose-answer":
            session.act(.key(entry.keys[0]))
            let faults = ChaosTests.added(session).map { ActiveFault(id: 1, fault: $0.fault, since: now) }
            return session.tell(.faults(faults))
        case "slow-motion", "hold-time":
            let mode: ClusterTime.Mode = entry.name == "hold-time" ? .held : .slow
            return session.tell(.time(ClusterTime(mode: mode, atMicroseconds: now.microseconds)))
        case "workload": return session.model.world.workload.isOn.toggle()
        case "canary": return session.model.world.isCanaryOn.toggle()
        case "record": return session.model.world.recordingPath = "session.jsonl"
        case "replay-pause": return session.model.world.replay?.isPlaying.toggle() ?? ()
        case "authentication": return session.model.screens[AccessScreen.self].control?.isEnabled?.toggle() ?? ()
        case "mark": return session.type(" k")
        case "export-keys", "save-snapshot", "count-objects":
            // These last until the cluster answers, and it does not get the command.
            for key in [entry.keys[0]] + (entry.name == "count-objects" ? [] : [KeyPress(.enter)]) {
                _ = update(&session.model, .key(key), at: now)
            }
            session.model.overlay = nil
            return
        default: return session.act(.key(entry.keys[0]))
        }
        session.tell(.cluster(cluster))
    }
}
