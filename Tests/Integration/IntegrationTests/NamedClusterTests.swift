import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// One node under two names, `staging` and `prod`. Each also lists an endpoint that is down.
    @Suite(.serialized) struct NamedClusterTests {
        private struct Shell {
            let scratch: Scratch
            let dead: String

            init(_ cluster: ServeCluster) async throws {
                scratch = cluster.scratch
                dead = "127.0.0.1:\(try TestPorts.free()[0])"
                try await cluster.client.put("k", "value")
                for name in ["staging", "prod"] {
                    try await expect("clusters add \(name) \(dead),\(cluster.endpoints[0])", "added")
                }
            }

            func expect(_ line: String, _ text: String, status: Int32 = 0, input: String = "") async throws {
                let environment: [String: String?] = [
                    "XDG_CONFIG_HOME": scratch.path, "XDG_STATE_HOME": scratch.path, "ETCDCTL_ENDPOINTS": dead,
                ]
                let process = try ChildProcess(
                    [quarterdeck] + line.components(separatedBy: " "), environment: environment, input: input,
                    directory: scratch.path, in: scratch)
                #expect(try await process.exit() == status, "\(line): \(process.errors)")
                #expect((process.output + process.errors).contains(text), "\(line): \(process.output)")
            }
        }

        @Test func commandsTakeTheName() async throws {
            try await withServers { cluster in
                let shell = try await Shell(cluster)
                for line in ["--cluster staging get k", "get k --cluster=@staging", "get --cluster prod k"] {
                    try await shell.expect("ctl " + line, "value")
                }
                // etcdctl's switch leaves out the dead endpoint, which is not a member.
                for flags in ["--cluster staging", "--cluster=staging", "--cluster --context staging"] {
                    try await shell.expect("ctl endpoint status " + flags, cluster.endpoints[0])
                }
                try await shell.expect("ctl --cluster staging put -- --cluster prod", "OK")
                try await shell.expect("ctl defrag --cluster stagin", "there are: ", status: 128)
                try await shell.expect("snapshot save a.db --cluster prod", "Snapshot saved")
                try await shell.expect("ctl snapshot save b.db --cluster prod", "Snapshot saved")
                try await shell.expect("attach --alerts --cluster stagin", "there are: ", status: 3)
            }
        }

        @Test func ctlStaysWithinTheClustersPrefix() async throws {
            try await withServers { cluster in
                let shell = try await Shell(cluster)
                try await shell.expect("clusters add team \(cluster.endpoints[0]) --prefix /team/", "added")
                let lease = try await cluster.client.grantLease(ttlSeconds: 600, id: LeaseID(0x7b)).id
                try await cluster.client.put("leased", "value", lease: lease)
                let refusal = "only keys with the prefix /team/"
                let lines = [
                    "del  --prefix", "del k", "del /team/ --from-key", "del /team --prefix", "put k new", "get k",
                    "lock k", "elect k p", "elect -l k", "lease revoke 7b", "make-mirror staging",
                ]
                for line in lines { try await shell.expect("ctl --cluster team \(line)", refusal, status: 1) }
                try await shell.expect("ctl --cluster team watch k", refusal, status: 5)
                try await shell.expect("ctl --cluster staging make-mirror team", refusal, status: 1)
                try await shell.expect("ctl --cluster team txn", refusal, status: 1, input: "\n\ndel k\n\n")
                let left = try await cluster.client.range(RangeQuery(.from(Key([0])))).kvs
                #expect(left.map(\.valueText) == ["value", "value"])
                try await shell.expect("ctl --cluster team put /team/a 1", "OK")
                try await shell.expect("ctl --cluster team del /team/ --prefix", "1")
                try await shell.expect("ctl endpoint health --context team", "is healthy")
            }
        }

        @Test func productionIsReadOnlyUnlessTheUserOverridesThat() async throws {
            try await withServers { cluster in
                let shell = try await Shell(cluster)
                let refusal = "prod is production: add --production"
                for line in ["put k new", "del k", "defrag", "lease grant 5", "user add a:b", "lock l", "elect e p"] {
                    try await shell.expect("ctl \(line) --cluster prod", refusal, status: 128)
                }
                try await shell.expect("ctl --context prod txn", refusal, status: 128, input: "\n\ndel k\n\n")
                try await shell.expect("ctl --cluster staging make-mirror prod", refusal, status: 128)
                try await shell.expect("discovery new --size 3 --cluster prod", refusal, status: 64)
                try await shell.expect("ctl --cluster prod txn", "value", input: "\nget k\n\n\n")
                try await shell.expect("ctl --cluster prod --production put k new", "OK")
            }
        }
    }
}
