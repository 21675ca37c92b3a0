import Base
import QuarterdeckFrames
import QuarterdeckLedger
import QuarterdeckPlatform

extension ClientMonitor {
    /// The search holds the ledger's lock. With more open calls on the node, entries stay without a name.
    private static let maxSearchedCalls = 512

    /// Names the program that waits for each entry, if only one program has an open write of its key on that node.
    func nameWaiters(in frame: inout NodeFrame) {
        guard frame.entries.contains(where: \.isAwaited) else { return }
        let node = frame.node
        let writes = withLedger { ledger, _ in ledger.openWrites(at: node, limit: Self.maxSearchedCalls) }
        let programs = Dictionary(grouping: writes) { FrameEntry.short(String(decoding: $0.key, as: UTF8.self)) }
        for (place, entry) in frame.entries.enumerated() where entry.isAwaited {
            let names = Set(programs[entry.key, default: []].map { name(of: $0.program) })
            if names.count == 1, let name = names.first { frame.entries[place].program = FrameEntry.short(name) }
        }
    }

    private func name(of program: ProgramIdentity) -> String {
        isPlayground && program.process == getpid() ? FrameEntry.consoleName : program.word
    }
}
