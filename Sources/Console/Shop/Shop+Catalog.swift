import Client

extension Shop {
    /// The catalog only reads. It polls its configuration, where the checkout watches it: compare their calls.
    func catalog() async {
        await retrying("reading the configuration") {
            while true {
                _ = try await client.range(RangeQuery(.prefix(Key("/shop/config/prod/catalog/"))))
                try await clock.sleep(for: .seconds(1))
            }
        }
    }
}
