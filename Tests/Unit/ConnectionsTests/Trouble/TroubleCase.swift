import Foundation
import QuarterdeckTestSupport

/// A case of `Tests/Campaigns/trouble --list`. Member 0 leads when the faults begin, and learners come last.
struct TroubleCase: Codable, Sendable, CustomStringConvertible {
    struct Fault: Codable, Sendable {
        var kind: String
        var member: Int?
        var members: [Int]?
        /// `drop` or `reset`.
        var how: String?
        /// `packets` or `connections`.
        var level: String?
        var cuts: [[Int]]?
        /// `peer` or `client`.
        var port: String?
        /// `intermediate`. nil: the leaf.
        var link: String?
        var periodSeconds: Double?
    }

    var seed = 0
    var engine = "etcd"
    var voters = 3
    var learners = 0
    var tls = false
    var busy = false
    /// `all`, `one` or `balancer`.
    var endpoints = "all"
    /// The operator's user, with a password: `root`, `plain` or `none`.
    var login = "none"
    /// An intermediate signs the members' certificates.
    var chain = false
    var faults: [Fault] = []

    var members: Range<Int> { 0..<voters + learners }

    func fault(_ kind: String, on member: Int) -> Fault? {
        faults.first { $0.kind == kind && ($0.member == member || $0.members?.contains(member) == true) }
    }

    func has(_ kind: String, on member: Int) -> Bool { fault(kind, on: member) != nil }

    func crashPeriod(of member: Int) -> Int64? {
        fault("crash-loop", on: member).map { Int64(($0.periodSeconds ?? 5) * 1_000) }
    }

    var description: String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        return String(decoding: (try? encoder.encode(self)) ?? Data(), as: UTF8.self)
    }

    /// - Parameter seeds: such as `1-3000`.
    static func generate(seeds: String) throws -> [TroubleCase] {
        let (process, pipe) = (Process(), Pipe())
        process.executableURL = URL(fileURLWithPath: Checkout.root + "/Tests/Campaigns/trouble")
        process.arguments = ["--list", "--seeds", seeds]
        process.standardOutput = pipe
        try process.run()
        let output = pipe.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        return try output.split(separator: 10).map { try decoder.decode(TroubleCase.self, from: Data($0)) }
    }
}
