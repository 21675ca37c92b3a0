import Base
import QuarterdeckPlayground

/// Reads the lines of `--log-format console`. Tabs separate the time, the level, the logger, the caller, the message
/// and a JSON object. The logger, the caller and the object may be missing.
enum ConsoleLogFormat {
    private static let levels = ["debug", "info", "warn", "error", "dpanic", "panic", "fatal"]

    /// The same line as `--log-format json` writes it. nil: it has another format.
    static func json(_ text: String) -> String? {
        guard text.utf8.first.map({ (48...57).contains($0) }) == true else { return nil }
        // rsyslog writes a tab in this way.
        let line = text.utf8.contains(9) ? text : text.replacing("#011", with: "\t")
        var columns = line.split(separator: "\t").map(String.init)[...]
        guard let time = columns.popFirst(), NodeLogReader.moment(time) != nil,
            let level = columns.popFirst()?.lowercased(), levels.contains(level), !columns.isEmpty
        else { return nil }
        var fields = [("level", level), ("ts", time)]
        if let place = columns.dropLast().prefix(2).firstIndex(where: { $0.contains(".go:") && !$0.contains(" ") }) {
            if place > columns.startIndex { fields.append(("logger", columns[place - 1])) }
            fields.append(("caller", columns[place]))
            columns = columns[(place + 1)...]
        }
        var rest = "}"
        if columns.count > 1, let object = columns.last, FlatJSON.fields(object)?.isEmpty == false {
            rest = "," + object.drop { $0 != "{" }.dropFirst()
            columns.removeLast()
        }
        fields.append(("msg", columns.joined(separator: " ")))
        return "{" + fields.map { "\"\($0)\":\(JSONString.quoted($1))" }.joined(separator: ",") + rest
    }
}
