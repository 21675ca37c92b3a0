import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit

/// The faults of a program that need a figure or a node.
struct ClientFaultForm: FormContent {
    let title: String
    let action = "enables it"
    var kind, delay, node: FormField
    private let program: Int
    private let name: String
    private let members: [MemberID]

    var fields: [FieldPath] { [\.kind, kind.choice == 0 ? \.delay : \.node] }

    init(_ program: ClientProgram, members: [MemberState]) {
        (self.program, name, self.members) = (program.id.number, program.label, members.map(\.id))
        title = "A fault for \(program.label)"
        kind = .choice(
            "fault",
            [
                .init("delay", "all its calls and answers are late"),
                .init("cut off", "its packets to one node are dropped"),
            ])
        delay = .figure("delay", "200", .number(1...60_000), hint: "ms more for each round trip")
        let own = members.firstIndex { program.report.members.contains($0.id) }
        node = .choice("from", members.map { .init($0.name) }, own ?? 0)
    }

    func submit(in model: inout Model) throws(Refusal) {
        let effect: ClientFault.Effect =
            kind.choice == 0 ? .delay(milliseconds: try delay.number()) : .cut(members[node.choice])
        model.add([.client(ClientFault(program: program, name: name, effect))], milliseconds: nil)
    }
}
