import Algorithms
import Base
import QuarterdeckConnections
import QuarterdeckLedger
import QuarterdeckMemberLogs
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import Synchronization

/// Reads the whole past of logs. `LogFollower` begins with their last lines only, which a busy etcd writes in minutes.
package enum LogArchive {
    /// The lines of one member in one file or command.
    private struct Piece {
        var part: LogDigester.Part
        /// Pieces with the same one are of one member, even if they do not name it.
        var origin: String
        var fallbackName: String
        var givenName: String?
    }

    private static let journalLines = 200_000
    /// A tunnel may hang, as with an API server whose etcd has no quorum.
    private static let pauseSeconds = 20
    /// By the first bytes of a file.
    private static let decoders: [(start: [UInt8], command: String)] = [
        ([0x1f, 0x8b], "gzip -dc"), ([0xfd, 0x37, 0x7a, 0x58], "xz -dc"), ([0x28, 0xb5, 0x2f, 0xfd], "zstd -dcq"),
        (Array("BZh".utf8), "bzip2 -dc"),
    ]

    /// One digest for each member, and one for each log whose member is not known. Commands run until they end.
    package static func digests(of sources: [LogSource]) async -> [LogDigest] {
        var pieces: [Piece] = []
        for source in sources {
            if case .tunnel = source.place {
                do {
                    for log in try await source.resolved() { pieces += await named(log) }
                } catch {
                    pieces.append(Piece(part: failure("\(error)"), origin: source.written, fallbackName: source.name))
                }
            } else {
                pieces += await named(source)
            }
        }
        return joined(pieces)
    }

    private static func named(_ source: LogSource) async -> [Piece] {
        var own = await pieces(of: source)
        // A name is for one member.
        if Set(own.compactMap(\.part.digest.coverage.member)).count <= 1 {
            for place in own.indices { own[place].givenName = source.givenName }
        }
        return own
    }

    private static func pieces(of source: LogSource) async -> [Piece] {
        func pieces(_ parts: [LogDigester.Part], origin: String, name: String) -> [Piece] {
            parts.map {
                Piece(part: $0, origin: origin + "\n" + $0.label, fallbackName: $0.label.isEmpty ? name : $0.label)
            }
        }
        let parts: [LogDigester.Part]
        switch source.place {
        case .command(let line):
            parts = await read(["/bin/sh", "-c", source.pastCommand ?? line], mayPause: source.pastCommand == nil)
        case .journal(let unit):
            let command = JournalCommand.words(units: [unit], lines: journalLines, follows: false)
            let hint = "check the unit's name, and that this user is root or in the group systemd-journal"
            parts = await read(LogFollower.inPath(command), ifEmpty: "the journal shows no lines: \(hint)")
        case .tunnel: preconditionFailure("the address of a tunnel is resolved before it is read")
        case .file("-"): parts = read(descriptor: STDIN_FILENO)
        case .file(let written):
            let families = LogFiles.families(at: Paths.expanded(written))
            guard let families, !families.isEmpty else {
                parts = [
                    failure(
                        families == nil ? "the folder has more than \(LogFiles.fileLimit) files" : "the folder is empty"
                    )
                ]
                break
            }
            var all: [Piece] = []
            for family in families {
                for path in family.paths where !Task.isCancelled {
                    all += pieces(await read(file: path), origin: family.paths[0], name: family.name)
                }
            }
            return all
        }
        return pieces(parts, origin: source.written, name: source.name)
    }

    // MARK: One file or command

    private static func failure(_ reason: String) -> LogDigester.Part {
        var coverage = LogCoverage(name: "")
        coverage.problems = [reason]
        return LogDigester.Part(label: "", digest: LogDigest(coverage))
    }

    private static func read(file path: String) async -> [LogDigester.Part] {
        // A pipe can be read only once.
        let start = LogFiles.isFile(path) ? LogFiles.firstBytes(of: path) ?? [] : []
        if let decoder = decoders.first(where: { start.starts(with: $0.start) }) {
            return await read(
                ["/bin/sh", "-c", "exec \(decoder.command) <\"$1\"", "sh", path], of: path, ifEmpty: "\(path) is empty")
        }
        // A log that was cut while it was written begins with zeros too, but has nothing else at its start.
        if TextFile.Encoding(start) == .utf8, start.contains(0), start.contains(where: { $0 != 0 }) {
            return [failure("\(path) is not text: a log must be UTF-8, or UTF-16 with a byte order mark")]
        }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return [failure("\(FileFailure(path: path, number: errno))")] }
        defer { close(descriptor) }
        return read(descriptor: descriptor)
    }

    private static func read(descriptor: Int32) -> [LogDigester.Part] {
        var digester = LogDigester()
        var reader = TextFile.Reader(descriptor)
        var line: [UInt8] = []
        while !Task.isCancelled {
            let bytes: [UInt8]
            do { bytes = try reader.next() } catch { return digester.finish() + [failure(error.reason)] }
            for (place, piece) in bytes.split(separator: 10, omittingEmptySubsequences: false).enumerated() {
                if place > 0 { digester.add(String(decoding: exchange(&line, with: []), as: UTF8.self)) }
                // No record is that long.
                if line.count < 1 << 20 { line += piece.drop { $0 == 0 } }
            }
            if bytes.isEmpty { break }
        }
        digester.add(String(decoding: line, as: UTF8.self))
        let parts = digester.finish()
        return parts.isEmpty ? [LogDigester.Part(label: "")] : parts
    }

    /// - Parameter mayPause: false: a command that prints nothing for `pauseSeconds` is ended.
    private static func read(
        _ command: [String], of subject: String = "its command", ifEmpty: String = "its command printed nothing",
        mayPause: Bool = true
    ) async -> [LogDigester.Part] {
        let digester = Mutex(LogDigester())
        let hasPrinted = Atomic(false)
        do {
            let process = try await ChildProcess.start(command, environment: LogFollower.environment, takesInput: false)
            { text in
                digester.withLock { $0.add(text) }
                hasPrinted.store(true, ordering: .relaxed)
            } ended: { _, _ in
            }
            while !mayPause, await process.ended(withinMilliseconds: pauseSeconds * 1_000, isCancellable: true) == nil,
                !Task.isCancelled
            {
                guard !hasPrinted.exchange(false, ordering: .relaxed) else { continue }
                _ = killpg(process.pid, SIGKILL)
                return digester.withLock { $0.finish() } + [failure("its tunnel sent nothing for \(pauseSeconds) s")]
            }
            let end = await process.endedOrKilled()
            let (parts, last) = digester.withLock { ($0.finish(), $0.lastOtherLine) }
            guard end.status != 0 else { return parts.isEmpty ? [failure(ifEmpty)] : parts }
            let reason = last.map { ": " + Format.fittedMiddle(ForeignText.masked(line: $0), 200) } ?? ""
            return parts + [failure("reading \(subject) ended with \(end.text)\(reason)")]
        } catch {
            return [failure("\(error)")]
        }
    }

    // MARK: One member

    private static func joined(_ pieces: [Piece]) -> [LogDigest] {
        var members: [String: MemberID] = [:]
        for piece in pieces { members[piece.origin] = piece.part.digest.coverage.member ?? members[piece.origin] }
        // The file of a container's earlier run may have the pod's label, and no line with the member's ID.
        let labelled = Dictionary(grouping: pieces.filter { !$0.part.label.isEmpty }, by: \.part.label)
        for own in labelled.values {
            let ids = Set(own.compactMap(\.part.digest.coverage.member))
            for piece in own where ids.count == 1 { members[piece.origin] = ids.first }
        }
        let origins = Array(pieces.map(\.origin).uniqued())
        // A log that never names its member gets a number that no real one has.
        let groups = Dictionary(grouping: pieces) { piece in
            piece.part.digest.coverage.member ?? members[piece.origin]
                ?? MemberID(UInt64((origins.firstIndex(of: piece.origin) ?? 0) + 1))
        }
        var names: Set<String> = []
        return groups.sorted { $0.key < $1.key }.map { id, own in
            var digest = digest(of: id, own)
            if !names.insert(digest.coverage.name).inserted, digest.coverage.member != nil {
                digest.coverage.name += " (\(Format.hex(id).prefix(6)))"
            }
            return digest
        }
    }

    private static func digest(of member: MemberID, _ pieces: [Piece]) -> LogDigest {
        let name = pieces.compactMap(\.givenName).first ?? pieces.compactMap(\.part.loggedName).last
        var whole = LogDigest(LogCoverage(name: name ?? pieces[0].fallbackName))
        let never = Moment(milliseconds: 0)
        for part in pieces.map(\.part.digest).sorted(by: {
            $0.coverage.span?.lowerBound ?? never < $1.coverage.span?.lowerBound ?? never
        }) {
            whole.coverage.add(part.coverage)
            whole.endings += part.endings
            whole.voters = part.voters.isEmpty ? whole.voters : part.voters
            whole.entries += part.entries.map { entry in
                var entry = entry
                if entry.node == LogDigester.unnamed { entry.node = member }
                if entry.origin.witness == LogDigester.unnamed { entry.origin.witness = member }
                return entry
            }
        }
        guard !whole.entries.isEmpty else { return whole }
        whole.coverage.member = member
        var runs = RunLog()
        for piece in pieces { runs.add(piece.part.runs) }
        for at in runs.lastLines {
            let remark = LogRemark(.lastLine, text: "", at: at)
            let entry = LogEntry(.remark(remark), about: member, origin: RaftEvent.Origin(writtenAt: at))
            whole.entries.insert(entry, at: whole.entries.partitioningIndex { $0.at > at.later(by: .milliseconds(1)) })
        }
        return whole
    }
}

extension LogCoverage {
    fileprivate mutating func add(_ other: LogCoverage) {
        member = other.member ?? member
        lineCount += other.lineCount
        understoodCount += other.understoodCount
        for end in [other.span?.lowerBound, other.span?.upperBound].compactMap(\.self) { include(end) }
        hasInfoLines = hasInfoLines || other.hasInfoLines
        lacksZone = lacksZone || other.lacksZone
        problems += other.problems
    }
}

extension ChildProcess {
    /// Waits for its end. Cancellation kills it, and its children: it leads a session of its own.
    func endedOrKilled() async -> Subprocess.End {
        await withTaskCancellationHandler {
            await ended()
        } onCancel: {
            if end == nil { _ = killpg(pid, SIGKILL) }
        }
    }
}
