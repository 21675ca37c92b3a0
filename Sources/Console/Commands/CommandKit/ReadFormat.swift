import ArgumentParser
import QuarterdeckModel
import QuarterdeckTransfer

/// Forms that are read.
package struct ReadFormat: ExpressibleByArgument {
    package var format: TransferFormat

    package init?(argument: String) {
        guard let format = TransferFormat(rawValue: argument.lowercased() == "jsonl" ? "json" : argument.lowercased()),
            TransferFormat.read.contains(format)
        else { return nil }
        self.format = format
    }

    package static var allValueStrings: [String] { TransferFormat.read.map(\.rawValue) }
    package var defaultValueDescription: String { format.rawValue }
}

extension TextEncoding: ExpressibleByArgument {}
extension NestedValues: ExpressibleByArgument {}
