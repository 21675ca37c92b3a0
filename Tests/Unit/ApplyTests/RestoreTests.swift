import Base
import Client
import Foundation
import Testing

@testable import QuarterdeckApply

/// A new cluster from a snapshot: the tool that restores it, and the login that its members may demand.
@Suite struct RestoreTests {
    private static let birth = Blueprint.Member.Birth(members: [("n1", ["http://a:1"])], joins: false, token: "dev")

    @Test(
        arguments: [
            ("3.6.4", ["3.4.23 /usr/bin/etcdctl"], nil),
            ("3.6.4", ["3.6.4 /a/etcdctl", "3.7.1 /b/etcdutl", "unknown /c/etcdutl"], nil),
            ("3.6.4", ["3.5.1 /a/etcdutl", "3.6.0 /my tools/etcdutl"], "/my tools/etcdutl"),
            ("3.5.9", ["3.5.1 /a/etcdctl"], "/a/etcdctl"),
            ("3.4.23", ["3.5.1 /a/etcdutl", "3.4.16 /b/etcdctl"], "/b/etcdctl"),
            ("unreadable", ["unknown /a/etcdutl"], nil),
        ] as [(String, [String], String?)])
    func onlyAToolOfTheSameMinorReleaseIsChosen(_ server: String, _ tools: [String], _ expected: String?) {
        let answers = [(name: "version", value: "etcd Version: \(server)")] + tools.map { (name: "tool", value: $0) }
        #expect((try? RestoreTool.choose(from: answers, for: "etcd"))?.path == expected)
    }

    @Test(arguments: [("3.4.26", false), ("3.4.27", true), ("3.5.9", false), ("3.5.10", true)])
    func aToolThatCannotRaiseTheRevisionIsRefused(_ version: String, _ isUsed: Bool) {
        let answers = [("version", "etcd Version: \(version)"), ("tool", "\(version) /a/etcdctl")]
        #expect(((try? RestoreTool.choose(from: answers, for: "etcd", bumpsRevision: true)) != nil) == isUsed)
    }

    /// A member of etcd 3.99, for which no machine has a real tool.
    private func host(in folder: HostTests.Folder, tool version: String) throws -> MemberHost {
        try folder.write("etcd", "#!/bin/sh\necho 'etcd Version: 3.99.1'\n")
        let tool = """
            #!/bin/sh
            [ "$1" = version ] && { echo 'etcdutl version: \(version)'; echo 'API version: 3'; exit; }
            mkdir -p "$7/member/wal"
            """
        try folder.write("etcdutl", tool)
        let text = "name: dev\nmembers: 1\nprogram: ./etcd\ndirectory: ."
        let blueprint = try Blueprint.parse(text, in: folder.path, program: "/quarterdeck", rules: Sample.rules)
        return MemberHost(blueprint.members[0], cluster: "dev")
    }

    @Test(arguments: [("3.99.0", true), ("3.5.1", false)])
    func theToolIsAskedForItsVersion(_ version: String, _ isUsed: Bool) async throws {
        let folder = try HostTests.Folder()
        try? await host(in: folder, tool: version).restore("backup.db", Self.birth, bump: 1)
        #expect(FileManager.default.fileExists(atPath: folder.path + "/n1/member/wal") == isUsed)
    }

    @Test func aDirectoryWithOtherFilesIsRefused() async throws {
        let folder = try HostTests.Folder()
        try FileManager.default.createDirectory(atPath: folder.path + "/n1/other", withIntermediateDirectories: true)
        let host = try host(in: folder, tool: "3.99.0")
        await #expect(throws: StepFailure.self) { try await host.restore("backup.db", Self.birth, bump: 1) }
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path + "/n1") == ["other"])
    }

    @Test func aRefusedStatusIsAskedAgainAfterALogin() async throws {
        var calls: [String] = []
        let outcome = try await ClusterLink.status {
            calls.append("status")
            throw EtcdError.service(.userEmpty)
        } logIn: {
            calls.append("login")
            return true
        }
        #expect(calls == ["status", "login", "status"])
        #expect(outcome.refusal?.isAboutUser == true)
    }

    @Test func aWrongPasswordIsNotWaitedFor() async {
        await #expect(throws: StepFailure.self) {
            try await ClusterLink.status({ throw EtcdError.service(.authFailed) }, logIn: { false })
        }
    }
}
