import Base
import Foundation
import Log
import PosixDisk
import QuarterdeckTestStore
import Raft
import Replica
import Store

@testable import Server

/// The real files of a stopped member, and damage to them, both made from a seed. Entry N puts key number N.
struct DamagedMember {
    static let identity = LogIdentity(cluster: ClusterID(9), member: MemberID(1))
    static let members = [Member(id: MemberID(1), peerURLs: ["http://127.0.0.1:1"])]

    let root: String
    let files: MemberFiles
    /// The changes to the files, for the message of a failure.
    private(set) var story: [String] = []
    private let stores: StoreDirectory
    private let disk = PosixDisk(syncs: false)
    private var random: SeededGenerator

    init(in root: String, seed: UInt64) throws {
        self.root = root
        random = SeededGenerator(seed: seed)
        stores = StoreDirectory.lmdb(in: root + "/data", disk: disk, mapSizeBytes: 64 << 20, syncs: false)
        let logDirectory = Int.random(in: 0..<4, using: &random) == 0 ? root + "/wal" : nil
        var files = MemberFiles(dataDirectory: root + "/data", logDirectory: logDirectory, disk: disk, stores: stores)
        files.logOptions = LogOptions(segmentSizeBytes: 4_096)
        self.files = files
        let last = UInt64.random(in: 20...60, using: &random)
        let applied = last - UInt64.random(in: 0...3, using: &random)
        try writeLog(through: last, keepingAfter: Bool.random(using: &random) ? 0 : applied - 2)
        try writeStore(1, applied: applied)
    }

    func open() throws(MemberFiles.Fault) -> MemberFiles.Opened {
        try files.open(identity: Self.identity, members: Self.members, mayFound: true)
    }

    /// Every name below a directory, with the content of each file.
    static func contents(of root: String) throws -> [String: Data?] {
        let names = try FileManager.default.subpathsOfDirectory(atPath: root).filter { !$0.hasSuffix("-lock") }
        return Dictionary(
            uniqueKeysWithValues: names.map { ($0, FileManager.default.contents(atPath: root + "/" + $0)) })
    }

    // MARK: Sound files

    private func writeLog(through last: UInt64, keepingAfter start: UInt64) throws {
        let log = try open().log
        for index in 1...last {
            let payload = [UInt8](repeating: 7, count: 150)
            let entry = Entry(
                index: LogIndex(index), term: Term(1), kind: .empty, proposedAt: .unknown, payload: payload)
            log.append(PersistBatch(ticket: PersistTicket(0), hardState: HardState(term: Term(1)), entries: [entry]))
            try log.sync()
        }
        if start > 0 { try log.compact(upTo: LogIndex(start)) }
        log.close()
    }

    /// - Parameter isComplete: false: without the meta table, which a snapshot sends last.
    private func writeStore(_ number: UInt64, applied: UInt64, isComplete: Bool = true) throws {
        let store = KeyValueStore()
        let reader = try MemoryBackend().makeReader()
        for index in 1...applied {
            let request = PutRequest(key: Array("key \(index)".utf8), value: [UInt8](repeating: 1, count: 200))
            _ = try store.put(request, reader: reader) { _ in true }
        }
        let position = LogPosition(index: LogIndex(applied), term: Term(1))
        var batch = isComplete ? ReplicaState.bootstrap(Self.members, applied: position) : BackendBatch()
        _ = store.takeBatch(into: &batch)
        try stores.open(number).commit(batch)
    }

    /// Adds what a crash leaves, and a successful start clears away.
    mutating func interrupt() throws {
        switch Int.random(in: 0..<6, using: &random) {
        case 0:
            story.append("a snapshot has begun")
            try write([], to: stores.path(2))
        case 1:
            story.append("a part of a snapshot has arrived")
            try writeStore(2, applied: 70, isComplete: false)
        case 2:
            story.append("a snapshot is installed, and the log has not followed")
            try writeStore(2, applied: 70)
        case 3:
            story.append("a snapshot was overtaken")
            try writeStore(2, applied: 5)
        default: break
        }
        if Bool.random(using: &random) { try write([1, 2, 3], to: stores.path(1) + ".defrag") }
        if Bool.random(using: &random) { try write([4], to: files.logDirectory + "/wal-00000000000000ff.log.tmp") }
    }

    // MARK: Damage

    mutating func damage() throws {
        let names = try Self.contents(of: root).filter { $0.value?.isEmpty == false }.keys.sorted()
        let wanted = Bool.random(using: &random) ? ".lmdb" : ""
        let lastSegment = names.last { $0.hasSuffix(".log") }
        var chosen = names.filter { $0.hasSuffix(wanted) }.randomElement(using: &random)
        if wanted.isEmpty, Bool.random(using: &random) { chosen = lastSegment }
        guard let name = chosen else { return }
        let path = root + "/" + name
        var bytes = [UInt8](FileManager.default.contents(atPath: path)!)
        let place = bytes.indices.filter { bytes[$0] != 0 }.randomElement(using: &random) ?? 0
        let kind = Kind.allCases.randomElement(using: &random)!
        story.append("\(kind) in \(name) at \(place)")
        switch kind {
        case .flippedBit: bytes[place] ^= 1 << UInt8.random(in: 0..<8, using: &random)
        case .flippedName:
            let word = ["consistent_index", "confState", "term", "quarterdeck-format"].randomElement(using: &random)!
            bytes = Self.flipping(word, in: bytes)
        case .zeroedEnd: bytes.replaceSubrange(place..., with: repeatElement(0, count: bytes.count - place))
        case .cut: bytes.removeSubrange(place...)
        case .emptied: bytes = []
        case .missing: return try FileManager.default.removeItem(atPath: path)
        case .missingFolder:
            return try FileManager.default.removeItem(at: URL(fileURLWithPath: path).deletingLastPathComponent())
        case .extraFile:
            let isStore = name.hasSuffix(".lmdb")
            return try write(bytes.reversed(), to: isStore ? stores.path(3) : path.replacing("wal-0", with: "wal-1"))
        }
        try write(bytes, to: path)
    }

    private enum Kind: CaseIterable {
        case flippedBit, flippedName, zeroedEnd, cut, emptied, missing, missingFolder, extraFile
    }

    /// Flips a bit in the last letter of each copy of the word.
    static func flipping(_ word: String, in bytes: [UInt8]) -> [UInt8] {
        var data = Data(bytes)
        while let range = data.range(of: Data(word.utf8)) { data[range.upperBound - 1] ^= 1 }
        return [UInt8](data)
    }

    private func write(_ bytes: [UInt8], to path: String) throws {
        try Data(bytes).write(to: URL(fileURLWithPath: path))
    }
}
