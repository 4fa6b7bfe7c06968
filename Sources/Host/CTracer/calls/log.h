// The logs of system calls, started files and approximations.

#pragma once

#include "../tracer.h"

/// Records a deviation from Linux that the thread encountered. `format` must produce one sentence.
__attribute__((format(printf, 2, 3))) void record_approximation(const thread *, const char *format, ...);
void note_started_files(const thread *);
void log_call(thread *);
/// Logs the thread's system call and its result. `result` is WAITS if the call blocked, and GONE if it never
/// returns.
void log_result(thread *, int64_t result);
