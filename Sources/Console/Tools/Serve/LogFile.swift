import QuarterdeckPlatform
import QuarterdeckSystem

/// A file that log lines go to. Confined to its sink's thread.
final class LogFile {
    private let path: String
    private let rotation: LogRotation?
    private var descriptor: Int32
    private var size: Int

    /// Goes on with a file that is there.
    init(_ path: String, rotation: LogRotation? = nil) throws(FileFailure) {
        self.path = path
        self.rotation = rotation
        descriptor = try LogFile.open(path)
        size = LogFile.size(descriptor)
    }

    deinit { close(descriptor) }

    private static func open(_ path: String) throws(FileFailure) -> Int32 {
        let descriptor = Glibc.open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw FileFailure(path: path, number: errno) }
        return descriptor
    }

    private static func size(_ descriptor: Int32) -> Int {
        var info = stat()
        return fstat(descriptor, &info) == 0 ? Int(info.st_size) : 0
    }

    /// Whole lines, which stay together in one file. Returns how many of their bytes went there: fewer when the disk is full.
    func write(_ bytes: UnsafeRawBufferPointer, at now: Date = Date()) -> Int {
        if let rotation, size > 0, size + bytes.count > rotation.maxBytes { rotate(rotation, at: now) }
        var done = 0
        while done < bytes.count {
            let count = Glibc.write(descriptor, bytes.baseAddress! + done, bytes.count - done)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { break }
            done += count
        }
        size += done
        return done
    }

    // MARK: Rotation

    /// What fails here leaves the file as it is, and the next write tries again.
    private func rotate(_ rotation: LogRotation, at now: Date) {
        let old = LogFile.backupName(path, at: now, rotation)
        // Two in a millisecond: the one before must not go under.
        guard access(old, F_OK) != 0, rename(path, old) == 0, let fresh = try? LogFile.open(path) else { return }
        close(descriptor)
        descriptor = fresh
        size = LogFile.size(fresh)
        for path in LogFile.surplus(of: LogFile.backups(of: path, rotation), rotation, at: now) { unlink(path) }
    }

    /// `2026-11-27T15-04-05.000`
    private static func stamp(_ time: Date, _ rotation: LogRotation) -> String {
        let milliseconds = Int((time.timeIntervalSince1970 * 1_000).rounded())
        var seconds = milliseconds / 1_000, parts = tm()
        _ = rotation.usesLocalTime ? localtime_r(&seconds, &parts) : gmtime_r(&seconds, &parts)
        func two(_ number: Int32) -> String { String(printf: "%02.0f", Double(number)) }
        let day = "\(parts.tm_year + 1900)-\(two(parts.tm_mon + 1))-\(two(parts.tm_mday))"
        return "\(day)T\(two(parts.tm_hour))-\(two(parts.tm_min))-\(two(parts.tm_sec))." + String(printf: "%03.0f", Double(milliseconds % 1_000))
    }

    /// nil: `stamp` would not write this text, so the file is not ours to remove.
    private static func time(ofStamp text: String, _ rotation: LogRotation) -> Date? {
        let numbers = text.split { "-T.".contains($0) }.compactMap { Int16($0).map(Int32.init) }
        guard numbers.count == 7 else { return nil }
        var parts = tm()
        (parts.tm_year, parts.tm_mon, parts.tm_mday) = (numbers[0] - 1900, numbers[1] - 1, numbers[2])
        (parts.tm_hour, parts.tm_min, parts.tm_sec, parts.tm_isdst) = (numbers[3], numbers[4], numbers[5], -1)
        let time = Date(timeIntervalSince1970: Double(rotation.usesLocalTime ? mktime(&parts) : timegm(&parts)) + Double(numbers[6]) / 1_000)
        return stamp(time, rotation) == text ? time : nil
    }

    /// etcd.log becomes etcd-2026-11-27T15-04-05.000.log.
    static func backupName(_ path: String, at time: Date, _ rotation: LogRotation) -> String {
        path.dropLast(path.fileEnding.count) + "-" + stamp(time, rotation) + path.fileEnding
    }

    /// The old files beside this one, the newest first.
    static func backups(of path: String, _ rotation: LogRotation) -> [(path: String, time: Date)] {
        let directory = path.parentFolder, ending = path.fileEnding, stem = path.fileName.dropLast(ending.count) + "-"
        var found: [(path: String, time: Date)] = []
        for name in (try? FileManager.default.contentsOfDirectory(atPath: directory.isEmpty ? "." : directory)) ?? [] {
            guard name.hasPrefix(stem), name.hasSuffix(ending), name.count > stem.count + ending.count,
                  let time = time(ofStamp: String(name.dropFirst(stem.count).dropLast(ending.count)), rotation) else { continue }
            found.append((directory.joined(path: name), time))
        }
        return found.sorted { $0.time > $1.time }
    }

    /// Which of the old files go.
    static func surplus(of backups: [(path: String, time: Date)], _ rotation: LogRotation, at now: Date) -> [String] {
        backups.enumerated().filter { place, backup in
            (rotation.maxBackups > 0 && place >= rotation.maxBackups)
                || (rotation.maxAgeDays > 0 && now.timeIntervalSince(backup.time) > Double(rotation.maxAgeDays) * 86_400)
        }.map(\.element.path)
    }
}
