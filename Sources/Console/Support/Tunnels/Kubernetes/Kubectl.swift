import QuarterdeckLedger
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckYAML

/// The user's kubectl in one context. Confined to the thread that opens the tunnel.
final class Kubectl {
    /// kubectl has failed.
    struct Failure: Error {
        var reason: String
        var isForbidden: Bool { reason.contains("(Forbidden)") }
    }

    static let limitSeconds = 20
    let place: TunnelAddress.KubernetesPods
    private var objects: [[String]: Result<[String: String], Failure>] = [:]

    init(_ place: TunnelAddress.KubernetesPods) { self.place = place }

    var command: [String] { Self.command(context: place.context) }
    static func command(context: String) -> [String] { ["kubectl", "--context=\(context)"] }

    func failure(_ reason: String) -> CommandFailure {
        CommandFailure(description: "kubectl to \(place.context): \(reason)")
    }

    /// The end of kubectl's standard error in one line, without its log and its links. A login plugin writes there too.
    static func reason(in errors: String) -> String {
        let noise: Regex<Substring> = /[EWI][0-9]{4} |It looks like you|To learn more|https:..kubernetes\.io/
        let lines: [String] = ForeignText.masked(errors).split(whereSeparator: \.isNewline).map(\.trimmed)
        let kept: [String] = lines.filter { !$0.isEmpty && $0.prefixMatch(of: noise) == nil }
        return kept.isEmpty ? lines.last ?? "it failed without a message" : kept.suffix(8).joined(separator: "; ")
    }

    /// Runs the kubeconfig's login plugin once. A command that reads objects would run a failing one five times.
    /// - Parameter asks: the plugin gets the user's terminal. Later runs depend on the login that it has stored.
    func logIn(asks: Bool) throws(CommandFailure) {
        do { _ = try output(["get", "--raw=/api"], seconds: asks ? nil : Self.limitSeconds) } catch {
            throw failure(asks ? "it failed with the message above" : error.reason)
        }
    }

    func output(_ arguments: [String], seconds: Int? = Kubectl.limitSeconds) throws(Failure) -> String {
        let answer: (status: Int32, output: [UInt8], errors: String)
        do { answer = try TunnelProcess.run(command + arguments, seconds: seconds) } catch {
            throw Failure(reason: Self.reason(in: error.description))
        }
        guard answer.status == 0 else { throw Failure(reason: Self.reason(in: answer.errors)) }
        return String(decoding: answer.output, as: UTF8.self)
    }

    func json(_ arguments: [String]) throws(Failure) -> YAMLNode? {
        let text: String = try output(arguments + ["--output=json"])
        do { return try YAMLFile.compose(text, limitBytes: 64 << 20) } catch {
            throw Failure(reason: "its output cannot be read: \(error)")
        }
    }

    /// The entries of a Secret or ConfigMap. Each is fetched once.
    func entries(of object: EtcdPod.Object, in namespace: String) -> Result<[String: String], Failure> {
        let kind = object.isSecret ? "secret" : "configmap"
        let arguments = ["get", "\(kind)/\(object.name)", "--namespace=\(namespace)"]
        if let known = objects[arguments] { return known }
        let result = Result { () throws(Failure) -> [String: String] in
            let entries = EtcdPod.entries(try json(arguments)?["data"])
            guard object.isSecret else { return entries }
            return entries.compactMapValues { Data(base64Encoded: $0).map { String(decoding: $0, as: UTF8.self) } }
        }
        objects[arguments] = result
        return result
    }
}
