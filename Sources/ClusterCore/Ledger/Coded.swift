import Base

/// A value of a report, with its form in JSON.
public protocol ReportValue: Hashable, Sendable {
    associatedtype Form: Codable
    /// Accepts any form. Reports come from other machines and from files.
    init(form: Form)
    var form: Form { get }
}

/// Codes a value in its form, and so limits each number as it arrives.
@propertyWrapper
public struct Coded<Value: ReportValue>: Hashable, Codable, Sendable {
    public var wrappedValue: Value

    public init(wrappedValue: Value) { self.wrappedValue = wrappedValue }
    public init(from decoder: any Decoder) throws { wrappedValue = Value(form: try Value.Form(from: decoder)) }
    public func encode(to encoder: any Encoder) throws { try wrappedValue.form.encode(to: encoder) }
}

/// Counts and sizes. The limit is a pebibyte, so that 8,000 of them add up without an overflow.
extension Int: ReportValue {
    public init(form: Int) { self = Swift.max(0, Swift.min(form, 1 << 50)) }
    public var form: Int { self }
}

/// Microseconds. The limit is in the year 2112.
extension Int64: ReportValue {
    public init(form: Int64) { self = Swift.max(0, Swift.min(form, 1 << 52)) }
    public var form: Int64 { self }
}

extension Revision: ReportValue {
    public init(form: Int64) { self.init(Int64(form: form)) }
    public var form: Int64 { rawValue }
}

extension LeaseID: ReportValue {
    public init(form: Int64) { self.init(form) }
    public var form: Int64 { rawValue }
}

extension Key: ReportValue {
    public init(form: String) { self.init((try? Base64.decode(Array(form.utf8))) ?? []) }
    public var form: String { Base64.text(bytes) }
}
