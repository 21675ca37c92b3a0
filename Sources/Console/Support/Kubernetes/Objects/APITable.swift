import CQuarterdeckIncluded

/// What Kubernetes' API definitions say of each message: `fields.txt`, read when it is first needed. DESIGN.md has the format.
struct APITable: Sendable {
    enum FieldType: Hashable, Sendable {
        case text, boolean, int32, int64, double, bytes
        case message(Int)
    }

    /// How a field is stored, and shown.
    enum Mark: UInt8, Sendable {
        /// Always stored and always shown.
        case always = 0x3d // =
        /// Always stored; a scalar is shown unless it is zero.
        case quiet = 0x2d // -
        /// Always stored; shown unless it is zero.
        case quietWhole = 0x7e // ~
        /// Of older releases, which always stored it; a zero is not shown.
        case retired = 0x21 // !
        /// Stored where somebody set it.
        case optional = 0x3f // ?
        case repeated = 0x2a // *
        /// From texts.
        case map = 0x25 // %
        /// Its fields are shown among those of the message around it.
        case inlined = 0x3c // <
        /// The only field of a message that is shown as this list.
        case wrapped = 0x5b // [
    }

    struct Field: Sendable {
        var number: Int
        var mark: Mark
        var type: FieldType
        /// In JSON.
        var name: String
    }

    /// Messages that have a form of their own in JSON.
    enum Form: Sendable { case fields, list, time, microTime, quantity, intOrString, json }

    struct Message: Sendable {
        var name: String
        var form: Form
        /// In the order of the definitions, which is how people write them.
        var fields: [Field]
    }

    private(set) var messages: [Message] = []
    /// `core/v1.Pod`
    private var places: [String: Int] = [:]
    /// `apps/v1` → the package with the definitions of this version.
    private var packages: [String: String] = [:]
    /// In the order of the table.
    private var kinds: [(group: String, kind: String)] = []

    static let included = APITable(text: includedText)

    private static var includedText: String {
        var file = qd_included_files()!
        while let path = file.pointee.path {
            if String(cString: path) == "kubernetes/fields.txt" { return String(cString: file.pointee.text) }
            file += 1
        }
        preconditionFailure("Sources/Console/Support/CIncluded/CIncluded.c has no kubernetes/fields.txt")
    }

    init(text: String) {
        let lines = text.split(separator: "\n")
        var package = "", group = ""
        var homes: [(package: String, line: Substring)] = []
        for line in lines {
            if line.first == "@" {
                let words = line.dropFirst().split(separator: " ")
                package = String(words[0])
                group = words.count > 1 ? String(words[1]) : ""
                if let slash = package.lastIndex(of: "/"), group != "-" { packages[(group.isEmpty ? "" : group + "/") + package[package.index(after: slash)...]] = package }
                continue
            }
            let name = String(line.prefix { $0 != " " })
            places[package + "." + name] = homes.count
            homes.append((package, line))
            if line.contains(":metadata") { kinds.append((group, name)) }
        }
        messages = homes.map { home in message(home.line, in: home.package) }
    }

    private func message(_ line: Substring, in package: String) -> Message {
        let words = line.split(separator: " ")
        let fields = words.dropFirst().map { word -> Field in
            let digits = word.utf8.prefix { (0x30...0x39).contains($0) }
            let rest = word.utf8.dropFirst(digits.count)
            let parts = Substring(rest.dropFirst()).split(separator: ":", maxSplits: 1)
            guard let number = Int(Substring(digits)), let mark = rest.first.flatMap(Mark.init(rawValue:)), let type = fieldType(parts[0], in: package) else {
                preconditionFailure("fields.txt: \(word) of \(package).\(words[0])")
            }
            return Field(number: number, mark: mark, type: type, name: parts.count > 1 ? String(parts[1]) : "")
        }
        let form: Form =
            switch "\(package).\(words[0])" {
            case "meta/v1.Time": .time
            case "meta/v1.MicroTime": .microTime
            case "resource.Quantity": .quantity
            case "intstr.IntOrString": .intOrString
            case "runtime.RawExtension", "meta/v1.FieldsV1": .json
            default: fields.first?.mark == .wrapped ? .list : .fields
            }
        return Message(name: String(words[0]), form: form, fields: Array(fields))
    }

    private func fieldType(_ word: Substring, in package: String) -> FieldType? {
        switch word {
        case "s": .text
        case "b": .boolean
        case "i": .int32
        case "l": .int64
        case "d": .double
        case "y": .bytes
        default: places[word.contains(".") ? String(word) : package + "." + word].map { .message($0) }
        }
    }

    /// nil: a kind that is not in the table.
    func message(apiVersion: String, kind: String) -> Int? { packages[apiVersion].flatMap { places[$0 + "." + kind] } }

    /// The group of a built-in resource by its plural, `deployments`; of two, the one that has replaced the other.
    func group(ofResource resource: String) -> String? {
        let found = kinds.filter { APITable.plural($0.kind) == resource }.map(\.group)
        return found.contains("") ? "" : found.last { $0 != "extensions" } ?? found.last
    }

    /// `NetworkPolicy` → `networkpolicies`
    static func plural(_ kind: String) -> String {
        let name = kind.lowercased()
        if name == "endpoints" { return name }
        if name.hasSuffix("s") { return name + "es" }
        return name.hasSuffix("y") && !name.hasSuffix("ay") ? name.dropLast() + "ies" : name + "s"
    }
}
