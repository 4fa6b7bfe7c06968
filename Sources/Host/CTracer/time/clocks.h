// The virtual clocks, and conversions between time formats.

#pragma once

#include "../tracer.h"

/// A machine's uptime at the start of a run.
#define FIRST_UPTIME (1000 * SECOND)
/// A machine's uptime when its first program starts after a power loss.
#define BOOT_TIME (10 * SECOND)
/// The virtual duration of one clock read, in nanoseconds. It must exceed a microsecond, because runtimes such as
/// .NET keep doubling the length of a calibration loop until the loop takes at least a microsecond.
#define READ_TIME 1024
/// The virtual time that a thread may spend reading the clock before it is preempted.
#define TIME_SLICE MILLISECOND

/// Returns the time on `clock` in nanoseconds, or a negative `errno` if the clock does not exist.
int64_t read_clock(const thread *, int clock);
bool is_wall_clock(int clock);
int64_t uptime(const vt_machine *);
/// Returns the counter behind a CPU-time clock, or NULL for other clocks and for threads that do not exist.
const int64_t *cpu_clock(const thread *, int clock);
/// Returns the machine's monotonic time. Reading the clock advances it slightly, and the result includes these
/// increments.
int64_t current_time(vt_machine *);
/// Returns the monotonic time at which a wait of `duration` expires.
int64_t deadline_after(vt_machine *, int64_t duration);
/// Converts a time to nanoseconds. Returns a negative `errno` if it is invalid.
int64_t from_timespec(struct timespec);
int64_t from_timeval(struct timeval);
/// Reads a `timespec` from the program's memory and returns it in nanoseconds. Returns NEVER for a null pointer,
/// and a negative `errno` on failure.
int64_t read_timespec(const thread *, pointer);
struct timespec to_timespec(int64_t);
struct timeval to_timeval(int64_t);
