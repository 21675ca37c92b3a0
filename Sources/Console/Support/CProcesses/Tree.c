#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1
#endif

#include "CProcesses.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/// From SIGTERM to SIGKILL, when our parent has gone or the service has ended.
#define GRACE_SECONDS 5
/// Processes that are killed leave theirs to us: how soon we look for them, at the latest.
#define ROUND_NANOSECONDS 20000000

int qd_tree_signal(void) { return SIGRTMIN; }

static pid_t parent_of(const char *process) {
    char path[300], text[1024];
    snprintf(path, sizeof path, "/proc/%s/stat", process);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return -1;
    ssize_t count = read(file, text, sizeof text - 1);
    close(file);
    if (count <= 0) return -1;
    text[count] = 0;
    // The name in brackets may hold anything.
    const char *end = strrchr(text, ')');
    int parent = -1;
    return end != NULL && sscanf(end + 1, " %*c %d", &parent) == 1 ? parent : -1;
}

static void signal_children(int number) {
    DIR *processes = opendir("/proc");
    if (processes == NULL) return;
    pid_t self = getpid();
    for (struct dirent *entry; (entry = readdir(processes)) != NULL;) {
        pid_t process = (pid_t)atoi(entry->d_name);
        if (process > 0 && parent_of(entry->d_name) == self) kill(process, number);
    }
    closedir(processes);
}

/// Whether anybody but us and our parent, who reads, has our standard output open.
static bool is_output_shared(pid_t parent) {
    char own[64], path[300], other[64];
    ssize_t length = readlink("/proc/self/fd/1", own, sizeof own);
    DIR *processes = length > 0 ? opendir("/proc") : NULL;
    bool is_shared = false;
    for (struct dirent *entry; processes != NULL && !is_shared && (entry = readdir(processes)) != NULL;) {
        pid_t process = (pid_t)atoi(entry->d_name);
        if (process <= 0 || process == getpid() || process == parent) continue;
        snprintf(path, sizeof path, "/proc/%d/fd", (int)process);
        DIR *files = opendir(path);
        for (struct dirent *file; files != NULL && !is_shared && (file = readdir(files)) != NULL;)
            is_shared = readlinkat(dirfd(files), file->d_name, other, sizeof other) == length && memcmp(own, other, (size_t)length) == 0;
        if (files != NULL) closedir(files);
    }
    if (processes != NULL) closedir(processes);
    return is_shared;
}

void qd_end_like(int status) {
    if (WIFSIGNALED(status)) {
        int number = WTERMSIG(status);
        struct rlimit none = {0, 0};
        setrlimit(RLIMIT_CORE, &none); // the program has left its own
        signal(number, SIG_DFL);
        sigset_t only;
        sigemptyset(&only);
        sigaddset(&only, number);
        kill(getpid(), number);
        sigprocmask(SIG_UNBLOCK, &only, NULL);
        _exit(128 + number);
    }
    _exit(WEXITSTATUS(status));
}

static pid_t start(char *const arguments[], int *error) {
    int told[2];
    if (pipe2(told, O_CLOEXEC) != 0) {
        *error = errno;
        return -1;
    }
    pid_t keeper = getpid(), program = fork();
    if (program == 0) {
        setpgid(0, 0);
        // Should we be killed ourselves, at least the program ends.
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (getppid() != keeper) _exit(137);
        sigset_t none;
        sigemptyset(&none);
        sigprocmask(SIG_SETMASK, &none, NULL);
        execvp(arguments[0], arguments);
        int reason = errno;
        (void)!write(told[1], &reason, sizeof reason);
        _exit(127);
    }
    *error = program < 0 ? errno : 0;
    close(told[1]);
    // Empty once the program runs.
    if (program > 0 && read(told[0], error, sizeof *error) > 0) {
        waitpid(program, NULL, 0);
        program = -1;
    }
    close(told[0]);
    return program;
}

int qd_keep_tree(pid_t parent, const char *name, char *const arguments[]) {
    sigset_t every, heard;
    sigfillset(&every);
    sigprocmask(SIG_BLOCK, &every, NULL);
    const int passed_on[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
    sigemptyset(&heard);
    for (size_t i = 0; i < sizeof passed_on / sizeof passed_on[0]; i++) sigaddset(&heard, passed_on[i]);
    sigaddset(&heard, SIGCHLD);
    sigaddset(&heard, SIGRTMIN);
    prctl(PR_SET_NAME, name);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    prctl(PR_SET_PDEATHSIG, SIGRTMIN);
    if (getppid() != parent) _exit(137);
    int error = 0;
    pid_t program = start(arguments, &error);
    if (program < 0) {
        sigprocmask(SIG_UNBLOCK, &every, NULL);
        return -error;
    }

    int status = 0;
    bool has_ended = false, is_killing = false;
    struct timespec deadline = {0, 0}; // of the grace; 0: there is no reason for one
    while (true) {
        int one;
        pid_t gone;
        while ((gone = waitpid(-1, &one, WNOHANG)) > 0) {
            if (gone == program) status = one, has_ended = true;
        }
        if (gone < 0 && errno == ECHILD) break;
        // The program has ended, and nobody speaks for it any more: what is left are helpers that it put into the background.
        if (has_ended && !deadline.tv_sec && !is_output_shared(parent)) {
            clock_gettime(CLOCK_MONOTONIC, &deadline);
            deadline.tv_sec += GRACE_SECONDS;
        }
        // Those of whom we end become our children, and have their turn next.
        if (is_killing) signal_children(SIGKILL);
        else if (has_ended && deadline.tv_sec) signal_children(SIGTERM);

        struct timespec limit = {0, ROUND_NANOSECONDS}, now;
        if (!is_killing && deadline.tv_sec) {
            clock_gettime(CLOCK_MONOTONIC, &now);
            is_killing = now.tv_sec >= deadline.tv_sec;
        }
        if (!is_killing) limit = (struct timespec){1, 0};
        int number = sigtimedwait(&heard, NULL, is_killing || deadline.tv_sec || has_ended ? &limit : NULL);
        if (number < 0 || number == SIGCHLD) continue;
        if (number == SIGRTMIN) {
            if (getppid() == parent) {
                is_killing = true;
                continue;
            }
            if (deadline.tv_sec) continue;
            clock_gettime(CLOCK_MONOTONIC, &deadline);
            deadline.tv_sec += GRACE_SECONDS;
            number = SIGTERM;
        }
        // The group's number may belong to others once the program is gone.
        if (has_ended) signal_children(number);
        else kill(-program, number);
        // What is stopped hears nothing else.
        if (number != SIGUSR1 && number != SIGUSR2) {
            if (has_ended) signal_children(SIGCONT);
            else kill(-program, SIGCONT);
        }
    }
    qd_end_like(status);
    return 0;
}
