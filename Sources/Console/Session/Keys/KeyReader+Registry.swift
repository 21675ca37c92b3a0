import Base
import Client
import QuarterdeckConnections
import QuarterdeckKubernetes
import QuarterdeckModel

/// Counts the space of Kubernetes objects. Their sizes are known only after reading them: in pages of about a megabyte, from any member, with pauses for half
/// of the time.
extension KeyReader {
    private static let pageBytes = 1 << 20
    private static let newsInterval = Duration.milliseconds(250)

    func countRegistry(_ prefix: Key) async {
        do {
            try await within { access in
                let parts = access.parts(from: prefix, to: prefix.prefixEnd)
                var total: Int64 = 0, revision: Revision = 0
                for part in parts {
                    let answer = try await self.source.range(RangeQuery(part.range, isSerializable: true, countOnly: true))
                    total += answer.count
                    revision = answer.header.revision
                }
                var census = RegistryCensus(prefix: prefix, total: total, revision: revision)
                for part in parts { try await self.count(part, &census) }
                var count = census.count
                count.isFinished = true
                self.mailbox.post(.registry(count))
            }
        } catch is CancellationError {
            return
        } catch {
            var count = RegistryCount()
            count.failure = errorText(error)
            mailbox.post(.registry(count))
        }
    }

    private func count(_ part: KeyBounds, _ census: inout RegistryCensus) async throws {
        var next = part, limit: Int64 = 50
        var toldAt = Clock.uptime
        while true {
            let start = Clock.uptime
            let page = try await source.range(RangeQuery(next.range, limit: limit, isSerializable: true))
            var bytes = 0
            for kv in page.kvs {
                census.add(Key(kv.key), bytes: kv.value.count, createRevision: kv.createRevision)
                bytes += kv.value.count
            }
            guard page.more, let last = page.kvs.last else { return }
            next.start = last.key + [0]
            limit = Int64(Self.pageBytes / max(1, bytes / page.kvs.count)).clamped(to: 10...1_000)
            if Clock.uptime - toldAt > Self.newsInterval {
                mailbox.post(.registry(census.count))
                toldAt = Clock.uptime
            }
            try await Clock.sleep(for: Clock.uptime - start)
        }
    }
}
