// The least time that a call can take on this machine, measured with servers that only append, sync and answer.
//   floor PREFIX      prints five means in microseconds: an append with fdatasync, then a get and a put with one server, and both with three
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

// A log record with a value of 256 bytes has about this size.
enum { record_bytes = 380, calls = 3000 };

static char record[record_bytes];

static void check(int is_good, const char *what) {
    if (is_good) return;
    perror(what);
    exit(1);
}

static double microseconds(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1e6 + time.tv_nsec / 1e3;
}

// A file of this process, preallocated as a segment of the log is. It stays in the folder, which the caller removes.
static int open_log(const char *path) {
    char own[4096];
    snprintf(own, sizeof own, "%s.%d", path, getpid());
    int file = open(own, O_WRONLY | O_CREAT | O_EXCL, 0600);
    check(file >= 0 && posix_fallocate(file, 0, 64 << 20) == 0 && fsync(file) == 0, own);
    return file;
}

static void append(int file) { check(write(file, record, record_bytes) == record_bytes && fdatasync(file) == 0, "append"); }

// The two ends of a connection over loopback.
static void connect_pair(int ends[2]) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    check(bind(listener, (struct sockaddr *)&address, length) == 0 && listen(listener, 1) == 0, "listen");
    check(getsockname(listener, (struct sockaddr *)&address, &length) == 0, "getsockname");
    ends[0] = socket(AF_INET, SOCK_STREAM, 0);
    check(connect(ends[0], (struct sockaddr *)&address, length) == 0 && (ends[1] = accept(listener, NULL, NULL)) >= 0, "connect");
    for (int end = 0; end < 2; end++) setsockopt(ends[end], IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    close(listener);
}

// Waits until one of two followers has answered `call` records.
static void await_follower(struct pollfd followers[2], int answered[2], int call) {
    while (answered[0] < call && answered[1] < call) {
        check(poll(followers, 2, -1) > 0, "poll");
        for (int at = 0; at < 2; at++) {
            if (!followers[at].revents) continue;
            ssize_t count = read(followers[at].fd, record, record_bytes);
            check(count > 0, "a follower's answer");
            answered[at] += count;
        }
    }
}

// Starts a server process, and returns the connection to it. `path` NULL: the server only answers.
static int start_server(const char *path, int has_followers) {
    int ends[2];
    connect_pair(ends);
    if (fork() != 0) {
        close(ends[1]);
        return ends[0];
    }
    close(ends[0]);
    struct pollfd followers[2];
    int answered[2] = {0, 0}, peers = has_followers ? 2 : 0;
    for (int at = 0; at < peers; at++) followers[at] = (struct pollfd){.fd = start_server(path, 0), .events = POLLIN};
    int file = path ? open_log(path) : -1;
    for (int call = 1; recv(ends[1], record, record_bytes, MSG_WAITALL) == record_bytes; call++) {
        for (int at = 0; at < peers; at++) check(write(followers[at].fd, record, record_bytes) == record_bytes, "replicate");
        if (file >= 0) append(file);
        if (peers) await_follower(followers, answered, call);
        check(write(ends[1], record, 1) == 1, "answer");
    }
    for (int at = 0; at < peers; at++) shutdown(followers[at].fd, SHUT_WR);
    while (wait(NULL) > 0) {}
    _exit(0);
}

static double round_trips(const char *path, int has_followers) {
    int connection = start_server(path, has_followers);
    double start = 0;
    // The first call waits for the servers to start.
    for (int call = 0; call <= calls; call++) {
        if (call == 1) start = microseconds();
        check(write(connection, record, record_bytes) == record_bytes && read(connection, record, 1) == 1, "call");
    }
    double mean = (microseconds() - start) / calls;
    close(connection);
    wait(NULL);
    return mean;
}

int main(int count, char **arguments) {
    if (count != 2) {
        fputs("usage: floor PREFIX\n", stderr);
        return 2;
    }
    const char *path = arguments[1];
    int file = open_log(path);
    double start = microseconds();
    for (int call = 0; call < calls; call++) append(file);
    double sync = (microseconds() - start) / calls;
    close(file);
    double get = round_trips(NULL, 0), put = round_trips(path, 0), get_of_three = round_trips(NULL, 1), put_of_three = round_trips(path, 1);
    printf("%.1f %.1f %.1f %.1f %.1f\n", sync, get, put, get_of_three, put_of_three);
    return 0;
}
