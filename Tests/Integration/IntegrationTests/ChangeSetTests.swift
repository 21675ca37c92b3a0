import Base
import Client
import Foundation
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckWidgets

extension Integration {
    /// The conditions and limits of change sets, on real etcd.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct ChangeSetTests {}
}

private func withConsole(
    _ release: EtcdRelease = .v3_5, extra: [String] = [], _ body: (ConsoleBench, EtcdClient) async throws -> Void
) async throws {
    try await withRealEtcd(release, extra: extra) { endpoint, _ in
        let (bench, client) = (try ConsoleBench([endpoint], mode: .readWrite), try EtcdClient(endpoints: [endpoint]))
        try await body(bench, client)
        await bench.end()
        await client.close()
    }
}

extension EtcdClient {
    fileprivate func fill(_ prefix: String, _ numbers: Range<Int>, value: String = "x") async throws {
        for start in stride(from: numbers.lowerBound, to: numbers.upperBound, by: 100) {
            let puts = (start..<min(start + 100, numbers.upperBound)).map { PutCommand("\(prefix)\($0)", value) }
            _ = try await txn(Transaction(then: puts.map { .put($0) }))
        }
    }

    fileprivate func count(_ prefix: String) async throws -> Int64 {
        try await range(RangeQuery(.prefix(Key(prefix)), countOnly: true)).count
    }
}

extension ConsoleBench {
    fileprivate func type(_ keys: String, until text: String) async throws {
        type(keys)
        try await wait(text, seconds: 120) { screen.contains(text) }
    }
}

extension Integration.ChangeSetTests {
    @Test(arguments: EtcdRelease.allCases) func aDirectoryIsDeletedAsItWasShown(release: EtcdRelease) async throws {
        try await withConsole(release) { bench, client in
            try await client.fill("/jobs/", 0..<300)
            try await bench.type(":go /jobs/\nD", until: "300 keys will be deleted, all at once")
            try await client.fill("/jobs/", 300..<1_100)
            try await bench.type("jobs\n", until: "800 conflicts")
            #expect(try await client.count("/jobs/") == 1_100)

            // A key that another client deletes during the review does not come back with the undo.
            _ = try await client.delete(DeleteCommand(.single(Key("/jobs/7"))))
            try await bench.type("ojobs\n", until: "1,099 keys, 1 were gone already")
            try await bench.type("U", until: "9 transactions")
            try await bench.type("y", until: "undone: ")
            #expect(try await client.count("/jobs/") == 1_099)
            #expect(try await client.get("/jobs/7") == nil)
        }
    }

    @Test(arguments: EtcdRelease.allCases) func anOverrideDeletesLaterKeysAndUndoHasThem(release: EtcdRelease)
        async throws
    {
        try await withConsole(release) { bench, client in
            try await client.fill("/jobs/", 0..<3)
            try await bench.type(":go /jobs/\nD", until: "3 keys will be deleted")
            try await client.put("/jobs/0", "second")
            try await bench.type("jobs\n", until: "1 conflict")
            try await bench.type("o", until: "Without conditions")
            try await client.fill("/jobs/", 0..<5, value: "last")
            try await bench.type("jobs\n", until: "delete ok: 5 keys")
            try await bench.type("U", until: "5 keys will be added")
            try await bench.type("y", until: "undone: ")
            let found = try await client.range(RangeQuery(.prefix(Key("/jobs/")))).kvs
            #expect(found.map(\.valueText) == Array(repeating: "last", count: 5))
        }
    }

    @Test func aLowerLimitIsAskedAboutOnlyIfOneTransactionWasShown() async throws {
        try await withConsole(extra: ["--max-txn-ops", "20"]) { bench, client in
            for (count, name) in [(30, "small"), (100, "large")] {
                for number in 0..<count { try await client.put("/\(name)/\(number)", "x") }
                try await bench.type(":go /\(name)/\nR", until: "shows the changes")
                bench.press(.control("u"))
                try await bench.type("/new-\(name)/\n", until: "\(count) keys will be renamed")
                if count == 30 {
                    try await bench.type("y", until: "too much for one transaction")
                    #expect(try await client.count("/new-") == 0 && bench.screen.contains("2 transactions"))
                }
                try await bench.type("y", until: "rename ok: \(count) keys")
                #expect(try await client.count("/new-\(name)/") == count)
            }
        }
    }

    @Test(arguments: EtcdRelease.allCases) func theReviewKnowsThePermissions(release: EtcdRelease) async throws {
        try await withRealEtcd(release) { endpoint, _ in
            let client = try EtcdClient(endpoints: [endpoint])
            for name in ["a", "shared"] { try await client.fill("/team/\(name)/", 0..<2) }
            for name in ["root", "ann"] {
                try await client.addUser(name, password: "secret")
                try await client.addRole(name)
                try await client.grantRole(name, to: name)
            }
            try await client.grantPermission(Permission(.read, .prefix(Key("/team/"))), to: "ann")
            try await client.grantPermission(Permission(.write, .prefix(Key("/team/a/"))), to: "ann")
            try await client.enableAuth()
            let bench = try ConsoleBench([endpoint], user: "ann", mode: .readWrite)
            try await bench.type("2", until: "shared/")
            try await bench.type(":go /team/\nD", until: "may not write 2 keys")
            try await bench.type("tteam\n", until: "delete ok: 2 keys")
            await bench.end()
            await client.close()
        }
    }

    @Test func aDirectoryThatIsTooLargeForUndoSaysSoBefore() async throws {
        try await withConsole { bench, client in
            let value = String(repeating: "x", count: 1_000_000)
            for number in 100..<180 { try await client.put("/big/\(number)", value) }
            try await client.put("/big0", "the neighbour")
            try await bench.type(":go /big/\nD", until: "No undo")
            #expect(bench.screen.contains("80 keys will be deleted") && bench.screen.contains("2 transactions"))
            try await client.put("/big/179", "changed")
            try await bench.type("big\n", until: "67 of 80 keys were written")
            try await bench.waitForReview()
            try await bench.type("big\n", until: "delete ok: 13 keys")
            #expect(try await client.count("/big") == 1)
        }
    }

    @Test func escapeStopsAWriteOfSeveralTransactions() async throws {
        try await withConsole { bench, client in
            try await client.fill("/from/", 0..<5_000)
            try await bench.type(":go /from/\nC", until: "shows the changes")
            bench.press(.control("u"))
            try await bench.type("/to/\n", until: "40 transactions")
            bench.delayCommands()
            bench.press(KeyPress("y"), KeyPress(.escape))
            bench.sendDelayedCommands()
            try await bench.type("", until: "then you stopped it")
            let count = try await client.count("/to/")
            #expect(bench.screen.contains("\(Format.count(count)) of 5,000 keys were written"), "\(bench.screen)")
        }
    }

    @Test func aLockDoesNotComeBackWithoutItsLease() async throws {
        try await withConsole { bench, client in
            let leases = [
                try await client.grantLease(ttlSeconds: 600).id, try await client.grantLease(ttlSeconds: 600).id,
            ]
            for (index, lease) in leases.enumerated() {
                try await client.put("/locks/\(index)", "holder", lease: lease)
            }
            try await bench.type(":go /locks/\nD", until: "2 keys will be deleted")
            try await bench.type("locks\n", until: "delete ok")
            _ = try await client.revokeLease(leases[0])
            try await bench.type("U", until: "/locks/0: the lease has ended")
            try await bench.type("ty", until: "undone: ")
            let found = try await client.range(RangeQuery(.prefix(Key("/locks/")))).kvs
            #expect(found.map(\.lease) == [leases[1]])
        }
    }

    @Test func allDifferencesOfTwoDirectoriesAreCopied() async throws {
        try await withConsole { bench, client in
            try await client.fill("/prod/", 0..<250)
            try await client.fill("/staging/", 1..<251)
            try await client.put("/staging/99", "newer")
            try await client.put("/staging0", "the neighbour")
            try await bench.type(":go /prod/\n=/typo/\n", until: "there is no key below /typo/")
            bench.press(KeyPress(.escape))
            try await bench.type(":go /prod/\n=/staging/\n", until: "3 keys differ")
            try await bench.type("aB", until: "~ /prod/99  x → newer")
            try await bench.type("y", until: "No key differs")
            #expect(try await client.get("/prod/0") == nil)
            #expect(try await client.count("/prod") == 250)
        }
    }
}
