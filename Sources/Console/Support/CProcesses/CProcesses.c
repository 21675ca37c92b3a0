#ifndef __linux__
#error "Quarterdeck runs only on Linux. Use a virtual machine, a container or WSL 2."
#endif

#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1
#endif

#include "CProcesses.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

extern char **environ;

static struct rlimit first_file_limit;

__attribute__((constructor)) static void note_file_limit(void) { getrlimit(RLIMIT_NOFILE, &first_file_limit); }

const char *qd_started_path(void) { return (const char *)getauxval(AT_EXECFN); }

uint64_t qd_first_file_limit(void) { return first_file_limit.rlim_cur; }

void qd_set_file_limit(uint64_t soft) {
    struct rlimit limit = {.rlim_cur = soft, .rlim_max = first_file_limit.rlim_max};
    setrlimit(RLIMIT_NOFILE, &limit);
}

int qd_sync_file_system(int descriptor) { return syncfs(descriptor); }

static void keep_files(posix_spawn_file_actions_t *actions) {
#if defined(__GLIBC__) && __GLIBC_PREREQ(2, 34)
    posix_spawn_file_actions_addclosefrom_np(actions, 3);
#else
    (void)actions;
    long limit = sysconf(_SC_OPEN_MAX);
    for (int file = 3; file < (limit > 4096 ? 4096 : limit); file++) fcntl(file, F_SETFD, FD_CLOEXEC);
#endif
}

/// Room for what a program says while nobody reads (we are stopped by ^Z): several minutes of a node's log.
#define PIPE_BYTES (1 << 20)

bool qd_pipe(int ends[2], bool is_large) {
    if (pipe2(ends, O_CLOEXEC) != 0) return false;
    if (is_large) fcntl(ends[1], F_SETPIPE_SZ, PIPE_BYTES);
    return true;
}

pid_t qd_spawn(char *const arguments[], char *const environment[], const int files[3], bool is_detached,
               bool is_spared, bool inherits_files) {
    posix_spawnattr_t attributes;
    posix_spawn_file_actions_t actions;
    posix_spawnattr_init(&attributes);
    posix_spawn_file_actions_init(&actions);
    sigset_t none, every;
    sigemptyset(&none);
    sigfillset(&every);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &every);
    short flags = (is_spared ? 0 : POSIX_SPAWN_SETSIGDEF) | (is_detached ? POSIX_SPAWN_SETSID : 0);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | flags);
    for (int i = 0; i < 3; i++) {
        if (files[i] < 0) posix_spawn_file_actions_addopen(&actions, i, "/dev/null", i == 0 ? O_RDONLY : O_WRONLY, 0);
        else if (files[i] != i) posix_spawn_file_actions_adddup2(&actions, files[i], i);
    }
    if (!inherits_files) keep_files(&actions);
    // A program inherits the signals that are ignored.
    static const int spared[] = {SIGINT, SIGQUIT, SIGHUP};
    struct sigaction ignore = {.sa_handler = SIG_IGN}, before[3];
    for (int i = 0; is_spared && i < 3; i++) sigaction(spared[i], &ignore, &before[i]);
    pid_t pid = 0;
    int error = posix_spawnp(&pid, arguments[0], &actions, &attributes, arguments, environment ? environment : environ);
    for (int i = 0; is_spared && i < 3; i++) sigaction(spared[i], &before[i], NULL);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return error ? -error : pid;
}

bool qd_end_with_parent(pid_t parent) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    // The parent may have ended before the call.
    return getppid() == parent;
}
