import QuarterdeckModel

/// Limits the findings that a recording keeps in memory.
enum FindingBudget {
    /// About 30 MB.
    private static let limit = 40_000

    /// The summaries of the files, in their order. Those far from the moment lose their findings, and say so.
    /// - Parameter summary: its flag is whether the summary will be kept whole.
    static func summaries<File>(
        of files: [File], near moment: Moment?, start: (File) -> Moment,
        summary: (File, _ isKept: Bool) -> RecordingSummary?
    ) -> [RecordingSummary] {
        guard let centre = moment ?? files.last.map(start) else { return [] }
        let distances = files.map { start($0).since(centre).magnitude.milliseconds }
        var summaries = [RecordingSummary?](repeating: nil, count: files.count)
        var stripped: [Int] = []
        var used = 0
        for place in files.indices.sorted(by: { distances[$0] < distances[$1] }) {
            let isKept = used < limit
            summaries[place] = summary(files[place], isKept)
            used += summaries[place]?.findings.count ?? 0
            guard !isKept, summaries[place] != nil else { continue }
            summaries[place]?.findings = []
            stripped.append(place)
        }
        for side in [stripped.filter { start(files[$0]) < centre }, stripped.filter { start(files[$0]) >= centre }] {
            guard let first = side.min(), let from = summaries[first]?.start,
                let until = side.max().flatMap({ summaries[$0]?.end })
            else { continue }
            let text =
                "the incidents of the next \(Format.span(until.since(from))) are left out: the recording has "
                + "more than \(Format.count(limit)) findings. --at with such a time reads them"
            summaries[first]?.findings = [Finding(.omission, nil, from: from, until: until, text)]
        }
        return summaries.compactMap(\.self)
    }
}
