#pragma once
#include <lmdb.h>

// A store is a file of LMDB 0.9, and `LMDBFileCheck` reads its pages. LMDB 1.0 has another format, and cannot open
// such a file. Its previews call themselves 0.9.90.
#define QUARTERDECK_LMDB_FITS(major, minor, patch) ((major) == 0 && (minor) == 9 && (patch) < 90)
#if !QUARTERDECK_LMDB_FITS(MDB_VERSION_MAJOR, MDB_VERSION_MINOR, MDB_VERSION_PATCH)
#error "Quarterdeck needs LMDB 0.9, and this lmdb.h has another version. See docs/reference/install.md."
#endif

/// The library that is loaded need not be that of the header.
static inline _Bool quarterdeck_lmdb_fits(void) {
    int major, minor, patch;
    mdb_version(&major, &minor, &patch);
    return QUARTERDECK_LMDB_FITS(major, minor, patch);
}

/// Asks for memory without waiting for it. Any address will do.
static inline __attribute__((always_inline)) void quarterdeck_prefetch(const void *start, size_t bytes) {
    enum { line = 64 };
    for (size_t at = 0; at < bytes; at += line) __builtin_prefetch((const char *)start + at);
}
