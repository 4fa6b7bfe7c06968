// The watchdog, which stops threads that run for too long or use too much memory.

#pragma once

#include "../tracer.h"

/// The reason why the watchdog stopped a thread.
typedef enum { NOTHING, COMPUTING, BLOCKED, TOO_LARGE } watchdog_result;

/// Whether `vt_abandon_runs` was called, which makes every `vt_run` return early.
extern _Atomic bool are_runs_abandoned;
void start_watching(vt_machine *);
void stop_watching(vt_machine *);
/// Records that a thread starts running. The watchdog sends it SIGSTOP if it runs for too long.
void begin_watch(const thread *);
/// Records that the thread stopped. Unless the result is NOTHING, the watchdog sent a signal that may still be
/// pending.
watchdog_result end_watch(const thread *);
int64_t real_cpu_time(pid_t);
/// Whether the machine's processes together exceed its memory limit. Measures at most twice per second of real
/// time.
bool uses_too_much_memory(vt_machine *);
