import QuarterdeckValues

extension Merger {
    /// Merges a text by lines. Returns nil, a conflict, if a changed line may belong to another record afterwards.
    ///
    /// Formats such as TOML repeat `weight = 1` in each record. Only its place identifies such a line, and
    /// the other side may have moved or replaced the record around it.
    func text(_ base: [Line], _ mine: [Line], _ theirs: [Line]) -> [Line]? {
        if mine == base || mine == theirs { return theirs }
        if theirs == base { return mine }
        let counts = Dictionary(base.map { (Self.name(of: $0), 1) }, uniquingKeysWith: +)
        for side in [mine, theirs] {
            let differences = SequenceMatch.differences(base, side)
            let removed = differences.flatMap { base[$0.old] }.filter { !Self.name(of: $0).isEmpty }
            let added = Set(differences.flatMap { side[$0.new] })
            if removed.contains(where: { added.contains($0) || counts[Self.name(of: $0), default: 0] > 1 }) {
                return nil
            }
        }
        return list(base, mine, theirs)
    }

    /// The part before `=` or `:`, or else the whole line, without blanks.
    private static func name(of line: Line) -> Line {
        line.prefix { !"=:".utf8.contains($0) }.filter { !" \t\r".utf8.contains($0) }
    }
}
