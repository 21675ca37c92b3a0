import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// A file, folder or pipe with keys that is to be read, as often as needed.
package final class TransferFile: Sendable {
    /// For messages.
    package let name: String
    package let format: TransferFormat
    private let path: String
    /// -1 for a folder.
    private let descriptor: Int32
    private let base: [UInt8]?
    private let encoding: TextEncoding?
    private let nested: NestedValues?
    private let isFormatNamed: Bool
    /// It is YAML, although it begins like JSON.
    private let isFlow: Bool

    /// Any file of settings looks like a map. So one that was not named as such must not remove keys.
    package static let guessedMap = Doubt(
        .lines, stops: .removals, "it is not a dump, so each name is taken as a key: --format map confirms that")

    /// - Parameters:
    ///   - path: `-` for standard input.
    ///   - format: nil: what the content says.
    ///   - base: what the keys in a tree of files begin with; nil: as the tree says.
    ///   - encoding: nil: as the form defines it.
    ///   - nested: nil: a value that is an object or a list is a fault.
    package init(
        _ path: String, format: TransferFormat?, base: [UInt8]?, encoding: TextEncoding? = nil,
        nested: NestedValues? = nil
    ) throws(CommandFailure) {
        self.path = path
        self.base = base
        self.encoding = encoding
        self.nested = nested
        isFormatNamed = format != nil
        name = path == "-" ? "standard input" : Paths.abbreviated(path)
        var found = stat()
        let opened = path == "-" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
        guard opened >= 0, fstat(opened, &found) == 0 else { throw CommandFailure(description: "\(FileFailure(path: path, number: errno))") }
        let kind = found.st_mode & S_IFMT
        if kind == S_IFDIR {
            close(opened)
            descriptor = -1
            isFlow = false
            self.format = .files
            if let format, format != .files {
                throw CommandFailure(
                    description: "\(name) is a directory, but --format \(format.rawValue) needs a file")
            }
            return
        }
        if format == .files {
            close(opened)
            throw CommandFailure(description: "\(name) is not a directory")
        }
        let file = kind == S_IFREG ? opened : try TransferFile.kept(opened)
        do throws(RecordFault) {
            let head = try FileGuess.head(of: file)
            let flow = FileGuess.flowFormat(file, head: head, path: path, format: format, isNested: nested != nil)
            isFlow = flow != nil
            if let format = format ?? flow {
                self.format = format
            } else {
                let guess = try FileGuess.format(of: head, isNested: nested != nil)
                self.format = guess == .json && FileGuess.isJSONMap(file) ? .map : guess
            }
        } catch {
            close(file)
            throw CommandFailure(description: error.described(in: name))
        }
        descriptor = file
    }

    package static func isSnapshot(_ path: String) -> Bool {
        var found = stat()
        // A pipe must keep its first bytes.
        guard stat(path, &found) == 0, found.st_mode & S_IFMT == S_IFREG else { return false }
        return (try? FileReader.bytes(at: path, limit: 64)).map(FileGuess.isSnapshot) ?? false
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// What comes through a pipe is read more than once: to check it, to say what will change, and to write. It waits in a file without a name.
    private static func kept(_ pipe: Int32) throws(CommandFailure) -> Int32 {
        defer { close(pipe) }
        let file: Int32
        do { file = try Spool.makeUnnamedFile(in: temporaryFolder()) } catch {
            throw CommandFailure(description: "a temporary file in \(error)")
        }
        while true {
            var waiting = pollfd(fd: pipe, events: Int16(POLLIN), revents: 0)
            if poll(&waiting, 1, 200) == 0 {
                guard !Task.isCancelled else {
                    close(file)
                    throw CommandFailure(description: "stopped: nothing was written")
                }
                continue
            }
            var number: Int32
            do {
                let piece: [UInt8] = try FileReader.piece(of: pipe)
                if piece.isEmpty { return file }
                number = Descriptor.write(piece, to: file)
            } catch { number = error.number }
            guard number == 0 else {
                close(file)
                let reason = String(cString: strerror(number)).lowercased()
                throw CommandFailure(description: "a copy of standard input: \(reason)")
            }
        }
    }

    /// From its beginning. One at a time.
    package func records() throws(RecordFault) -> any RecordSource {
        switch format {
        case .files: return try TreeRecords(path, base: base)
        case .json: return JSONRecords(try ByteInput(descriptor), encoding: encoding, nested: nested)
        case .map:
            return try isJSON() && !isFlow
                ? JSONRecords(try ByteInput(descriptor), isMap: true, encoding: encoding, nested: nested)
                : YAMLRecords(try ByteInput(descriptor), isMap: true, encoding: encoding, nested: nested)
        case .yaml: return YAMLRecords(try ByteInput(descriptor), encoding: encoding, nested: nested)
        case .pairs: return PairRecords(try ByteInput(descriptor), encoding: encoding)
        case .etcdctl: throw RecordFault(FileGuess.shellLines)
        }
    }

    /// The facts about a file, before any of its keys is written.
    package struct Reading: Sendable {
        package var keys = 0
        /// Those that were asked for.
        package var chosen = 0
        /// They arrive in the order of their keys.
        package var isOrdered = true
        package var head: DumpHead?
        package var doubts: [Doubt] = []
        package var notes: [String] = []
    }

    /// Reads all of it: a file with a mistake must not change anything. A key that arrives twice with different values is one.
    /// - Parameters:
    ///   - words: which keys are asked for; empty: all.
    ///   - progress: is given the number of keys, now and then.
    package func reading(
        _ words: [KeyWord] = [], _ mapping: KeyMapping = KeyMapping(), filter: KeyFilter? = nil,
        progress: (Int) -> Void = { _ in }
    ) throws -> Reading {
        let isChosen = KeySelection.predicate(words, filter)
        var reading = Reading(), census = KeyCensus(mapping), search = KeyWord.Search(words)
        do throws(RecordFault) {
            let records = try records()
            while let record = try records.next() {
                reading.keys += 1
                search.take(record.key)
                if isChosen(record) { census.take(record.key) }
                guard reading.keys % 1_000 == 0 else { continue }
                progress(reading.keys)
                if Task.isCancelled { break }
            }
            if !Task.isCancelled {
                if census.isEmptied { throw RecordFault("--map leaves nothing of a key: etcd has no empty ones") }
                try refuseRepetitions(census.repeatedHashes(), isChosen, mapping)
                (reading.chosen, reading.isOrdered) = (census.keys, census.isOrdered)
                reading.doubts = records.account.doubts + search.doubts + census.doubts
                if format == .map, !isFormatNamed { reading.doubts.append(TransferFile.guessedMap) }
                (reading.head, reading.notes) = (records.account.head, records.account.notes + search.notes)
                return reading
            }
        } catch { throw CommandFailure(description: error.described(in: name)) }
        throw CancellationError()
    }

    /// The second reading of the few keys that may be there twice.
    private func refuseRepetitions(
        _ hashes: Set<UInt64>, _ isChosen: (TransferRecord) -> Bool, _ mapping: KeyMapping
    ) throws(RecordFault) {
        if hashes.isEmpty { return }
        var seen: [Key: (record: TransferRecord, line: Int)] = [:]
        let records = try records()
        while let record = try records.next() {
            guard isChosen(record) else { continue }
            let key = mapping(record.key)
            guard hashes.contains(KeyCensus.hash(key)) else { continue }
            guard let (other, line) = seen[Key(key)] else {
                seen[Key(key)] = (record, records.line)
                continue
            }
            if other.value == record.value { continue }
            let place = records.line > 0 ? records.line : nil
            if other.key != record.key {
                let (first, second) = (KeyNotation.drawn(other.key), KeyNotation.drawn(record.key))
                throw RecordFault("--map makes \(KeyNotation.drawn(key)) of \(first) and of \(second), with different values", line: place)
            }
            let first = line > 0 ? ", first in line \(line)" : ""
            throw RecordFault("\(KeyNotation.drawn(record.key)) is there twice with different values\(first): take one out", line: place)
        }
    }

    private func isJSON() throws(RecordFault) -> Bool { try JSONScanner(input: try ByteInput(descriptor)).peek() == UInt8(ascii: "{") }
}

/// What a file is, by its first bytes. Nothing that could be two things is guessed.
enum FileGuess {
    static let shellLines = "these are lines for a shell: run them with sh -e FILE"

    /// The beginning of the text, which reaches past its first comments.
    /// - Throws: if the file has no form that is read, whichever one the person has named.
    static func head(of file: Int32) throws(RecordFault) -> [UInt8] {
        var raw = [UInt8](repeating: 0, count: 64)
        let count = pread(file, &raw, raw.count, 0)
        if let name = binary(Array(raw.prefix(max(0, count)))) { throw RecordFault(name) }
        let start = try ByteInput(file).preview(.max)
        let comments = start.split(separator: 10, omittingEmptySubsequences: false).prefix { line in
            [nil, UInt8(ascii: "#")].contains(line.first { $0 > 0x20 }) || line.starts(with: "---".utf8)
        }
        let head = Array(start.prefix(comments.reduce(4_096) { $0 + $1.count + 1 }))
        if head.starts(with: "```".utf8) { throw RecordFault("``` is Markdown: take the line out", line: 1) }
        let isJSON = head.first { ![0x20, 9, 10, 13].contains($0) }.map { $0 == UInt8(ascii: "{") || $0 == UInt8(ascii: "[") } ?? false
        if !isJSON, head.contains(13), !head.contains(10) { throw RecordFault("its lines end with CR alone: save it with LF") }
        return head
    }

    static func format(of head: [UInt8], isNested: Bool = false) throws(RecordFault) -> TransferFormat {
        guard let first = head.first(where: { ![0x20, 9, 10, 13].contains($0) }) else { throw RecordFault("nothing is in it") }
        if first == UInt8(ascii: "{") || first == UInt8(ascii: "[") { return .json }

        let lines = String(decoding: head, as: UTF8.self).split(whereSeparator: \.isNewline).map { $0.drop(while: \.isWhitespace) }
        if lines[0].hasPrefix("#!") || hasShellLine(head) { throw RecordFault(shellLines) }
        if lines[0].hasPrefix("\"ClusterID\"") { throw RecordFault("this is the output of etcdctl -w fields: take -w json") }
        let line = lines.first { line in !["#", "---", "%", "// ", "/*"].contains { line.hasPrefix($0) } } ?? ""
        if line.hasPrefix("{") || line.hasPrefix("[") { throw RecordFault("JSON has no comments: take the lines above the first { or [ out", line: 1) }
        if line.hasPrefix("- key") || line.hasPrefix("- value") || ["quarterdeck_dump:", "keys:"].contains(where: line.hasPrefix) { return .yaml }
        if isYAMLMap(lines, isNested: isNested) { return .map }
        for (sign, name) in [(",", "commas"), (";", "semicolons"), ("\t", "tabs")] where line.contains(sign) {
            let heads = line.split(separator: Character(sign)).map { $0.lowercased().filter(\.isLetter) }
            if heads.contains("key"), heads.contains("value") {
                throw RecordFault(
                    "a table with \(name) is not read: spreadsheets change values such as 1.0, 007 and 1/2 without a word. Take --format json or yaml of quarterdeck dump")
            }
        }
        throw RecordFault(
            """
            unknown format. If it is the output of etcdctl get --prefix, add --format pairs; if it has lines such as \
            name: value, each a key, add --format map
            """
        )
    }

    /// The first page of etcd's database has its mark behind the page's own head.
    static func isSnapshot(_ head: [UInt8]) -> Bool {
        head.count > 20 && head[16..<20].elementsEqual([0xed, 0xda, 0x0c, 0xed])
    }

    /// A line that is indented further than the first one may be part of a value.
    private static func hasShellLine(_ head: [UInt8]) -> Bool {
        let lines = String(decoding: head, as: UTF8.self).split(whereSeparator: \.isNewline)
        let code = lines.filter { $0.first(where: { !$0.isWhitespace }).map { $0 != "#" } ?? false }
        func indent(_ line: Substring) -> Int { line.prefix(while: \.isWhitespace).count }
        return code.contains { line in
            guard indent(line) <= indent(code[0]) else { return false }
            let words = line[..<(line.firstRange(of: ": ")?.lowerBound ?? line.endIndex)].split(separator: " ")
            let program = words.firstIndex { $0 == "etcdctl" || $0.hasSuffix("/etcdctl") }
            return words.count > 1 && words[0] == "printf" || program.map { words[$0...].contains("put") } ?? false
        }
    }

    /// Whether the text begins with a name and a colon.
    /// - Parameters:
    ///   - lines: without their indentation.
    ///   - isNested: the user has given `--nested`, so `key` and `value` are names like any other.
    private static func isYAMLMap(_ lines: [Substring], isNested: Bool) -> Bool {
        let code = lines.filter { line in !line.isEmpty && !["#", "---", "%YAML"].contains { line.hasPrefix($0) } }
        guard let first = code.first, !first.hasPrefix("- ") else { return false }
        func name(_ line: Substring) -> String? {
            let text = line.replacing("\t", with: " ") + " "
            return text.firstRange(of: ": ").map { String(text[..<$0.lowerBound]) }
        }
        guard let start = first.hasPrefix("? ") ? "" : name(first) else { return false }
        // A quote that opens in the name belongs to a command whose argument has the colon.
        let isCommand = start.contains(" \"") && start.count { $0 == "\"" } == 1
        return !isCommand && (isNested || !isRecord(code.compactMap(name)))
    }

    /// Whether the file has no key in any other form of JSON, and begins with names and their values.
    static func isJSONMap(_ file: Int32) -> Bool {
        if (try? JSONRecords(ByteInput(file), nested: .value).next()) != nil { return false }
        var names: [String] = []
        do {
            let records = JSONRecords(try ByteInput(file), isMap: true, nested: .value)
            while names.count < 100, let record = try records.next() {
                names.append(String(decoding: record.key, as: UTF8.self))
            }
        } catch {
            // The reader of maps then names the mistake. Only keys begin with a slash.
            guard let scanner = try? JSONScanner(input: ByteInput(file)),
                (try? scanner.take(UInt8(ascii: "{"))) == true
            else { return false }
            return (try? scanner.text())?.first == UInt8(ascii: "/")
        }
        // Dumps and answers without keys, whose fields another program has sorted.
        let frames: [Set<String>] = [["quarterdeck_dump"], ["end_of_dump"], ["action", "node"]]
        let isAnswer: Bool = Set(names).isSubset(of: ["header", "kvs", "count", "more"])
        return !isAnswer && !isRecord(names) && !frames.contains { $0.isSubset(of: names) }
    }

    /// Whether these are the fields of one key or of an answer of etcd, and not keys themselves.
    static func isRecord(_ names: [String]) -> Bool {
        let plain = names.map { $0.filter { !"\"' ".contains($0) } }
        let starts = ["quarterdeck_dump", "key", "key_base64", "value", "header", "kvs"]
        if let first = plain.first, starts.contains(first) { return true }
        // The longest record has nine fields.
        return plain.count < 10 && Set(plain.map { $0.lowercased() }).isSuperset(of: ["key", "value"])
    }

    private static func binary(_ head: [UInt8]) -> String? {
        if head.starts(with: [0x1f, 0x8b]) { return "this is compressed: gunzip it first, such as gunzip -c FILE | quarterdeck load -" }
        if head.starts(with: [0x28, 0xb5, 0x2f, 0xfd]) { return "this is compressed: unzstd it first" }
        if head.starts(with: Array("PK".utf8) + [3, 4]) { return "this is a ZIP archive, as spreadsheets are, too" }
        if isSnapshot(head) { return "this is a snapshot: quarterdeck snapshot restore makes a member of it" }
        return nil
    }
}
