/// Codes a time or a span as a number of microseconds, as recordings have those of an election.
@propertyWrapper
package struct InMicroseconds<Value: MicrosecondsCodable>: Hashable, Codable, Sendable {
    package var wrappedValue: Value

    package init(wrappedValue: Value) { self.wrappedValue = wrappedValue }

    package init(from decoder: any Decoder) throws { wrappedValue = Value(stored: try Int64(from: decoder)) }
    package func encode(to encoder: any Encoder) throws { try wrappedValue.stored.encode(to: encoder) }
}

package protocol MicrosecondsCodable: Hashable, Sendable {
    init(stored: Int64)
    var stored: Int64? { get }
}

extension Moment: MicrosecondsCodable {
    package init(stored: Int64) { self.init(microseconds: stored.clamped(to: Bounds.microseconds)) }
    package var stored: Int64? { microseconds }
}

extension TimeSpan: MicrosecondsCodable {
    package init(stored: Int64) { self = .microseconds(stored.clamped(to: Bounds.spanMicroseconds)) }
    package var stored: Int64? { microseconds }
}

extension Optional: MicrosecondsCodable where Wrapped: MicrosecondsCodable {
    package init(stored: Int64) { self = Wrapped(stored: stored) }
    package var stored: Int64? { self?.stored }
}

// A missing value has no key.
extension KeyedDecodingContainer {
    package func decode<Value>(_ type: InMicroseconds<Value?>.Type, forKey key: Key) throws -> InMicroseconds<Value?> {
        try decodeIfPresent(type, forKey: key) ?? InMicroseconds(wrappedValue: nil)
    }
}

extension KeyedEncodingContainer {
    package mutating func encode<Value>(_ value: InMicroseconds<Value?>, forKey key: Key) throws {
        try encodeIfPresent(value.wrappedValue.stored, forKey: key)
    }
}
