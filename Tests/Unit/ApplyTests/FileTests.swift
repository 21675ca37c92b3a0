import QuarterdeckModel
import QuarterdeckSystem
import Testing

@testable import QuarterdeckApply

enum Sample {
    static let rules = FlagRules(names: ["snapshot-count", "max-request-bytes", "strict-reconfig-check", "quota-backend-bytes", "heartbeat-interval", "name"]) { value, name in
        name == "snapshot-count" && Int(value) == nil ? "expected a number" : nil
    }

    static func read(_ text: String) throws(TextFile.Fault) -> Blueprint { try Blueprint.parse(text, in: "/clusters", program: "/usr/bin/quarterdeck", rules: rules) }

    static func fault(_ text: String) -> String? {
        do throws(TextFile.Fault) {
            _ = try read(text)
            return nil
        } catch { return error.description }
    }
}

/// What a file means, and what is wrong with one.
@Suite struct FileTests {
    @Test func threeLinesMakeALocalCluster() throws {
        let blueprint = try Sample.read("name: dev\nmembers: 3\nbase-port: 5000")
        #expect(blueprint.members.map(\.name) == ["n1", "n2", "n3"])
        #expect(blueprint.members.map(\.clientURLs) == [["http://127.0.0.1:5000"], ["http://127.0.0.1:5010"], ["http://127.0.0.1:5020"]])
        #expect(blueprint.members.map(\.peerURLs) == [["http://127.0.0.1:5001"], ["http://127.0.0.1:5011"], ["http://127.0.0.1:5021"]])
        #expect(blueprint.members[1].dataDirectory == "/clusters/dev.cluster/n2" && blueprint.members[1].program == Blueprint.Program("/usr/bin/quarterdeck"))
        #expect(blueprint.notes.isEmpty)
    }

    @Test func theRunningProgramIsQuarterdeckUnderAnyName() throws {
        let blueprint = try Blueprint.parse("name: dev\nmembers: 1", in: "/a", program: "/bin/qd", rules: Sample.rules)
        #expect(blueprint.members.map(\.program.words) == [["/bin/qd", "serve"]])
    }

    /// Taking n2 out of the list must not give its address to n3.
    @Test func aMemberKeepsItsPortWhenAnotherOneGoes() throws {
        let all = try Sample.read("name: dev\nmembers: [n1, n2, n3]"), fewer = try Sample.read("name: dev\nmembers: [n1, n3]")
        #expect(all.member("n3") == fewer.member("n3") && fewer.notes.count == 1)
    }

    @Test func aFileForOtherMachinesSaysHowCommandsRunThere() throws {
        let blueprint = try Sample.read(
            """
            name: shop
            program: /opt/etcd-{version}/etcd
            version: 3.5.1
            data-dir: /var/lib/etcd/{name}
            run: ssh root@{address} {command}
            quota: 4GB
            heartbeat: 200ms
            election: 2s
            compaction: 1h
            hosts:
              web1: {address: 10.0.0.1}
            members:
              a: {host: web1, flags: {snapshot-count: 5000}}
              b: {host: web2, version: 3.5.2}
              c: {host: "fd00::3", client: 4000, peer: "[fd00::3]:4100"}
            """)
        let (a, b, c) = (blueprint.members[0], blueprint.members[1], blueprint.members[2])
        #expect(a.clientURLs == ["http://10.0.0.1:2379"] && b.clientURLs == ["http://web2:2379"] && b.listenClientURLs == ["http://0.0.0.0:2379"])
        #expect(c.clientURLs == ["http://[fd00::3]:4000"] && c.peerURLs == ["http://[fd00::3]:4100"])
        #expect(a.keeper.run == "ssh root@10.0.0.1 {command}" && a.dataDirectory == "/var/lib/etcd/a")
        #expect(a.program.path == "/opt/etcd-3.5.1/etcd" && b.program.path == "/opt/etcd-3.5.2/etcd")
        #expect(
            a.flags == [
                "quota-backend-bytes": "4294967296", "heartbeat-interval": "200", "election-timeout": "2000", "auto-compaction-mode": "periodic", "auto-compaction-retention": "1h",
                "snapshot-count": "5000",
            ])
    }

    @Test func filesAreReadAsPeopleSaveThem() throws {
        let text = try TextFile.text([0xef, 0xbb, 0xbf] + Array("Name: dev\r\nMEMBERS: 3\r\nbase_port: 5000\r\n".utf8))
        #expect(try Sample.read(text) == Sample.read("name: dev\nmembers: 3\nbase-port: 5000"))
    }

    @Test(arguments: [
        ("", "nothing is in it"), ("members: 3", "name is missing"), ("name: dev", "members are missing"),
        ("name: dev\nmembrs: 3", "line 2, column 1: unknown entry \"membrs\" of the cluster: members?"),
        ("name: dev\nmembers: 0", "line 2, column 10: members: 0: give 1 to 9"), ("name: a b\nmembers: 3", "cannot be a name"),
        ("name: dev\nmembers: [a, a]", "two members are called a"),
        ("name: dev\nmembers: [a, b]", "both have http://127.0.0.1:2379"), ("name: dev\nmembers: 3\nquota: lots", "line 3, column 8: quota: \"lots\" is not a size such as 4GB"),
        ("name: dev\nmembers: 3\nheartbeat: 500ms", "at least 5 times heartbeat"), ("name: dev\nmembers: 3\nelection: 60s", "50s is the most"),
        ("name: dev\nmembers: 3\ncompaction: often", "neither a time"), ("name: dev\nmembers: 3\nflags: {snapshot-cuont: 1}", "no flag --snapshot-cuont: --snapshot-count?"),
        ("name: dev\nmembers: 3\nflags: {snapshot-count: x}", "expected a number"), ("name: dev\nmembers: 3\nflags: {data-dir: /x}", "follows from data-dir"),
        ("name: dev\nmembers: 3\nflags: {force-new-cluster: true}", "throws the other members out"),
        ("name: dev\nmembers: 3\nflags: {discovery-password: x}", "knows the members already"),
        ("name: dev\nmembers:\n  a: {host: web1}", "say how commands run there"),
        ("name: dev\nrun: ssh {host}\nmembers:\n  a: {host: web1}", "has no {command}"),
        ("name: dev\nrun: ssh {hots} {command}\nmembers:\n  a: {host: web1}", "{hots} is not known"),
        ("name: dev\nrun: ssh {host} {command}\nmembers:\n  a: {host: web1}", "give data-dir"),
        ("name: dev\nmembers: 3\nstart: x {command}", "start, stop and status belong together"),
        ("name: dev\nmembers: 3\ntls: {ca: a.pem, cert: b.pem}", "tls: key is missing"), ("name: dev\nmembers: 3\nversion: new", "none such as 3.5.16"),
        ("name: dev\nmembers: 3\nprogram: /opt/{version}/etcd", "needs a version"), ("name: dev\nmembers: 3\nusers: {app: {password: x}}", "a password is not kept in a file"),
        ("name: dev\nmembers: 3\nusers: {app: {roles: [wirter]}}\nroles: {writer: {write: /a/}}", "no role wirter is in this file: writer?"),
        ("name: dev\nmembers: 3\nauth: on", "needs a user root"),
        ("name: dev\nmembers: 3\nusers: {root: }", "root needs a password-command"), ("name: dev\nmembers: 3\nbase-port: 99999", "no number from 1 to 65000"),
        ("name: dev\nmembers:\n  a: {client: \"https://x:1\"}", "https needs certificates"),
    ])
    func whatIsWrongIsSaidWithItsPlaceAndTheRemedy(_ text: String, _ reason: String) {
        let fault = Sample.fault(text)
        #expect(fault?.contains(reason) == true, "\(fault ?? "taken")")
    }

    /// A quota of 4 bytes makes the first write fail, and 24 revisions of history are not a day of it.
    @Test(arguments: [
        ("quota: 4", "line 3, column 8: quota: 4 has no unit, and counts bytes: write 4GB, or 4B"), ("compaction: 24", "write 24h for hours, or 24 revisions"),
        ("quota: 4B", ""), ("quota: 2147483648", ""), ("compaction: 24 revisions", ""), ("compaction: 1,000", ""), ("compaction: 1 day", ""), ("compaction: off", ""),
    ])
    func numberWithoutItsUnitIsADoubt(_ line: String, _ reason: String) throws {
        let doubts = try Sample.read("name: dev\nmembers: 3\n" + line).doubts
        #expect(doubts.map(\.kind) == (reason.isEmpty ? [] : [.unit]) && doubts.allSatisfy { $0.text.contains(reason) }, "\(doubts)")
        #expect((Safeguard().refusal(of: WriteEffect(added: 1), doubts) == nil) == reason.isEmpty)
    }

    @Test func spansThatEtcdDoesNotKnowAreTranslated() throws {
        #expect(try Sample.read("name: dev\nmembers: 3\ncompaction: 1 day").members[0].flags["auto-compaction-retention"] == "86400s")
        #expect(try Sample.read("name: dev\nmembers: 3\ncompaction: 1h30m").members[0].flags["auto-compaction-retention"] == "1h30m")
    }

    @Test func certificatesAreThoseOfEachMember() throws {
        let blueprint = try Sample.read("name: dev\nmembers: 3\ntls: {ca: ca.crt, cert: \"{name}.crt\", key: \"{name}.key\", client-auth: true}")
        let flags = blueprint.members[1].flags
        #expect(flags["cert-file"] == "/clusters/n2.crt" && flags["peer-key-file"] == "/clusters/n2.key" && flags["client-cert-auth"] == "true")
        #expect(blueprint.members[1].clientURLs == ["https://127.0.0.1:2389"])
        #expect(blueprint.tls == Blueprint.TLSFiles(authority: "/clusters/ca.crt", certificate: "/clusters/n1.crt", key: "/clusters/n1.key"))
    }
}
