// Threads that compute for long without a system call. The watchdog stops them at moments that no seed decides, so the host leaves
// them alone unless they may never finish otherwise: because they wait for another thread, or for the clock to show their work.

#include "../host.h"
#if IS_SUPPORTED

/// After this much real processor time without a system call, the other threads of a process get a turn.
#define LONGEST_TURN (2 * SECOND)
/// A timer that is further away is no reason for such a turn.
#define NEAR_FUTURE (100 * MILLISECOND)
/// About how long a thread has computed when the watchdog first stops it.
#define UNSEEN_TIME (25 * MILLISECOND)
/// Between two rounds, a calibration loop makes at most this many clock reads, and this many system calls.
#define MOST_STEPS_BETWEEN_ROUNDS 16
/// Its first rounds are too short for the watchdog, and show only as clock reads.
#define FEWEST_CALIBRATION_READS 8
/// The length from which the third of three growing rounds is given virtual time.
#define LONG_ROUND (400 * MILLISECOND)

static void interrupt(thread *self, int64_t due) {
  self->machine->state.doubt = VT_INTERRUPTED;
  block(self, NAP, due);
  self->calibration.is_paused = true;
}

// MARK: Calibration loops
// Such a loop multiplies its work until that takes a certain time. `READ_TIME` ends those that ask for a microsecond.

static bool has_grown(const calibration *loop) { return 2 * loop->length >= 3 * loop->previous_length; }

void resume_round(thread *self) {
  self->calibration.is_paused = false;
  self->calibration.clock = present(self->machine);
  self->calibration.stops = self->busy_stops;
}

static void measure_round(thread *self, int64_t processor_time) {
  calibration *loop = &self->calibration;
  int64_t now = present(self->machine), elapsed = now - loop->clock;
  if (elapsed || self->computing_stops == 1) {
    calibration next = {.clock = now, .stops = self->busy_stops, .start = processor_time - UNSEEN_TIME};
    bool is_next_round = elapsed > 0 && elapsed <= MOST_STEPS_BETWEEN_ROUNDS * READ_TIME
      && self->busy_stops - loop->stops <= MOST_STEPS_BETWEEN_ROUNDS;
    next.has_unseen_rounds = clock_lead(self->machine) >= FEWEST_CALIBRATION_READS * READ_TIME;
    if (is_next_round) {
      next.has_unseen_rounds |= loop->has_unseen_rounds;
      next.previous_length = loop->length;
      next.rounds = has_grown(loop) ? loop->rounds + 1 : 1;
      next.charges = has_grown(loop) ? loop->charges : 0;
    }
    *loop = next;
  }
  loop->length = processor_time - loop->start;
}

static bool is_calibrating(thread *self) {
  const calibration *loop = &self->calibration;
  if (!loop->rounds || !has_grown(loop)) return false;
  if (!loop->has_unseen_rounds) return false;
  return loop->length >= (loop->rounds > 1 ? LONG_ROUND : LONGEST_TURN);
}

/// Lets the current round take virtual time. The amounts are fixed, so that the timeline does not depend on the host's speed.
static void charge_round(thread *self) {
  static const int64_t durations[] = {16 * MILLISECOND, 256 * MILLISECOND, 1024 * MILLISECOND, 4096 * MILLISECOND};
  calibration *loop = &self->calibration;
  int64_t duration = durations[MIN(loop->charges, COUNT(durations) - 1)];
  note_approximation(self, "A thread has timed ever longer computations, and was given virtual time for them.");
  use_processor(self, duration);
  interrupt(self, self->machine->monotonic + duration);
  loop->charges++;
  loop->is_charged = true;
  self->computing_since = loop->start;
}

// MARK: Waiting for other threads

static bool may_others_run_soon(const thread *self) {
  const vt_machine *machine = self->machine;
  for (size_t place = 0; place < machine->thread_count; place++) {
    const thread *other = machine->threads[place];
    if (other != self && other->waits != SLEEP && other->waits != FUTEX && other->waits != CHILD) return true;
    if (other != self && other->process == self->process && has_interrupting_signal(other)) return true;
  }
  return next_moment(machine) <= machine->monotonic + NEAR_FUTURE;
}

/// The last resort for a thread that has used up its time: it may wait for a timer that would have fired by now on Linux.
static bool waits_for_timer(thread *self, int64_t computed) {
  vt_machine *machine = self->machine;
  int64_t patience = machine->patience * SECOND, next = next_moment(machine);
  if (is_alone(self) || computed >= 2 * patience || next > self->computing_began + patience) return false;
  interrupt(self, MAX(next, machine->monotonic) + MILLISECOND);
  return true;
}

bool handle_computation(thread *self) {
  vt_machine *machine = self->machine;
  int64_t time = real_processor_time(self->process->pid);
  if (!self->computing_stops++) {
    self->computing_since = time;
    self->computing_began = machine->monotonic;
  }
  // The search for a loop takes time, and is repeated ever more rarely.
  if (!(self->computing_stops & (self->computing_stops - 1)) && waits_in_loop(self)) return false;
  if (self->missed_stop) return true;
  measure_round(self, time);
  if (!self->calibration.is_charged && is_calibrating(self)) {
    charge_round(self);
    return false;
  }
  int64_t computed = time - self->computing_since;
  if (computed >= machine->patience * SECOND) {
    if (!waits_for_timer(self, computed)) end_program(machine, self->process->program, VT_COMPUTED, (int)self->call.number);
    return false;
  }
  if (computed < LONGEST_TURN || is_alone(self) || !may_others_run_soon(self)) return true;
  // It may wait for another thread in a loop that counts.
  interrupt(self, machine->monotonic + MILLISECOND);
  return false;
}
#endif
