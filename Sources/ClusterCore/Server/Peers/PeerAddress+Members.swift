import Base
import Logging
import Replica

extension PeerAddress {
    /// The addresses of these members. The API accepts any URL, so one that cannot be dialled is logged and left out.
    static func all(of members: [Member], logger: Logger) -> [PeerAddress] {
        members.flatMap { member in member.peerURLs.compactMap { address($0, of: member.id, logger) } }
    }

    private static func address(_ text: String, of member: MemberID, _ logger: Logger) -> PeerAddress? {
        do throws(NodeError) {
            let url = try NodeURL(parsing: text)
            guard !url.isSocketFile else {
                throw .configuration("\(url) is a socket of its own machine, and members are dialled over TCP")
            }
            return PeerAddress(id: member, host: url.host, port: url.port, isTLS: url.isTLS)
        } catch {
            logger.warning("a peer cannot be reached", metadata: ["peer": "\(member)", "reason": "\(error)"])
            return nil
        }
    }
}
