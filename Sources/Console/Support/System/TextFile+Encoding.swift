import QuarterdeckPlatform

extension TextFile {
    /// A file is UTF-8, unless its byte order mark says UTF-16. Nothing is guessed.
    package enum Encoding {
        case utf8, markedUTF8, utf16LittleEndian, utf16BigEndian

        /// - Parameter start: the file's beginning.
        package init(_ start: some Sequence<UInt8>) {
            let marked: [Encoding] = [.markedUTF8, .utf16LittleEndian, .utf16BigEndian]
            self = marked.first { start.starts(with: $0.mark) } ?? .utf8
        }

        var isUTF16: Bool { self == .utf16LittleEndian || self == .utf16BigEndian }

        var mark: [UInt8] {
            switch self {
            case .utf8: []
            case .markedUTF8: [0xef, 0xbb, 0xbf]
            case .utf16LittleEndian: [0xff, 0xfe]
            case .utf16BigEndian: [0xfe, 0xff]
            }
        }

        /// - Parameter bytes: whole characters, without the mark.
        func decode(_ bytes: ArraySlice<UInt8>) throws(Fault) -> String {
            guard isUTF16 else { return try Self.validated(bytes, as: UTF8.self, "this is not UTF-8") }
            let units: [UInt16] = stride(from: bytes.startIndex, to: bytes.endIndex, by: 2).map { index in
                // A lone surrogate is invalid, as is the half of a unit that it stands for.
                index + 1 < bytes.endIndex ? unit(bytes[index], bytes[index + 1]) : 0xd800
            }
            return try Self.validated(units, as: UTF16.self, "this is UTF-16, but damaged")
        }

        func unit(_ first: UInt8, _ second: UInt8) -> UInt16 {
            self == .utf16BigEndian ? UInt16(first) << 8 | UInt16(second) : UInt16(second) << 8 | UInt16(first)
        }

        private static func validated<Codec: Unicode.Encoding>(
            _ units: some Sequence<Codec.CodeUnit>, as codec: Codec.Type, _ cause: String
        ) throws(Fault) -> String {
            if let text = String(validating: units, as: codec) { return text }
            var valid: [UInt8] = []
            _ = transcode(units.makeIterator(), from: codec, to: UTF8.self, stoppingOnError: true) { valid.append($0) }
            throw fault(String(decoding: valid, as: UTF8.self), "\(cause): save the file as UTF-8")
        }
    }

    /// UTF-16 without its mark and UTF-32 would pass for valid text with zeros. No format of ours begins with one.
    /// - Parameter start: the first bytes of the decoded text.
    package static func refuseZeros(at start: some Sequence<UInt8>) throws(Fault) {
        guard start.prefix(2).contains(0) else { return }
        let cause: String = "it has zero bytes, like UTF-32 or UTF-16 without a byte order mark"
        throw Fault("\(cause): save the file as UTF-8", line: 1)
    }

    /// Reads an open file of any length in pieces, without its mark, and converts UTF-16 to UTF-8. It does not check
    /// other bytes, since a log or a value may have any.
    package struct Reader {
        private let descriptor: Int32
        private var encoding: Encoding?

        private static let pieceBytes: Int = 256 << 10

        package init(_ descriptor: Int32) { self.descriptor = descriptor }

        /// Empty at the end of the file. The line of a fault counts from the start of this piece.
        package mutating func next() throws(Fault) -> [UInt8] {
            var piece: [UInt8] = try reading { try FileReader.piece(of: descriptor, limit: Self.pieceBytes) }
            if encoding == nil {
                // A pipe may deliver the mark alone, or in parts.
                piece += try more(max(0, 4 - piece.count))
                encoding = Encoding(piece)
                piece.removeFirst(Encoding(piece).mark.count)
            }
            guard let encoding, encoding.isUTF16 else { return piece }
            piece += try more(piece.count % 2)
            if piece.count >= 2, UTF16.isLeadSurrogate(encoding.unit(piece[piece.count - 2], piece[piece.count - 1])) {
                piece += try more(2)
            }
            return Array(try encoding.decode(piece[...]).utf8)
        }

        private func more(_ count: Int) throws(Fault) -> [UInt8] {
            try reading { try FileReader.bytes(of: descriptor, limit: count) }
        }

        private func reading(_ read: () throws -> [UInt8]) throws(Fault) -> [UInt8] {
            do { return try read() } catch { throw Fault("cannot be read: \(error)") }
        }
    }
}
