import Base
import Client
import QuarterdeckPlatform
import QuarterdeckSystem

/// `watch`, also with several watches and commands typed line by line (`-i`), and with a command for each event (`-- COMMAND`).
enum WatchCommand {
    static let command = Command(
        use: "watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]", short: "Watches events stream on keys or prefixes", flags: flags,
        run: { invocation in
            let key = invocation.environment["ETCDCTL_WATCH_KEY"] ?? "", end = invocation.environment["ETCDCTL_WATCH_RANGE_END"] ?? ""
            if key.isEmpty, !end.isEmpty { throw Failure(.badArguments, "ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=\(GoText.quoted(end))") }
            let standard = key.isEmpty ? [] : end.isEmpty ? [Array(key.utf8)] : [Array(key.utf8), Array(end.utf8)]
            if invocation.flags.bool("interactive") { return try await interactive(invocation, standard) }

            let order = try Order(invocation.flags, standard)
            let session = try await invocation.connect()
            try await follow(session.client.watch(try order.query(), options: CallOptions(requiresLeader: true)), order, session, invocation)
            throw Failure(.interrupted, "watch is canceled by the server")
        })

    private static let flags = [
        Flag("interactive", short: "i", "Interactive mode"),
        Flag("prefix", "Watch on a prefix if prefix is set"),
        Flag("rev", .int64, "Revision to start watching"),
        Flag("prev-kv", "get the previous key-value pair before the event happens"),
        Flag("progress-notify", "get periodic watch progress notification from server"),
    ]

    /// One watch as it was typed.
    private struct Order: Sendable {
        var flags: FlagSet
        /// A key, or a key and the end of a range.
        var keys: [[UInt8]]
        var command: [[UInt8]]

        /// - Parameter standard: of the environment, in place of keys.
        init(_ flags: FlagSet, _ standard: [[UInt8]]) throws(Failure) {
            self.flags = flags
            let count = flags.countBeforeDashes ?? flags.arguments.count
            keys = Array(flags.arguments.prefix(count))
            command = Array(flags.arguments.dropFirst(count))
            if flags.countBeforeDashes != nil, command.isEmpty { throw Failure(.badArguments, "bad number of arguments (found separator --, but no commands)") }
            if !standard.isEmpty, !keys.isEmpty { throw Failure(.badArguments, "bad number of arguments (found conflicting environment key)") }
            if keys.isEmpty { keys = standard }
            if keys.isEmpty { throw Failure(.badArguments, "bad number of arguments") }
        }

        func query() throws(Failure) -> WatchQuery {
            let isPrefix = flags.bool("prefix")
            if keys.count == 2, isPrefix { throw Failure(.badArguments, "`range_end` and `--prefix` are mutually exclusive") }
            let range: KeyRange = isPrefix ? .prefix(Key(keys[0])) : KeyRange(key: keys[0], rangeEnd: keys.count == 2 ? keys[1] : [])
            var query = WatchQuery(range, startRevision: Revision(max(0, flags.int("rev"))))
            (query.wantsPrevious, query.wantsProgress) = (flags.bool("prev-kv"), flags.bool("progress-notify"))
            query.waitsForFuture = true
            return query
        }
    }

    /// Prints what comes until the server ends the watch.
    private static func follow(_ stream: WatchStream, _ order: Order, _ session: Session, _ invocation: Invocation) async throws {
        let output = session.output
        do {
            for try await batch in stream {
                try output.together {
                    if batch.isProgress { output.line("progress notify: \(batch.header.revision.rawValue)") }
                    try session.printer.print(batch)
                    output.flush()
                }
                if order.command.isEmpty { continue }
                for event in batch.events { try await run(order.command, for: event, of: batch, invocation) }
            }
        } catch let failure as Failure { throw failure } catch {
            let reason = Reason(error)
            // The text of `compacted` has the oldest revision behind etcd's words.
            let text = if case EtcdError.compacted = error { ServiceError.compacted.message } else { reason.text }
            output.complain("watch was canceled (\(text))")
        }
    }

    private static func run(_ command: [[UInt8]], for event: WatchEvent, of batch: WatchBatch, _ invocation: Invocation) async throws {
        let variables = [
            ("ETCD_WATCH_REVISION", "\(batch.header.revision.rawValue)"), ("ETCD_WATCH_EVENT_TYPE", event.kind == .put ? "\"PUT\"" : "\"DELETE\""),
            ("ETCD_WATCH_KEY", GoText.quoted(event.kv.key)), ("ETCD_WATCH_VALUE", GoText.quoted(event.kv.value)),
        ]
        do throws(Failure) {
            try await ChildCommand.run(command, environment: invocation.environment, added: variables.map { ($0.0, Array($0.1.utf8)) })
        } catch {
            let words = command.map { GoText.quoted($0) }.joined(separator: " ")
            invocation.output.complain("command [\(words)] error (\(error.message ?? ""))")
            throw Failure(.error, nil)
        }
    }

    // MARK: Interactive

    private enum Input: Sendable {
        case line(String)
        case endOfLines
        /// A command could not be carried out for an event.
        case failed(any Error)
    }

    /// Lines such as `watch --prefix foo -- echo new` and `progress`. All watches print side by side.
    private static func interactive(_ invocation: Invocation, _ standard: [[UInt8]]) async throws {
        let session = try await invocation.connect(), output = session.output
        let (inputs, feed) = AsyncStream.makeStream(of: Input.self)
        let taken = DispatchSemaphore(value: 0)
        startThread {
            while let line = StandardInput.line() {
                feed.yield(.line(line))
                // One at a time: whoever writes faster than we can watch has to wait.
                taken.wait()
            }
            feed.yield(.endOfLines)
        }
        let watches = TaskTree()
        async let _ = watches.run()
        var streams: [WatchStream] = []
        for await input in inputs {
            let line: String
            switch input {
            case .line(let text): line = text
            case .endOfLines: throw Failure(.invalidInput, "error reading watch request line: EOF")
            case .failed(let error): throw error
            }
            defer { taken.signal() }
            let words = try StandardInput.words(line)
            switch words.first.map({ String(decoding: $0, as: UTF8.self) }) {
            case "watch":
                guard words.count > 1 || !standard.isEmpty else {
                    output.complain("Invalid command \(line) (command type or key is not provided)")
                    continue
                }
                var typed = FlagSet(flags)
                do throws(FlagSet.Fault) { try typed.parse(Array(words.dropFirst())) } catch { throw Failure(.badArguments, error.message) }
                let order = try Order(typed, standard), query: WatchQuery
                do throws(Failure) { query = try order.query() } catch {
                    output.complain("Invalid command \(line) (\(error.message ?? ""))")
                    continue
                }
                let stream = session.client.watch(query, options: CallOptions(requiresLeader: true))
                streams.append(stream)
                watches.add {
                    do { try await follow(stream, order, session, invocation) } catch { feed.yield(.failed(error)) }
                }
            case "progress": for stream in streams { stream.requestProgress() }
            case nil: output.complain("Invalid command: \(line) (watch and progress supported)")
            default: output.complain("Invalid command \(line) (only support watch)")
            }
        }
    }
}
