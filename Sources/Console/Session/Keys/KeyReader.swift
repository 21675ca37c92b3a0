import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem

/// Reads keys for the console. Every request has a limit.
final class KeyReader: Sendable {
    let source: any KeySource
    let mailbox: Mailbox
    /// The readable part of the key space. nil: all of it.
    private let scope: KeyScope?
    let places: KeyPlaces
    /// The time at which a revision was created, if known.
    let time: @Sendable (Revision) -> Moment?

    init(
        _ source: any KeySource, scope: KeyScope?, mailbox: Mailbox, in tasks: TaskTree,
        time: @escaping @Sendable (Revision) -> Moment? = { _ in nil }
    ) {
        places = KeyPlaces(in: tasks)
        self.source = source
        self.scope = scope
        self.mailbox = mailbox
        self.time = time
    }

    var access: KeyAccess { scope?.access ?? .all }

    func within<Result: Sendable>(_ read: @Sendable (KeyAccess) async throws -> Result) async throws -> Result {
        guard let scope else { return try await read(.all) }
        return try await scope.within(read)
    }

    func loadValue(_ id: RequestID, _ key: Key, _ point: KeyPoint, isOld: Bool = false) async {
        do {
            let (source, revision) = try await places.source(of: point, own: source)
            let query = RangeQuery(.single(key), revision: revision, isSerializable: isOld)
            let value = try await source.range(query).kvs.first
            try Task.checkCancellation()
            mailbox.post(.value(id, key: key, value: value, failure: nil))
            if let value { await decode(value) }
        } catch is CancellationError {
            return
        } catch {
            mailbox.post(.value(id, key: key, value: nil, failure: errorText(error)))
        }
    }
}
