import QuarterdeckPlatform

/// Sizes as etcd's tools print them: powers of 1000, one digit behind the point below ten.
package enum DecimalBytes {
    package static func text(_ bytes: UInt64) -> String {
        guard bytes >= 10 else { return "\(bytes) B" }
        let units = ["B", "kB", "MB", "GB", "TB", "PB", "EB"]
        // The logarithm decides the unit before anything is rounded, as there.
        let exponent = Int(log(Double(bytes)) / log(1_000))
        let value = (Double(bytes) / pow(1_000, Double(exponent)) * 10 + 0.5).rounded(.down) / 10
        return String(printf: value < 10 ? "%.1f" : "%.0f", value) + " " + units[exponent]
    }
}
