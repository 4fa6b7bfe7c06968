// The scheduler: runs the threads of a machine one at a time until all of them are blocked.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../files/poll.h"
#include "../files/transfers.h"
#include "../network/sockets.h"
#include "../processes/signals.h"
#include "../processes/threads.h"
#include "../time/clocks.h"
#include "../time/go.h"
#include "../time/page.h"
#include "../time/timers.h"
#include "machine.h"
#include "processor.h"
#include "scheduler.h"
#include "usage.h"
#include "watchdog.h"
#include <pthread.h>

/// The maximum number of scheduling turns before virtual time is forced to advance. Without this limit, threads
/// that keep waking each other would run forever.
#define MAX_TURNS 20000

// MARK: Waiting

void make_ready(thread *self) {
  bool has_timed_out = self->waits != READY && self->waits != DELAY && self->due <= self->machine->monotonic;
  self->ended_wait = has_timed_out ? SLEEP : self->waits;
  self->waits = READY;
  self->due = NEVER;
  self->order = ++self->machine->turns;
}

void block(thread *self, wait_kind kind, int64_t due) {
  self->waits = kind;
  self->due = due;
  self->order = ++self->machine->turns;
  self->seen_changes = self->machine->changes;
  self->busy_stops = 0;
  self->machine->polls = 0;
  alert_monitor(self);
}

int64_t deadline(thread *self, int64_t duration) {
  if (!self->call.deadline) self->call.deadline = duration > 0 ? deadline_after(self->machine, duration) : NO_WAIT;
  return self->call.deadline;
}

int64_t deadline_at(thread *self, int clock, int64_t reading) {
  if (reading == NEVER) return NEVER;
  self->call.follows_wall = is_wall_clock(clock);
  return deadline(self, reading - read_clock(self, clock));
}

bool throttle_polling(thread *self, int weight) {
  vt_program *program = self->process->program;
  if (self->call.was_throttled || self->call.has_waited) return false;
  self->machine->polls += weight;
  if (self->machine->polls <= program->max_polls) return false;
  // The program will probably keep polling until it receives new input.
  program->max_polls = 100;
  self->call.was_throttled = true;
  charge_cpu_time(self, MILLISECOND);
  block(self, DELAY, self->machine->monotonic + MILLISECOND);
  return true;
}

int64_t wait_for(thread *self, wait_kind kind, int64_t due, int64_t at_timeout, int64_t at_signal) {
  // Event loops poll their sockets many times between two blocking calls.
  if (due <= self->machine->monotonic) {
    return throttle_polling(self, kind == SOCKET ? 2 : kind == FILES ? 50 : 10) ? WAITS : at_timeout;
  }
  if (self->call.is_interrupted) return at_signal;
  self->call.has_waited = true;
  block(self, kind, due);
  return WAITS;
}

// MARK: Scheduling

uint64_t next_shuffle(vt_program *program) {
  return program->shuffle = program->shuffle * 6364136223846793005 + 1442695040888963407;
}

void change_priority(thread *self) {
  if (self->process->program->has_priorities) self->priority = next_shuffle(self->process->program);
}

static bool can_run(const thread *self) {
  return self->waits == READY && !self->process->is_stopped && !self->is_held;
}

static thread *next_ready_thread(vt_machine *machine) {
  thread *first = NULL;
  size_t count = 0;
  for (size_t index = 0; index < machine->thread_count; index++) {
    thread *each = machine->threads[index];
    if (!can_run(each)) continue;
    count++;
    bool is_tied = first && each->priority == first->priority;
    if (!first || (is_tied ? each->order < first->order : each->priority > first->priority)) first = each;
  }
  if (count < 2 || first->priority || !first->process->program->shuffles_threads) return first;
  size_t chosen = (next_shuffle(first->process->program) >> 33) % count;
  for (size_t index = 0;; index++) {
    if (can_run(machine->threads[index]) && chosen-- == 0) return machine->threads[index];
  }
}

static bool end_killed_process(vt_machine *machine) {
  for (process *process = machine->processes; process; process = process->next) {
    if (!process->is_killed) continue;
    collect_clock_reads(machine);
    kill(process->pid, SIGKILL);
    end_process(machine, process, 0, SIGKILL);
    return true;
  }
  return false;
}

/// Wakes the thread with the earliest expired deadline. Returns false if there is none.
static bool end_due_wait(vt_machine *machine) {
  thread *first = NULL;
  for (size_t index = 0; index < machine->thread_count; index++) {
    thread *each = machine->threads[index];
    if (each->due > machine->monotonic) continue;
    if (!first || each->due < first->due || (each->due == first->due && each->order < first->order)) first = each;
  }
  if (first) make_ready(first);
  return first;
}

static bool waits_for_past_change(thread *self) {
  return (self->waits == CHANGE || self->waits == SPIN) && self->seen_changes != self->machine->changes;
}

static bool waits_for_ready_file(thread *self) { return self->waits == FILES && has_ready_file(self); }

/// Wakes the longest-waiting thread that satisfies the predicate. Returns false if there is none.
static bool wake_first(vt_machine *machine, bool (*passes)(thread *)) {
  thread *first = NULL;
  for (size_t index = 0; index < machine->thread_count; index++) {
    thread *each = machine->threads[index];
    if ((!first || each->order < first->order) && passes(each)) first = each;
  }
  if (first) make_ready(first);
  return first;
}

int64_t next_deadline(const vt_machine *machine) {
  int64_t next = next_timer(machine);
  for (size_t index = 0; index < machine->thread_count; index++) next = MIN(next, machine->threads[index]->due);
  return next;
}

static void set_clocks(vt_machine *machine, int64_t monotonic, int64_t wall) {
  int64_t elapsed = monotonic - machine->monotonic, jump = machine->first_wall ? wall - machine->wall - elapsed : 0;
  for (size_t index = 0; index < machine->thread_count; index++) {
    thread *each = machine->threads[index];
    if (each->waits == SPIN) charge_cpu_time(each, elapsed);
    if (!jump || !each->call.follows_wall || each->due != each->call.deadline || each->due == NEVER) continue;
    each->due = each->call.deadline = MAX(each->due - jump, 1);
  }
  if (jump) shift_timers(machine, jump);
  machine->monotonic = monotonic;
  machine->wall = wall;
  if (machine->booted == NEVER) machine->booted = monotonic - BOOT_TIME;
  machine->lead = MAX(machine->lead - elapsed, 0);
  // Under a frozen clock the lead never shrinks, and a preempted thread would not run again.
  machine->lead_limit = TIME_SLICE + (elapsed ? 0 : machine->lead);
  if (!machine->first_wall) machine->first_wall = wall;
  if (!machine->launch_wall) machine->launch_wall = wall;
}

vt_state vt_run(vt_machine *machine, int64_t monotonic, int64_t wall) {
  set_clocks(machine, monotonic, wall);
  machine->polls = 0;
  machine->state = (vt_state){.nondeterminism = machine->state.nondeterminism};
  int turns = 0;
  // A sync completion may already have halted the machine.
  if (!machine->is_halted) machine->halted = NULL;
  while (turns < MAX_TURNS && !are_runs_abandoned && !machine->is_halted && machine->paused_until <= monotonic) {
    if (end_killed_process(machine)) continue;
    for (vt_program *program = machine->programs; program; program = program->next) pass_input(program);
    thread *next = next_ready_thread(machine);
    if (next && uses_too_much_memory(machine)) {
      end_program(machine, next->process->program, VT_TOO_MUCH_MEMORY, 0);
    } else if (next) {
      turns++;
      charge_tracer_to(machine, usage_of_program(machine, next->process->program));
      share_traps();
      run_thread(prefer_main_thread(next));
    } else if (
      !fire_timer(machine) && !deliver_signal(machine) && !end_due_wait(machine)
      && !wake_first(machine, waits_for_ready_file) && !wake_first(machine, waits_for_past_change)) {
      break;
    }
  }
  allow_rdtsc();
  close_sockets(machine);
  collect_clock_reads(machine);
  charge_tracer_to(machine, NULL);
  machine->clock_owner = NULL;
  machine->state.next = turns < MAX_TURNS ? next_deadline(machine) : monotonic + SECOND / 100000;
  if (machine->paused_until > monotonic) machine->state.next = machine->paused_until;
  if (machine->is_halted) machine->state.next = monotonic;
  machine->state.is_halted = machine->is_halted;
  machine->is_halted = false;
  if (are_runs_abandoned) machine->state.next = NEVER;
  return machine->state;
}

// MARK: Standard input and output

void vt_write(vt_program *program, const char *bytes, size_t count) {
  if (!program->first || !program->streams[0].inode) return;
  program->max_polls = MAX_POLLS;
  append(&program->streams[0].pending, bytes, count);
}

size_t vt_read(vt_program *program, int stream, const char **bytes) {
  buffer *pending = &program->streams[stream].pending;
  size_t count = pending->count;
  *bytes = pending->bytes;
  pending->count = 0;
  return count;
}

int64_t vt_write_no_sigpipe(int descriptor, const char *bytes, size_t count) {
  // Block SIGPIPE temporarily. It would kill this process, and ignoring it globally would also affect standard
  // output.
  sigset_t pipe, before;
  sigemptyset(&pipe);
  sigaddset(&pipe, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &pipe, &before);
  ssize_t written = write(descriptor, bytes, count);
  if (written < 0 && errno == EPIPE) {
    const struct timespec now = {0, 0};
    sigtimedwait(&pipe, NULL, &now);
    errno = EPIPE;
  }
  pthread_sigmask(SIG_SETMASK, &before, NULL);
  return written;
}

#endif
