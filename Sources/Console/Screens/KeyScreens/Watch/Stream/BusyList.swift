import QuarterdeckModel
import QuarterdeckScreenKit

/// The rows of the busy families. They stand still: a row passes another only with twice its figure.
struct BusyList: Sendable {
    enum Order: String, CaseIterable, Sendable {
        case rate, bytes, unchanged, key
    }

    var panel = ListPanel<Int>()
    private(set) var order = Order.rate
    /// The rows without those of quiet families, which the list has only with the focus. It sets the panel's height.
    private(set) var busyCount = 0
    private(set) var isReversed = false

    /// - Parameter mayMove: false while the person moves in the list.
    mutating func show(_ families: [KeyFamily], mayMove: Bool, at now: Moment) {
        let byID = Dictionary(uniqueKeysWithValues: families.map { ($0.id, $0) })
        busyCount = families.count { $0.isBusy(at: now) }
        let known = Set(panel.rows)
        let fresh = families.filter { !known.contains($0.id) }
        var rows = oriented(panel.rows).compactMap { byID[$0] } + sorted(fresh, at: now)
        if mayMove, order == .key {
            rows = sorted(rows, at: now)
        } else if mayMove {
            var ranked = rows.map { (family: $0, figure: figure($0, at: now)) }
            for start in ranked.indices {
                for index in stride(from: start, to: 0, by: -1) {
                    guard ranked[index].figure > 2 * ranked[index - 1].figure else { break }
                    ranked.swapAt(index, index - 1)
                }
            }
            rows = ranked.map(\.family)
        }
        // Before the person chooses a row, the first one is selected, whichever it is.
        if mayMove, panel.selection == 0 { panel.show([]) }
        panel.show(oriented(rows.map(\.id)))
    }

    private func oriented(_ rows: [Int]) -> [Int] { isReversed ? rows.reversed() : rows }

    mutating func reverse() {
        isReversed.toggle()
        panel.show(panel.rows.reversed())
        panel.cursor.select(0)
    }

    mutating func nextOrder(_ families: Families, at now: Moment) {
        let all = Order.allCases
        order = all[((all.firstIndex(of: order) ?? 0) + 1) % all.count]
        panel.show(oriented(sorted(panel.rows.compactMap { families[$0] }, at: now).map(\.id)))
        panel.cursor.select(0)
    }

    private func sorted(_ families: [KeyFamily], at now: Moment) -> [KeyFamily] {
        families.map { (family: $0, rank: (-figure($0, at: now), $0.name, $0.id)) }.sorted { $0.rank < $1.rank }
            .map(\.family)
    }

    /// Muted families come last.
    private func figure(_ family: KeyFamily, at now: Moment) -> Double {
        guard !family.isMuted else { return 0 }
        return switch order {
        case .rate: family.traffic.rates(at: now).events
        case .bytes: family.traffic.rates(at: now).bytes
        case .unchanged: Double(family.traffic.unchangedPercent(at: now))
        case .key: 1
        }
    }
}
