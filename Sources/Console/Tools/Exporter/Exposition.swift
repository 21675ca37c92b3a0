import Base

/// Metrics in Prometheus' text form, put together from several pages and from figures of our own: the series of a family stand together, each once.
package struct Exposition: Sendable {
    package typealias Kind = PrometheusText.Kind
    package typealias Label = (name: String, value: String)

    private struct Family: Sendable {
        var kind: Kind
        var help: String
        var values: [(labels: String, value: Double)] = []
        /// Of pages: their series, behind labels as they are written.
        var parts: [(labels: String, series: [MetricsPage.Series])] = []
    }

    private var families: [String: Family] = [:]
    /// Names with labels, as they are written.
    private var series: Set<String> = []

    package init() {}

    /// Ordered by name.
    package var text: String {
        var out = PrometheusText()
        for (name, family) in families.sorted(by: { $0.key < $1.key }) {
            out.describe(name, family.help, family.kind)
            for (labels, value) in family.values { out.line(name, labels, PrometheusText.number(value)) }
            for (labels, series) in family.parts {
                for one in series { out.line(String(one.name), labels, more: one.labels, String(one.value)) }
            }
        }
        return out.text
    }

    /// A second value for the same labels is left out.
    package mutating func add(_ name: String, _ kind: Kind, _ help: String, _ labels: [Label], _ value: Double) {
        let labels = Exposition.written(labels), line = labels.isEmpty ? name : "\(name){\(labels)}"
        guard (families[name]?.kind ?? kind) == kind, series.insert(line).inserted else { return }
        families[name, default: Family(kind: kind, help: help)].values.append((labels, value))
    }

    package mutating func add(_ name: String, _ kind: Kind, _ help: String, _ value: Double) { add(name, kind, help, [], value) }

    /// - Parameter labels: at least one. They come before those of the page, and no other page has the same.
    package mutating func add(_ page: MetricsPage, labels: [Label]) {
        let labels = Exposition.written(labels)
        for family in page.families {
            // Two releases that disagree about a name: the first one counts.
            guard (families[family.name]?.kind ?? family.kind) == family.kind else { continue }
            families[family.name, default: Family(kind: family.kind, help: family.help)].parts.append((labels, family.series))
        }
    }

    private static func written(_ labels: [Label]) -> String { labels.map { "\($0.name)=\"\(PrometheusText.escaped($0.value.utf8))\"" }.joined(separator: ",") }
}
