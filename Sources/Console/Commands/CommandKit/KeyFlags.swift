import ArgumentParser
import QuarterdeckModel
import QuarterdeckTransfer

/// The changes to keys on their way into a cluster. The same for `load`, `copy` and `--from`.
package struct KeyFlags: ParsableArguments {
    @Option(
        name: .customLong("map"),
        help: ArgumentHelp(
            "Give keys another beginning on their way, such as --map /staging/=/production/. Several are possible.",
            valueName: "old=new"))
    package var mappings: [String] = []
    @Flag(
        help: ArgumentHelp(
            "Grant the leases again, with their IDs and times. Keys end with them unless a client renews them. "
                + "(default: keys stay)"))
    package var leases = false
    @Option(
        name: .customLong("accept"),
        help: ArgumentHelp(
            "Write although there is this doubt about the keys: \(Self.doubtNames). "
                + "The message that stopped the command names it.", valueName: "doubt"))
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
                throw ValidationError("--accept \(word): the doubts are \(Self.doubtNames)")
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
