/// Reads the lines of `--log-format console`. Tabs separate the time, the level, the logger, the caller, the message
/// and a JSON object. The logger, the caller and the object may be missing.
enum ConsoleLogFormat {
    private static let levels = ["debug", "info", "warn", "error", "dpanic", "panic", "fatal"]

    /// The same fields as `--log-format json` has. nil: it has another format.
    static func fields(_ text: String) -> LogFields? {
        guard text.utf8.first.map({ (48...57).contains($0) }) == true else { return nil }
        // rsyslog writes a tab in this way.
        let line = text.utf8.contains(9) ? text : text.replacing("#011", with: "\t")
        var columns = line.split(separator: "\t").map(String.init)[...]
        guard let time = columns.popFirst(), LogTime.moment(time) != nil,
            let level = columns.popFirst()?.lowercased(), levels.contains(level), !columns.isEmpty
        else { return nil }
        var fields: LogFields = [("level", level), ("ts", time)]
        if let place = columns.dropLast().prefix(2).firstIndex(where: { $0.contains(".go:") && !$0.contains(" ") }) {
            if place > columns.startIndex { fields.append(("logger", columns[place - 1])) }
            fields.append(("caller", columns[place]))
            columns = columns[(place + 1)...]
        }
        let object = columns.count > 1 ? columns.last.flatMap { FlatJSON.fields($0) } ?? [] : []
        let message = columns.dropLast(object.isEmpty ? 0 : 1).joined(separator: " ")
        return fields + [("msg", FlatJSON.line(message))] + object
    }
}
