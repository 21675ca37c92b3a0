import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues
import QuarterdeckWidgets

/// All leases by what ends next, with their keys.
package struct LeasesScreen: Screen {
    package var state: LeasesState
    package let world: World
    package let others: ScreenStates
    package var console: Console

    package init(state: LeasesState, world: World, others: ScreenStates, console: Console) {
        self.state = state
        self.world = world
        self.others = others
        self.console = console
    }

    package static let id = ViewID.leases
    package static let panels: [Panel] = [.leaseList, .leaseKeys]
    package static let contexts: [Context] = [.leaseList, .leaseKeys, .leases]
    package static let initial = LeasesState()

    package func awaited(by verb: Verb) -> String? {
        let isSorting = state.unreadSince != nil && !state.unread.isEmpty && !hasSeen(since: state.unreadSince)
        if verb == .filter || verb == .own(OwnVerb(LeasesVerb.order)) { return nil }
        if state.list == nil || isSorting { return "the leases" }
        return panel == .leaseKeys && state.selected != nil && state.selectedFacts == nil ? "its keys" : nil
    }

    package mutating func stepBack() -> Bool {
        guard panel != .leaseList else { return false }
        panel = .leaseList
        return true
    }

    package static let lists: [Panel: PanelList<LeasesScreen>] = [
        .leaseList: PanelList(
            \.state.leases.cursor, hasFilter: true, hasFoot: true, resting: .marked, order: .sorted),
        .leaseKeys: PanelList(\.state.keys.cursor, head: 0, resting: .hidden, order: .reversible),
    ]

    package func selectionPanel(of verb: Verb) -> Panel? {
        verb.isOne(of: [LeasesVerb.renew, .keep, .revoke]) && enlargedPanel == nil ? .leaseList : nil
    }

    package func filterFacts(of panel: Panel) -> Filter.Facts? { .keys }
    package mutating func filtered(_ panel: Panel) { reorder() }
    package mutating func moved(in panel: Panel) { if panel == .leaseList { state.keys = ListPanel() } }
}

enum LeasesVerb: ScreenVerb {
    case grant, renew, keep, revoke, undo, redo
    case order, copy
}

extension Panel {
    static let leaseList = Panel("leaseList")
    static let leaseKeys = Panel("leaseKeys")
}

extension Context {
    package static let leases = Context(screen: .leases)
    static let leaseList = Context(screen: .leases, panels: [.leaseList])
    static let leaseKeys = Context(screen: .leases, panels: [.leaseKeys])
}

/// The Leases view's panels.
struct LeasesLayout: Hashable {
    var list: Rect
    var keys: Rect
    /// The leases by the time for which they were granted. Only where the keys leave room for it.
    var groups = Rect.empty

    /// - Parameter keyRows: of the selected lease's facts and keys. The groups begin directly below them.
    init(body: Rect, keyRows: Int, enlarged: Panel? = nil) {
        if let enlarged {
            list = enlarged == .leaseList ? body : .empty
            keys = enlarged == .leaseKeys ? body : .empty
            return
        }
        var rest = body
        list = rest.takeLeft(max(50, body.columns * (SizeClass(body) == .large ? 70 : 60) / 100))
        keys = rest.takeTop(rest.rows >= 24 ? min(keyRows + 2, rest.rows * 2 / 3) : rest.rows)
        groups = rest
    }
}

enum LeaseText {
    /// The end of an id. Its beginning is the same for all that one server gave.
    static func short(_ id: LeaseID) -> String { String(EtcdctlText.lease(id).suffix(8)) }

    /// At most six columns: `30 s`, `600 s`, `60 min`, `27 h`.
    static func seconds(_ seconds: Int64) -> String { seconds < 1_000 ? "\(seconds) s" : age(seconds) }

    /// Few hours or days get a tenth, because 118 minutes are not `1 h`. It rounds down.
    static func age(_ seconds: Int64) -> String {
        func tenths(of unit: Int64, _ name: String) -> String {
            let count = seconds * 10 / unit
            return "\(count / 10)\(count % 10 == 0 ? "" : ".\(count % 10)") \(name)"
        }
        return switch seconds {
        case 6_000..<36_000: tenths(of: 3_600, "h")
        case 172_800..<864_000: tenths(of: 86_400, "d")
        default: Format.age(milliseconds: min(seconds, .max / 1_000) * 1_000)
        }
    }

    /// How long a lease shall last: `30`, `30s`, `5m`, `1h`, `2d`. nil: not a time.
    static func read(_ text: String, needsUnit: Bool = false) -> Int64? {
        let units: [Character: Int64] = ["s": 1, "m": 60, "h": 3_600, "d": 86_400]
        let unit = text.last.flatMap { units[$0] }
        let digits = unit == nil ? text[...] : text.dropLast()
        guard !digits.isEmpty, digits.utf8.allSatisfy({ (0x30...0x39).contains($0) }), let number = Int64(digits), unit != nil || !needsUnit else { return nil }
        let (seconds, overflows) = number.multipliedReportingOverflow(by: unit ?? 1)
        return overflows ? nil : seconds
    }
}
