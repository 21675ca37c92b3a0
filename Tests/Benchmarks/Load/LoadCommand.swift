import ArgumentParser
import Base
import Foundation
import NIOCore
import NIOPosix

/// The clients of `Tests/Benchmarks/scale`. They take so little time that the server is what is measured.
package struct LoadCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "load",
        abstract: "Asks a server on this machine for one kind of thing, many times, and prints how long it took.",
        subcommands: [Write.self, Watch.self, Leases.self, History.self]
    )

    package init() {}
}

struct Connections: ParsableArguments {
    @Option(help: "The server's port on 127.0.0.1.") var port: Int
    @Option(help: "Connections to it.") var connections = 1

    var loop: any EventLoop { MultiThreadedEventLoopGroup.singleton.next() }

    func open(on loop: any EventLoop) async throws -> [Link] {
        var links: [Link] = []
        for _ in 0..<connections { links.append(try await Link.open(port: port, on: loop)) }
        return links
    }
}

private struct Write: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Puts the keys /bench/0000000000 and so on, some in a transaction.")
    @OptionGroup var server: Connections
    @Option(help: "Keys to write.") var keys: Int
    @Option(help: "Number of the first key.") var first = 0
    @Option(help: "Bytes of each value.") var value = 256
    @Option(help: "Puts in a transaction.") var puts = 100
    @Option(help: "Transactions under way on a connection.") var underWay = 16
    @Option(help: "Different keys; after so many, it begins with the first again.") var distinct = Int.max
    @Flag(help: "Values are JSON objects whose last field counts the writes.") var json = false
    @Option(help: "Keys a second; without it, as many as the server takes.") var rate: Int?

    func run() async throws {
        let loop = server.loop
        let fields = (0..<self.value / 40).map { #""field\#($0)":"a value that stays the same","# }
        let value = json ? Array(("{" + fields.joined()).utf8) : Array(repeating: UInt8(ascii: "v"), count: self.value)
        let (first, last, puts, distinct, json) = (first, first + keys, puts, distinct, json)
        let interval = rate.map { TimeAmount.nanoseconds(Int64(puts) * 1_000_000_000 / Int64($0)) }
        let result = try await Requests.run(
            "/etcdserverpb.KV/Txn", count: (keys + puts - 1) / puts, underWay: underWay, every: interval, over: server.open(on: loop), on: loop
        ) { number, txn in
            for key in first + number * puts..<min(last, first + (number + 1) * puts) {
                txn.writeMessage(2) { operation in
                    operation.writeMessage(2) { put in
                        put.writeField(1, Write.key(first + (key - first) % distinct))
                        put.writeField(2, json ? value + #""count":\#(key)}"#.utf8 : value)
                    }
                }
            }
        }
        print(try result.printed())
    }

    /// Ten digits, so that they are in the order of their numbers.
    private static func key(_ number: Int) -> [UInt8] {
        var key = Array("/bench/0000000000".utf8)
        var (rest, at) = (number, key.count - 1)
        while rest > 0 {
            key[at] = UInt8(ascii: "0") + UInt8(rest % 10)
            (rest, at) = (rest / 10, at - 1)
        }
        return key
    }
}

private struct Watch: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Times from a write to each event of it.")
    @OptionGroup var server: Connections
    @Option(help: "Watchers.") var watchers = 1000
    @Flag(help: "Each watches a prefix of its own, and all prefixes are written to at once; else one write is for all.") var apart = false
    @Option(help: "How often.") var rounds = 20

    func run() async throws {
        let loop = server.loop
        let links = try await server.open(on: loop)
        let writer = try await Link.open(port: server.port, on: loop)
        let watchers = Watchers(links, on: loop)
        try await watchers.create(self.watchers, prefixes: apart ? self.watchers : 1)
        // The one who measures the server's processor time begins when this line arrives, and lets the writes begin.
        FileHandle.standardOutput.write(Data("ready\n".utf8))
        _ = readLine()
        let start = NIODeadline.now()
        for _ in 0..<rounds { try await watchers.write(prefixes: apart ? self.watchers : 1, events: self.watchers, over: writer) }
        print(try await watchers.measurement(since: start).printed())
    }
}

private struct Leases: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Renews leases, all at once.")
    @OptionGroup var server: Connections
    @Option(help: "Leases, with the IDs from 1 on.") var leases = 10_000
    @Flag(help: "Grant them, for ten minutes, instead of renewing them.") var grant = false

    func run() async throws {
        let loop = server.loop
        let links = try await server.open(on: loop)
        guard grant else { return print(try await Streams.renew(leases, over: links, on: loop).printed()) }
        let result = try await Requests.run("/etcdserverpb.Lease/LeaseGrant", count: leases, underWay: 64, over: links, on: loop) { number, request in
            request.writeField(1, Int64(600))
            request.writeField(2, Int64(number + 1))
        }
        print(try result.printed())
    }
}

private struct History: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Watches the keys of `write` from an old revision on, until it has so many events.")
    @OptionGroup var server: Connections
    @Option(help: "Events.") var events: Int
    @Option(help: "The first revision.") var revision: Int64 = 2

    func run() async throws {
        let loop = server.loop
        let link = try await Link.open(port: server.port, on: loop)
        print(try await Streams.history(events, from: revision, of: (Array("/bench/".utf8), Array("/bench0".utf8)), over: link, on: loop).printed())
    }
}
