import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Opens and closes a comparison.
extension KeysScreen {
    /// Compares with the revision on the screen, or asks for another point. A comparison of one directory widens.
    mutating func askForComparison() {
        if case .directory(let other, let own)? = state.comparison?.from { return compare(other, with: own) }
        if let part = state.comparison, part.isPart, part.failure == nil {
            return compare(Key([]), with: part.from, part.fromText)
        }
        let isSelected: Bool = state.selectedRow?.isDirectory == true && state.comparison == nil
        let directory: Key = state.currentDirectory
        guard let past = state.past, state.comparison == nil else {
            return overlay = Form(ComparisonForm(directory: directory, isSelected: isSelected))
        }
        compare(isSelected ? directory : Key([]), with: .revision(past.revision), past.name)
    }

    /// The keys that a comparison covers: `/app/`, `the whole store`.
    func scope(of comparison: KeyComparison) -> String {
        let name: String = Format.fittedTail(Format.text(comparison.prefix), 40)
        if state.access.keys.covers(.prefix(comparison.prefix)) { return name.isEmpty ? "the whole store" : name }
        if name.isEmpty, state.access.isUnrestricted, let prefix = state.access.prefix { return Format.text(prefix) }
        return "the readable part of " + (name.isEmpty ? "the store" : name)
    }

    mutating func compare(_ directory: Key, with point: KeyPoint, _ text: String) {
        endLists()
        let tree: DifferenceTree = DifferenceTree(separator: state.isFlat ? nil : state.separator, top: directory)
        start(KeyComparison(from: point, fromText: text, prefix: directory, request: newRequest(), tree: tree))
    }

    /// `B` then copies from `other` to `own`.
    mutating func compare(_ own: Key, with other: Key) {
        endLists()
        let tree = DifferenceTree(separator: state.separator, flatBelow: own)
        let point = KeyPoint.directory(other, asIfAt: own)
        start(KeyComparison(from: point, fromText: Format.text(other), prefix: own, request: newRequest(), tree: tree))
    }

    private mutating func endLists() {
        if state.comparison != nil { endComparison() }
        closeSearch()
        state.clearMarks()
        panel = .tree
    }

    mutating func compareAgain() {
        guard let old = state.comparison else { return }
        // The marks were for the old differences.
        state.clearMarks()
        start(old.restarted(as: newRequest()))
    }

    private mutating func start(_ comparison: KeyComparison) {
        state.listing = .comparison(comparison)
        ask(.past(comparison.command))
    }

    mutating func endComparison() {
        if case .comparison = state.listing {
            ask(.past(.endComparison))
            state.listing = .tree(formerSearch: nil)
        }
        // Marks of differences can name keys that do not exist, and would be invisible in the tree.
        state.clearMarks()
        schedulePreview()
    }

    mutating func settleComparedValues() {
        guard let comparison = state.comparison else { return }
        let keys = comparison.values.missing(of: comparison.keysInSight)
        guard !keys.isEmpty else { return }
        let id = newRequest()
        state.comparison?.values.begin(id, keys)
        ask(.preview(.pairs(id, keys, with: comparison.from)))
    }
}
