import Base
import QuarterdeckTestLedger
import QuarterdeckWire
import Testing

@testable import QuarterdeckLedger

@Suite struct CallTimesTests {
    @Test(arguments: 0..<6 as Range<UInt64>)
    func aReaderGetsEachCallOnceInItsBucket(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let cluster = ScriptedCluster()
        let program = cluster.connect("app", process: 7)
        var (made, read) = ([Int: [Int64]](), [CallTimes]())
        for _ in 0..<400 {
            let took = Int64.random(in: 1...400_000, using: &random) >> Int64.random(in: 0..<14, using: &random)
            program.put("/a", microseconds: took)
            cluster.now += took
            made[Int(cluster.now / 1_000_000), default: []].append(took)
            if Int.random(in: 0..<30, using: &random) == 0 { read += cluster.nextReport().programs[0].times ?? [] }
        }
        // Its last second is complete only after it has gone.
        program.close()
        read += cluster.nextReport().programs[0].times ?? []
        cluster.now += 1_000_000
        read += cluster.nextReport().programs[0].times ?? []
        #expect(read.map(\.second) == made.keys.sorted())
        for times in read {
            let own = made[times.second] ?? []
            let buckets = Dictionary(grouping: own) { took in CallTimes.bounds.count { $0 < took } }
            let pairs = buckets.sorted { $0.key < $1.key }.flatMap { [$0.key, $0.value.count] }
            #expect(times.buckets.map(\.wrappedValue) == pairs && times.sumMicroseconds == own.reduce(0, +))
            #expect(
                times.kind == "put" && times.slowest.tookMicroseconds == own.max() && times.slowest.revision > .zero)
        }
    }

    @Test func aFailureIsKeptBeforeASlowerSuccess() throws {
        let cluster = ScriptedCluster()
        let program = cluster.connect("app", process: 7)
        program.fail(program.begin(.put, ScriptedProgram.putRequest("/refused")), .noLeader)
        program.put("/slow", microseconds: 50_000)
        cluster.now += 1_000_000
        let times = try #require(cluster.report().programs[0].times)
        #expect(times.count == 1 && times[0].failed == 1 && times[0].slowest.key == Key("/refused"))
    }

    @Test func theSecondsOfAProgramAreBounded() {
        let cluster = ScriptedCluster()
        let program = cluster.connect("app", process: 7)
        for _ in 0..<300 {
            program.put("/a")
            cluster.now += 1_000_000
        }
        #expect(cluster.report().programs[0].times?.count == CallTimer.limit)
    }
}
