#define _GNU_SOURCE
#include "CProcesses.h"

#ifdef __linux__
#include <fcntl.h>
#include <link.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

// The bits of an entry of /proc/self/pagemap.
static const uint64_t is_present = 1ull << 63, is_swapped = 1ull << 62, is_of_file = 1ull << 61;

/// Whether all pages are still those of the file. A debugger or a text relocation makes a private copy, and unmapping would lose that change.
static bool are_unchanged(int pagemap, uintptr_t first, uintptr_t end) {
    uint64_t entries[512];
    while (first < end) {
        size_t count = end - first < 512 ? end - first : 512, bytes = count * sizeof *entries;
        if (pread(pagemap, entries, bytes, (off_t)(first * sizeof *entries)) != (ssize_t)bytes) return false;
        for (size_t at = 0; at < count; at++) {
            if (entries[at] & (is_present | is_swapped) && !(entries[at] & is_of_file)) return false;
        }
        first += count;
    }
    return true;
}

/// The loader holds its lock during this call, so the object cannot be unloaded.
static int unmap_object(struct dl_phdr_info *object, size_t size, void *pagemap) {
    (void)size;
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
    for (const ElfW(Phdr) *segment = object->dlpi_phdr; segment < object->dlpi_phdr + object->dlpi_phnum; segment++) {
        if (segment->p_type != PT_LOAD || segment->p_flags & PF_W) continue;
        uintptr_t start = object->dlpi_addr + segment->p_vaddr, first = (start + page - 1) / page, end = (start + segment->p_filesz) / page;
        if (first < end && are_unchanged(*(int *)pagemap, first, end)) madvise((void *)(first * page), (end - first) * page, MADV_DONTNEED);
    }
    return 0;
}

void qd_unmap_unused_code(void) {
    int pagemap = open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
    if (pagemap < 0) return;
    dl_iterate_phdr(unmap_object, &pagemap);
    close(pagemap);
}
#else
void qd_unmap_unused_code(void) {}
#endif
