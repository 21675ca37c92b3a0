import CQuarterdeckLMDB
import Store

/// Refuses a library or a file of another LMDB release. LMDB 0.9 and 1.0 would call each other's files invalid.
package enum LMDBRelease {
    /// The place of the magic number in a file of LMDB 1.0. A file of 0.9 has zeros there.
    private static let laterMagicOffset = 24

    package static func checkLibrary() throws(BackendError) {
        guard !quarterdeck_lmdb_fits() else { return }
        let name = String(cString: mdb_version(nil, nil, nil)).prefix { $0 != ":" }
        throw .incompatible(
            "this program needs LMDB 0.9, but has loaded \(name), which has another file format. "
                + "Install LMDB 0.9, or put its folder into LD_LIBRARY_PATH. The data were not changed")
    }

    /// Quarterdeck 0.1.0 did not check its library, so it may have written such a file.
    static func checkFile(_ raw: UnsafeRawBufferPointer, path: String) throws(BackendError) {
        guard raw.count >= laterMagicOffset + 4,
            raw.loadUnaligned(fromByteOffset: laterMagicOffset, as: UInt32.self) == LMDBFileCheck.magic
        else { return }
        throw .incompatible(
            "\(path) was written with LMDB 1.0 or later, and this program reads only files of LMDB 0.9. "
                + "`quarterdeck snapshot rescue` can recover keys from the member's log")
    }
}
