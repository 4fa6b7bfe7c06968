// Reduces idle wakeups of the Go runtime.

#pragma once

#include "../tracer.h"

/// Returns the effective length of a sleep, which differs from `duration` only for Go's monitor thread (`sysmon`).
int64_t monitor_sleep_duration(thread *, int64_t duration);
/// Wakes Go's monitor thread if the given thread blocks outside the Go scheduler. Called whenever a thread stops
/// running.
void alert_monitor(const thread *);
void reset_monitor(process *);
int adjust_poll_timeout(const thread *, int milliseconds);
