import ArgumentParser
import Base
import QuarterdeckBackup
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// Where backups lie, and what they are encrypted with.
struct BackupPlaceFlags: ParsableArguments {
    @Option(
        name: [.customLong("to"), .customLong("from")],
        help: ArgumentHelp(
            "Backup location: a directory, or rclone:REMOTE:PATH for remote storage.", valueName: "place"),
        completion: .directory)
    var place: String?
    @Option(
        name: .customLong("put"),
        help: ArgumentHelp(
            """
            Command that uploads standard input as {name}. Use it with --get, --list and --delete instead of --to. \
            Example: aws s3 cp - s3://bucket/{name}
            """,
            valueName: "command"))
    var put: String?
    @Option(
        name: .customLong("get"),
        help: ArgumentHelp(
            "Command that prints the backup file {name}. Example: aws s3 cp s3://bucket/{name} -", valueName: "command")
    )
    var get: String?
    @Option(
        name: .customLong("list"),
        help: ArgumentHelp("Command that lists the backup files. Example: aws s3 ls s3://bucket/", valueName: "command")
    )
    var list: String?
    @Option(
        name: .customLong("delete"),
        help: ArgumentHelp(
            "Command that deletes the backup file {name}. Example: aws s3 rm s3://bucket/{name}", valueName: "command"))
    var delete: String?
    @Option(
        name: .customLong("key-file"),
        help: ArgumentHelp("Encrypt with the key in this file: openssl rand -hex 32 > NEW-FILE makes one. Without the key no backup can be read.", valueName: "file"),
        completion: .file())
    var keyFile: String?

    private static let rclone = "rclone:"

    func validate() throws {
        let commands = [put, get, list, delete].compactMap(\.self)
        guard commands.isEmpty else {
            if place != nil { throw ValidationError("--to and --put exclude each other") }
            guard commands.count == 4 else {
                throw ValidationError("--put, --get, --list and --delete must be given together")
            }
            for (flag, command) in [("put", put), ("get", get), ("delete", delete)] where command?.contains(CommandTarget.placeholder) != true {
                throw ValidationError("--\(flag): {name} has to be in it, where the file's name goes")
            }
            return
        }
        guard let place, !place.isEmpty else {
            throw ValidationError(
                """
                where are the backups? --to DIRECTORY, --to rclone:REMOTE:PATH, or --put with --get, --list and \
                --delete
                """
            )
        }
        if place.hasPrefix(BackupPlaceFlags.rclone), !place.dropFirst(BackupPlaceFlags.rclone.count).contains(":") {
            throw ValidationError("--to \(place): rclone wants REMOTE:PATH behind rclone:")
        }
        if !place.hasPrefix(BackupPlaceFlags.rclone), let colon = place.firstRange(of: "://") {
            throw ValidationError("--to \(place): \(place[..<colon.lowerBound]) is reached by rclone:REMOTE:PATH, or by your own commands: --put, --get, --list, --delete")
        }
    }

    var target: any BackupTarget {
        if let put, let get, let list, let delete { return CommandTarget("the target", CommandTarget.Commands(put: put, get: get, list: list, delete: delete)) }
        let place = place ?? "."
        return place.hasPrefix(BackupPlaceFlags.rclone) ? CommandTarget(rclone: String(place.dropFirst(BackupPlaceFlags.rclone.count))) : DirectoryTarget(place)
    }

    func coding() throws -> FileCoding {
        guard let keyFile else { return FileCoding() }
        let path = Paths.expanded(keyFile), key = try BackupKey(path: path)
        if BackupKey.isExposed(path) { Say.complain("others may read the key \(Paths.abbreviated(path)): chmod 600 it") }
        return FileCoding(key: key)
    }
}

struct WorkFolderFlag: ParsableArguments {
    @Option(
        name: .customLong("work-dir"),
        help: ArgumentHelp(
            "Temporary directory. It needs room for two snapshots. (default: TMPDIR, or /var/tmp)",
            valueName: "directory"),
        completion: .directory)
    var path: String?
}

struct RetentionFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Retention period, such as 7d. Any moment in it stays restorable; older backups are deleted.",
            valueName: "time")) var keep: LongSpan?
    @Option(
        name: .customLong("keep-full"),
        help: ArgumentHelp(
            "Number of full backups to keep, with their incremental backups. --keep may retain more.",
            valueName: "count"))
    var keepFull: Int?

    func validate() throws {
        if let keepFull, keepFull < 1 { throw ValidationError("--keep-full \(keepFull): keep at least 1") }
    }
    var retention: Retention { Retention(milliseconds: keep?.milliseconds, fulls: keepFull) }
}

/// `10s`, `24h`, `7d`.
struct LongSpan: ExpressibleByArgument, Hashable, Sendable {
    var milliseconds: Int64

    init(milliseconds: Int64) { self.milliseconds = milliseconds }
    init?(argument: String) {
        guard let span = Written.milliseconds(argument), span > 0 else { return nil }
        milliseconds = span
    }

    var defaultValueDescription: String {
        let seconds = milliseconds / 1_000
        return seconds % 3_600 == 0 ? "\(seconds / 3_600)h" : seconds % 60 == 0 ? "\(seconds / 60)m" : "\(seconds)s"
    }
}
