import QuarterdeckPlatform
import Testing

@Suite struct MemberAddressTests {
    @Test(arguments: [
        ("HTTP://my_host:2380", "http my_host 2380"), ("https://u:p@[::1]:1?x=1", "https [::1] 1"),
        ("http://host:", "http host 0"), ("http://:2379/", "http  2379"), ("unix://a.sock:0", "unix a.sock 0"),
    ])
    func aURLThatEtcdTakesIsRead(text: String, parts: String) {
        #expect(MemberAddress(text).map { "\($0.scheme) \($0.host) \($0.port)" } == parts)
    }

    @Test(arguments: ["http://host", "http://host:x", "http://host:65536", "http://::1:2379", "http://a b:1", "host:1"])
    func aURLWithoutHostAndPortIsRefused(text: String) { #expect(MemberAddress(text) == nil) }
}
