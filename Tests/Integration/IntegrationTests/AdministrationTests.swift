import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing
@testable import QuarterdeckConnections
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckSession
@testable import QuarterdeckTestProgram
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

extension Integration {
    /// Leases, users and roles through the console's own session, key by key, on real etcd and on our nodes.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct AdministrationTests {}
}

/// Where a test runs.
enum AdministeredCluster: String, CaseIterable, Sendable, CustomTestStringConvertible {
    case etcd3_5, etcd3_4, own

    var testDescription: String { rawValue }

    func run(_ body: ([String], Scratch) async throws -> Void) async throws {
        switch self {
        case .etcd3_5: try await withRealEtcd(.v3_5) { try await body([$0], $1) }
        case .etcd3_4: try await withRealEtcd(.v3_4) { try await body([$0], $1) }
        case .own: try await withServers(3) { try await body($0.endpoints, $0.scratch) }
        }
    }
}

/// A console without a terminal: its screens and its session.
private final class Console {
    let session: ClusterSession
    let mailbox = Mailbox()
    private(set) var model: Model
    /// What was sent to the session.
    private(set) var journal: [String] = []

    init(_ endpoints: [String], user: String? = nil, password: String? = nil) throws {
        var connection = ConnectionOptions(endpoints: endpoints)
        (connection.user, connection.password) = (user, password)
        let cluster = ClusterState(name: "test", kind: .attached)
        session = try ClusterSession(cluster: cluster, connection: connection, host: nil, mailbox: mailbox)
        model = Model(size: Size(columns: 120, rows: 36), now: Clock.now(), cluster: cluster)
        session.start()
        act(.tick)
    }

    private func act(_ action: Action) { for case .cluster(let command) in update(&model, action, at: Clock.now()) { session.perform(command) } }

    func press(_ code: KeyPress.Code) { act(.key(KeyPress(code))) }
    func save() { act(.key(.control("s"))) }
    func type(_ text: String) { for character in text { act(.key(character == "\n" ? KeyPress(.enter) : KeyPress(character))) } }

    var screen: String { view(model).lines.joined(separator: "\n") }

    func wait(_ what: String, seconds: Double = 30, _ condition: (Console) async throws -> Bool) async throws {
        try await eventually("\(what) on\n\(screen)", seconds: seconds) {
            for event in mailbox.take() {
                if case .logs(let lines) = event { journal += lines.filter { $0.part == "journal" }.map(\.text) }
                act(.data(event))
            }
            if let due = model.nextDeadline, due <= Clock.now() { act(.tick) }
            return try await condition(self)
        }
    }
}

extension Integration.AdministrationTests {
    @Test(arguments: AdministeredCluster.allCases) func leasesAreSeenRenewedRevokedAndUndone(cluster: AdministeredCluster) async throws {
        try await cluster.run { endpoints, _ in
            let client = try EtcdClient(endpoints: endpoints)
            let short = try await client.grantLease(ttlSeconds: 40).id, long = try await client.grantLease(ttlSeconds: 900).id
            for key in ["svc/a", "svc/b"] { try await client.put(PutCommand(Array(key.utf8), Array("value of \(key)".utf8), lease: short)) }
            try await client.put("free", "x")
            let console = try Console(endpoints)
            console.type("7")
            try await console.wait("both leases, those that end next first") {
                let state = $0.model.screens[LeasesScreen.self]
                return state.rows == [short, long] && state.selectedFacts?.keys?.count == 2 && $0.screen.contains("900 s")
            }
            #expect(console.screen.contains("svc/a") && console.screen.contains("40 s"))

            // Renewed once, then kept.
            try await console.wait("some time to pass") { _ in try await client.lease(short).remainingSeconds <= 37 }
            console.type("R")
            try await console.wait("the receipt") { $0.screen.contains("has 40 s again") }
            #expect(try await client.lease(short).remainingSeconds >= 38)
            console.type("T")
            try await console.wait("that it is kept") { $0.screen.contains("RENEWS 1") && $0.screen.contains("from here") }

            // A key more.
            console.type("L")
            console.type("free\n")
            try await console.wait("the review") { $0.screen.contains("only the lease changes") }
            console.type("y")
            // The review takes all keys until the console has the answer, too.
            try await console.wait("the key attached") { try await client.get("free")?.lease == short && $0.model.overlay == nil }
            #expect(try await client.get("free")?.valueText == "x", "its value stays")

            // Revoked, by the end of its id.
            let name = String(short.rawValue, radix: 16)
            console.type("D")
            try await console.wait("what goes with it") { $0.screen.contains("These 3 keys are deleted with it:") && $0.screen.contains("svc/b") }
            console.type("\(name.suffix(4))\n")
            try await console.wait("the receipt") { $0.screen.contains("3 keys deleted") && $0.screen.contains("U undoes") }
            #expect(try await client.get("svc/a") == nil)
            try await console.wait("that nothing is kept any more") { !$0.screen.contains("RENEWS") }

            // Back with the lease.
            console.type("U")
            try await console.wait("the review") { $0.screen.contains("is granted again") }
            console.type("y")
            try await console.wait("the keys again") { $0.screen.contains("undone: revoke lease, 3 keys") }
            let back = try await client.get("svc/a")
            #expect(back?.valueText == "value of svc/a" && back?.lease == short)

            // And without one.
            try await console.wait("the lease in the list, selected, and ready for keys") {
                let state = $0.model.screens[LeasesScreen.self]
                return state.selected == short && state.selectedFacts?.keys?.count == 3
                    && state.leases.obstacle(at: Clock.now()) == nil
            }
            console.type("D")
            try await console.wait("the question") { $0.screen.contains("These 3 keys") }
            console.type("\(name.suffix(4))\n")
            try await console.wait("the receipt") { $0.screen.contains("3 keys deleted") }
            console.type("U")
            try await console.wait("the review") { $0.screen.contains("is granted again") }
            console.type("wy")
            try await console.wait("the keys again") { $0.screen.contains("undone: revoke lease, 3 keys") }
            #expect(try await client.get("svc/b")?.lease == LeaseID.none)
            // Lines of the log come in batches.
            try await console.wait("the journal") { $0.journal.contains { $0.hasPrefix("revoke lease: 3 keys") && $0.hasSuffix("etcdctl lease revoke \(name)") } }
            await client.close()
            await console.session.stop()
        }
    }

    @Test(arguments: AdministeredCluster.allCases) func authenticationGoesOnFromNothingAndTheConsoleGoesOn(cluster: AdministeredCluster) async throws {
        try await cluster.run { endpoints, _ in
            let console = try Console(endpoints)
            console.type("2")
            try await console.wait("a cluster") { $0.model.hasLeader }
            console.type("8")
            try await console.wait("that it is off") { $0.screen.contains("Authentication is OFF") }

            // A role on a part, a user with it, and root.
            console.press(.tab)
            console.type("Aweb-dev\n")
            try await console.wait("the role") { $0.screen.contains("role web-dev added") }
            console.type("E/app/\n")
            try await console.wait("its permission") { $0.screen.contains("web-dev may read /app/*") }
            console.press(.backTab)
            console.type("Aweb\npw-of-web\npw-of-web\n")
            try await console.wait("the user") { $0.screen.contains("user web added") }
            // Root, which needs no record, comes first.
            console.type("Ej \n")
            try await console.wait("its role") { $0.screen.contains("web has web-dev") }
            console.type("Osecret\nsecret\n")
            try await console.wait("the switch, and the login", seconds: 60) { $0.screen.contains("Authentication is ON. You are root") }

            // Whoever says nothing is refused, and the console is not.
            let nobody = try EtcdClient(endpoints: endpoints)
            await #expect(throws: EtcdError.self) { _ = try await nobody.get("x") }
            console.type("2A/app/new\n")
            try await console.wait("the editor") { $0.screen.contains("Edit /app/new") }
            console.type("text")
            console.save()
            try await console.wait("the write") { $0.screen.contains("put ok") }

            // As the other user it sees its part.
            console.type("8")
            console.type("iweb\npw-of-web\n")
            try await console.wait("what web is told") { $0.screen.contains("You are web") && $0.screen.contains("do not show you: list of users, list of roles") }
            console.type("t/app/new\n")
            try await console.wait("why it may read") { $0.screen.contains("yes    no     web-dev r /app/*") }

            // Back to root, and a wrong password does no harm on the way.
            console.type("iroot\nwrong\n")
            try await console.wait("the refusal") { $0.screen.contains("log in failed") }
            // The form asks again.
            console.type("secret\n")
            try await console.wait("root again") { $0.screen.contains("You are root") }
            console.type("Ooff\n")
            try await console.wait("that it is off") { $0.screen.contains("Authentication is OFF") }
            #expect(try await nobody.get("/app/new")?.valueText == "text")

            // Root exists now: its password is proven, and a wrong one leaves everything as it was.
            console.type("Ooops\n")
            try await console.wait("that it stays off", seconds: 60) { $0.screen.contains("root could not log in") }
            try await eventually("no other user is left") { try await nobody.users() == ["root", "web"] }
            #expect(try await nobody.get("/app/new")?.valueText == "text")
            // The form is still open.
            console.type("secret\n")
            try await console.wait("that it is on", seconds: 60) { $0.screen.contains("Authentication is ON. You are root") }
            let root = try EtcdClient(configuration: console.session.client.configuration)
            #expect(try await root.users() == ["root", "web"])
            // Two that succeeded, and the one with the wrong password.
            try await console.wait("the journal") { $0.journal.count { $0.contains("auth enable") } >= 3 }
            #expect(!console.journal.contains { $0.contains("pw-of") || $0.contains("secret") }, "\(console.journal)")
            await nobody.close()
            await root.close()
            await console.session.stop()
        }
    }
}
