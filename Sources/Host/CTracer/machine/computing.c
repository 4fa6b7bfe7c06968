// Handles CPU-bound threads, which run for a long time without making a system call. The watchdog stops them at
// nondeterministic points, so the tracer intervenes only if they might otherwise never finish: when they wait for
// another thread or for the clock to advance.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/log.h"
#include "../processes/signals.h"
#include "../processes/threads.h"
#include "../time/clocks.h"
#include "../time/page.h"
#include "computing.h"
#include "machine.h"
#include "scheduler.h"
#include "watchdog.h"

/// The real CPU time that a thread may use between system calls before it is preempted in favor of other threads,
/// if the run is not reproducible anyway. Otherwise, preemption begins at the hang timeout and lasts this long.
#define MAX_TURN_TIME (2 * SECOND)
/// A thread that is preempted again and again pauses for up to 256 ms.
#define MAX_PAUSE_DOUBLINGS 8
/// The maximum number of watchdog stops between two searches for a spin loop.
#define MAX_SEARCH_INTERVAL 32
/// The tracer preempts a CPU-bound thread to let a timer fire only if the timer is due within this interval.
#define NEAR_FUTURE (100 * MILLISECOND)
/// The approximate time that a CPU-bound thread runs before the watchdog first stops it.
#define UNSEEN_TIME (25 * MILLISECOND)
/// The maximum number of clock reads, and also of system calls, between two rounds of a timing calibration loop.
#define MAX_STEPS_BETWEEN_ROUNDS 16
/// The minimum number of clock reads for code to be recognized as a timing calibration loop. Clock reads are
/// counted because the first rounds of such a loop are too short for the watchdog to detect.
#define MIN_CALIBRATION_READS 8
/// The real CPU time that one round of a timing calibration loop may use before the tracer advances virtual time
/// for it. This applies only once three consecutive rounds have had increasing lengths.
#define LONG_ROUND (400 * MILLISECOND)

static void interrupt(thread *self, int64_t due) {
  self->machine->state.nondeterminism = VT_INTERRUPTED;
  block(self, DELAY, due);
  self->calibration.is_paused = true;
}

// MARK: Calibration loops
// A calibration loop multiplies its work until it takes a target time. `READ_TIME` terminates loops whose target is
// a microsecond.

static bool has_grown(const calibration *loop) { return 2 * loop->length >= 3 * loop->previous_length; }

void resume_round(thread *self) {
  self->calibration.is_paused = false;
  self->calibration.clock = current_time(self->machine);
  self->calibration.stops = self->busy_stops;
}

static void measure_round(thread *self, int64_t cpu_time) {
  calibration *loop = &self->calibration;
  int64_t now = current_time(self->machine), elapsed = now - loop->clock;
  if (elapsed || self->computing_stops == 1) {
    calibration next = {.clock = now, .stops = self->busy_stops, .start = cpu_time - UNSEEN_TIME};
    bool is_next_round = elapsed > 0 && elapsed <= MAX_STEPS_BETWEEN_ROUNDS * READ_TIME
      && self->busy_stops - loop->stops <= MAX_STEPS_BETWEEN_ROUNDS;
    next.has_unseen_rounds = clock_lead(self->machine) >= MIN_CALIBRATION_READS * READ_TIME;
    if (is_next_round) {
      next.has_unseen_rounds |= loop->has_unseen_rounds;
      next.previous_length = loop->length;
      next.rounds = has_grown(loop) ? loop->rounds + 1 : 1;
      next.charges = has_grown(loop) ? loop->charges : 0;
    }
    *loop = next;
  }
  loop->length = cpu_time - loop->start;
}

static bool is_calibrating(thread *self) {
  const calibration *loop = &self->calibration;
  if (!loop->rounds || !has_grown(loop)) return false;
  if (!loop->has_unseen_rounds) return false;
  return loop->length >= (loop->rounds > 1 ? LONG_ROUND : MAX_TURN_TIME);
}

/// Charges virtual time for the current round of a timing calibration loop. The amounts are fixed, so that the
/// timeline does not depend on the host's speed.
static void charge_round(thread *self) {
  static const int64_t durations[] = {16 * MILLISECOND, 256 * MILLISECOND, 1024 * MILLISECOND, 4096 * MILLISECOND};
  calibration *loop = &self->calibration;
  int64_t duration = durations[MIN(loop->charges, COUNT(durations) - 1)];
  record_approximation(self, "A thread ran a timing calibration loop and was charged virtual time for it.");
  charge_cpu_time(self, duration);
  interrupt(self, self->machine->monotonic + duration);
  loop->charges++;
  loop->is_charged = true;
  self->computing_since = loop->start;
}

// MARK: Waiting for other threads

static bool may_others_run_soon(const thread *self) {
  const vt_machine *machine = self->machine;
  for (size_t index = 0; index < machine->thread_count; index++) {
    const thread *other = machine->threads[index];
    if (other != self && other->waits != SLEEP && other->waits != FUTEX && other->waits != CHILD) return true;
    if (other != self && other->process == self->process && has_interrupting_signal(other)) return true;
  }
  return next_deadline(machine) <= machine->monotonic + NEAR_FUTURE;
}

/// Pauses a thread that appears to be hung until the next timer fires, in case the thread is busy-waiting for that
/// timer. Returns false if the thread cannot be waiting for a timer.
static bool waits_for_timer(thread *self, int64_t computed) {
  vt_machine *machine = self->machine;
  int64_t hang_timeout = machine->hang_timeout * SECOND, next = next_deadline(machine);
  if (is_only_thread(self) || computed >= 2 * hang_timeout || next > self->computing_began + hang_timeout)
    return false;
  interrupt(self, MAX(next, machine->monotonic) + MILLISECOND);
  return true;
}

bool handle_computation(thread *self) {
  vt_machine *machine = self->machine;
  int64_t time = real_cpu_time(self->process->pid);
  if (!self->computing_stops++) {
    self->computing_since = time;
    self->computing_began = machine->monotonic;
  }
  // Spin loop detection is expensive, so it is retried with exponential backoff.
  bool searches = powerof2(self->computing_stops) || self->computing_stops % MAX_SEARCH_INTERVAL == 0;
  if (searches && waits_in_loop(self)) return false;
  if (self->missed_stop) return true;
  measure_round(self, time);
  if (!self->calibration.is_charged && is_calibrating(self)) {
    charge_round(self);
    return false;
  }
  int64_t computed = time - self->computing_since, hang_timeout = machine->hang_timeout * SECOND;
  bool is_reproducible = machine->state.nondeterminism == VT_DETERMINISTIC;
  if (computed < (is_reproducible ? hang_timeout : MIN(MAX_TURN_TIME, hang_timeout))) return true;
  if (computed < hang_timeout + MAX_TURN_TIME && !is_only_thread(self) && may_others_run_soon(self)) {
    // The thread may be waiting for another thread in a loop that counts its iterations.
    // Each turn costs real seconds, so the pauses grow.
    unsigned doublings = MIN(self->preemptions, MAX_PAUSE_DOUBLINGS);
    self->preemptions++;
    interrupt(self, machine->monotonic + (MILLISECOND << doublings));
    return false;
  }
  if (computed < hang_timeout) return true;
  if (!waits_for_timer(self, computed))
    end_program(machine, self->process->program, VT_COMPUTE_TIMEOUT, (int)self->call.number);
  return false;
}
#endif
