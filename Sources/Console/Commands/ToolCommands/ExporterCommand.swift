import ArgumentParser
import Client
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckExporter
import QuarterdeckHTTP
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// A cluster's figures for Prometheus, from outside the cluster.
package struct ExporterCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "exporter",
        abstract: "Serve a cluster's metrics for Prometheus.",
        discussion: """
            It is for members that Prometheus cannot reach. Each member's own metrics are passed on with the labels \
            member and endpoint. If they cannot be read, it serves the figures of the API. It adds which members \
            answer and why others do not, alarms, leases, the expiry of certificates, the age of the last backup, and \
            keys by prefix.

            Example:
              quarterdeck exporter --endpoints host1:2379 --count /registry/
            """
    )

    @Option(help: ArgumentHelp("Listen address. Port 0 picks a free port.", valueName: "address"))
    var listen = "127.0.0.1:9379"
    @OptionGroup var listener: ListenerFlags
    @Option(
        name: .customLong("metrics-endpoints"),
        help: ArgumentHelp("Where members serve /metrics, if not at their client address, in the order of the endpoints.", valueName: "urls"))
    var metricsEndpoints: String?
    @OptionGroup var levels: AlertLevelsFlag
    @Option(
        help: ArgumentHelp(
            "Report the number and size of keys with this prefix, by a slow scan. Can be repeated.", valueName: "prefix"
        )) var count: [String] = []
    @Option(help: ArgumentHelp("Minimum interval between scans of leases, certificates and keys.", valueName: "time"))
    var interval = GoDuration(nanoseconds: 60_000_000_000)
    @Option(help: ArgumentHelp("Timeout of one scrape. Prometheus may ask for less.", valueName: "time")) var timeout = GoDuration(nanoseconds: 10_000_000_000)
    @Flag(help: "Print the metrics once, and exit.") var once = false
    @OptionGroup var target: ClusterFlags

    package init() {}

    package func validate() throws {
        _ = try listener.address(listen)
        _ = try places()
        _ = try prefixes()
    }

    private func places() throws -> [Endpoint] {
        do { return try ConnectionOptions.metricsEndpoints(metricsEndpoints) } catch { throw ValidationError("--metrics-endpoints\(error)") }
    }

    private func prefixes() throws -> [[UInt8]] {
        try count.map { text in
            do { return try KeyNotation.read(text) } catch { throw ValidationError("--count \(text): \(error)") }
        }
    }

    package func run() throws {
        let cluster = try target.reach(), address = try listener.address(listen), identity = listener.identity
        var options = cluster.options
        options.alertLevels = levels.text ?? options.alertLevels
        if metricsEndpoints != nil { options.metricsEndpoints = try places() }
        let work = CommandTask(signals: SignalInbox.install())
        let collector: ClusterCollector
        do { collector = try ClusterCollector(options, prefixes: try prefixes(), interval: .nanoseconds(interval.nanoseconds)) { Say.error($0) } } catch {
            throw CommandFailure(description: "\(error)")
        }
        let limit = Duration.nanoseconds(timeout.nanoseconds), once = once
        defer { Completion.after { await collector.end() }.wait(atMost: .seconds(1), signals: work.signals) }
        try work.run {
            if once { return StandardStream.output.write(try await collector.onlyPage()) }
            let server = try await HTTPListener.start(address, identity) { question in
                guard question.path == "/metrics" else { return HTTPAnswer(question.path == "/" ? 200 : 404, "Metrics of \(cluster.name) are at /metrics\n") }
                guard ["GET", "HEAD"].contains(question.method) else { return HTTPAnswer(405, "GET only\n") }
                return HTTPAnswer(200, await collector.page(within: Self.limit(of: question, limit)), type: "text/plain; version=0.0.4; charset=utf-8")
            }
            Say.error("metrics of \(cluster.name) at \(identity == nil ? "http" : "https")://\(server.place)/metrics")
            if !server.isLoopback, identity?.clientAuthority == nil { Say.error("everybody who reaches this address may read them; --listen-client-ca changes that") }
            await server.serve()
        }
    }

    /// Prometheus says how long it waits. The answer has to be there before that.
    static func limit(of question: HTTPQuestion, _ limit: Duration) -> Duration {
        guard let seconds = question.headers["x-prometheus-scrape-timeout-seconds"].flatMap({ Double($0) }), seconds > 0, seconds < 86_400 else { return limit }
        // Writing, sending and parsing the page take time too. Prometheus' own exporters leave half a second for it.
        let margin = min(seconds / 2, max(0.5, seconds / 10))
        return min(limit, .seconds(seconds - margin))
    }
}
