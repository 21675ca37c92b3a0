import Base
import QuarterdeckScreenKit

extension KeysScreen {
    /// Opens the tree at the rate of the sample shop, unless the person is already somewhere in it.
    package mutating func showShop() {
        let isUnused = state.tree.count <= 1 && state.selectedKey == nil && state.reveal == nil
        guard isUnused, state.editor == nil, state.search == nil, state.past == nil else { return }
        state.reveal = Key(shopRateKey)
    }
}
