import CQuarterdeckProcesses

package enum LeftOvers {
    /// A directory that goes when this process ends, also when it is killed. False: that could not be arranged.
    @discardableResult
    package static func removeAtEnd(_ path: String) -> Bool { qd_remove_at_end(path) }
}
