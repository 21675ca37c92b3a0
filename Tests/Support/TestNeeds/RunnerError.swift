/// The tests cannot be run. The message names the cause.
package struct RunnerError: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
