import ArgumentParser

/// `serve` as shells and the manual see it. ArgumentParser finds a command's options among its properties; here they are the rows of `ServeFlags`.
/// Nothing is parsed with it: `ServeCommand` does that.
package struct ServeSynopsis: ParsableCommand, CustomReflectable {
    package static let configuration = ServeCommand.configuration

    package init() {}

    /// ArgumentParser's debug builds check that it could decode each option.
    package init(from decoder: any Decoder) throws { _ = try decoder.container(keyedBy: AnyKey.self) }

    private struct AnyKey: CodingKey {
        var stringValue: String
        var intValue: Int? { nil }
        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    package var customMirror: Mirror {
        let flags = ServeFlags.groups.flatMap(\.flags).filter { !$0.isHidden && !$0.isAbsent }
        return Mirror(self, children: flags.map { flag -> Mirror.Child in (label: flag.name, value: flag.option) })
    }

    /// The help, by groups, for pages of another form.
    package static var groups: [(title: String, flags: [(name: String, standard: String, text: String)])] {
        ServeFlags.groups.compactMap { group in
            let flags = group.flags.filter { !$0.isHidden }.map { (name: $0.name, standard: $0.standard, text: $0.told) }
            return flags.isEmpty ? nil : (group.title, flags)
        }
    }
}

extension ServeFlag {
    fileprivate var isAbsent: Bool { if case .absent = standing { true } else { false } }

    fileprivate var option: Any {
        // Shells show one line.
        let sentence = told.prefix(upTo: told.firstRange(of: ". ")?.lowerBound ?? told.endIndex)
        let help = ArgumentHelp(String(sentence), valueName: "value")
        // Go's booleans take no word after them.
        if isTruth { return Flag(wrappedValue: false, name: .customLong(name), help: help) }
        return Option<String?>(name: .customLong(name), help: help, completion: completion)
    }

    /// etcd's names say what is a file.
    private var completion: CompletionKind? {
        if case .choice(let choices) = form { return .list(choices) }
        if case .choices(let choices) = form { return .list(choices) }
        if name.hasSuffix("-dir") { return .directory }
        let isFile = name.hasSuffix("-file") || ["discovery-cacert", "discovery-cert", "discovery-key", "log-outputs"].contains(name)
        return isFile ? .file() : nil
    }
}
