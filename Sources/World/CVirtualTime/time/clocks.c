// The calls that read clocks, and that sleep.
//
// Computing takes no virtual time, but a clock read does. A thread's processor time is a microsecond for each traced call, and the
// time for which the host has let it pause because it was polling or spinning.

#include "../host.h"
#if IS_SUPPORTED
#include <sys/timex.h>

/// About 130 years. Longer times are cut to this, so that sums do not overflow.
#define MOST_SECONDS (1LL << 32)

// MARK: Times

int64_t from_timespec(struct timespec time) {
  if (time.tv_sec < 0 || time.tv_nsec < 0 || time.tv_nsec >= SECOND) return -EINVAL;
  return MIN(time.tv_sec, 2 * MOST_SECONDS) * SECOND + time.tv_nsec;
}

int64_t from_timeval(struct timeval time) {
  return time.tv_usec < 0 || time.tv_usec >= 1000000 ? -EINVAL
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

int64_t present(vt_machine *machine) { return machine->monotonic + clock_lead(machine); }

int64_t moment_after(vt_machine *machine, int64_t duration) {
  // Linux lets timers end up to 50 µs late. Some programs would wait again if theirs ended at the very instant.
  const int64_t slack = 50000;
  return duration <= 0 ? machine->monotonic : duration >= MOST_SECONDS * SECOND ? NEVER : present(machine) + duration + slack;
}

// MARK: Clocks

int64_t uptime(const vt_machine *machine) {
  return machine->uptime_offset + (machine->booted == NEVER ? BOOT_TIME : machine->monotonic - machine->booted);
}

bool is_wall_clock(int clock) {
  return clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE || clock == CLOCK_REALTIME_ALARM || clock == CLOCK_TAI;
}

const int64_t *processor_clock(const thread *self, int clock) {
  if (clock == CLOCK_PROCESS_CPUTIME_ID) return &self->process->processor_time;
  if (clock == CLOCK_THREAD_CPUTIME_ID) return &self->processor_time;
  // A negative clock has the complement of a thread's number, a bit that says whether only that thread counts, and two more bits.
  if (clock >= 0 || (clock & 3) == 3) return NULL;
  const thread *owner = ~(clock >> 3) ? find_thread(self->machine, ~(clock >> 3)) : self;
  return !owner ? NULL : clock & 4 ? &owner->processor_time : &owner->process->processor_time;
}

int64_t read_clock(const thread *self, int clock) {
  const int64_t *processor_time = processor_clock(self, clock);
  if (processor_time) return *processor_time;
  if (is_wall_clock(clock)) return self->machine->wall + self->machine->wall_offset + clock_lead(self->machine);
  return clock >= 0 && clock <= CLOCK_BOOTTIME_ALARM ? uptime(self->machine) + clock_lead(self->machine) : -EINVAL;
}

/// Returns the reading, a negative `errno`, or WAITS.
static int64_t look_at_clock(thread *self, int clock) {
  vt_machine *machine = self->machine;
  if (self->call.has_napped) {
    // The thread gets a whole slice, even if another one that polls the clock has just had one.
    machine->lead_limit = clock_lead(machine) + TIME_SLICE;
  } else if (clock_lead(machine) >= machine->lead_limit) {
    self->call.has_napped = true;
    use_processor(self, TIME_SLICE);
    block(self, NAP, present(machine) + TIME_SLICE);
    return WAITS;
  }
  if (is_wall_clock(clock)) machine->state.reads_wall = true;
  int64_t reading = read_clock(self, clock);
  count_clock_read(machine);
  return reading;
}

HANDLER(clock_gettime, int clock, pointer to) {
  int64_t reading = look_at_clock(self, clock);
  if (reading < 0) return reading;
  struct timespec time = to_timespec(reading);
  return give(self, to, &time, sizeof time);
}

HANDLER(gettimeofday, pointer to, pointer zone) {
  int64_t reading = look_at_clock(self, CLOCK_REALTIME);
  if (reading < 0) return reading;
  struct timeval time = to_timeval(reading);
  return (to ? give(self, to, &time, sizeof time) : 0) ?: zone ? give(self, zone, &(uint64_t){0}, sizeof(uint64_t)) : 0;
}

HANDLER(time, pointer to) {
  int64_t reading = look_at_clock(self, CLOCK_REALTIME), seconds = reading / SECOND;
  return reading < 0 ? reading : (to ? give(self, to, &seconds, sizeof seconds) : 0) ?: seconds;
}

HANDLER(clock_getres, int clock, pointer to) {
  struct timespec resolution =
    to_timespec(clock == CLOCK_REALTIME_COARSE || clock == CLOCK_MONOTONIC_COARSE ? 4 * MILLISECOND : 1);
  return read_clock(self, clock) < 0 ? -EINVAL : to ? give(self, to, &resolution, sizeof resolution) : 0;
}

static int64_t describe_synchronization(thread *self, pointer to) {
  struct timex state;
  if (!read_memory(self, to, &state, sizeof state)) return -EFAULT;
  if (state.modes && state.modes != ADJ_OFFSET_SS_READ) return refuse(self, EPERM, "Adjusting the clock");
  note_approximation(self, "adjtimex reports a synchronized clock, whatever its error is.");
  memset(&state, 0, sizeof state);
  state.time = to_timeval(read_clock(self, CLOCK_REALTIME));
  state.precision = 1;
  state.tick = 10000;
  self->machine->state.reads_wall = true;
  return give(self, to, &state, sizeof state) ?: TIME_OK;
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
    duration = sleep_of_monitor(self, duration);
    // A thread that does nothing between two sleeps is polling. The runtime of Go would do so every 20 µs.
    if (self->previous_call == SYS_nanosleep || self->previous_call == SYS_clock_nanosleep) duration = MAX(duration, MILLISECOND);
    if (duration <= 0) return finish_and_yield(self, 0);
    self->call.follows_wall = is_absolute && is_wall_clock(clock);
    deadline(self, duration);
  }
  int64_t result = wait_for(self, SLEEP, self->call.deadline, 0, -EINTR);
  if (result != -EINTR || is_absolute || !rest) return result;
  struct timespec left = to_timespec(MAX(self->call.deadline - present(machine), 0));
  return give(self, rest, &left, sizeof left) ?: -EINTR;
}

HANDLER(nanosleep, pointer request, pointer rest) { return sleep_for(self, CLOCK_MONOTONIC, false, request, rest); }

HANDLER(clock_nanosleep, int clock, int flags, pointer request, pointer rest) {
  if (read_clock(self, clock) < 0 || clock == CLOCK_THREAD_CPUTIME_ID) return -EINVAL;
  if (processor_clock(self, clock)) return refuse(self, EOPNOTSUPP, "Sleeping on a clock of processor time");
  if (clock >= CLOCK_MONOTONIC_RAW && clock <= CLOCK_MONOTONIC_COARSE) return -EOPNOTSUPP;
  return sleep_for(self, clock, flags & TIMER_ABSTIME, request, rest);
}
#endif
