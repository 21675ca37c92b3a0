// Of all copies of this program one works at a time. When it ends or dies, another takes over where it was.
//   QuarterdeckExampleLeaderElection http://127.0.0.1:2379 NAME
import QuarterdeckClient

let client = try EtcdClient(endpoints: [CommandLine.arguments[1]])
let name = CommandLine.arguments[2]

try await client.withLeadership(of: "counting", as: name) { leader in
    let start = try await client.get("counted").flatMap { Int($0.valueText) } ?? 0
    print("\(name) leads and goes on after \(start)")
    for number in start + 1...start + 10 {
        // A leader that was suspended may have lost its place without knowing.
        let written = try await client.txn(Transaction(if: [leader.isHeld], then: [.put(PutCommand("counted", "\(number)"))]))
        guard written.succeeded else { return print("\(name) does not lead any more") }
    }
    print("\(name) is done")
}
