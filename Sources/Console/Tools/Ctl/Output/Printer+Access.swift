import Base
import Client
import QuarterdeckWire

extension Printer {
    func print(_ answer: PBAuthRoleGetResponse, role: String) throws(Failure) {
        try write(answer, answer.header) {
            output.line("Role \(role)")
            for (title, kind) in [("KV Read:", PBPermission.TypeEnum.read), ("KV Write:", .write)] {
                output.line(title)
                for permission in answer.perm where permission.permType == kind || permission.permType == .readwrite { output.line(Printer.range(permission)) }
            }
        } fields: {
            for permission in answer.perm {
                let names: [PBPermission.TypeEnum: String] = [.read: "READ", .write: "WRITE", .readwrite: "READWRITE"]
                output.line("\"PermType\" :  \(names[permission.permType] ?? "\(permission.permType.rawValue)")")
                field("Key", GoText.quoted([UInt8](permission.key)))
                field("RangeEnd", GoText.quoted([UInt8](permission.rangeEnd)))
            }
        }
    }

    private static func range(_ permission: PBPermission) -> [UInt8] {
        let key = [UInt8](permission.key), end = [UInt8](permission.rangeEnd)
        func text(_ text: String) -> [UInt8] { Array(text.utf8) }
        guard !end.isEmpty else { return text("\t") + key }
        let bounds = text("\t[") + key + (end == [0] ? text(", <open ended>") : text(", ") + end + text(")"))
        return bounds + (KeyRange.prefixEnd(key) ?? [0] == end ? text(" (prefix ") + key + text(")") : [])
    }

    func print(_ answer: PBAuthRoleListResponse) throws(Failure) {
        try write(answer, answer.header) {
            for role in answer.roles { output.line(role) }
        } fields: {
            output.line("\"Roles\" :" + answer.roles.map { " " + GoText.quoted($0) }.joined())
        }
    }
}
