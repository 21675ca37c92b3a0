import Foundation

/// The size of a test with many cases. `Tests/run --ci` runs a part of them, and every other command runs all.
package enum Cases {
    private static let areReduced = ProcessInfo.processInfo.environment["QUARTERDECK_FEWER_CASES"] == "1"

    package static func all<Value>(_ all: Value, inCI part: Value) -> Value { areReduced ? part : all }
}
