/// The behaviour of a cluster in a case, by the rules of Raft alone. As the oracle, it knows the faults and no claims.
struct TroubleModel {
    let trouble: TroubleCase
    /// The time since the faults began.
    let milliseconds: Int64
    private let alone: [Bool]
    /// nil: the member does not run.
    private let uptimes: [Int64?]
    private var running: [Bool] = []
    /// Whether the first member has its own connection to the second.
    private var connections: [[Bool]] = []
    private(set) var leader: Int?

    /// - Parameter stopped: a member that the oracle has stopped.
    init(trouble: TroubleCase, milliseconds: Int64, stopped: Int? = nil) {
        self.trouble = trouble
        self.milliseconds = milliseconds
        // The member that has used `--force-new-cluster` has removed the others, and they have ended.
        let usurper = trouble.members.first { trouble.has("force-new-cluster", on: $0) }
        alone = trouble.members.map { trouble.has("new-cluster", on: $0) || usurper == $0 }
        uptimes = trouble.members.map { member in
            if stopped == member || trouble.has("down", on: member) || usurper ?? member != member { return nil }
            guard let period = trouble.crashPeriod(of: member) else { return milliseconds + 60_000 }
            // It is down for the first half second of each period.
            return milliseconds % period < 500 ? nil : milliseconds % period - 500
        }
        running = trouble.members.map { uptimes[$0] != nil && !trouble.has("hang", on: $0) }
        connections = trouble.members.map { from in trouble.members.map { canConnect(from, $0) } }
        let able = (0..<trouble.voters).filter { runs($0) && !isAlone($0) }
        leader = able.first { candidate in
            let followers = able.count { $0 == candidate || isLinked(candidate, $0) }
            return !trouble.has("lag", on: candidate) && followers > trouble.voters / 2
        }
    }

    /// TCP needs packets in both directions.
    private func canConnect(_ from: Int, _ to: Int) -> Bool {
        func isCut(_ from: Int, _ to: Int, _ level: String) -> Bool {
            trouble.faults.contains { $0.level == level && $0.cuts?.contains([from, to]) == true }
        }
        guard runs(from), runs(to), !isAlone(from), !isAlone(to) else { return false }
        return !isCut(from, to, "packets") && !isCut(to, from, "packets") && !isCut(from, to, "connections")
    }

    func isAlone(_ member: Int) -> Bool { alone[member] }
    func uptime(of member: Int) -> Int64? { uptimes[member] }
    func runs(_ member: Int) -> Bool { running[member] }
    func connects(_ from: Int, _ to: Int) -> Bool { connections[from][to] }
    func crashes(of member: Int) -> Int64 { trouble.crashPeriod(of: member).map { milliseconds / $0 + 1 } ?? 0 }

    /// etcd sends in both directions over the connections of one side. Our engine needs those of both.
    func isLinked(_ a: Int, _ b: Int) -> Bool {
        trouble.engine == "etcd" ? connects(a, b) || connects(b, a) : connects(a, b) && connects(b, a)
    }

    func leader(of member: Int) -> Int? {
        if isAlone(member) { return member }
        return leader.flatMap { $0 == member || isLinked($0, member) ? $0 : nil }
    }

    func serves(_ member: Int) -> Bool { runs(member) && leader(of: member) != nil && !trouble.has("lag", on: member) }
    var isFull: Bool { trouble.faults.contains { $0.kind == "full" } }

    func commits(_ member: Int) -> Bool { serves(member) && !trouble.faults.contains { $0.kind == "no-commit" } }
    func isExpired(_ port: String, of member: Int) -> Bool { expiry(port, of: member) != nil }

    func expiry(_ port: String, of member: Int) -> TroubleCase.Fault? {
        trouble.faults.first { $0.kind == "expired" && $0.port == port && $0.members?.contains(member) == true }
    }

    /// nil: the member is sound.
    func defect(of member: Int) -> String? {
        let kinds = ["crash-loop", "old-data", "other-data", "new-cluster", "force-new-cluster"]
        if let kind = kinds.first(where: { trouble.has($0, on: member) }) {
            // The only member is the whole cluster, whatever its data are.
            if trouble.members.count > 1 || kind == "crash-loop" { return kind }
        }
        if isExpired("peer", of: member) || isExpired("client", of: member) { return "expired" }
        return commits(member) ? nil : "no service"
    }

    /// Whether writes continue after the voter is stopped, and it can come back.
    func mayFail(_ voter: Int) -> Bool {
        let after = TroubleModel(trouble: trouble, milliseconds: milliseconds, stopped: voter)
        let writes = (0..<trouble.voters).contains { after.commits($0) && !after.isAlone($0) }
        return writes && !isFull && !isExpired("peer", of: voter)
    }
}
