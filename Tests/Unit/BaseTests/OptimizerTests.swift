import Base
import Testing

@Suite struct OptimizerTests {
    @Test func storesToARawBufferInALoopAreKept() {
        var bytes: [UInt8] = [0, 0, 0, 0]
        OptimizerProbe.fill(&bytes, last: 3)
        #expect(bytes == [1, 1, 1, 2])
    }
}
