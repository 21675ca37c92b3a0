#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1
#endif

#include "CProcesses.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/// A witness that is stopped does not answer.
#define WITNESS_MILLISECONDS 1000

/// The standard streams that were closed at the start. `main` opens /dev/null in their place.
static bool was_closed[3];
static pid_t command;
/// Our ends of the sockets to the command and to the witness.
static int command_socket = -1;
static int witness_socket = -1;
static int signals = -1;
/// The descriptors above 2 that this process was given.
static int *inherited;
static size_t inherited_count;

__attribute__((constructor)) static void note_closed_streams(void) {
    for (int stream = 0; stream < 3; stream++) was_closed[stream] = fcntl(stream, F_GETFD) < 0;
}

static void list_inherited(void) {
    DIR *files = opendir("/proc/self/fd");
    for (struct dirent *entry; files != NULL && (entry = readdir(files)) != NULL;) {
        int file = atoi(entry->d_name);
        if (file < 3 || fcntl(file, F_GETFD) != 0) continue;
        int *longer = realloc(inherited, (inherited_count + 1) * sizeof *inherited);
        if (longer == NULL) break;
        inherited = longer;
        inherited[inherited_count++] = file;
    }
    if (files != NULL) closedir(files);
}

/// Signals that report a failure or a limit of this process itself are not passed on.
static sigset_t passed_signals(void) {
    static const int own[] = {SIGBUS, SIGFPE, SIGILL, SIGPIPE, SIGSEGV, SIGSYS, SIGTRAP, SIGXCPU, SIGXFSZ};
    sigset_t set;
    sigfillset(&set);
    for (size_t i = 0; i < sizeof own / sizeof *own; i++) sigdelset(&set, own[i]);
    return set;
}

/// Forks a child that ends with this process. Both get their end of a connection in `socket`.
static pid_t fork_connected(int *socket) {
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) return -1;
    pid_t parent = getpid();
    pid_t child = fork();
    if (child < 0) return -1;
    if (child == 0 && !qd_end_with_parent(parent)) _exit(128 + SIGKILL);
    close(ends[child == 0 ? 0 : 1]);
    *socket = ends[child == 0 ? 1 : 0];
    return child;
}

static bool receive_all(int socket, void *bytes, size_t count) {
    for (size_t done = 0; done < count;) {
        ssize_t part = read(socket, (char *)bytes + done, count - done);
        if (part < 0 && errno == EINTR) continue;
        if (part <= 0) return false;
        done += (size_t)part;
    }
    return true;
}

// MARK: The command

/// `./a=b` is a program.
static bool is_assignment(const char *word) {
    size_t name = strcspn(word, "=/");
    return name > 0 && word[name] == '=';
}

static _Noreturn void become_command(char *const arguments[]) {
    size_t count = 0;
    if (!receive_all(command_socket, &count, sizeof count)) _exit(125);
    char *changes = malloc(count + 1);
    if (changes == NULL || !receive_all(command_socket, changes, count)) _exit(125);
    for (char *change = changes; change < changes + count; change += strlen(change) + 1) {
        if (strchr(change, '=') != NULL) putenv(change);
        else unsetenv(change);
    }
    while (arguments[1] != NULL && is_assignment(arguments[0])) putenv(*arguments++);
    for (int stream = 0; stream < 3; stream++) {
        if (was_closed[stream]) close(stream);
    }
    execvp(arguments[0], arguments);
    int error = errno;
    send(command_socket, &error, sizeof error, MSG_NOSIGNAL);
    _exit(error == ENOENT ? 127 : 126);
}

// MARK: The witness

/// A signal does not show whether it was sent to one process or to its group. The witness is another member of the
/// group, in which signals stay pending. Linux signals the newer members of a group first, so it has them before us.
///
/// It takes the signal that we name, and answers with that number, or with 0 if it has none. For 0 it takes all.
static _Noreturn void become_witness(char **line) {
    // A signal that is sent by name must not reach it.
    prctl(PR_SET_NAME, "signal-witness");
    for (char **word = line; *word != NULL; word++) memset(*word, 0, strlen(*word));
    for (int stream = 0; stream < 3; stream++) close(stream);
    for (size_t i = 0; i < inherited_count; i++) close(inherited[i]);
    close(command_socket);
    const struct timespec at_once = {0, 0};
    for (int number; receive_all(witness_socket, &number, sizeof number);) {
        sigset_t wanted = passed_signals();
        while (number == 0 && sigtimedwait(&wanted, NULL, &at_once) > 0) continue;
        sigemptyset(&wanted);
        if (number != 0) sigaddset(&wanted, number);
        int answer = sigtimedwait(&wanted, NULL, &at_once) > 0 ? number : 0;
        send(witness_socket, &answer, sizeof answer, MSG_NOSIGNAL);
    }
    _exit(0);
}

static bool witness_has(int number) {
    int answer = 0;
    // Answers that came too late.
    while (recv(witness_socket, &answer, sizeof answer, MSG_DONTWAIT) > 0) continue;
    struct pollfd reply = {.fd = witness_socket, .events = POLLIN};
    return send(witness_socket, &number, sizeof number, MSG_NOSIGNAL | MSG_DONTWAIT) > 0
        && poll(&reply, 1, WITNESS_MILLISECONDS) > 0 && receive_all(witness_socket, &answer, sizeof answer)
        && answer == number;
}

// MARK: The parent

pid_t qd_foreground_prepare(char **line, int first) {
    list_inherited();
    command = fork_connected(&command_socket);
    if (command < 0) return -errno;
    if (command == 0) become_command(line + first);
    // The status of a child is lost while SIGCHLD is ignored.
    signal(SIGCHLD, SIG_DFL);
    sigset_t passed = passed_signals();
    sigset_t before;
    sigprocmask(SIG_BLOCK, &passed, &before);
    pid_t witness = fork_connected(&witness_socket);
    if (witness < 0) return -errno;
    if (witness == 0) become_witness(line);
    // ^C must end a prompt for a password. `qd_install_signals` blocks these later.
    sigset_t caught;
    sigemptyset(&caught);
    qd_add_caught_signals(&caught);
    sigprocmask(SIG_UNBLOCK, &caught, NULL);
    sigprocmask(SIG_BLOCK, &before, NULL);
    signals = signalfd(-1, &passed, SFD_CLOEXEC | SFD_NONBLOCK);
    return signals < 0 ? -errno : command;
}

int qd_foreground_start(const char *changes, size_t count, bool keeps_output) {
    // We have taken some signals during the start, and the witness still has them.
    witness_has(0);
    send(command_socket, &count, sizeof count, MSG_NOSIGNAL);
    send(command_socket, changes, count, MSG_NOSIGNAL);
    int error = 0;
    // `exec` closes the socket.
    if (receive_all(command_socket, &error, sizeof error)) return error;
    // The other end of a pipe must see it when the command closes its own.
    int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    dup2(nothing, STDIN_FILENO);
    if (!keeps_output) dup2(nothing, STDOUT_FILENO);
    close(nothing);
    for (size_t i = 0; i < inherited_count; i++) close(inherited[i]);
    return 0;
}

/// Returns when this process is continued.
static void stop_by(int number) {
    struct sigaction before;
    sigaction(number, &(struct sigaction){.sa_handler = SIG_DFL}, &before);
    sigset_t only;
    sigemptyset(&only);
    sigaddset(&only, number);
    raise(number);
    pthread_sigmask(SIG_UNBLOCK, &only, NULL);
    pthread_sigmask(SIG_BLOCK, &only, NULL);
    sigaction(number, &before, NULL);
}

/// 0: none. A thread that is older than `qd_install_signals` takes signals through the pipe `caught`.
static int next_signal(int caught) {
    struct signalfd_siginfo info;
    if (read(signals, &info, sizeof info) == sizeof info) return (int)info.ssi_signo;
    unsigned char number = 0;
    return read(caught, &number, 1) == 1 ? number : 0;
}

qd_foreground_event qd_foreground_wait(int caught, int other) {
    while (true) {
        int status = 0;
        if (waitpid(command, &status, WNOHANG | WUNTRACED) == command) {
            if (!WIFSTOPPED(status)) return (qd_foreground_event){.has_ended = true, .status = status};
            // SIGSTOP is a fault or a debugger. The cluster must keep running, and no shell would continue it.
            if (WSTOPSIG(status) != SIGSTOP) stop_by(WSTOPSIG(status));
        }
        int number = next_signal(caught);
        if (number == SIGCHLD) continue;
        if (number != 0) {
            bool is_shared = witness_has(number) && getpgid(command) == getpgrp();
            return (qd_foreground_event){.signal = number, .is_shared = is_shared};
        }
        struct pollfd polled[] = {{signals, POLLIN, 0}, {caught, POLLIN, 0}, {other, POLLIN, 0}};
        if (poll(polled, 3, -1) > 0 && polled[2].revents != 0) return (qd_foreground_event){0};
    }
}
