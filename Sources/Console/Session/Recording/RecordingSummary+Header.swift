import QuarterdeckModel
import QuarterdeckPlatform

extension RecordingSummary {
    private struct Header<Summary: Decodable>: Decodable {
        var format: String
        var version: Int
        var summary: Summary
    }

    private struct Outline: Decodable {
        var start: Moment
        var end: Moment
        var sizes: [Size]
        var writes: WriteSample
    }

    /// Decodes only the summary of a file's first line. A month has 2,880 of them.
    /// - Returns: nil if the line does not have one that this version can read.
    init?(header line: Data, withFindings: Bool) {
        func decoded<Summary: Decodable>(_: Summary.Type) -> Summary? {
            guard let header = try? JSONDecoder().decode(Header<Summary>.self, from: line),
                header.format == RecordingHeader.formatName, header.version <= RecordingHeader.newestVersion
            else { return nil }
            return header.summary
        }
        if withFindings {
            guard let whole = decoded(RecordingSummary.self) else { return nil }
            self = whole.bounded
        } else {
            guard let outline = decoded(Outline.self) else { return nil }
            var summary = RecordingSummary(start: outline.start, end: outline.end)
            summary.sizes = outline.sizes
            summary.writes = outline.writes
            self = summary.bounded
        }
    }
}
