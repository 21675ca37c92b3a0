import Base

/// The options of one run of `quarterdeck test`.
package struct TestPlan: Sendable {
    /// A key that the test changes twice a second during each step.
    package struct Put: Sendable {
        /// In a value it stands for the number of the change.
        package static let counter = "{n}"

        package var key: Key
        package var value: String

        package init(key: Key, value: String) {
            self.key = key
            self.value = value
        }
    }

    /// With the path of the program.
    package var command: [String]
    /// For the program and the check, beside the playground's variables.
    package var environment: [String: String]
    package var seed: UInt64
    package var steps = TestStep.allCases
    /// A line for the shell that must succeed after each step.
    package var check: String?
    package var puts: [Put] = []
    /// The value of the key with which the test holds the program's lock.
    package var rival = "quarterdeck-test"
    /// The time that the program has to recover. Go's client sends no ping sooner than after 10 s.
    package var patienceMilliseconds: Int64 = 20_000
    /// The least time for which the test learns the program's habits.
    package var learnMilliseconds: Int64 = 3_000

    package init(command: [String], environment: [String: String], seed: UInt64) {
        self.command = command
        self.environment = environment
        self.seed = seed
    }
}
