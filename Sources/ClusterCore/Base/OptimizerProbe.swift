/// Code that Swift 6.3.1 miscompiles with `-O`, unless `Package.swift` switches dead-store elimination off.
///
/// Only a test calls it. It is in this module because the tests' own code is not optimized.
package enum OptimizerProbe {
    /// Writes ones, and a two at `last`. The faulty pass drops the store in the loop.
    @inline(never) package static func fill(_ bytes: inout [UInt8], last: Int) {
        bytes.withUnsafeMutableBytes { raw in
            var at = -1
            repeat {
                at += 1
                raw[at] = 1
            } while at < last
            raw[at] = 2
        }
    }
}
