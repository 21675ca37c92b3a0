import QuarterdeckGRPC
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// How much of the past a recorder's directory keeps. The oldest files go first.
package struct RecordingLimits: Sendable {
    package var bytes: Int64
    package var milliseconds: Int64

    package init(bytes: Int64, milliseconds: Int64) { (self.bytes, self.milliseconds) = (bytes, milliseconds) }
}

/// Writes the files of a recorder's directory, and keeps it within its limits. Confined to one thread.
///
/// The newest file is plain text to which lines are appended, so a crash loses one line at most. A finished file is compressed under another name, synced and
/// renamed before the plain one is removed. While the disk is full, lines wait in memory, and nothing is deleted for them: another program may be filling it.
final class SegmentWriter {
    private static let segmentLength: TimeSpan = .minutes(15)
    /// A longer time without a line means that this process was paused. A file does not span such a time.
    private static let pauseMilliseconds: Int64 = 15_000
    /// About two hours.
    private static let waitingLimitBytes = 16 << 20

    private let folder: RecordingFolder
    private let limits: RecordingLimits
    private let lock: Int32
    private let encoder = RecordingEncoder(sortsKeys: true)
    private var segment: RecordingFolder.Segment?
    /// -1: the file of `segment` does not exist yet.
    private var file: Int32 = -1
    private var writtenBytes = 0
    private var waiting: [UInt8] = []
    private var lastLine = Moment(milliseconds: 0)

    /// - Throws: `CommandFailure` if the directory cannot be written, or if another recorder uses it.
    init(_ path: String, limits: RecordingLimits) throws {
        do { try Paths.makePrivateDirectory(path) } catch { throw CommandFailure(description: "\(error)") }
        let lock = open(path + "/recorder.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0 else { throw CommandFailure(description: "\(FileFailure(path: path + "/recorder.lock", number: errno))") }
        guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
            close(lock)
            throw CommandFailure(description: "\(Paths.abbreviated(path)): another recorder writes there. --to names another directory")
        }
        (folder, self.limits, self.lock) = (RecordingFolder(unchecked: path), limits, lock)
    }

    deinit {
        if file >= 0 { close(file) }
        close(lock)
    }

    /// The plain file and its compressed copy must fit beside the others.
    private var segmentLimitBytes: Int { Int(min(8 << 20, limits.bytes / 8)) }

    /// Whether lines of this time need `begin` first.
    func needsSegment(at now: Moment) -> Bool {
        guard let segment, waiting.count < SegmentWriter.waitingLimitBytes, (-2_000...SegmentWriter.pauseMilliseconds).contains(now.since(lastLine).milliseconds) else {
            return true
        }
        return waiting.isEmpty && (now.since(segment.start) >= SegmentWriter.segmentLength || writtenBytes >= segmentLimitBytes)
    }

    /// Finishes the file before, and drops the lines that could not be written to it.
    func begin(_ header: RecordingHeader) {
        end(at: header.start)
        (segment, lastLine) = (RecordingFolder.Segment(start: header.start, in: folder.path), header.start)
        waiting = line(header)
    }

    /// - Throws: the reason why these and earlier lines still wait in memory.
    func append(_ events: [RecordedEvent]) throws(FileFailure) {
        for event in events {
            waiting += line(event)
            lastLine = event.at
        }
        guard let segment, !waiting.isEmpty else { return }
        if file < 0 { file = open(segment.path, O_WRONLY | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0o640) }
        let number = file < 0 ? errno : Descriptor.write(waiting, to: file)
        guard number == 0 else {
            // Half a line would hide the lines after it.
            if file >= 0 { _ = ftruncate(file, off_t(writtenBytes)) }
            throw FileFailure(path: segment.path, number: number)
        }
        writtenBytes += waiting.count
        waiting = []
    }

    /// Compresses every plain file, also those that a crash has left, and removes the oldest files.
    func end(at now: Moment) {
        if file >= 0 { close(file) }
        (segment, file, writtenBytes, waiting) = (nil, -1, 0, [])
        for name in (try? FileManager.default.contentsOfDirectory(atPath: folder.path)) ?? [] {
            // A file that cannot be compressed now is still readable, and gets another try with the next one.
            if let plain = RecordingFolder.Segment(name: name, in: folder.path), !plain.isPacked { try? pack(plain) }
        }
        prune(at: now)
    }

    private func line(_ value: some Encodable) -> [UInt8] { (try? encoder.encode(value)).map { $0 + [10] } ?? [] }

    private func pack(_ plain: RecordingFolder.Segment) throws {
        // The disk was full before its first line.
        guard size(of: plain) > 0 else { return _ = unlink(plain.path) }
        var (content, lines) = try folder.read(plain)
        content.header.summary = content.summary
        // A crash cuts off the last line at most. Whole lines behind one that cannot be read are kept.
        if content.earlyEnd != nil {
            let rest = try Data(contentsOf: URL(fileURLWithPath: plain.path)).dropFirst(content.bytes)
            if rest.contains(10) { lines = Data(lines) + rest }
        }
        let text = line(content.header) + lines
        let file = try AtomicFile(plain.path + ".gz", mode: 0o640, temporaryPath: folder.path + "/recorder.part")
        try file.write(text.withUnsafeBytes(Gzip.packed))
        let copy = try Data(contentsOf: URL(fileURLWithPath: file.temporaryPath))
        guard try Recording.unpacked(copy, path: file.temporaryPath) == Data(text) else { return }
        try file.commit()
        unlink(plain.path)
    }

    private func size(of segment: RecordingFolder.Segment) -> Int64 {
        var info = stat()
        return stat(segment.path, &info) == 0 ? Int64(info.st_size) : 0
    }

    /// Removes only files whose names this type gives.
    private func prune(at now: Moment) {
        let segments = folder.segments(), sizes = segments.map(size)
        var total = sizes.reduce(Int64(2 * segmentLimitBytes), +)
        // The age counts from the newest file, so that a recorder that starts after a long pause keeps the time before it.
        let newest = min(now, segments.last?.start ?? now)
        for (segment, size) in zip(segments, sizes) {
            guard total > limits.bytes || newest.since(segment.start).milliseconds > limits.milliseconds else { return }
            if unlink(segment.path) == 0 { total -= size }
        }
    }
}
