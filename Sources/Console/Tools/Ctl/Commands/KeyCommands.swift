import Base
import Client
import QuarterdeckWire

/// `get`, `put` and `del`: what their words ask for. `txn` reads the same words from its lines.
enum KeyCommands {
    static let all = [get, put, delete]

    static let get = Command(
        use: "get [options] <key> [range_end]", short: "Gets the key or a range of keys",
        flags: [
            Flag("consistency", .string, "l", "Linearizable(l) or Serializable(s)"),
            Flag("order", .string, "Order of results; ASCEND or DESCEND (ASCEND by default)"),
            Flag("sort-by", .string, "Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION"),
            Flag("limit", .int64, "Maximum number of results"),
            Flag("prefix", "Get keys with matching prefix"),
            Flag("from-key", "Get keys that are greater than or equal to the given key using byte compare"),
            Flag("rev", .int64, "Specify the kv revision"),
            Flag("keys-only", "Get only the keys"),
            Flag("count-only", "Get only the count"),
            Flag("print-value-only", "Only write values when using the \"simple\" output format"),
            Flag("min-create-rev", .int64, "Minimum create revision", isAddition: true),
            Flag("max-create-rev", .int64, "Maximum create revision", isAddition: true),
            Flag("min-mod-rev", .int64, "Minimum modification revision", isAddition: true),
            Flag("max-mod-rev", .int64, "Maximum modification revision", isAddition: true),
            Flag("stream", "Print a large range piece by piece, all of one revision, with little memory here and there", isAddition: true),
        ],
        run: { invocation in
            let request = try range(invocation.flags)
            let session = try await invocation.connect()
            if invocation.flags.bool("stream"), session.printer.format == .simple, !request.countOnly, request.sortOrder == .none, request.sortTarget == .key {
                return try await printPages(of: request, try adjusted(session, invocation.flags))
            }
            let answer = try await session.call(.range, request, PBRangeResponse.self)
            try adjusted(session, invocation.flags).printer.print(answer)
        })

    /// `--count-only` and `--print-value-only` need a certain form, of which etcdctl speaks when it has the answer.
    private static func adjusted(_ session: Session, _ flags: FlagSet) throws(Failure) -> Session {
        var session = session
        let printer = session.printer
        if flags.bool("count-only"), ![.fields, .yaml].contains(printer.format) { throw Failure(.badArguments, "--count-only is only for `--write-out=fields`") }
        if flags.bool("print-value-only") {
            guard printer.format == .simple else { throw Failure(.badArguments, "print-value-only is only for `--write-out=simple`") }
            session.printer.valueOnly = true
        }
        return session
    }

    private static let pageSize: Int64 = 1_000

    /// In pages of one revision: what is printed is gone from memory, and no page is long in the way of other calls. What is sorted otherwise, or is one
    /// JSON document, comes as a whole.
    private static func printPages(of request: PBRangeRequest, _ session: Session) async throws {
        var page = request, left = request.limit
        while true {
            page.limit = left > 0 ? min(left, pageSize) : pageSize
            let answer = try await session.call(.range, page, PBRangeResponse.self)
            try session.printer.print(answer)
            if left > 0 {
                left -= Int64(answer.kvs.count)
                if left <= 0 { return }
            }
            guard answer.more, let last = answer.kvs.last else { return }
            if page.revision == 0 { page.revision = answer.header.revision }
            page.key = last.key + [0]
        }
    }

    static let put = Command(
        use: "put [options] <key> <value> (<value> can also be given from stdin)", short: "Puts the given key into the store",
        long: """

            Puts the given key into the store.

            When <value> begins with '-', <value> is interpreted as a flag.
            Insert '--' for workaround:

            $ put <key> -- <value>
            $ put -- <key> <value>

            If <value> isn't given as a command line argument and '--ignore-value' is not specified,
            this command tries to read the value from standard input.

            If <lease> isn't given as a command line argument and '--ignore-lease' is not specified,
            this command tries to read the value from standard input.

            For example,
            $ cat file | put <key>
            will store the content of the file to <key>.

            """,
        flags: [
            Flag("lease", .string, "0", "lease ID (in hexadecimal) to attach to the key"),
            Flag("prev-kv", "return the previous key-value pair before modification"),
            Flag("ignore-value", "updates the key using its current value"),
            Flag("ignore-lease", "updates the key using its current lease"),
        ],
        run: { invocation in
            let request = try write(invocation.flags) { StandardInput.all() }
            let session = try await invocation.connect()
            try session.printer.print(try await session.call(.put, request, PBPutResponse.self))
        })

    static let delete = Command(
        use: "del [options] <key> [range_end]", short: "Removes the specified key or range of keys [key, range_end)",
        flags: [
            Flag("prefix", "delete keys with matching prefix"),
            Flag("prev-kv", "return deleted key-value pairs"),
            Flag("from-key", "delete keys that are greater than or equal to the given key using byte compare"),
            Flag("range", "delete range of keys; a range is meant with or without it", isAddition: true),
        ],
        run: { invocation in
            let request = try deletion(invocation.flags)
            let session = try await invocation.connect()
            try session.printer.print(try await session.call(.deleteRange, request, PBDeleteRangeResponse.self))
        })
}

// MARK: - Requests

extension KeyCommands {
    /// Which keys are meant, as the API has it: an end of one zero byte means "all from there on".
    private static func keys(_ flags: FlagSet) throws(Failure) -> (key: [UInt8], end: [UInt8]) {
        let words = flags.arguments, isPrefix = flags.bool("prefix"), isFrom = flags.bool("from-key")
        if isPrefix, isFrom { throw Failure(.badArguments, "`--prefix` and `--from-key` cannot be set at the same time, choose one") }
        if words.count > 1, isPrefix || isFrom { throw Failure(.badArguments, "too many arguments, only accept one argument when `--prefix` or `--from-key` is set") }
        let key = words[0]
        if isPrefix || isFrom, key.isEmpty { return ([0], [0]) }
        if isPrefix { return (key, KeyRange.prefixEnd(key) ?? [0]) }
        if isFrom { return (key, [0]) }
        return (key, words.count > 1 ? words[1] : [])
    }

    static func range(_ flags: FlagSet) throws(Failure) -> PBRangeRequest {
        if flags.arguments.isEmpty { throw Failure(.badArguments, "get command needs one argument as key and an optional argument as range_end") }
        if flags.bool("prefix"), flags.bool("from-key") { throw Failure(.badArguments, "`--prefix` and `--from-key` cannot be set at the same time, choose one") }
        if flags.bool("keys-only"), flags.bool("count-only") { throw Failure(.badArguments, "`--keys-only` and `--count-only` cannot be set at the same time, choose one") }
        var request = PBRangeRequest()
        request.serializable = try isSerializable(flags)
        let (key, end) = try keys(flags)
        request.key = .init(key)
        request.rangeEnd = .init(end)
        request.limit = flags.int("limit")
        request.revision = max(0, flags.int("rev"))
        switch flags.text("order").uppercased() {
        case "": break
        case "ASCEND": request.sortOrder = .ascend
        case "DESCEND": request.sortOrder = .descend
        default: throw Failure(.badFeature, "bad sort order \(flags.text("order"))")
        }
        switch flags.text("sort-by").uppercased() {
        case "", "KEY": break
        case "CREATE": request.sortTarget = .create
        case "MODIFY": request.sortTarget = .mod
        case "VALUE": request.sortTarget = .value
        case "VERSION": request.sortTarget = .version
        default: throw Failure(.badFeature, "bad sort target \(flags.text("sort-by"))")
        }
        // etcd's client does the same: ascending by key is how answers are sorted anyway, and another target without an order means ascending.
        if request.sortTarget == .key, request.sortOrder == .ascend { request.sortOrder = .none }
        request.keysOnly = flags.bool("keys-only")
        request.countOnly = flags.bool("count-only")
        (request.minCreateRevision, request.maxCreateRevision) = try bounds(flags, "create", "Create")
        (request.minModRevision, request.maxModRevision) = try bounds(flags, "mod", "Mod")
        return request
    }

    private static func bounds(_ flags: FlagSet, _ name: String, _ title: String) throws(Failure) -> (Int64, Int64) {
        let low = max(0, flags.int("min-\(name)-rev")), high = max(0, flags.int("max-\(name)-rev"))
        if high > 0, low > high { throw Failure(.badFeature, "getMin\(title)Rev(=\(low)) > getMax\(title)Rev(=\(high))") }
        return (low, high)
    }

    static func isSerializable(_ flags: FlagSet) throws(Failure) -> Bool {
        switch flags.text("consistency") {
        case "s": return true
        case "l": return false
        default: throw Failure(.badFeature, "unknown consistency flag \(GoText.quoted(flags.bytes("consistency")))")
        }
    }

    /// - Parameter input: the value, where it is not among the words.
    static func write(_ flags: FlagSet, input: () -> [UInt8]) throws(Failure) -> PBPutRequest {
        let words = flags.arguments, usage = "put command needs 1 argument and input from stdin or 2 arguments"
        if words.isEmpty { throw Failure(.badArguments, usage) }
        var request = PBPutRequest()
        request.key = .init(words[0])
        request.ignoreValue = flags.bool("ignore-value")
        if request.ignoreValue, words.count > 1 { throw Failure(.badArguments, "put command needs only 1 argument when 'ignore-value' is set") }
        if !request.ignoreValue {
            let value = words.count > 1 ? words[1] : input()
            if words.count < 2, value.isEmpty { throw Failure(.badArguments, usage) }
            request.value = .init(value)
        }
        request.lease = try GoNumber.signed(flags.text("lease"), base: 16).get {
            Failure(.badArguments, "bad lease ID (\($0)), expecting ID in Hex")
        }
        request.prevKv = flags.bool("prev-kv")
        request.ignoreLease = flags.bool("ignore-lease")
        return request
    }

    static func deletion(_ flags: FlagSet) throws(Failure) -> PBDeleteRangeRequest {
        guard (1...2).contains(flags.arguments.count) else { throw Failure(.badArguments, "del command needs one argument as key and an optional argument as range_end") }
        var request = PBDeleteRangeRequest()
        let (key, end) = try keys(flags)
        request.key = .init(key)
        request.rangeEnd = .init(end)
        request.prevKv = flags.bool("prev-kv")
        return request
    }
}
