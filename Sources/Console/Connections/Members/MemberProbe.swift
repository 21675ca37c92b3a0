import Base
import Client
import QuarterdeckModel

/// Reads the state of the member at one endpoint. The console, the page of all clusters and the exporter use it.
package struct MemberProbe: Sendable {
    /// The answer of a member. A refusal proves that it runs, too.
    package enum Answer: Sendable {
        case status(MemberStatus)
        /// `member` and `hasLeader` are nil where it does not report them without a login.
        case refusal(member: MemberID?, reason: String, hasLeader: Bool?)

        /// nil: not reported.
        package var member: MemberID? {
            switch self {
            case .status(let status): status.header.memberID == 0 ? nil : status.header.memberID
            case .refusal(let member, _, _): member == 0 ? nil : member
            }
        }
    }

    private let client: EtcdClient
    private let limit: TimeSpan

    /// - Parameter limit: the time limit of one call.
    package init(_ client: EtcdClient, limit: TimeSpan) {
        self.client = client
        self.limit = limit
    }

    package func ask(_ endpoint: Endpoint) async throws(MemberSilence) -> Answer {
        do { return try await answer(at: endpoint) } catch { throw silence(error) }
    }

    package func silence(_ error: any Error) -> MemberSilence { MemberSilence(error, limit: limit) }

    private func answer(at endpoint: Endpoint) async throws -> Answer {
        var options = CallOptions(timeout: limit, endpoint: endpoint)
        do {
            let status = try await client.status(options: options)
            guard status.header.memberID != .none else { throw MemberSilence(.stranger, "the server there does not name its member") }
            return .status(status)
        } catch EtcdError.service(let refusal) where refusal.message != ServiceError.authFailed.message {
            // Many releases return the list of members without a login. A call that requires a leader fails without one, before the server checks any
            // permissions.
            options.requiresLeader = true
            do {
                let list = try await client.members(isLinearizable: false, options: options)
                return .refusal(member: list.header.memberID, reason: refusal.message, hasLeader: true)
            } catch EtcdError.service(let error) {
                options.requiresLeader = false
                let list = try? await client.members(isLinearizable: false, options: options)
                // Any web server refuses these calls.
                guard list != nil || MemberProbe.isFromEtcd(refusal) || MemberProbe.isFromEtcd(error) else {
                    throw MemberSilence(.stranger, "the server there is not etcd: \(refusal.message)")
                }
                let hasLeader = error.message == ServiceError.noLeader.message ? false : MemberProbe.isAboutRights(error) ? true : nil
                return .refusal(member: list?.header.memberID, reason: refusal.message, hasLeader: hasLeader)
            }
        }
    }

    /// Polls all endpoints in parallel, so that it takes as long as the slowest one.
    package func ask(_ endpoints: [Endpoint]) async -> [(endpoint: Endpoint, answer: Result<Answer, MemberSilence>)] {
        await withTaskGroup(of: Reply.self) { group in
            for endpoint in endpoints {
                group.addTask {
                    do throws(MemberSilence) {
                        let answer = try await ask(endpoint)
                        return Reply(endpoint: endpoint, answer: .success(answer))
                    } catch { return Reply(endpoint: endpoint, answer: .failure(error)) }
                }
            }
            var replies: [(endpoint: Endpoint, answer: Result<Answer, MemberSilence>)] = []
            for await reply in group { replies.append((reply.endpoint, reply.answer)) }
            return replies
        }
    }

    private struct Reply: Sendable {
        var endpoint: Endpoint
        var answer: Result<Answer, MemberSilence>
    }

    static func isAboutRights(_ error: ServiceError) -> Bool {
        [.permissionDenied, .unauthenticated].contains(error.code) || error.message == ServiceError.userEmpty.message
    }

    private static func isFromEtcd(_ error: ServiceError) -> Bool { error.message.hasPrefix("etcdserver: ") || error.message.hasPrefix("auth: ") }
}

extension MemberStatus {
    /// Every member lists the alarms of all members: `memberID:1234 alarm:NOSPACE`, among other errors.
    package var alarms: [(member: MemberID, kind: String)] {
        errors.compactMap { text in
            var words: [Substring: Substring] = [:]
            for word in text.split(separator: " ") { if let colon = word.firstIndex(of: ":") { words[word[..<colon]] = word[colon...].dropFirst() } }
            guard let member = words["memberID"].flatMap({ UInt64($0) }).map(MemberID.init(rawValue:)), let alarm = words["alarm"] else { return nil }
            return (member, String(alarm))
        }
    }
}

extension ClusterTracker.StatusAnswer {
    package init(_ status: MemberStatus, member: MemberID) {
        self.init(
            member: member, leader: status.leader, term: status.raftTerm, raftIndex: status.raftIndex.rawValue,
            appliedIndex: status.raftAppliedIndex.rawValue, revision: status.header.revision, version: status.version, databaseBytes: status.dbSizeBytes,
            databaseInUseBytes: status.dbSizeInUseBytes, isLearner: status.isLearner, latencyMicroseconds: Int(status.latency.nanoseconds / 1_000),
            quotaBytes: status.dbQuotaBytes, errors: status.errors)
    }
}
