import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct ShopTests {
    private func switches(_ session: Session) -> [Bool] {
        session.commands.compactMap { if case .setShop(_, let isOpen) = $0 { isOpen } else { nil } }
    }

    @Test(arguments: ViewID.allCases)
    func oneKeyStartsAndStopsTheShopInEveryView(view: ViewID) {
        var session = Session()
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress(Character(view.keyLabel)), KeyPress("Z"))
        #expect(switches(session) == [true] && session.model.shopOffer == nil)
        session.press(KeyPress("Z"))
        #expect(switches(session) == [true, false] && session.model.shopOffer != nil)
    }

    @Test func aShopThatTheUserHasNotStartedSaysHowToDoWithoutIt() {
        var session = Session()
        session.tell(.cluster(session.model.cluster))
        session.tell(.isShopOpen(true))
        #expect(session.screen.contains("Z stop the s") && session.screen.contains("empty: quarterdeck playground"))
    }

    @Test func otherClustersNeitherOfferNorStartTheShop() {
        var guest = Session()
        guest.model.world.cluster.isGuest = true
        for var session in [Session(kind: .attached), Session(mode: .readOnly), guest] {
            session.tell(.cluster(session.model.cluster))
            session.press(KeyPress("Z"), KeyPress(":"))
            session.type("sample-shop")
            session.press(KeyPress(.enter))
            #expect(switches(session).isEmpty && session.model.shopOffer == nil)
        }
    }

    @Test(arguments: ["Z", "S"] as [Character]) func pressesBeforeTheAnswerStillToggle(key: Character) {
        var session = Session()
        session.tell(.cluster(session.model.cluster))
        session.tell(.time(ClusterTime()))
        let commands = (0..<3).flatMap { _ in update(&session.model, .key(KeyPress(key)), at: session.model.now) }
        let wishes: [Bool] = commands.compactMap { command in
            switch command {
            case .cluster(.setShop(_, let isOpen)): isOpen
            case .cluster(.time(_, let change)): change == .slow
            default: nil
            }
        }
        #expect(wishes == [true, false, true])
    }
}
