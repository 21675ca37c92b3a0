import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckYAML

/// A cluster's file in the configuration: `clusters/NAME.yaml`. The entries have the names of etcdctl's flags. The file never contains a password.
package struct ClusterFile: Hashable, Sendable {
    /// In the notation of `Endpoint`, or of `TunnelAddress`.
    package var endpoints: [String]
    /// Paths of PEM files.
    package var certificateAuthority: String?
    package var certificate: String?
    package var key: String?
    package var skipsVerification = false
    package var user: String?
    /// A shell command. The first line of its output is the password.
    package var passwordCommand: String?
    /// In the notation of `--metrics-endpoints`.
    package var metricsEndpoints: String?
    package var dialTimeout: TimeSpan?
    package var commandTimeout: TimeSpan?
    package var colour: ClusterColour?
    package var mode: WriteMode?
    /// In the notation of `--prefix`.
    package var prefix: String?
    /// nil: derived from the name.
    package var isProduction: Bool?
    package var alerts = AlertSettings()
    /// In the notation of `--alert-levels`.
    package var alertLevels: String?
    package var logs: [LogSource] = []

    package init(endpoints: [String]) { self.endpoints = endpoints }

    package func isProduction(named name: String) -> Bool { isProduction ?? ClusterBook.saysProduction(name) }

    /// Production clusters open read-only, whatever the file says. A person has to enable writes each time.
    package func openingMode(named name: String) -> WriteMode { isProduction(named: name) ? .readOnly : mode ?? .ask }

    /// Why a command needs `--production` to write there. nil: it does not.
    package func caution(named name: String) -> String? {
        if isProduction(named: name) { return "\(name) is production" }
        return mode == .readOnly ? "\(name) is read-only by its file" : nil
    }
}

// MARK: - Reading

extension ClusterFile {
    private enum Entry: String, CaseIterable {
        case endpoints, cacert, cert, key
        case skipsVerification = "insecure-skip-tls-verify"
        case user
        case passwordCommand = "password-command"
        case metricsEndpoints = "metrics-endpoints"
        case dialTimeout = "dial-timeout"
        case commandTimeout = "command-timeout"
        case colour, mode, prefix, production, logs
        case alertCommand = "alert-command"
        case alertBell = "alert-bell"
        case alertLevels = "alert-levels"

        /// Accepts `caCert`, `ca_cert` and `CACERT`, too.
        init?(written name: String) {
            let synonyms = ["endpoint": "endpoints", "color": "colour", "log": "logs"]
            let folded = Spelling.folded(name)
            guard let entry = Entry.allCases.first(where: { Spelling.folded($0.rawValue) == synonyms[folded] ?? folded }) else { return nil }
            self = entry
        }
    }

    private static func fault(_ node: YAMLNode, _ reason: String) -> TextFile.Fault { TextFile.Fault(reason, line: node.mark.line, column: node.mark.column) }

    /// - Parameter directory: the base of relative paths.
    package static func parse(_ text: String, in directory: String) throws(TextFile.Fault) -> ClusterFile {
        guard let root = try YAMLFile.composeSettings(text), !root.isNull else {
            throw TextFile.Fault("nothing is in it: write a line such as endpoints: host:2379")
        }
        guard case .mapping(let mapping) = root else { throw fault(root, "expected lines of the form name: value") }
        var file = ClusterFile(endpoints: [])
        var places: [Entry: YAMLNode] = [:]
        for (name, value) in mapping {
            let word = name.scalar?.string ?? ""
            if ["password", "passwd", "pass"].contains(Spelling.folded(word)) {
                throw fault(name, "a password is not kept in a file: take the line out. It is asked for, or printed by a password-command such as: pass show etcd/prod")
            }
            guard let entry = Entry(written: word) else {
                throw fault(name, "unknown entry \"\(word)\"; known: \(Entry.allCases.map(\.rawValue).joined(separator: ", "))")
            }
            if places.updateValue(name, forKey: entry) != nil { throw fault(name, "\(entry.rawValue) is there twice") }
            try file.take(entry, value, in: directory)
        }
        if file.endpoints.isEmpty {
            throw places[.endpoints].map { fault($0, "endpoints: none is given") } ?? TextFile.Fault("endpoints are missing: write a line such as endpoints: host:2379")
        }
        if (file.certificate == nil) != (file.key == nil) { throw fault(places[.cert] ?? places[.key] ?? root, "cert and key belong together") }
        if file.passwordCommand != nil, file.user == nil { throw fault(places[.passwordCommand] ?? root, "password-command needs a user") }
        return file
    }

    private mutating func take(_ entry: Entry, _ value: YAMLNode, in directory: String) throws(TextFile.Fault) {
        if entry == .endpoints {
            endpoints = try ClusterFile.endpoints(value)
            return
        }
        if entry == .logs {
            logs = try ClusterFile.logs(value, in: directory)
            return
        }
        if value.isNull, entry == .prefix { throw ClusterFile.fault(value, "prefix: it is empty") }
        // An entry without a value counts as missing.
        if value.isNull { return }
        guard let text = value.scalar?.string.trimmed else { throw ClusterFile.fault(value, "\(entry.rawValue): expected one value") }
        func wrong(_ reason: String) -> TextFile.Fault { ClusterFile.fault(value, "\(entry.rawValue): \(reason)") }
        if text.isEmpty { throw wrong("it is empty") }
        switch entry {
        case .endpoints, .logs: break
        case .cacert: certificateAuthority = ClusterFile.path(text, in: directory)
        case .cert: certificate = ClusterFile.path(text, in: directory)
        case .key: key = ClusterFile.path(text, in: directory)
        case .user:
            if text.contains(":") { throw wrong("write the name only: a password is not kept in a file") }
            user = text
        case .passwordCommand: passwordCommand = text
        case .metricsEndpoints:
            do { _ = try ConnectionOptions.metricsEndpoints(text) } catch { throw TextFile.Fault("metrics-endpoints\(error)", line: value.mark.line, column: value.mark.column) }
            metricsEndpoints = text
        case .dialTimeout, .commandTimeout:
            guard let nanoseconds = Written.nanoseconds(text), nanoseconds > 0 else { throw wrong("\"\(text)\" is not a time such as 2s or 500ms") }
            let span = TimeSpan(nanoseconds: nanoseconds)
            if entry == .dialTimeout { dialTimeout = span } else { commandTimeout = span }
        case .prefix:
            // Blanks between quotes are a part of it.
            prefix = value.scalar?.string
            do { _ = try ConnectionOptions.prefix(prefix ?? "") } catch { throw wrong(error.description) }
        case .alertCommand: alerts.command = text
        case .alertLevels:
            do { _ = try Thresholds(text) } catch { throw wrong(error.description) }
            alertLevels = text
        case .skipsVerification, .production, .alertBell:
            guard let isTrue = Written.truth(text) else { throw wrong("\"\(text)\" is neither true nor false") }
            switch entry {
            case .production: isProduction = isTrue
            case .alertBell: alerts.ringsBell = isTrue
            default: skipsVerification = isTrue
            }
        case .colour:
            let name = text.lowercased() == "gray" ? "grey" : text.lowercased()
            guard let found = ClusterColour(rawValue: name) else { throw wrong("\"\(text)\" is not one of \(ClusterColour.allCases.map(\.rawValue).joined(separator: ", "))") }
            colour = found
        case .mode:
            guard let found = WriteMode(written: text) else { throw wrong("\"\(text)\" is not one of read-only, ask, read-write") }
            mode = found
        }
    }

    /// A list, or one line with commas.
    private static func endpoints(_ node: YAMLNode) throws(TextFile.Fault) -> [String] {
        if node.isNull { return [] }
        var found: [String] = []
        for part in node.sequence.map({ Array($0) }) ?? [node] {
            guard let text = part.scalar?.string else { throw fault(part, "endpoints: expected host:port, without a blank after the colon") }
            for piece in ListText.words(text) {
                do { found.append(try ConnectionOptions.checked(endpoint: piece)) } catch { throw fault(part, "endpoints: \(error)") }
            }
        }
        return found
    }

    /// One source, a list of them, or a mapping from names to sources.
    private static func logs(_ node: YAMLNode, in directory: String) throws(TextFile.Fault) -> [LogSource] {
        if node.isNull { return [] }
        var entries: [(name: String?, node: YAMLNode)] = []
        if let mapping = node.mapping {
            for (name, value) in mapping { entries.append((name.scalar?.string ?? "", value)) }
        } else {
            entries = (node.sequence.map { Array($0) } ?? [node]).map { (nil, $0) }
        }
        var found: [LogSource] = []
        for (name, node) in entries {
            guard let text = node.scalar?.string else { throw fault(node, "logs: expected a file, journald:UNIT or command:LINE") }
            do throws(LogSource.Problem) {
                var source = try LogSource(written: (name.map { $0 + "=" } ?? "") + text)
                if case .file(let file) = source.place { source.place = .file(path(file, in: directory)) }
                found.append(source)
            } catch { throw fault(node, "logs: \(error)") }
        }
        return found
    }

    private static func path(_ text: String, in directory: String) -> String {
        let path = Paths.expanded(text)
        return path.hasPrefix("/") ? path : directory + "/" + path
    }
}

// MARK: - Writing

extension ClusterFile {
    /// The text of the file. `parse` reads the same values from it.
    package var text: String {
        var lines: [String] = []
        func add(_ entry: Entry, _ value: String?) { if let value { lines.append("\(entry.rawValue): \(ClusterFile.quoted(value))") } }
        if endpoints.count == 1 { add(.endpoints, endpoints[0]) } else { lines += ["endpoints:"] + endpoints.map { "  - " + ClusterFile.quoted($0) } }
        add(.cacert, certificateAuthority)
        add(.cert, certificate)
        add(.key, key)
        add(.skipsVerification, skipsVerification ? "true" : nil)
        add(.user, user)
        add(.passwordCommand, passwordCommand)
        add(.metricsEndpoints, metricsEndpoints)
        add(.dialTimeout, dialTimeout.map { "\(max(1, $0.milliseconds))ms" })
        add(.commandTimeout, commandTimeout.map { "\(max(1, $0.milliseconds))ms" })
        add(.colour, colour?.rawValue)
        add(.mode, mode?.written)
        add(.prefix, prefix)
        add(.production, isProduction.map { "\($0)" })
        add(.alertCommand, alerts.command)
        add(.alertLevels, alertLevels)
        add(.alertBell, alerts.ringsBell ? "true" : nil)
        if !logs.isEmpty { lines += ["logs:"] + logs.map { "  - " + ClusterFile.quoted($0.written) } }
        return lines.joined(separator: "\n") + "\n"
    }

    /// `parse` takes every value for text, so that addresses and durations need no quotes here.
    private static func quoted(_ text: String) -> String {
        func isLetterOrDigit(_ character: Character) -> Bool { character.isASCII && (character.isLetter || character.isNumber) }
        let beginsPlain = text.first.map { isLetterOrDigit($0) || $0 == "/" } ?? false
        let isPlain = beginsPlain && text.last != ":" && text.lowercased() != "null" && text.allSatisfy { isLetterOrDigit($0) || "/._-:@,+=".contains($0) }
        return isPlain ? text : YAMLString.quoted(text)
    }
}

// MARK: - Connecting

extension ClusterFile {
    /// - Parameter password: the user's password. nil: connect without a login.
    /// - Throws: the name of a file that cannot be read.
    package func connection(password: String?) throws(CommandFailure) -> ConnectionOptions {
        for (name, path) in [("cacert", certificateAuthority), ("cert", certificate), ("key", key)] {
            if let path, access(path, R_OK) != 0 { throw CommandFailure(description: "\(name) \(Paths.abbreviated(path)): \(String(cString: strerror(errno)).lowercased())") }
        }
        var options = ConnectionOptions(endpoints: endpoints)
        options.certificateAuthority = certificateAuthority
        options.certificate = certificate
        options.key = key
        options.skipsVerification = skipsVerification
        options.usesTLS = certificateAuthority != nil || certificate != nil || skipsVerification
        if let password {
            options.user = user
            options.password = password
        }
        if let dialTimeout { options.dialTimeoutNanoseconds = dialTimeout.nanoseconds }
        if let commandTimeout { options.commandTimeoutNanoseconds = commandTimeout.nanoseconds }
        options.alertLevels = alertLevels
        if let prefix { options.prefix = try ConnectionOptions.prefix(prefix) }
        // `parse` has already checked it.
        options.metricsEndpoints = (try? ConnectionOptions.metricsEndpoints(metricsEndpoints)) ?? []
        return options
    }
}
