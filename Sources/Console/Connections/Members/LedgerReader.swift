import Base
import Client
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckPlatform

/// Reads the ledger of clients from a member.
package struct LedgerReader: Sendable {
    package enum Failure: Error, Hashable {
        /// The member is an etcd, or a node of an earlier version.
        case noLedger
        case refused
        case unreachable(String)

        package var text: String {
            switch self {
            case .noLedger: "etcd does not count calls by client"
            case .refused: "only root may read the ledger of clients"
            case .unreachable(let reason): reason
            }
        }
    }

    /// The `user-agent` of this process, by which it recognizes its own calls.
    package static let userAgent = consolePrefix + String(UInt32.random(in: 1 << 28...UInt32.max), radix: 16)
    private static let consolePrefix = ProgramIdentity.consoleLibrary
    /// A playground's proxy answers at this path, followed by the query in hexadecimal.
    package static let proxyPath = "/quarterdeck/clients/"

    private let client: EtcdClient
    private let timeouts: ProbeTimeouts

    package init(_ client: EtcdClient) {
        self.client = client
        timeouts = ProbeTimeouts(longest: client.configuration.requestTimeout)
    }

    /// Whether this is the `user-agent` of any console.
    package static func isConsole(_ userAgent: String) -> Bool { userAgent.hasPrefix(consolePrefix) }

    /// The times of the report are those of the member's clock.
    package func report(at endpoint: Endpoint, _ query: LedgerQuery) async throws(Failure) -> LedgerReport {
        // A hung member must not hold up the updates of the others. The first report is much larger than those.
        let timeout = query.life.isEmpty ? timeouts.longest : timeouts.timeout(at: endpoint, atLeast: .seconds(1))
        let start = Clock.monotonicNanoseconds()
        defer { timeouts.record(nanoseconds: Clock.monotonicNanoseconds() - start, at: endpoint) }
        let json = try await fetch(endpoint, [UInt8]((try? JSONEncoder().encode(query)) ?? Data()), timeout)
        guard var report = try? JSONDecoder().decode(LedgerReport.self, from: Data(json)) else {
            throw .unreachable("its ledger of clients has a form that this version cannot read")
        }
        for index in report.programs.indices where report.programs[index].identity.library == Self.userAgent {
            report.programs[index].isConsole = true
        }
        return report
    }

    private func fetch(_ endpoint: Endpoint, _ query: [UInt8], _ timeout: TimeSpan) async throws(Failure) -> [UInt8] {
        var request = ByteWriter()
        LedgerField.write(query, into: &request)
        do {
            let options = CallOptions(timeout: timeout, endpoint: endpoint)
            let answer = try await client.unary(.status, request.bytes, options: options)
            if let report = answer.withUnsafeBytes(LedgerField.read) { return report }
        } catch let error as EtcdError where error.isService(.permissionDenied) || error.isService(.userEmpty) {
            throw .refused
        } catch {
            throw .unreachable("\(error)")
        }
        guard case .tcp("127.0.0.1", _) = endpoint.address, client.configuration.route == nil,
            let page = try? await MetricsProbe(client.configuration)
                .fetch(endpoint, path: Self.proxyPath + Hexadecimal.text(query))
        else { throw .noLedger }
        return Array(page.utf8)
    }
}

extension LedgerReport {
    /// Moves all times by whole seconds, for a member whose clock is wrong.
    package mutating func shift(bySeconds seconds: Int) {
        guard seconds != 0 else { return }
        func move<Value>(_ value: inout Value, _ times: WritableKeyPath<Value, Int64>...) {
            for time in times where value[keyPath: time] != 0 {
                value[keyPath: time] = Int64(form: value[keyPath: time] + Int64(seconds) * 1_000_000)
            }
        }
        func each<Value>(_ list: inout [Value], _ change: (inout Value) -> Void) {
            for index in list.indices { change(&list[index]) }
        }
        move(&self, \.at, \.since)
        each(&authors) { move(&$0, \.at) }
        each(&programs) { program in
            move(&program, \.firstAt, \.lastAt, \.waitingSince, \.disconnectedAt, \.refusedLoginAt)
            each(&program.seconds) { $0.second = Int(form: $0.second + seconds) }
            each(&program.stalls) { move(&$0, \.from, \.to) }
            each(&program.watches) { move(&$0, \.openedAt, \.behindSince, \.endedAt) }
            each(&program.leases) { move(&$0, \.grantedAt, \.renewedAt, \.endedAt) }
            each(&program.locks) { move(&$0, \.since) }
            if var signs = program.lockSigns {
                each(&signs) { move(&$0, \.at) }
                program.lockSigns = signs
            }
            each(&program.listings) { move(&$0, \.since, \.lastAt) }
            each(&program.calls) { move(&$0, \.at) }
            each(&program.failedCalls) { move(&$0, \.at) }
            program.times = program.times?.map { times in
                var times = times
                times.second = Int(form: times.second + seconds)
                move(&times.slowest, \.at)
                return times
            }
        }
    }
}
