import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension Model {
    /// A second press may come before the answer to the first.
    var wantsShop: Bool { console.pending.compactMap { $0.request as? SwitchShop }.last?.isOpen ?? world.isShopOpen }

    mutating func switchShop() {
        console.hasSwitchedShop = true
        send(SwitchShop(isOpen: !wantsShop))
    }

    mutating func receive(isShopOpen: Bool) {
        world.isShopOpen = isShopOpen
        if isShopOpen { KeysScreen.act(in: &self) { $0.showShop() } }
    }
}

private struct SwitchShop: Request {
    var isOpen: Bool
    var verb: String { isOpen ? "start the shop" : "stop the shop" }
    func command(_ id: RequestID) -> Command { .cluster(.setShop(id, isOpen: isOpen)) }

    func done(_ answer: Answer, in model: inout Model) {
        guard isOpen == model.world.isShopOpen else { return }
        model.say(
            isOpen
                ? "the shop runs; 2 shows its keys, # its programs, Z stops it"
                : "the shop has stopped; its configuration stays in /shop/", keys: ["2", "#", "Z"])
    }
}
