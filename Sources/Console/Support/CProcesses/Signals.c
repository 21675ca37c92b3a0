#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1
#endif

#include "CProcesses.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

static int signal_pipe[2] = {-1, -1};
static sigset_t wait_mask;
static const int caught_signals[] = {SIGINT, SIGTERM, SIGHUP, SIGTSTP, SIGCONT, SIGWINCH, SIGQUIT};
#define CAUGHT_COUNT (sizeof caught_signals / sizeof caught_signals[0])

static void on_signal(int number) {
    int saved = errno;
    char byte = (char)number;
    (void)!write(signal_pipe[1], &byte, 1); // a full pipe already says enough
    errno = saved;
}

int qd_install_signals(void) {
    if (signal_pipe[0] < 0) {
        if (pipe2(signal_pipe, O_CLOEXEC | O_NONBLOCK) != 0) return -1;
    }
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    sigfillset(&action.sa_mask);
    sigset_t block;
    sigemptyset(&block);
    for (size_t i = 0; i < CAUGHT_COUNT; i++) {
        sigaddset(&block, caught_signals[i]);
        struct sigaction old;
        // nohup and background jobs ignore some on purpose.
        if (sigaction(caught_signals[i], NULL, &old) == 0 && old.sa_handler == SIG_IGN) continue;
        sigaction(caught_signals[i], &action, NULL);
    }
    pthread_sigmask(SIG_BLOCK, &block, &wait_mask);
    for (size_t i = 0; i < CAUGHT_COUNT; i++) sigdelset(&wait_mask, caught_signals[i]);
    signal(SIGPIPE, SIG_IGN);
    return signal_pipe[0];
}

uint32_t qd_wait(const int *descriptors, int count, int64_t timeout_ns) {
    struct pollfd polled[QD_HUNG_UP_SHIFT];
    if (count > QD_HUNG_UP_SHIFT) count = QD_HUNG_UP_SHIFT;
    for (int i = 0; i < count; i++) polled[i] = (struct pollfd){.fd = descriptors[i], .events = POLLIN};
    struct timespec limit = {.tv_sec = timeout_ns / 1000000000, .tv_nsec = timeout_ns % 1000000000};
    int ready = ppoll(polled, (nfds_t)count, timeout_ns < 0 ? NULL : &limit, &wait_mask);
    uint32_t bits = 0;
    if (ready != 0) {
        // Where something is readable at once, ppoll leaves pending signals pending: a terminal that is always readable (its other end
        // is gone, or a paste pours in) would keep them out for ever. This lets them in.
        sigset_t blocked;
        pthread_sigmask(SIG_SETMASK, &wait_mask, &blocked);
        pthread_sigmask(SIG_SETMASK, &blocked, NULL);
        // And what an interrupted wait left undone; the signal pipe is readable by now.
        ready = poll(polled, (nfds_t)count, 0);
    }
    for (int i = 0; i < count && ready > 0; i++) {
        if (polled[i].revents & POLLIN) bits |= 1u << i;
        if (polled[i].revents & (POLLHUP | POLLERR | POLLNVAL)) bits |= 1u << (i + QD_HUNG_UP_SHIFT);
    }
    return bits;
}

void qd_stop_job(void) {
    struct sigaction ours, standard = {.sa_handler = SIG_DFL};
    sigset_t only, before;
    sigemptyset(&only);
    sigaddset(&only, SIGTSTP);
    sigaction(SIGTSTP, &standard, &ours);
    if (ours.sa_handler == SIG_IGN) { // started without job control
        sigaction(SIGTSTP, &ours, NULL);
        return;
    }
    kill(0, SIGTSTP);
    pthread_sigmask(SIG_UNBLOCK, &only, &before); // it arrives here
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    sigaction(SIGTSTP, &ours, NULL);
}

void qd_add_caught_signals(sigset_t *set) {
    for (size_t i = 0; i < CAUGHT_COUNT; i++) sigaddset(set, caught_signals[i]);
}
