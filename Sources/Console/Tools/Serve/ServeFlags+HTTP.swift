import QuarterdeckPlatform
import QuarterdeckSystem
import Server

extension ServeFlags {
    static let http = ServeFlagGroup(title: "HTTP", flags: [
        ServeFlag("listen-client-http-urls", .urls, "", "Where the HTTP endpoints are served; --listen-client-urls is for gRPC alone then."),
        ServeFlag("enable-grpc-gateway", to: \.http.servesGateway, "Serve the JSON gateway."),
        ServeFlag("cors", .list, "",
                  "Origins of the web pages that may send requests, separated by commas; * for all. etcd allows all.")
            .guarding,
        ServeFlag("host-whitelist", .names, "*",
                  "Host names by which HTTP clients without TLS may call this server; * for any.").guarding,
    ])
}

extension HTTPAccess {
    mutating func take(_ settings: ServeSettings) throws(CommandFailure) {
        if settings.text("cors") == "*" {
            origins = ["*"]
        } else if !settings.text("cors").isEmpty {
            let origins = settings.text("cors").split(separator: ",", omittingEmptySubsequences: false).map { $0.trimmedOfBlanks }
            if let stranger = origins.first(where: { !HTTPAccess.isOrigin($0) }) {
                throw CommandFailure(description: "--cors: \"\(stranger)\" is no origin: write it as a browser sends it, http://HOST or https://HOST:PORT, or * alone for all",
                                     status: 64)
            }
            self.origins = Set(origins)
        }
        // An empty name in the list is one: that of a request without.
        hosts = Set(settings.exactNames("host-whitelist"))
    }

    private static func isOrigin(_ text: String) -> Bool {
        guard let scheme = ["http://", "https://"].first(where: { text.hasPrefix($0) }) else { return false }
        let host = text.dropFirst(scheme.count)
        return !host.isEmpty && !host.contains("/")
    }
}
