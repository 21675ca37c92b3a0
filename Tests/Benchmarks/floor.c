// The least time that a durable put can take on this machine: an append with fdatasync, and a round trip over loopback.
//   floor FILE        prints both means, and that of a server that does both and nothing else, in microseconds
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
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

// Preallocated, as a segment of the log is.
static int open_log(const char *path) {
    unlink(path);
    int file = open(path, O_WRONLY | O_CREAT | O_EXCL, 0600);
    check(file >= 0 && posix_fallocate(file, 0, 64 << 20) == 0 && fsync(file) == 0, path);
    return file;
}

static void append(int file) { check(write(file, record, record_bytes) == record_bytes && fdatasync(file) == 0, "append"); }

// `file` below 0: the server only answers.
static double round_trips(int file) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    check(bind(listener, (struct sockaddr *)&address, length) == 0 && listen(listener, 1) == 0, "listen");
    check(getsockname(listener, (struct sockaddr *)&address, &length) == 0, "getsockname");
    if (fork() == 0) {
        int connection = accept(listener, NULL, NULL);
        while (recv(connection, record, record_bytes, MSG_WAITALL) == record_bytes) {
            if (file >= 0) append(file);
            check(write(connection, record, 1) == 1, "answer");
        }
        _exit(0);
    }
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    check(connect(connection, (struct sockaddr *)&address, length) == 0, "connect");
    double start = microseconds();
    for (int call = 0; call < calls; call++) check(write(connection, record, record_bytes) == record_bytes && read(connection, record, 1) == 1, "call");
    double mean = (microseconds() - start) / calls;
    close(connection);
    close(listener);
    wait(NULL);
    return mean;
}

int main(int count, char **arguments) {
    if (count != 2) {
        fputs("usage: floor FILE\n", stderr);
        return 2;
    }
    int file = open_log(arguments[1]);
    double start = microseconds();
    for (int call = 0; call < calls; call++) append(file);
    double sync = (microseconds() - start) / calls, trip = round_trips(-1), both = round_trips(file);
    unlink(arguments[1]);
    printf("%.1f %.1f %.1f\n", sync, trip, both);
    return 0;
}
