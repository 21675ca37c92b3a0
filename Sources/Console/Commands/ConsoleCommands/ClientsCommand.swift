import ArgumentParser
import Client
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckSession
import QuarterdeckSystem

/// Prints the ledger of clients once.
package struct ClientsCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "clients",
        abstract: "List the programs that talk to a cluster.",
        discussion: """
            It prints their calls, watches, leases and locks. Quarterdeck's nodes and every playground count the calls \
            of each program. With authentication, only root may read that. For etcd, which does not count them, this \
            prints its locks and a 2 s sample of writes. Exit status: 0, or 1 if a member did not answer.

            Example:
              quarterdeck clients --endpoints 127.0.0.1:2379 --json
            """
    )

    @OptionGroup var cluster: ClusterFlags
    @Flag(help: "Print the result as JSON.") var json = false

    package init() {}

    package func run() throws {
        let reached = try cluster.reach()
        let work = CommandTask(signals: SignalInbox.install())
        let client: EtcdClient
        do {
            var configuration = try reached.options.configurationForMembers()
            configuration.waitsForFullLink = true
            client = try EtcdClient(configuration: configuration)
        } catch {
            throw CommandFailure(description: "\(error)")
        }
        let survey = try work.fetch { try await ClientSurvey.read(client) }
        let listing = ClientListing(survey, at: Moment(microseconds: Clock.nowMicroseconds()))
        if json { try Say.json(listing) } else { listing.print() }
        for (member, reason) in survey.missing {
            Say.complain("the clients of \(member) are missing: \(reason)")
        }
        if !survey.missing.isEmpty { throw ExitCode(1) }
    }
}

/// The answers of all members.
struct ClientSurvey: Sendable {
    var book = ClientBook()
    var names: [MemberID: String] = [:]
    var missing: [(member: String, reason: String)] = []

    /// Asks the given endpoints, and then the members that are behind none of them.
    static func read(_ client: EtcdClient) async throws -> ClientSurvey {
        var survey = ClientSurvey()
        let members = try await client.members(isLinearizable: false).members.filter { !$0.clientURLs.isEmpty }
        let given = client.configuration.endpoints
        let statuses = await given.concurrentMap { try? await client.status(options: CallOptions(endpoint: $0)) }
        var endpoints: [MemberID: Endpoint] = [:]
        for case (let endpoint, let status?) in zip(given, statuses) { endpoints[status.header.memberID] = endpoint }
        var isShared = false
        var failures: [LedgerReader.Failure] = []
        for member in members.sorted(by: { $0.name < $1.name }) {
            survey.names[member.id] = member.name
            // All nodes of a playground return the same report.
            if isShared { continue }
            do throws(LedgerReader.Failure) {
                guard let endpoint = endpoints[member.id] ?? (try? Endpoint(member.clientURLs[0])) else {
                    throw .unreachable("its client URL cannot be used")
                }
                var report = try await LedgerReader(client).report(at: endpoint, LedgerQuery())
                let offset = Int((Clock.nowMicroseconds() - report.at) / 1_000_000)
                report.shift(bySeconds: abs(offset) > 2 ? offset : 0)
                isShared = report.isShared
                survey.book.hear(.reports([report]))
            } catch {
                failures.append(error)
                survey.missing.append((ClientText.safe(member.name), error.text))
            }
        }
        if isShared { survey.missing = [] }
        guard !survey.book.hasLedger else { return survey }
        guard failures.contains(.noLedger) else {
            let failure = failures.contains(.refused) ? .refused : failures.first
            throw CommandFailure(description: failure?.text ?? "no member has started")
        }
        survey.missing = []
        survey.book.hear(.outside(await OutsideReader.once(client)))
        return survey
    }
}
