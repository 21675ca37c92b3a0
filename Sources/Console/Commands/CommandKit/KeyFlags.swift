import ArgumentParser
import QuarterdeckModel
import QuarterdeckTransfer

/// The changes to keys on their way into a cluster. The same for `load`, `copy` and `--from`.
package struct KeyFlags: ParsableArguments {
    @Option(
        name: .customLong("map"),
        help: ArgumentHelp(
            "Replace a key prefix, such as --map /staging/=/production/. Can be repeated.",
            valueName: "old=new"))
    package var mappings: [String] = []
    @Flag(
        inversion: .prefixedNo,
        help: "Recreate the leases with their IDs and TTLs, or make their keys permanent. (default: --leases)")
    package var leases: Bool?
    @Option(
        name: .customLong("accept"),
        help: ArgumentHelp(
            "Ignore this warning and write anyway: \(Self.doubtNames). "
                + "The error message says which one to give.", valueName: "warning"))
    package var accepted: [String] = []

    private static let doubtNames = Doubt.Kind.ofKeys.map(\.rawValue).joined(separator: ", ")

    package init() {}

    package func validate() throws {
        _ = try mapping()
        _ = try safeguard()
    }

    package func safeguard() throws -> Safeguard {
        var guarded = Safeguard()
        for word in accepted.flatMap({ $0.split(separator: ",") }) {
            guard let kind = Doubt.Kind(rawValue: word.lowercased()), Doubt.Kind.ofKeys.contains(kind) else {
                throw ValidationError("--accept \(word): the warnings are \(Self.doubtNames)")
            }
            guarded.accepted.insert(kind)
        }
        return guarded
    }

    package func mapping() throws -> KeyMapping {
        do throws(RecordFault) {
            return KeyMapping(try mappings.map { (text) throws(RecordFault) in try KeyMapping.Rule(text) })
        } catch {
            throw ValidationError("--map \(error.reason)")
        }
    }
}
