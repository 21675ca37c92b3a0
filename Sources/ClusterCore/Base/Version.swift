/// Quarterdeck's version, for `--version`, metrics, recordings and packages.
package enum Version {
    /// `packaging/version` reads this line.
    package static let text = "2.0.0-dev"
}
