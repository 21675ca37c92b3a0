import Base
import QuarterdeckPlatform
import QuarterdeckWire

/// The arguments of the judge that decided a step. `Tests/Campaigns/judge --keep` stores them, and unit tests judge
/// them again. The format is internal, and may change in any version.
struct JudgeInput: Codable {
    enum Judge: Codable {
        case recovery(RecoveryJudge)
        case lostAnswer(TracedCall)
        case lock(LockJudge)
    }

    /// Names an existing folder, in which each step then writes `STEP.json`.
    static let folderVariable = "QUARTERDECK_JUDGE_INPUTS"

    var judge: Judge
    var trace: CallTrace

    func write(to path: String) throws { try JSONEncoder().encode(self).write(to: URL(fileURLWithPath: path)) }
}

/// As Latin-1, which is readable and can hold any bytes.
extension Key: Codable {
    public init(from decoder: any Decoder) throws {
        self.init(try String(from: decoder).unicodeScalars.map { UInt8(truncatingIfNeeded: $0.value) })
    }

    public func encode(to encoder: any Encoder) throws {
        try String(bytes.map { Character(Unicode.Scalar($0)) }).encode(to: encoder)
    }
}

/// As etcd's `key` and `range_end`.
extension KeyRange: Codable {
    public init(from decoder: any Decoder) throws {
        var pair = try decoder.unkeyedContainer()
        self.init(key: try pair.decode(Key.self).bytes, rangeEnd: try pair.decode(Key.self).bytes)
    }

    public func encode(to encoder: any Encoder) throws { try [start, Key(wireRangeEnd)].encode(to: encoder) }
}

/// By name, because a new method changes the numbers of others.
extension MethodID: Codable {
    public init(from decoder: any Decoder) throws {
        let name = try String(from: decoder)
        guard let method = Self.allCases.first(where: { "\($0)" == name }) else {
            throw DecodingError.dataCorrupted(.init(codingPath: decoder.codingPath, debugDescription: "no \(name)"))
        }
        self = method
    }

    public func encode(to encoder: any Encoder) throws { try "\(self)".encode(to: encoder) }
}
