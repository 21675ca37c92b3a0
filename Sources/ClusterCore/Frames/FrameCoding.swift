import Base

// The observer stream and recordings have the same bytes: numbers as varints, lists with their count first. A later
// version may add fields at the end of a frame. The bytes may come from anywhere, so the reader checks every limit.

extension NodeFrame {
    private static let roles: [ObservedRole] = [.follower, .preCandidate, .candidate, .leader, .learner]

    package var encoded: [UInt8] {
        var out = ByteWriter(capacity: 256)
        out.write(node.rawValue)
        out.put(atMicroseconds)
        out.put(Self.roles.firstIndex(of: role) ?? 0)
        out.put(term.rawValue)
        out.write(vote.rawValue)
        out.write(leader.rawValue)
        out.put(timer?.lengthMicroseconds ?? 0)
        out.put(timer?.leftMicroseconds ?? 0)
        for index in [lastIndex, commit, durable] { out.put(index) }
        out.put(runs.count)
        for run in runs {
            out.put(run.first)
            out.put(run.term.rawValue)
        }
        out.put(entries.count)
        for entry in entries { entry.write(to: &out) }
        out.put(messages.count)
        for message in messages { message.write(to: &out) }
        out.put(omittedMessages)
        return out.bytes
    }

    package init(encoded bytes: [UInt8]) throws {
        self = try bytes.withUnsafeBytes { raw in
            var input = ByteReader(raw)
            var frame = NodeFrame(node: try input.member(), atMicroseconds: try input.moment())
            frame.role = Self.roles[try input.count(upTo: Self.roles.count - 1)]
            frame.term = Term(try input.index())
            frame.vote = try input.member()
            frame.leader = try input.member()
            let length = Int64(try input.index())
            let left = Int64(try input.index())
            if length > 0 { frame.timer = Timer(leftMicroseconds: min(left, length), lengthMicroseconds: length) }
            frame.lastIndex = try input.index()
            frame.commit = try input.index()
            frame.durable = try input.index()
            frame.runs = try input.list(upTo: Self.maxRuns) { Run(first: try $0.index(), term: Term(try $0.index())) }
            frame.entries = try input.list(upTo: Self.maxEntries, FrameEntry.init(from:))
            frame.messages = try input.list(upTo: Self.maxMessages, FrameMessage.init(from:))
            frame.omittedMessages = Int(try input.index())
            return frame
        }
    }
}

extension FrameEntry {
    /// Masks a text, and then cuts it to `maxTextBytes`.
    package static func short(_ text: String) -> String {
        var short = FrameEntry(index: 0, operation: "", key: text).key
        guard short.utf8.count > maxTextBytes else { return short }
        short = String(short.prefix(maxTextBytes))
        while short.utf8.count > maxTextBytes - "…".utf8.count { short.removeLast() }
        return short + "…"
    }

    fileprivate func write(to out: inout ByteWriter) {
        out.put(index)
        for text in [operation, key, program] { out.writeCounted(Array(text.utf8)) }
        out.write(proposer.rawValue)
        out.put(isAwaited ? 1 : 0)
    }

    fileprivate init(from input: inout ByteReader) throws {
        let index = try input.index()
        // The properties mask their texts. A second pass, only for the cut, would be most of a frame's cost.
        let texts = try (0..<3).map { _ in
            let text = String(decoding: try input.readCounted(), as: UTF8.self)
            return text.utf8.count > Self.maxTextBytes ? Self.short(text) : text
        }
        self.init(
            index: index, operation: texts[0], key: texts[1], proposer: try input.member(),
            isAwaited: try input.index() != 0, program: texts[2])
    }
}

extension FrameMessage {
    /// The number of the kind, and its three figures.
    private var figures: (UInt8, UInt64, UInt64, UInt64) {
        switch kind {
        case .voteRequest(let isPreVote, let index, let term): (0, isPreVote ? 1 : 0, index, term.rawValue)
        case .voteReply(let isPreVote, let refusal):
            (1, isPreVote ? 1 : 0, refusal.map { UInt64($0.rawValue) + 1 } ?? 0, 0)
        case .append(let after, let count, let commit): (2, after, UInt64(clamping: count), commit)
        case .appendAccepted(let index): (3, index, 0, 0)
        case .appendRejected(let index): (4, index, 0, 0)
        case .heartbeat(let commit): (5, commit, 0, 0)
        case .heartbeatReply: (6, 0, 0, 0)
        case .timeoutNow: (7, 0, 0, 0)
        case .forward(let count): (8, UInt64(clamping: count), 0, 0)
        case .forwardReply: (9, 0, 0, 0)
        case .readRequest: (10, 0, 0, 0)
        case .readReply: (11, 0, 0, 0)
        case .snapshotReply: (12, 0, 0, 0)
        }
    }

    fileprivate func write(to out: inout ByteWriter) {
        let (number, first, second, third) = figures
        out.write(from.rawValue)
        out.write(to.rawValue)
        out.put(term.rawValue)
        out.put(isLost ? 1 : 0)
        out.write(number)
        out.put(first)
        out.put(second)
        out.put(third)
    }

    fileprivate init(from input: inout ByteReader) throws {
        from = try input.member()
        to = try input.member()
        term = Term(try input.index())
        isLost = try input.index() != 0
        let number = try input.readByte()
        let (first, second, third) = (try input.index(), try input.index(), try input.index())
        switch number {
        case 0: kind = .voteRequest(isPreVote: first != 0, lastIndex: second, lastTerm: Term(third))
        case 1 where second == 0: kind = .voteReply(isPreVote: first != 0, refusal: nil)
        case 1:
            guard let refusal = Refusal(rawValue: UInt8(clamping: second - 1)) else {
                throw DecodingFault.malformed("refusal \(second)")
            }
            kind = .voteReply(isPreVote: first != 0, refusal: refusal)
        case 2: kind = .append(after: first, count: Int(second), commit: third)
        case 3: kind = .appendAccepted(through: first)
        case 4: kind = .appendRejected(at: first)
        case 5: kind = .heartbeat(commit: first)
        case 6: kind = .heartbeatReply
        case 7: kind = .timeoutNow
        case 8: kind = .forward(count: Int(first))
        case 9: kind = .forwardReply
        case 10: kind = .readRequest
        case 11: kind = .readReply
        case 12: kind = .snapshotReply
        default: throw DecodingFault.malformed("message kind \(number)")
        }
    }
}

extension ClusterTime {
    fileprivate var encoded: [UInt8] {
        var out = ByteWriter(capacity: 64)
        out.put(mode.rawValue)
        out.put(atMicroseconds)
        out.put(flights.count)
        for flight in flights {
            out.put(flight.id)
            flight.message.write(to: &out)
            out.put(flight.leftMicroseconds)
        }
        out.put(omittedFlights)
        out.put(dropped.count)
        for message in dropped { message.write(to: &out) }
        out.put(slowdown)
        return out.bytes
    }

    fileprivate init(encoded bytes: [UInt8]) throws {
        self = try bytes.withUnsafeBytes { raw in
            var input = ByteReader(raw)
            guard let mode = Mode(rawValue: try input.readByte()) else { throw DecodingFault.malformed("time mode") }
            var time = ClusterTime(mode: mode, atMicroseconds: try input.moment())
            time.flights = try input.list(upTo: Self.maxFlights) {
                Flight(
                    id: try $0.index(), message: try FrameMessage(from: &$0), leftMicroseconds: Int64(try $0.index()))
            }
            time.omittedFlights = Int(try input.index())
            time.dropped = try input.list(upTo: Self.maxFlights, FrameMessage.init(from:))
            // Recordings of 1.1.0 end here.
            if !input.isAtEnd { time.slowdown = max(1, Int64(try input.count(upTo: 1_000_000))) }
            return time
        }
    }
}

// MARK: In recordings, as Base64

extension NodeFrame: Codable {
    public init(from decoder: any Decoder) throws { self = try decoder.base64(NodeFrame.init(encoded:)) }
    public func encode(to encoder: any Encoder) throws { try Base64.text(encoded).encode(to: encoder) }
}

extension ClusterTime: Codable {
    public init(from decoder: any Decoder) throws { self = try decoder.base64(ClusterTime.init(encoded:)) }
    public func encode(to encoder: any Encoder) throws { try Base64.text(encoded).encode(to: encoder) }
}

extension Decoder {
    fileprivate func base64<Value>(_ read: ([UInt8]) throws -> Value) throws -> Value {
        let text = try String(from: self)
        do { return try read(Base64.decode(Array(text.utf8))) } catch {
            throw DecodingError.dataCorrupted(.init(codingPath: codingPath, debugDescription: "\(error)"))
        }
    }
}

extension ByteWriter {
    /// Negative numbers count as 0.
    fileprivate mutating func put(_ number: some BinaryInteger) { writeVarint(UInt64(clamping: number)) }
}

extension ByteReader {
    fileprivate mutating func member() throws -> MemberID { MemberID(try read(UInt64.self)) }

    /// An index, a term, a count or a duration. The limit keeps sums and products from overflowing.
    fileprivate mutating func index() throws -> UInt64 { min(try readVarint(), 1 << 48) }

    /// Microseconds since 1970, until 2100.
    fileprivate mutating func moment() throws -> Int64 { Int64(min(try readVarint(), 4_102_444_800_000_000)) }

    fileprivate mutating func count(upTo limit: Int) throws -> Int {
        let count = try readVarint()
        guard count <= limit else { throw DecodingFault.malformed("\(count) is above the limit of \(limit)") }
        return Int(count)
    }

    fileprivate mutating func list<Item>(upTo limit: Int, _ item: (inout ByteReader) throws -> Item) throws -> [Item] {
        try (0..<count(upTo: limit)).map { _ in try item(&self) }
    }
}
