import Base
import QuarterdeckLedger
import QuarterdeckPlatform

/// Encodes the lines of a recording. Every string passes through `ForeignText`, so that no field can carry a secret
/// into the file: members' URLs, errors of servers, captions, and any field that is added later.
struct RecordingEncoder {
    private let encoder = JSONEncoder()

    init(sortsKeys: Bool = false) {
        encoder.outputFormatting = sortsKeys ? [.withoutEscapingSlashes, .sortedKeys] : [.withoutEscapingSlashes]
    }

    /// One line of JSON, without its end.
    func encode(_ value: some Encodable) throws -> Data {
        let line = [UInt8](try encoder.encode(value))
        var result = Data()
        var copied = 0
        for token in try JSON.tokens(line) where token.kind == .string {
            guard let text = JSON.string(token, in: line) else { continue }
            let masked = ForeignText.masked(text)
            guard masked != text else { continue }
            result.append(contentsOf: line[copied..<token.range.lowerBound])
            result.append(try encoder.encode(masked))
            copied = token.range.upperBound
        }
        result.append(contentsOf: line[copied...])
        return result
    }
}
