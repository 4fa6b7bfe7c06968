// Resuming threads, injecting system calls into them, and reading their state from the host's `/proc`.

#pragma once

#include "../tracer.h"

/// Issues a ptrace request. Any error is fatal, unless the thread no longer exists.
void trace(int request, pid_t tid, uint64_t address, void *data);
/// Waits until a thread stops or exits. Returns its wait status, or -1 if the thread does not exist.
int next_stop(pid_t tid);
/// Resumes a thread with a ptrace request, monitored by the watchdog. Returns the wait status of its next stop.
int resume(thread *, int request, int signal);
/// Injects a system call into a thread that is stopped at a system call, and returns the result.
int64_t perform_call(thread *, long number, const uint64_t arguments[6]);
#define perform_as(thread, number, ...) perform_call(thread, number, (uint64_t[6]){__VA_ARGS__})
/// Executes the thread's current system call in the kernel and returns the result. `perform_with` first replaces
/// one argument.
int64_t perform(thread *);
int64_t perform_with(thread *, int argument_index, uint64_t argument);
/// Rewinds the thread so that it repeats its system call when it resumes.
void rewind_call(thread *);
/// Reads the start of `/proc/TID/NAME` and NUL-terminates it. Returns the number of bytes read.
size_t read_proc_file(pid_t tid, const char *name, char *text, size_t capacity);
/// Parses the last number on the line that contains `name`, in text formatted like `/proc/TID/status`.
uint64_t find_field(const char *text, const char *name, int base);
uint64_t status_field(pid_t tid, const char *name, int base);
