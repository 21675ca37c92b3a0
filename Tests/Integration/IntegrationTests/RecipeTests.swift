import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckClusterScreens
@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckSession
@testable import QuarterdeckTestProgram
@testable import QuarterdeckUI

extension Integration {
    /// The recipes of the guide and the console, run as they are written. Each must end with the same cluster.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct RecipeTests {}
}

extension SecureEtcd {
    /// The guide's line, with this cluster's addresses in place of the example's.
    fileprivate func guideLine(_ start: String) throws -> String {
        var line: String = try #require(try ManualPage("docs/guide/cluster.md").commands.first { $0.hasPrefix(start) })
        for member in 0..<3 {
            line = line.replacing("https://10.0.0.\(member + 1):2380", with: peerURLs[member])
                .replacing("https://10.0.0.\(member + 1):2379", with: clientURLs[member])
        }
        return line
    }

    /// The etcdutl of `Tests/Support/peers` is older than the advice demands, and lacks two flags.
    fileprivate func restore(_ line: String) async throws {
        let canBump: Bool = try await run("etcdutl snapshot restore --help 2>&1").contains("--bump-revision")
        try await run(canBump ? line : line.replacing(" --bump-revision 1000000000 --mark-compacted", with: ""))
    }

    fileprivate func startRestored() throws {
        for member in 0..<3 {
            units[member] += ["--data-dir", "n\(member + 1).restored"]
            try start(member)
        }
    }

    /// A console in Members.
    fileprivate func console(user: String? = nil) async throws -> ConsoleBench {
        var options: ConnectionOptions = connection
        (options.user, options.password) = (user, user.map { _ in "secret" })
        let bench = ConsoleBench(try OpenedCluster(ClusterState(name: "c", kind: .attached, mode: .ask), options))
        try await bench.wait("all members") {
            bench.model.cluster.leader != nil && bench.model.cluster.members.allSatisfy(\.isUp)
        }
        bench.press(.init("6"))
        return bench
    }

    fileprivate func add(_ member: Int) async throws {
        let bench: ConsoleBench = try await console()
        bench.press(.init("A"), .control("u"))
        bench.type("n\(member + 1)")
        bench.press(.init(.tab), .control("u"))
        bench.type(peerURLs[member] + "\n")
        try await startAdded(member, bench)
    }

    /// Keeps the member's unit, and changes the flags that the console shows.
    fileprivate func startAdded(_ member: Int, _ bench: ConsoleBench) async throws {
        try await bench.wait("its turn") { bench.procedure?.holdup?.reason == "n\(member + 1) has not reported yet" }
        bench.press(.init(.enter), .init("y"), .init(.escape))
        units[member] += try #require(bench.copied.last).components(separatedBy: " ")
        try await run("rm -rf n\(member + 1)")
        try start(member)
        try await bench.wait("its promotion") { bench.procedure?.state == .finished }
        await bench.end()
        // The page advises this: etcd 3.5.1 issues no valid token after it has got its users in a snapshot.
        let login: String = try await run("\(etcdctl(member)) --user web:secret get /web/a 2>&1 || true")
        guard login.contains("invalid auth token") else { return }
        try await stop(member)
        try start(member)
    }

    /// Stops n2 and n3, and returns the lines of the console's page for a lost quorum.
    fileprivate func loseQuorum(user: String?) async throws -> [String] {
        let bench: ConsoleBench = try await console(user: user)
        try await stop(1, 2)
        try await bench.wait("the problem") { bench.model.problems.first?.kind == .noQuorum }
        let guide = Guide(withoutQuorum: bench.model.cluster, bench.model.verdict, "")
        await bench.end()
        return guide.commands
    }
}

extension Integration.RecipeTests {
    @Test func aLostRootPasswordIsReplaced() async throws {
        let etcd = try await SecureEtcd()
        try await etcd.run(etcd.guideLine("openssl"))
        try await etcd.run(etcd.guideLine("quarterdeck ctl user passwd") + " --interactive=false", input: "new\n")
        try await etcd.run(etcd.etcdctl(0) + " --user root:new role list")
        try await etcd.expectSameCluster(0, 1, 2)
    }

    @Test func theGuidesRestoreKeepsTheCluster() async throws {
        let etcd = try await SecureEtcd()
        let endpoints: String = etcd.connection.endpoints.joined(separator: ",")
        try await etcd.run(
            "quarterdeck clusters add staging \(endpoints) --cacert ca.crt --cert admin.crt --key admin.key "
                + "--dial-timeout 30s --command-timeout 30s")
        try await etcd.run(etcd.guideLine("quarterdeck snapshot save"))
        try await etcd.stop(0, 1, 2)
        for member in 0..<3 {
            let line: String = try etcd.guideLine("etcdutl").replacing("name n1", with: "name n\(member + 1)")
                .replacing("n1.restored", with: "n\(member + 1).restored")
            try await etcd.restore(line.replacing("urls \(etcd.peerURLs[0])", with: "urls \(etcd.peerURLs[member])"))
        }
        try etcd.startRestored()
        try await etcd.add(3)
        try await etcd.expectSameCluster(0, 1, 2, 3)
    }

    @Test func theConsolesRestoreKeepsTheCluster() async throws {
        let etcd = try await SecureEtcd()
        let lines: [String] = try await etcd.loseQuorum(user: "root")
        try await etcd.stop(0)
        // Status 1: the last entries of one member may not be known to be committed.
        try await etcd.run(lines[0].replacing("DATA_DIR", with: "n1") + " || test $? = 1")
        for line in lines.dropFirst() { try await etcd.restore(line) }
        try etcd.startRestored()
        try await etcd.add(3)
        try await etcd.expectSameCluster(0, 1, 2, 3)
    }

    @Test func theSurvivorContinuesAlone() async throws {
        let etcd = try await SecureEtcd()
        let rescue: String = try await etcd.loseQuorum(user: nil)[0]
        try await etcd.stop(0)
        try await etcd.run(rescue.replacing("DATA_DIR", with: "n1") + " || test $? = 1")
        for flags in [["--force-new-cluster"], []] {
            if flags.isEmpty { try await etcd.stop(0) }
            try etcd.start(0, adding: flags)
            try await etcd.waitUntilItServes(0)
        }
        try await etcd.add(1)
        try await etcd.expectSameCluster(0, 1)
    }

    @Test func theRescueOfOneOfThreeMembersKeepsItsPeerURL() async throws {
        let etcd = try await SecureEtcd()
        try await etcd.stop(2, 1, 0)
        let line = try await etcd.run("quarterdeck snapshot rescue n1 rescued.db | grep -A1 'member is n1' | tail -1")
        try await etcd.restore(line)
        try etcd.start(0, adding: ["--data-dir", "rescued.etcd"])
        try await etcd.add(1)
        try await etcd.expectSameCluster(0, 1)
    }

    @Test func aReplacedMemberAcceptsTheUsersOfCertificates() async throws {
        let etcd = try await SecureEtcd()
        let bench: ConsoleBench = try await etcd.console()
        try await etcd.stop(2)
        try await bench.wait("its end") { !bench.model.cluster.members[2].isUp && bench.model.cluster.leader != nil }
        bench.model.console.member = 2
        bench.press(.init("R"), .init(.enter))
        bench.type("n3\n")
        try await etcd.startAdded(2, bench)
        try await etcd.expectSameCluster(0, 1, 2)
    }

    @Test func theLinesThatFreeSpaceWork() async throws {
        let etcd = try await SecureEtcd()
        let bench: ConsoleBench = try await etcd.console()
        let cluster: ClusterState = bench.model.cluster
        await bench.end()
        let each: [MemberAct] = cluster.members.map { .defragment($0.id, endpoint: $0.endpoint) }
        for act in [.compact(revision: 2)] + each + [.disarm(kind: "NOSPACE"), .compareHistories] {
            try await etcd.run(try #require(ClusterLines(cluster: cluster).complete(act)))
        }
        try await etcd.expectSameCluster(0, 1, 2)
    }
}
