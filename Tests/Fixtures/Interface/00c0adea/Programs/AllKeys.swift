// All keys in pages, as they were at one revision, however many there are and whatever is written meanwhile.
//   QuarterdeckExampleAllKeys http://127.0.0.1:2379
import QuarterdeckClient

let client = try EtcdClient(endpoints: [CommandLine.arguments[1]])
for try await page in client.pages(RangeQuery(.prefix(Key("")), keysOnly: true), pageSize: 500) {
    for entry in page.kvs { print(entry.keyText) }
}
