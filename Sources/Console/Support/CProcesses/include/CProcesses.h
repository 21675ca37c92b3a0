// Signals, and programs that run beside this one and do not outlive it.
#pragma once

#include <signal.h>
#include <spawn.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

// MARK: Programs, from any thread

/// Both ends close at `exec`. False: see `errno`.
bool qd_pipe(int ends[2], bool is_large);
/// For `Subprocess`. `files` become standard input, output and error; -1 is /dev/null. `environment` NULL: ours.
/// A detached program has a session of its own. A spared one ignores SIGINT, SIGQUIT and SIGHUP.
/// Returns the pid or -errno.
pid_t qd_spawn(char *const arguments[], char *const environment[], const int files[3], bool is_detached,
               bool is_spared, bool inherits_files);
/// Called by a program that must end with us: from now on it is killed when the thread that started it ends, also
/// while it is stopped. False when the parent is not `parent` any more: too late, and the caller should end.
bool qd_end_with_parent(pid_t parent);
/// Runs a program in this process's stead and stays its parent until it and all that it started have ended, wherever they went: whoever leaves
/// its group or session remains a descendant. Once the program has ended and nobody has its output open, the others are ended. Signals that arrive here go on to the program's group. All of them end with `parent`: they get
/// SIGTERM, and SIGKILL after five seconds. `name` is what `ps` shows. Does not return, unless the program cannot be started: -errno. Call before
/// any thread exists; our parent's thread that started us must live as long as we do.
int qd_keep_tree(pid_t parent, const char *name, char *const arguments[]);
/// The signal that makes such a keeper kill everything at once.
int qd_tree_signal(void);

/// The path that `exec` was given for this process.
const char *qd_started_path(void);

/// The soft limit of open files with which this process was started.
uint64_t qd_first_file_limit(void);
/// Sets the soft limit of open files. A value above the hard limit changes nothing.
void qd_set_file_limit(uint64_t soft);

/// Ends this process as one with this status of `waitpid` has ended, also by its signal.
void qd_end_like(int status);

// MARK: The command in the foreground, from the main thread

/// Forks the process of a command, which waits for `qd_foreground_start`. So it has the signals, limits and descriptors
/// that this process was given. It is killed when this process ends. Returns its pid or -errno. Call before any thread
/// exists.
/// - `line`: the arguments of `main`. The command begins at the index `first`.
pid_t qd_foreground_prepare(char **line, int first);
/// Runs the command, and lets go of the descriptors that are now its own. Returns 0, or the error of `execvp`.
/// - `changes`: texts that end with NUL. `NAME=VALUE` sets a variable, and `NAME` removes it.
int qd_foreground_start(const char *changes, size_t count, bool keeps_output);

typedef struct {
    /// A signal that this process has received. 0: none.
    int signal;
    /// The command has received it too, since it was sent to the whole job.
    bool is_shared;
    bool has_ended;
    /// As `waitpid` reports it.
    int status;
} qd_foreground_event;
/// Waits for a signal, for the command's end, or until `other` is readable. If job control stops the command, this
/// process stops too.
/// - `caught`: the pipe of `qd_install_signals`.
qd_foreground_event qd_foreground_wait(int caught, int other);

// MARK: Signals

/// syncfs, which Swift does not import.
int qd_sync_file_system(int descriptor);

/// Makes signals write their number as one byte into a pipe; blocks them in this thread and in all threads that it starts from now
/// on, so that they arrive only in qd_wait. Returns the pipe's reading end. Call first of all, in the main thread.
int qd_install_signals(void);
/// Waits until one of the descriptors is readable, a signal arrived or `timeout_ns` passed (< 0: for ever). Signals arrive only here.
/// Bit i of the answer is set where descriptors[i] is readable, bit i + QD_HUNG_UP_SHIFT where its other end is gone.
enum { QD_HUNG_UP_SHIFT = 16 };
uint32_t qd_wait(const int *descriptors, int count, int64_t timeout_ns);
/// Stops the whole job as ^Z does by default; returns when it continues. (A job nobody could continue is not stopped.)
void qd_stop_job(void);
/// Adds the signals that qd_install_signals takes.
void qd_add_caught_signals(sigset_t *set);
