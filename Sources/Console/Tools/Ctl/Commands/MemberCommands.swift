import Base
import Client
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckWire

enum MemberCommands {
    static let command = Command(use: "member <subcommand>", short: "Membership related commands", subcommands: [add, remove, update, listing, promote])

    private static let add = Command(
        use: "add <memberName> [options]", short: "Adds a member into the cluster",
        flags: [Flag("peer-urls", .string, "comma separated peer URLs for the new member."), Flag("learner", "indicates if the new member is raft learner")],
        run: { invocation in
            let words = invocation.arguments.indices.map { invocation.text($0) }
            guard let name = words.first else { throw Failure(.badArguments, "member name not provided") }
            guard words.count == 1 else {
                throw Failure(.badArguments, "too many arguments" + words.filter { $0.lowercased().hasPrefix("http") }.map { ", did you mean --peer-urls=\($0)" }.joined())
            }
            let urls = invocation.flags.text("peer-urls")
            if urls.isEmpty { throw Failure(.badArguments, "member peer urls not provided") }
            var request = PBMemberAddRequest()
            request.peerUrls = try list(urls)
            request.isLearner = invocation.flags.bool("learner")
            let session = try await invocation.connect()
            let answer = try await session.call(.memberAdd, request, PBMemberAddResponse.self)
            try session.printer.only(answer) {
                let output = session.output
                output.line("Member \(wide(answer.member.id)) added to cluster \(wide(answer.header.clusterID))")
                // What the new member has to be started with.
                let cluster = answer.members.flatMap { member in member.peerUrls.map { "\(member.id == answer.member.id ? name : member.name)=\($0)" } }
                output.line()
                output.line("ETCD_NAME=\(GoText.quoted(name))")
                output.line("ETCD_INITIAL_CLUSTER=\(GoText.quoted(cluster.joined(separator: ",")))")
                output.line("ETCD_INITIAL_ADVERTISE_PEER_URLS=\(GoText.quoted(urls))")
                output.line("ETCD_INITIAL_CLUSTER_STATE=\"existing\"")
            }
        })

    private static let remove = Command(use: "remove <memberID>", short: "Removes a member from the cluster") { invocation in
        var request = PBMemberRemoveRequest()
        request.id = try id(invocation)
        let session = try await invocation.connect()
        let answer = try await session.call(.memberRemove, request, PBMemberRemoveResponse.self)
        try session.printer.only(answer) { session.output.line("Member \(wide(request.id)) removed from cluster \(wide(answer.header.clusterID))") }
    }

    private static let update = Command(
        use: "update <memberID> [options]", short: "Updates a member in the cluster", flags: [Flag("peer-urls", .string, "comma separated peer URLs for the updated member.")],
        run: { invocation in
            var request = PBMemberUpdateRequest()
            request.id = try id(invocation)
            let urls = invocation.flags.text("peer-urls")
            if urls.isEmpty { throw Failure(.badArguments, "member peer urls not provided") }
            request.peerUrls = try list(urls)
            let session = try await invocation.connect()
            let answer = try await session.call(.memberUpdate, request, PBMemberUpdateResponse.self)
            try session.printer.only(answer) { session.output.line("Member \(wide(request.id)) updated in cluster \(wide(answer.header.clusterID))") }
        })

    private static let listing = Command(
        use: "list", short: "Lists all members in the cluster",
        long: """
            When --write-out is set to simple, this command prints out comma-separated member lists for each endpoint.
            The items in the lists are ID, Status, Name, Peer Addrs, Client Addrs, Is Learner.

            """,
        flags: [Flag("consistency", .string, "l", "Linearizable(l) or Serializable(s)", isAddition: true)],
        run: { invocation in
            var request = PBMemberListRequest()
            request.linearizable = try !KeyCommands.isSerializable(invocation.flags)
            let session = try await invocation.connect()
            try session.printer.print(try await session.call(.memberList, request, PBMemberListResponse.self))
        })

    private static let promote = Command(
        use: "promote <memberID>", short: "Promotes a non-voting member in the cluster", long: "Promotes a non-voting learner member to a voting one in the cluster.\n",
        run: { invocation in
            var request = PBMemberPromoteRequest()
            request.id = try id(invocation)
            let session = try await invocation.connect()
            let answer = try await session.call(.memberPromote, request, PBMemberPromoteResponse.self)
            try session.printer.only(answer) { session.output.line("Member \(wide(request.id)) promoted in cluster \(wide(answer.header.clusterID))") }
        })

    static func wide(_ id: UInt64) -> String { String(id, radix: 16).leftPadded(16) }

    /// Looked at before anybody is asked: a member would not start with others.
    private static func list(_ urls: String) throws(Failure) -> [String] {
        let urls = urls.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        for url in urls {
            let text = url.trimmedOfBlanks, place = text.firstRange(of: "://")
            guard let place, ["http", "https", "unix", "unixs"].contains(text[..<place.lowerBound].lowercased()) else {
                throw Failure(.error, "URL scheme must be http, https, unix, or unixs: \(text)")
            }
            guard let address = MemberAddress(text) else {
                throw Failure(.error, "URL address does not have the form \"host:port\": \(text)")
            }
            if !address.path.isEmpty { throw Failure(.error, "URL must not contain a path: \(text)") }
        }
        return urls
    }

    private static func id(_ invocation: Invocation) throws(Failure) -> UInt64 {
        guard invocation.arguments.count == 1 else { throw Failure(.badArguments, "member ID is not provided") }
        return try GoNumber.unsigned(invocation.text(0), base: 16).get {
            Failure(.badArguments, "bad member ID arg (\($0)), expecting ID in Hex")
        }
    }
}
