// Reduces idle wakeups of the Go runtime, which cause about half of a server's ptrace stops. The tracer extends
// these sleeps, as Linux is also allowed to.
//
// Go's monitor thread (`sysmon` in runtime/proc.go) preempts goroutines that compute or block in a system call, and
// checks for them after each event. The tracer keeps it asleep until a thread of its process blocks outside the Go
// scheduler.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/dispatch.h"
#include "../machine/scheduler.h"
#include "../processes/threads.h"
#include "clocks.h"
#include "go.h"
#include <linux/futex.h>

/// The duration of the first sleep of Go's monitor thread (`sysmon`) after each event, in nanoseconds.
#define FIRST_SLEEP 20000
/// The maximum time that the tracer keeps Go's monitor thread asleep. Bounds the delay if the tracer mistakes a
/// blocked goroutine for an idle scheduler.
#define MAX_SLEEP (100 * MILLISECOND)
/// The number of times that Go's monitor thread is allowed to wake on schedule after another thread blocks. Several
/// wake-ups are needed because the monitor acts only after it sees the same system call twice.
#define REQUIRED_CHECKS 3

static bool is_in_scheduler(const thread *self) {
  const call *call = &self->call;
  if (self->waits == FILES) return call->number == SYS_epoll_pwait;
  return self->waits == FUTEX && call->arguments[1] == FUTEX_WAIT_PRIVATE && self->futex_value == 0;
}

int64_t monitor_sleep_duration(thread *self, int64_t duration) {
  process *process = self->process;
  if (!process->is_go || self->call.number != SYS_nanosleep) return duration;
  if (!process->monitor && duration == FIRST_SLEEP) process->monitor = self;
  if (process->monitor != self) return duration;
  process->is_monitor_parked = !process->required_checks;
  if (process->is_monitor_parked) return MAX_SLEEP;
  process->required_checks--;
  return duration;
}

void alert_monitor(const thread *self) {
  process *process = self->process;
  thread *monitor = process->monitor;
  if (!process->is_go) return;
  // The monitor waits on a futex only if no goroutine is running.
  if (self == monitor && self->waits == FUTEX) process->required_checks = 0;
  if (self == monitor || is_in_scheduler(self)) return;
  process->required_checks = REQUIRED_CHECKS;
  if (!process->is_monitor_parked || monitor->waits != SLEEP) return;
  process->is_monitor_parked = false;
  monitor->due = monitor->call.deadline = MIN(monitor->due, deadline_after(self->machine, FIRST_SLEEP));
}

void reset_monitor(process *process) {
  process->monitor = NULL;
  process->is_go = process->is_monitor_parked = false;
}

int adjust_poll_timeout(const thread *self, int milliseconds) {
  // The runtime rounds the time to its next timer down, and would then wait for one more millisecond.
  return self->process->is_go && milliseconds > 1 && milliseconds < INT32_MAX ? milliseconds + 1 : milliseconds;
}
#endif
