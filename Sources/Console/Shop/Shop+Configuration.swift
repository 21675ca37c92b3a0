import Client

// The configuration of twelve services, in staging and prod.
extension Shop {
    static let guideKey = "/shop/START-HERE"
    static let prices = [("anchor", 8_900), ("compass", 2_450), ("lantern", 1_990), ("rope", 650), ("sextant", 14_900)]

    /// Writes the configuration once. Later starts find the guide and write nothing, so edits and deletions stay.
    /// A key that exists is never overwritten.
    package static func seed(_ client: EtcdClient) async throws {
        func isAbsent(_ key: String) -> Comparison { Comparison(key, .equal, .createRevision(.zero)) }
        let keys = [(guideKey, guide)] + configuration(isProd: true) + configuration(isProd: false)
        let puts = keys.map { key, value in
            Transaction.Operation.transaction(Transaction(if: [isAbsent(key)], then: [.put(PutCommand(key, value))]))
        }
        _ = try await client.txn(Transaction(if: [isAbsent(guideKey)], then: puts))
    }

    private static let guide = """
        A sample shop. Things to try:

        1. Edit the rate of orders in
           \(rateKey)
           and see the chart in Overview.
        2. Press = on config/prod/ to compare
           it with config/staging/.
        3. Find the mailer's bug:
           :cut client mailer for 8s
        4. Cut off the scheduler that leads,
           and watch report/.

        Z stops the shop.

        """

    /// Both environments must fit into one transaction, which has at most 128 operations.
    private static func configuration(isProd: Bool) -> [(String, String)] {
        let domain = isProd ? "shop.example" : "staging.shop.example"
        let priceList = prices.map { #""\#($0)":\#($1)"# }.joined(separator: ",")
        let services: KeyValuePairs<String, KeyValuePairs<String, String>> = [
            "auth": ["session_minutes": isProd ? "30" : "480", "providers.json": #"["password","passkey"]"#],
            "cart": ["limits.json": #"{"items":50,"keep_days":\#(isProd ? 30 : 1)}"#],
            "catalog": ["prices.json": "{\(priceList)}", "currency": "EUR"],
            "checkout": [
                "rate": isProd ? "\(Int(defaultRate))" : "1",
                "features.json": #"{"gift_wrap":true,"one_click":\#(!isProd),"coupons":{"enabled":true,"max":2}}"#,
            ],
            "gateway": ["routes.yaml": routes(domain: domain), "tls.crt": certificate],
            "inventory": ["database": "postgres://db.\(domain):5432/stock", "db_password": "only-a-sample"],
            "mailer": ["from": "orders@\(domain)", "template.txt": "Ahoy {name},\n\nyour {item} is on its way.\n"],
            // The odd value: it was pasted from a web page, with a no-break space and a Windows line end.
            "payments": ["webhook": "https://pay.\(domain)/hook" + (isProd ? "\u{a0}\r\n" : ""), "retries": "3"],
            "reviews": ["moderated": "\(isProd)"],
            "scheduler": ["keep_revisions": "\(defaultHistory)"],
            "search": ["index.yaml": "shards: \(isProd ? 6 : 1)\nlanguages:\n  - en\n  - de\nfuzzy: true\n"],
            "shipping": ["carriers.json": #"[{"name":"post","days":3},{"name":"express","days":1}]"#],
        ]
        let common = [("log_level", isProd ? "warn" : "debug"), ("replicas", isProd ? "3" : "1")]
        return services.flatMap { service, own in
            (common + own.map { ($0, $1) }).map { ("/shop/config/\(isProd ? "prod" : "staging")/\(service)/\($0)", $1) }
        }
    }

    private static func routes(domain: String) -> String {
        """
        host: \(domain)
        routes:
          - path: /cart
            service: cart
          - path: /checkout
            service: checkout
            timeout: 5s

        """
    }

    /// Self-signed. Its key was not kept.
    private static let certificate = """
        -----BEGIN CERTIFICATE-----
        MIIB2DCCAX2gAwIBAgIUDclcKbnfGFvFaSiujicvR9nPolwwCgYIKoZIzj0EAwIw
        LTEUMBIGA1UECgwLU2FtcGxlIFNob3AxFTATBgNVBAMMDHNob3AuZXhhbXBsZTAe
        Fw0yNjEyMjkxNzEyMzRaFw00NjEyMjQxNzEyMzRaMC0xFDASBgNVBAoMC1NhbXBs
        ZSBTaG9wMRUwEwYDVQQDDAxzaG9wLmV4YW1wbGUwWTATBgcqhkjOPQIBBggqhkjO
        PQMBBwNCAARcFpq4emrsu2VYHNUniNVzWnx8K5w+kOxKYc4H+QBdfYC6FeoFn03h
        aLZ1r813AfsYpyilSKDxN3YstR41ZR60o3sweTAdBgNVHQ4EFgQUGZCTsijp5utV
        8GW21Yo6U46UdiswHwYDVR0jBBgwFoAUGZCTsijp5utV8GW21Yo6U46UdiswKQYD
        VR0RBCIwIIIMc2hvcC5leGFtcGxlghB3d3cuc2hvcC5leGFtcGxlMAwGA1UdEwEB
        /wQCMAAwCgYIKoZIzj0EAwIDSQAwRgIhAMfOIbmIM6NaghrgS8B+zDqihl+SyaQP
        sx30QSKKRDfOAiEAx4wnbsdpHKp5ZUxgvNjL2w2YH8uAABGzSEn9D6EjWQw=
        -----END CERTIFICATE-----

        """
}
