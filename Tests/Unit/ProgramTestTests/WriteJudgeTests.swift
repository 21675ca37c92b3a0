import Base
import Testing

@testable import QuarterdeckProgramTest

/// A wallet that adds 1 for each request. The answer to its third deposit is lost.
private struct Wallet {
    enum Design: CaseIterable { case readsAndWrites, comparesRevision, hasRequestID }

    let design: Design
    var trace = CallTrace()
    var balance: UInt32 = 0
    var requests: Set<Key> = []
    var lost: TracedCall?
    private let key = Key("/wallet/alice")

    private var now: Milliseconds { Milliseconds(trace.calls.count * 10) }

    /// - Parameter known: the balance that it has read. nil: it reads it now.
    mutating func deposit(_ request: Int, known: UInt32? = nil, losesAnswer: Bool = false) {
        let id = Key("/requests/\(request)")
        if known == nil {
            trace.add(.range, at: now) { [key] in $0.reads = [.init(range: .single(key), revision: .zero)] }
        }
        var writes = [TracedCall.Write(range: .single(key), checksum: (known ?? balance) + 1)]
        if design == .hasRequestID { writes.append(.init(range: .single(id))) }
        let isConditional = design == .comparesRevision || design == .hasRequestID
        let isRefused =
            isConditional && (known ?? balance) != balance || design == .hasRequestID && requests.contains(id)
        let call = trace.add(.txn, at: now) { [design, key] call in
            (call.intended, call.writes, call.isLost) = (writes, isRefused ? [] : writes, losesAnswer)
            call.absent = design == .hasRequestID ? [id] : []
            call.compared = call.absent + (isConditional ? [key] : [])
        }
        if losesAnswer { lost = call }
        guard !isRefused else { return }
        balance = writes[0].checksum
        requests.insert(id)
    }
}

@Suite struct WriteJudgeTests {
    @Test(arguments: [false, true]) func noDepositThatIsBookedTwiceIsCalledSafe(resendsFirst: Bool) throws {
        for design in Wallet.Design.allCases {
            var wallet = Wallet(design: design)
            for request in 1...5 {
                if request == 3 {
                    wallet.deposit(request, losesAnswer: true)
                    if resendsFirst { wallet.deposit(request, known: 2) }
                }
                wallet.deposit(request)
            }
            let reaction = WriteJudge.reaction(to: try #require(wallet.lost), in: wallet.trace)
            switch reaction {
            case .safe: #expect(wallet.balance == 5, "\(design): \(reaction)")
            case .unclear(let finding): #expect(wallet.balance == 6 && finding.isForCheck, "\(design): \(reaction)")
            }
        }
    }

    @Test func aHeartbeatCannotCountTwice() {
        var trace = CallTrace()
        for beat in UInt32(0)..<4 {
            trace.add(.put, at: Milliseconds(beat) * 100) { call in
                (call.writes, call.isLost) = ([.init(range: .single(Key("/status")), checksum: beat)], beat == 2)
            }
        }
        #expect(
            WriteJudge.reaction(to: trace.calls[2], in: trace)
                == .safe("it overwrites /status again and again, and never reads it"))
    }
}
