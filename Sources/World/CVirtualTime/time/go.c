// The runtime of Go often wakes without anything to do, which causes about half of the stops of a server. The host lets it oversleep
// at these times, as Linux may.
//
// Its monitor thread (`sysmon` in runtime/proc.go) takes the processor from a goroutine that computes or waits in a system call, and looks
// for one after each event. It sleeps here until a thread of its process waits outside of Go's scheduler.

#include "../host.h"
#if IS_SUPPORTED
#include <linux/futex.h>

/// The sleep with which the monitor begins after each event.
#define FIRST_SLEEP 20000
/// The end of a longer sleep, in case the host has taken a wait of the program for one of the scheduler.
#define LONGEST_SLEEP (100 * MILLISECOND)
/// The monitor acts when it has seen the same call twice.
#define LOOKS 3

static bool is_in_scheduler(const thread *self) {
  const call *call = &self->call;
  if (self->waits == FILES) return call->number == SYS_epoll_pwait;
  return self->waits == FUTEX && call->arguments[1] == FUTEX_WAIT_PRIVATE && self->futex_value == 0;
}

int64_t sleep_of_monitor(thread *self, int64_t duration) {
  process *process = self->process;
  if (!process->is_go || self->call.number != SYS_nanosleep) return duration;
  if (!process->monitor && duration == FIRST_SLEEP) process->monitor = self;
  if (process->monitor != self) return duration;
  process->is_monitor_resting = !process->owed_looks;
  if (process->is_monitor_resting) return LONGEST_SLEEP;
  process->owed_looks--;
  return duration;
}

void alert_monitor(const thread *self) {
  process *process = self->process;
  thread *monitor = process->monitor;
  if (!process->is_go) return;
  // The monitor waits for a futex only if no goroutine has the processor.
  if (self == monitor && self->waits == FUTEX) process->owed_looks = 0;
  if (self == monitor || is_in_scheduler(self)) return;
  process->owed_looks = LOOKS;
  if (!process->is_monitor_resting || monitor->waits != SLEEP) return;
  process->is_monitor_resting = false;
  monitor->due = monitor->call.deadline = MIN(monitor->due, moment_after(self->machine, FIRST_SLEEP));
}

void forget_monitor(process *process) {
  process->monitor = NULL;
  process->is_go = process->is_monitor_resting = false;
}

int timeout_of_poll(const thread *self, int milliseconds) {
  // The runtime rounds the time to its next timer down, and would then wait for one more millisecond.
  return self->process->is_go && milliseconds > 1 && milliseconds < INT32_MAX ? milliseconds + 1 : milliseconds;
}
#endif
