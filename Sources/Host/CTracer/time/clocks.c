// System calls that read clocks or sleep.
//
// Computation takes no virtual time, but a clock read does. A thread's CPU time is one microsecond per traced call,
// plus the time for which the tracer paused it for polling or spinning.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../processes/threads.h"
#include "clocks.h"
#include "go.h"
#include "page.h"
#include <sys/timex.h>

/// The limit used to clamp times so that sums do not overflow, about 130 years.
#define MAX_SECONDS (1LL << 32)

// MARK: Time conversion

int64_t from_timespec(struct timespec time) {
  if (time.tv_sec < 0 || time.tv_nsec < 0 || time.tv_nsec >= SECOND) return -EINVAL;
  return MIN(time.tv_sec, 2 * MAX_SECONDS) * SECOND + time.tv_nsec;
}

int64_t from_timeval(struct timeval time) {
  return time.tv_usec < 0 || time.tv_usec >= 1000000
    ? -EINVAL
    : from_timespec((struct timespec){time.tv_sec, time.tv_usec * 1000});
}

int64_t read_timespec(const thread *self, pointer address) {
  struct timespec time;
  return !address ? NEVER : read_memory(self, address, &time, sizeof time) ? from_timespec(time) : -EFAULT;
}

struct timespec to_timespec(int64_t time) {
  int64_t rest = (time % SECOND + SECOND) % SECOND;
  return (struct timespec){(time - rest) / SECOND, rest};
}

struct timeval to_timeval(int64_t time) { return (struct timeval){time / SECOND, time % SECOND / 1000}; }

int64_t current_time(vt_machine *machine) { return machine->monotonic + clock_lead(machine); }

int64_t deadline_after(vt_machine *machine, int64_t duration) {
  // Linux timers can expire up to 50 µs late. Some programs would wait again if woken exactly at the deadline.
  const int64_t slack = 50000;
  return duration <= 0                 ? machine->monotonic
    : duration >= MAX_SECONDS * SECOND ? NEVER
                                       : current_time(machine) + duration + slack;
}

// MARK: Clocks

int64_t uptime(const vt_machine *machine) {
  return machine->uptime_offset + (machine->booted == NEVER ? BOOT_TIME : machine->monotonic - machine->booted);
}

bool is_wall_clock(int clock) {
  return clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE || clock == CLOCK_REALTIME_ALARM
    || clock == CLOCK_TAI;
}

const int64_t *cpu_clock(const thread *self, int clock) {
  if (clock == CLOCK_PROCESS_CPUTIME_ID) return &self->process->cpu_time;
  if (clock == CLOCK_THREAD_CPUTIME_ID) return &self->cpu_time;
  // A negative clock ID encodes the complement of a thread ID, a per-thread bit, and two clock type bits.
  if (clock >= 0 || (clock & 3) == 3) return NULL;
  const thread *owner = ~(clock >> 3) ? find_thread(self->machine, ~(clock >> 3)) : self;
  return !owner ? NULL : clock & 4 ? &owner->cpu_time : &owner->process->cpu_time;
}

int64_t read_clock(const thread *self, int clock) {
  const int64_t *cpu_time = cpu_clock(self, clock);
  if (cpu_time) return *cpu_time;
  if (is_wall_clock(clock)) return self->machine->wall + self->machine->wall_offset + clock_lead(self->machine);
  return clock >= 0 && clock <= CLOCK_BOOTTIME_ALARM ? uptime(self->machine) + clock_lead(self->machine) : -EINVAL;
}

/// Reads a clock for a system call, preempting the thread if its time slice is used up. Returns the time, a
/// negative `errno`, or WAITS.
static int64_t read_clock_or_preempt(thread *self, int clock) {
  vt_machine *machine = self->machine;
  if (self->call.was_throttled) {
    // The thread gets a full time slice, even if another thread that polls the clock just used one.
    machine->lead_limit = clock_lead(machine) + TIME_SLICE;
  } else if (clock_lead(machine) >= machine->lead_limit) {
    self->call.was_throttled = true;
    charge_cpu_time(self, TIME_SLICE);
    block(self, DELAY, current_time(machine) + TIME_SLICE);
    return WAITS;
  }
  if (is_wall_clock(clock)) machine->state.reads_wall = true;
  int64_t reading = read_clock(self, clock);
  count_clock_read(machine);
  return reading;
}

HANDLER(clock_gettime, int clock, pointer to) {
  int64_t reading = read_clock_or_preempt(self, clock);
  if (reading < 0) return reading;
  struct timespec time = to_timespec(reading);
  return copy_out(self, to, &time, sizeof time);
}

HANDLER(gettimeofday, pointer to, pointer zone) {
  int64_t reading = read_clock_or_preempt(self, CLOCK_REALTIME);
  if (reading < 0) return reading;
  struct timeval time = to_timeval(reading);
  return (to ? copy_out(self, to, &time, sizeof time) : 0)
    ?: zone ? copy_out(self, zone, &(uint64_t){0}, sizeof(uint64_t))
            : 0;
}

HANDLER(time, pointer to) {
  int64_t reading = read_clock_or_preempt(self, CLOCK_REALTIME), seconds = reading / SECOND;
  return reading < 0 ? reading : (to ? copy_out(self, to, &seconds, sizeof seconds) : 0) ?: seconds;
}

HANDLER(clock_getres, int clock, pointer to) {
  struct timespec resolution =
    to_timespec(clock == CLOCK_REALTIME_COARSE || clock == CLOCK_MONOTONIC_COARSE ? 4 * MILLISECOND : 1);
  return read_clock(self, clock) < 0 ? -EINVAL : to ? copy_out(self, to, &resolution, sizeof resolution) : 0;
}

static int64_t describe_synchronization(thread *self, pointer to) {
  struct timex state;
  if (!read_memory(self, to, &state, sizeof state)) return -EFAULT;
  if (state.modes && state.modes != ADJ_OFFSET_SS_READ) return reject_call(self, EPERM, "Adjusting the clock");
  record_approximation(self, "adjtimex reports a synchronized clock, regardless of clock skew.");
  memset(&state, 0, sizeof state);
  state.time = to_timeval(read_clock(self, CLOCK_REALTIME));
  state.precision = 1;
  state.tick = 10000;
  self->machine->state.reads_wall = true;
  return copy_out(self, to, &state, sizeof state) ?: TIME_OK;
}

HANDLER(adjtimex, pointer state) { return describe_synchronization(self, state); }
HANDLER(clock_adjtime, int clock, pointer state) {
  return clock == CLOCK_REALTIME ? describe_synchronization(self, state) : -EOPNOTSUPP;
}

// MARK: Sleeping

static int64_t sleep_for(thread *self, int clock, bool is_absolute, pointer request, pointer rest) {
  vt_machine *machine = self->machine;
  if (!self->call.deadline) {
    int64_t duration = request ? read_timespec(self, request) : -EFAULT;
    if (duration < 0) return duration;
    if (is_absolute) duration -= read_clock(self, clock);
    duration = monitor_sleep_duration(self, duration);
    // A thread that does nothing between two sleeps is polling. The Go runtime would do so every 20 µs.
    if (self->previous_call == SYS_nanosleep || self->previous_call == SYS_clock_nanosleep)
      duration = MAX(duration, MILLISECOND);
    if (duration <= 0) return finish_and_yield(self, 0);
    self->call.follows_wall = is_absolute && is_wall_clock(clock);
    deadline(self, duration);
  }
  int64_t result = wait_for(self, SLEEP, self->call.deadline, 0, -EINTR);
  if (result != -EINTR || is_absolute || !rest) return result;
  struct timespec left = to_timespec(MAX(self->call.deadline - current_time(machine), 0));
  return copy_out(self, rest, &left, sizeof left) ?: -EINTR;
}

HANDLER(nanosleep, pointer request, pointer rest) { return sleep_for(self, CLOCK_MONOTONIC, false, request, rest); }

HANDLER(clock_nanosleep, int clock, int flags, pointer request, pointer rest) {
  if (read_clock(self, clock) < 0 || clock == CLOCK_THREAD_CPUTIME_ID) return -EINVAL;
  if (cpu_clock(self, clock)) return reject_call(self, EOPNOTSUPP, "Sleeping on a CPU-time clock");
  if (clock >= CLOCK_MONOTONIC_RAW && clock <= CLOCK_MONOTONIC_COARSE) return -EOPNOTSUPP;
  return sleep_for(self, clock, flags & TIMER_ABSTIME, request, rest);
}
#endif
