#if os(Linux)
import CQuarterdeckProcesses
import Foundation
import Testing

/// libyaml stands for the libraries that a node loads and does not use.
@Suite(.serialized) struct UnmappedCodeTests {
    private let pageBytes = Int(getpagesize())

    /// A page in the middle of the library's code.
    private func pageOfLibrary() throws -> UnsafeMutablePointer<UInt8> {
        let function = try #require(dlsym(nil, "yaml_parser_scan"))
        return try #require(UnsafeMutablePointer(bitPattern: Int(bitPattern: function) / pageBytes * pageBytes))
    }

    private func isMapped(_ page: UnsafeMutablePointer<UInt8>) throws -> Bool {
        let pagemap = open("/proc/self/pagemap", O_RDONLY)
        defer { close(pagemap) }
        var entry: UInt64 = 0
        try #require(pread(pagemap, &entry, 8, Int(bitPattern: page) / pageBytes * 8) == 8)
        return entry >> 63 == 1
    }

    @Test func aLibraryIsUnmappedAndComesBack() throws {
        let page = try pageOfLibrary(), before = Array(UnsafeBufferPointer(start: page, count: pageBytes))
        #expect(try isMapped(page))
        qd_unmap_unused_code()
        #expect(try !isMapped(page))
        #expect(Array(UnsafeBufferPointer(start: page, count: pageBytes)) == before)
    }

    /// A debugger's breakpoint is such a change.
    @Test func changedCodeIsKept() throws {
        let page = try pageOfLibrary(), original = page.pointee
        try #require(mprotect(page, pageBytes, PROT_READ | PROT_WRITE) == 0)
        page.pointee = ~original
        try #require(mprotect(page, pageBytes, PROT_READ | PROT_EXEC) == 0)
        // Dropping the private copy restores the file's page.
        defer { madvise(page, pageBytes, MADV_DONTNEED) }
        qd_unmap_unused_code()
        #expect(page.pointee == ~original)
    }
}
#endif
