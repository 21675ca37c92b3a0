/// The result of a write: done, refused or unknown. The compiler asks for all three:
///
///     switch try await WriteOutcome({ try await client.put("orders/7", "paid") }) {
///     case .done(let result): print("written at revision \(result.header.revision)")
///     case .refused(let error): print("not written: \(error)")
///     case .unknown(let error): print("perhaps written, perhaps later: \(error)")
///     }
public enum WriteOutcome<Value: Sendable>: Sendable {
    /// It was carried out.
    case done(Value)
    /// It was not carried out, and will not be.
    case refused(EtcdError)
    /// No answer came, or the error does not prove a refusal, such as `noSpace`. It may have been carried out, or may
    /// still be. Read what is there before you write again.
    case unknown(EtcdError)

    /// Makes one write. Throws errors of other types than `EtcdError`, such as `CancellationError`.
    public init(isolation: isolated (any Actor)? = #isolation, _ write: () async throws -> Value) async throws {
        do {
            self = .done(try await write())
        } catch let error as EtcdError {
            self = error.leavesWriteOpen ? .unknown(error) : .refused(error)
        }
    }
}
