import Testing

@testable import QuarterdeckApply

/// There is no systemd in a container: the unit's text, and what `systemctl` is told.
@Suite struct SystemdTests {
    private let unit: SystemdUnit

    init() throws {
        let member = try Sample.read("name: dev\nmembers: 1\nsystemd: /run/systemd/system\nprogram: /opt/etcd").members[0]
        unit = SystemdUnit(member: member, cluster: "dev", directory: "/run/systemd/system")
        #expect(member.keeper.manager == .systemd(unitDirectory: "/run/systemd/system"))
    }

    @Test func theUnitStartsTheMemberAndWaitsForItsWord() {
        let text = unit.text(["/opt/my etcd", "--name=n1", "--x=50%"])
        #expect(text.contains("\nExecStart=\"/opt/my etcd\" --name=n1 --x=50%%\n") && text.contains("\nType=notify\n") && text.hasSuffix("WantedBy=multi-user.target\n"))
    }

    @Test func aStartDoesNotWaitForTheOtherMembers() {
        #expect(
            unit.start(["/opt/etcd"]).hasSuffix(
                "$systemctl daemon-reload && $systemctl enable quarterdeck-dev-n1.service && $systemctl restart --no-block quarterdeck-dev-n1.service"))
    }
}
