#include "CProcesses.h"

#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

#ifdef __linux__
// The linker defines both.
extern const char __executable_start, etext;

void qd_unmap_unused_code(void) {
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE), start = (uintptr_t)&__executable_start, end = (uintptr_t)&etext & ~(page - 1);
    madvise((void *)start, end - start, MADV_DONTNEED);
}
#else
void qd_unmap_unused_code(void) {}
#endif
