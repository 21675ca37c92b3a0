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

extension Integration.AdministrationTests {
    @Test(arguments: AdministeredCluster.allCases) func leasesAreSeenRenewedRevokedAndUndone(cluster: AdministeredCluster) async throws {
        try await cluster.run { endpoints, _ in
            let client = try EtcdClient(endpoints: endpoints)
            let short = try await client.grantLease(ttlSeconds: 40).id, long = try await client.grantLease(ttlSeconds: 900).id
            for key in ["svc/a", "svc/b"] { try await client.put(PutCommand(Array(key.utf8), Array("value of \(key)".utf8), lease: short)) }
            try await client.put("free", "x")
            let console = try ConsoleBench(endpoints, mode: .readWrite)
            console.resize(to: Size(columns: 120, rows: 36))
            console.type("7")
            try await console.wait("both leases, those that end next first") {
                let state = console.model.screens[LeasesScreen.self]
                return state.rows == [short, long] && state.selectedFacts?.keys?.count == 2 && console.screen.contains("900 s")
            }
            #expect(console.screen.contains("svc/a") && console.screen.contains("40 s"))

            // Renewed once, then kept.
            try await eventually("some time to pass", every: .milliseconds(100)) {
                console.pump()
                return try await client.lease(short).remainingSeconds <= 37
            }
            console.type("R")
            try await console.wait(for: "has 40 s again")
            #expect(try await client.lease(short).remainingSeconds >= 38)
            console.type("T")
            try await console.wait(for: "RENEWS 1", "from here")

            // A key more. Tab enters the lease that is selected in Leases.
            console.type("2:go free\n")
            try await console.wait("the value") {
                console.model.screens[KeysScreen.self].value.current?.path == Key("free")
            }
            console.type("L")
            console.press(KeyPress(.tab), KeyPress(.enter))
            try await console.wait(for: "attach ok")
            #expect(console.model.overlay == nil)
            #expect(try await client.get("free")?.lease == short)
            #expect(try await client.get("free")?.valueText == "x", "its value stays")
            console.type("7")
            try await console.wait("the lease, ready for keys") {
                let state = console.model.screens[LeasesScreen.self]
                return state.selected == short && state.leases.obstacle(at: Clock.now()) == nil
            }

            // Revoked, by the end of its id.
            let name = String(short.rawValue, radix: 16)
            console.type("D")
            try await console.wait(for: "These 3 keys are deleted with it:", "svc/b")
            console.type("\(name.suffix(4))\n")
            try await console.wait(for: "3 keys deleted", "U undoes")
            #expect(try await client.get("svc/a") == nil)
            try await console.wait("that nothing is kept any more") { !console.screen.contains("RENEWS") }

            // Back with the lease.
            console.type("U")
            try await console.wait(for: "is granted again")
            console.type("y")
            try await console.wait(for: "undone: revoke lease, 3 keys")
            let back = try await client.get("svc/a")
            #expect(back?.valueText == "value of svc/a" && back?.lease == short)

            // And without one.
            try await console.wait("the lease in the list, selected, and ready for keys") {
                let state = console.model.screens[LeasesScreen.self]
                return state.selected == short && state.selectedFacts?.keys?.count == 3
                    && state.leases.obstacle(at: Clock.now()) == nil
            }
            console.type("D")
            try await console.wait(for: "These 3 keys")
            console.type("\(name.suffix(4))\n")
            try await console.wait(for: "3 keys deleted")
            console.type("U")
            try await console.wait(for: "is granted again")
            console.type("wy")
            try await console.wait(for: "undone: revoke lease, 3 keys")
            #expect(try await client.get("svc/b")?.lease == LeaseID.none)
            // Lines of the log come in batches.
            try await console.wait("the journal") { console.journal.contains { $0.hasPrefix("revoke lease: 3 keys") && $0.hasSuffix("etcdctl lease revoke \(name)") } }
            await client.close()
            await console.end()
        }
    }

    @Test(arguments: AdministeredCluster.allCases) func authenticationGoesOnFromNothingAndTheConsoleGoesOn(cluster: AdministeredCluster) async throws {
        try await cluster.run { endpoints, _ in
            let console = try ConsoleBench(endpoints, mode: .readWrite)
            console.resize(to: Size(columns: 120, rows: 36))
            console.type("2")
            try await console.wait("a cluster") { console.model.hasLeader }
            console.type("8")
            try await console.wait(for: "Authentication is OFF")

            // A role on a part, a user with it, and root.
            console.press(KeyPress(.tab))
            console.type("Aweb-dev\n")
            try await console.wait(for: "role web-dev added")
            console.type("E/app/\n")
            try await console.wait(for: "web-dev may read /app/*")
            console.press(KeyPress(.backTab))
            console.type("Aweb\npw-of-web\npw-of-web\n")
            try await console.wait(for: "user web added")
            // Root, which needs no record, comes first.
            console.type("Ej \n")
            try await console.wait(for: "web has web-dev")
            console.type("Osecret\nsecret\n")
            try await console.wait(for: "Authentication is ON. You are root")

            // Whoever says nothing is refused, and the console is not.
            let nobody = try EtcdClient(endpoints: endpoints)
            await #expect(throws: EtcdError.self) { _ = try await nobody.get("x") }
            console.type("2A/app/new\n")
            try await console.wait(for: "Edit /app/new")
            console.type("text")
            console.press(.control("s"))
            try await console.wait(for: "put ok")

            // As the other user it sees its part.
            console.type("8")
            console.type("iweb\npw-of-web\n")
            try await console.wait(for: "You are web", "refused to show: list of users, list of roles")
            console.type("t/app/new\n")
            try await console.wait(for: "yes    no     web-dev r /app/*")

            // Back to root, and a wrong password does no harm on the way.
            console.type("iroot\nwrong\n")
            try await console.wait(for: "log in failed")
            // The form asks again.
            console.type("secret\n")
            try await console.wait(for: "You are root")
            console.type("Ooff\n")
            try await console.wait(for: "Authentication is OFF")
            #expect(try await nobody.get("/app/new")?.valueText == "text")

            // Root exists now: its password is proven, and a wrong one leaves everything as it was.
            console.type("Ooops\n")
            try await console.wait(for: "root could not log in")
            try await eventually("no other user is left") { try await nobody.users() == ["root", "web"] }
            #expect(try await nobody.get("/app/new")?.valueText == "text")
            // The form is still open.
            console.type("secret\n")
            try await console.wait(for: "Authentication is ON. You are root")
            let session = try #require(console.runner as? ClusterSession)
            let root = try EtcdClient(configuration: session.client.configuration)
            #expect(try await root.users() == ["root", "web"])
            // Two that succeeded, and the one with the wrong password.
            try await console.wait("the journal") { console.journal.count { $0.contains("auth enable") } >= 3 }
            #expect(!console.journal.contains { $0.contains("pw-of") || $0.contains("secret") }, "\(console.journal)")
            await nobody.close()
            await root.close()
            await console.end()
        }
    }
}
