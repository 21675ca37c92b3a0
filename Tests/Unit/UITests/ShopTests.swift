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

    @Test func theGuideBeginsWithTheShop() throws {
        let lines = Session(Size(columns: 80, rows: 24)).grid.lines
        let title = try #require(lines.firstIndex { $0.contains("Begin here") })
        #expect(lines[title + 1].hasPrefix("│ Z   run a sample shop"))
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
}
