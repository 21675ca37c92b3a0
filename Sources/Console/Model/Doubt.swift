import Algorithms

/// A reason to doubt an input: its text can be read, but may not be what the person means. `Safeguard` decides which plans it stops.
package struct Doubt: Hashable, Sendable {
    /// The raw value accepts the doubt on the command line: `--accept no-values`.
    package enum Kind: String, CaseIterable, Sendable {
        /// The input ends too early: a dump without its last line, or output that `--limit` cut.
        case incomplete
        /// Keys were taken out of a dump since it was written.
        case fewerKeys = "fewer-keys"
        /// No key has a value, as in the output of `etcdctl get --keys-only`.
        case noValues = "no-values"
        /// All values look like base64 or `\xNN`, and the form does not say what they are.
        case encoded
        /// Lines may be keys or parts of a value.
        case lines
        /// A rule for keys matches none of them.
        case unusedRule = "unused-rule"
        /// A rule joins two names without a separator, or doubles the separator.
        case joinedNames = "joined-names"
        /// The name has no keys, but with (or without) a slash at its end it has some.
        case slash
        /// The keys of a dump are of several revisions, so they may never have existed together.
        case mixed
        /// A number has no unit, and is too small to be what it says.
        case unit
        /// Parts of a backup are damaged or missing.
        case damaged

        /// Those of keys on their way into a cluster.
        package static let ofKeys: [Kind] = [
            .incomplete, .fewerKeys, .noValues, .encoded, .lines, .unusedRule, .joinedNames, .slash, .mixed,
        ]
    }

    /// The least harmful change that the doubt stops. Each level stops all changes of the levels before it.
    package enum Reach: Int, Comparable, Sendable {
        case removals, losses, writes

        package static func < (a: Reach, b: Reach) -> Bool { a.rawValue < b.rawValue }
    }

    package var kind: Kind
    package var reach: Reach
    /// One sentence without its full stop, with the remedy if there is one.
    package var text: String

    package init(_ kind: Kind, stops reach: Reach, _ text: String) {
        self.kind = kind
        self.reach = reach
        self.text = text
    }
}

/// The effect of a plan on existing data.
package struct WriteEffect: Hashable, Sendable {
    package var added = 0
    package var overwritten = 0
    package var removed = 0
    /// The things that are counted, for messages: `key`, `file`.
    package var noun = "key"

    package init(added: Int = 0, overwritten: Int = 0, removed: Int = 0, of noun: String = "key") {
        self.noun = noun
        self.added = added
        self.overwritten = overwritten
        self.removed = removed
    }

    /// nil: the plan changes nothing.
    fileprivate var reach: Doubt.Reach? { removed > 0 ? .removals : overwritten > 0 ? .losses : added > 0 ? .writes : nil }
}

/// Decides whether a plan may begin, for everything that writes what it has read: `load`, `copy`, imports on the screen, `apply` and `backup restore`.
package struct Safeguard: Hashable, Sendable {
    /// The doubts that the person has named in a flag.
    package var accepted: Set<Doubt.Kind>

    package init(accepted: Set<Doubt.Kind> = []) { self.accepted = accepted }

    /// The doubts that stop a plan with this effect. Empty: it may begin.
    ///
    /// A key that an incomplete input lacks may still exist at the source, so no flag lets such an input remove anything.
    package func objections(to effect: WriteEffect, _ doubts: [Doubt]) -> [Doubt] {
        guard let reach = effect.reach else { return [] }
        return doubts.filter { doubt in
            guard doubt.reach >= reach else { return false }
            return !accepted.contains(doubt.kind) || effect.removed > 0 && Safeguard.neverRemoves.contains(doubt.kind)
        }
    }

    private static let neverRemoves: Set<Doubt.Kind> = [.incomplete, .fewerKeys]

    /// For a plan that would remove what its input lacks. One line for the person; nil: the input is known to be complete.
    package static func refusalToRemove(_ doubts: [Doubt]) -> String? {
        let reasons = doubts.filter { neverRemoves.contains($0.kind) }.map(\.text)
        return reasons.isEmpty ? nil : reasons.joined(separator: "; ") + ". Keys that it lacks may still exist at the source, so nothing is removed"
    }

    /// One line for the person; nil: the plan may begin.
    /// - Parameter flag: how the doubts are accepted. nil: not here.
    package func refusal(of effect: WriteEffect, _ doubts: [Doubt], flag: String? = "--accept") -> String? {
        if effect.removed > 0, let refusal = Safeguard.refusalToRemove(doubts) { return refusal }
        let objections = objections(to: effect, doubts)
        guard !objections.isEmpty else { return nil }
        let losses = [(effect.overwritten, "overwritten"), (effect.removed, "removed")].filter { $0.0 > 0 }.map { "\(Format.plural(Int64($0.0), effect.noun)) would be \($0.1)" }
        let reason = (objections.map(\.text) + losses).joined(separator: "; ")
        guard let flag else { return reason + ". Nothing was written" }
        let names = objections.map(\.kind.rawValue).uniqued()
        return "\(reason). Nothing was written; \(flag) \(names.joined(separator: ",")) writes all the same"
    }
}
