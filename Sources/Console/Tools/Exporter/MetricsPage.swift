/// A member's own page, taken apart. What is not of the form is left out.
package struct MetricsPage: Sendable {
    struct Series: Sendable {
        var name: Substring
        /// With a comma before each.
        var labels: String
        /// With the time, if there is one.
        var value: Substring
    }

    struct Family: Sendable {
        var name: String
        var kind: Exposition.Kind
        var help: String
        var series: [Series] = []
    }

    private(set) var families: [Family] = []

    /// - Parameter reserved: labels that come before its own. One that it has already is called `exported_...` then, as Prometheus does it.
    package init(_ text: String, reserved: [String]) {
        var helps: [Substring: Substring] = [:], places: [Substring: Int] = [:]
        var current: (name: Substring, kind: Exposition.Kind) = ("", .untyped)
        var known: Set<String> = []
        for line in text.split(separator: "\n") {
            if line.utf8.first == UInt8(ascii: "#") {
                let words = line.split(separator: " ", maxSplits: 3)
                guard words.count == 4, words[0] == "#" else { continue }
                if words[1] == "HELP" { helps[words[2]] = words[3] }
                if words[1] == "TYPE", let kind = Exposition.Kind(rawValue: String(words[3])), Sample.isName(words[2].utf8) { current = (words[2], kind) }
                continue
            }
            guard let sample = Sample(line.utf8) else { continue }
            let isCurrent =
                sample.name == current.name || sample.name.hasPrefix(current.name) && MetricsPage.endings(current.kind).contains(sample.name.dropFirst(current.name.count))
            let (name, kind) = isCurrent ? current : (sample.name, .untyped)
            let labels = sample.labels.map { ",\(reserved.contains(String($0.name)) ? "exported_" : "")\($0.name)=\"\($0.escaped)\"" }.joined()
            guard known.insert(sample.name + labels).inserted else { continue }
            if places[name] == nil {
                places[name] = families.count
                families.append(Family(name: String(name), kind: kind, help: String(helps[name] ?? "")))
            }
            families[places[name]!].series.append(Series(name: sample.name, labels: labels, value: sample.value))
        }
    }

    private static func endings(_ kind: Exposition.Kind) -> [Substring] {
        switch kind {
        case .histogram: ["_bucket", "_sum", "_count"]
        case .summary: ["_sum", "_count"]
        case .counter, .gauge, .untyped: []
        }
    }

    /// `name{label="value",...} value [time]`.
    struct Sample {
        var name: Substring
        /// Values as they are written.
        var labels: [(name: Substring, escaped: Substring)] = []
        /// With the time, if there is one.
        var value: Substring

        init?(_ line: Substring.UTF8View) {
            var rest = line
            func take(_ isWanted: (UInt8) -> Bool) -> Substring {
                let taken = rest.prefix(while: isWanted)
                rest = rest[taken.endIndex...]
                return Substring(taken)
            }
            func skip(_ byte: UInt8) -> Bool {
                _ = take(Sample.isBlank)
                guard rest.first == byte else { return false }
                rest = rest.dropFirst()
                return true
            }
            _ = take(Sample.isBlank)
            name = take { !Sample.isBlank($0) && $0 != UInt8(ascii: "{") }
            guard Sample.isName(name.utf8) else { return nil }
            if skip(UInt8(ascii: "{")) {
                while !skip(UInt8(ascii: "}")) {
                    _ = take(Sample.isBlank)
                    let label = take { !Sample.isBlank($0) && $0 != UInt8(ascii: "=") }
                    guard Sample.isName(label.utf8), !label.utf8.contains(UInt8(ascii: ":")), skip(UInt8(ascii: "=")), skip(UInt8(ascii: "\"")) else { return nil }
                    var isEscaped = false
                    let value = take { byte in
                        if isEscaped { isEscaped = false; return true }
                        isEscaped = byte == UInt8(ascii: "\\")
                        return byte != UInt8(ascii: "\"")
                    }
                    guard !rest.isEmpty, skip(UInt8(ascii: "\"")), !labels.contains(where: { $0.name == label }) else { return nil }
                    labels.append((label, value))
                    guard skip(UInt8(ascii: ",")) || rest.first(where: { !Sample.isBlank($0) }) == UInt8(ascii: "}") else { return nil }
                }
            }
            let figures = Substring(rest).split(whereSeparator: \.isWhitespace)
            guard (1...2).contains(figures.count), Double(figures[0]) != nil, figures.count == 1 || Int64(figures[1]) != nil else { return nil }
            value = figures.count == 1 ? figures[0] : figures[0] + " " + figures[1]
        }

        private static func isBlank(_ byte: UInt8) -> Bool { byte == 32 || byte == 9 || byte == 13 }

        static func isName(_ bytes: Substring.UTF8View) -> Bool {
            guard let first = bytes.first, !(UInt8(ascii: "0")...UInt8(ascii: "9")).contains(first) else { return false }
            return bytes.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "_"), UInt8(ascii: ":"): true
                default: false
                }
            }
        }
    }
}
