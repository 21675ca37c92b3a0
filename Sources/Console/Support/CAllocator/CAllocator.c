#include "CAllocator.h"

#include <sys/resource.h>

// What jemalloc reads before `main`; no other allocator looks at it. What MALLOC_CONF says in the environment counts more.
//
// An answer of 100 MB is made of many parts that are freed together. By default jemalloc gives such a run of pages back to the kernel at once, and the
// next answer has a page fault every 4 KiB: a quarter of its processor time. Without that threshold they are kept for a second, and the thread
// sees to it that they are given back then even where nothing more is allocated.
//
// Most memory is freed by another thread than the one that allocated it, so each further arena only keeps free pages of its own.
// Each thread also caches freed blocks. Caching those above 8 KiB costs a node about 2 MiB, and they are rare.
#define OPTIONS "oversize_threshold:0,background_thread:true,dirty_decay_ms:1000,narenas:2,tcache_max:8192"
const char *malloc_conf = OPTIONS;

#ifdef __linux__
// jemalloc keeps the addresses of pages that it has given back, and `ulimit -d` counts them. Under such a limit it must
// unmap them instead. This runs before the first allocation.
static void unmap_under_a_limit(void) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_DATA, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) malloc_conf = OPTIONS ",retain:false";
}
__attribute__((section(".preinit_array"), used)) static void (*const before_allocator)(void) = unmap_under_a_limit;
#endif
