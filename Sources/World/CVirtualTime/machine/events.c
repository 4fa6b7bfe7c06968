// What happens while a thread runs: system calls, signals, and the start and end of threads and processes.

#include "../host.h"
#if IS_SUPPORTED
#include <linux/audit.h>
#include <sched.h>

/// The processor time of one system call.
#define CALL_TIME 1000
/// The stops without a system call after which a thread counts as hanging.
#define MOST_SILENT_STOPS 2000000

// MARK: Threads and processes

/// A thread is about to end, or a signal is about to end its whole process.
static void handle_exit_event(thread *self) {
  vt_machine *machine = self->machine;
  process *process = self->process;
  unsigned long status = 0;
  log_result(self, GONE);
  collect_clock_reads(machine);
  trace(PTRACE_GETEVENTMSG, self->tid, 0, &status);
  if (WIFSIGNALED((int)status)) report_crash(self, WTERMSIG((int)status));
  // The host reaches the descriptors of a process through its first thread, which therefore has to end last.
  bool stays = self->tid == process->pid && !WIFSIGNALED((int)status) && !is_alone(self);
  if (!stays) trace(PTRACE_CONT, self->tid, 0, 0);
  if (WIFSIGNALED((int)status)) return end_process(machine, process, 0, WTERMSIG((int)status));
  if (self->tid == process->pid) {
    process->exit_code = WEXITSTATUS((int)status);
    return stays ? block(self, LAST, NEVER) : end_process(machine, process, process->exit_code, 0);
  }
  reap(self->tid);
  pointer cleared = self->cleared;
  remove_thread(self);
  check_children(machine, process);
  wake_for_dead_owners(machine);
  if (cleared) wake_futex(machine, process, cleared, 1 << 30, ~0u, false);
  // The first thread may have ended before.
  const thread *first = find_thread(machine, process->shown_pid);
  if (first && first->waits == LAST && is_alone(first)) end_process(machine, process, process->exit_code, 0);
}

/// A thread has started another one, or a process. Returns false if it has to wait for that process.
static bool handle_birth(thread *creator, int event) {
  unsigned long tid = 0;
  uint64_t flags = creator->call.clone_flags;
  trace(PTRACE_GETEVENTMSG, creator->tid, 0, &tid);
  next_stop((pid_t)tid);
  process *process = creator->process;
  if (!(flags & CLONE_THREAD)) {
    process = add_process(creator->machine, process->program, (pid_t)tid, process);
    process->parent = flags & CLONE_PARENT ? creator->process->parent : creator->process;
  }
  thread *new = add_thread(creator->machine, (pid_t)tid, process);
  new->credentials = creator->credentials;
  if (flags & CLONE_CHILD_CLEARTID) new->cleared = creator->call.clone_cleared;
  if (event != PTRACE_EVENT_VFORK) return true;
  creator->child = (pid_t)tid;
  block(creator, SPAWN, NEVER);
  return false;
}

// MARK: Threads that do not wait

static bool end_for_limit(thread *self, vt_condition condition) {
  end_program(self->machine, self->process->program, condition, (int)self->call.number);
  return false;
}

/// With random threads, one call in eight lets another thread run first, and some calls take between 1 µs and 2 ms. Otherwise
/// threads would only take turns when they wait, requests would hardly ever overlap, and few races would show.
static bool gives_way(thread *self) {
  vt_program *program = self->process->program;
  if (!program->shuffles_threads || self->machine->thread_count == 1) return false;
  uint64_t random = program->shuffle = program->shuffle * 6364136223846793005 + 1442695040888963407;
  bool yields = !(random >> 61), is_delayed = !(random << 3 >> (64 - program->delay_bits));
  if (is_delayed) block(self, NAP, self->machine->monotonic + (1000 << (random >> 32 & 0xFFFF) % 12));
  if (yields && !is_delayed) make_ready(self);
  return yields || is_delayed;
}

/// A thread that makes calls without ever waiting may be polling, and has to see time pass: a millisecond for every thousand
/// calls, and a hundred once it has gone on for long. Returns true if it waits now.
static bool is_too_busy(thread *self) {
  uint64_t stops = ++self->busy_stops;
  use_processor(self, CALL_TIME);
  if (stops % 1000) return false;
  int64_t time = stops <= 100000 ? MILLISECOND : 100 * MILLISECOND;
  use_processor(self, time - 1000 * CALL_TIME);
  block(self, NAP, self->machine->monotonic + time);
  self->busy_stops = stops;
  return true;
}

/// Counts a stop that does not happen on all real machines or with all options, and therefore must not let time pass.
static bool goes_on_silently(thread *self) {
  return ++self->silent_stops < MOST_SILENT_STOPS || end_for_limit(self, VT_COMPUTED);
}

// MARK: Signals

/// Whether the signal comes from the filter, which has stopped a call of 32-bit code. The call then fails.
static bool refuses_old_call(thread *self) {
  siginfo_t signal = {0};
  struct user_regs_struct registers;
  trace(PTRACE_GETSIGINFO, self->tid, 0, &signal);
  if (signal.si_code <= 0 || signal.si_arch != AUDIT_ARCH_I386) return false;
  note_approximation(self, "The system calls of 32-bit code (int 0x80) fail with ENOSYS.");
  trace(PTRACE_GETREGS, self->tid, 0, &registers);
  registers.rax = (uint64_t)-ENOSYS;
  trace(PTRACE_SETREGS, self->tid, 0, &registers);
  return true;
}

/// Returns whether the thread goes on.
static bool handle_signal(thread *self, int signal) {
  bool reads_time = false;
  if (signal == SIGSTOP) {
    // Only the watchdog sends it: `kill` stops a process without the kernel.
    bool is_computing = self->finding == COMPUTING;
    self->finding = NOTHING;
    return !is_computing || handle_computation(self);
  }
  if (signal == SIGTRAP && reaches_breakpoint(self)) return self->waits == READY;
  if (signal == SIGTRAP && reaches_probe(self)) return true;
  if (emulate_instruction(self, signal, &reads_time)) return reads_time ? !is_too_busy(self) : goes_on_silently(self);
  if (signal == SIGSYS && refuses_old_call(self)) return !is_too_busy(self);
  if (signal == SIGCHLD) {
    siginfo_t information = {0};
    trace(PTRACE_GETSIGINFO, self->tid, 0, &information);
    hide_child_time(&information);
    trace(PTRACE_SETSIGINFO, self->tid, 0, &information);
  }
  bool would_stop = signal == SIGTSTP || signal == SIGTTIN || signal == SIGTTOU;
  if (would_stop && !(status_field(self->tid, "SigCgt:", 16) & SIGNAL_BIT(signal))) {
    note_approximation(self, "SIGTSTP, SIGTTIN and SIGTTOU do not stop a process.");
  } else {
    self->signal = signal;
  }
  return !is_too_busy(self);
}

// MARK: All stops

static bool handle_call_stop(thread *self) {
  if (self->finding == COMPUTING) {
    // The watchdog's signal came too late, and would interrupt the call. The thread takes it first.
    self->finding = NOTHING;
    trace(PTRACE_GETREGS, self->tid, 0, &self->registers);
    rewind_call(self);
    return true;
  }
  if (!begin_call(self)) return goes_on_silently(self);
  bool goes_on = !is_too_busy(self) && !gives_way(self) && handle_call(self);
  // The watchdog may have found the kernel computing for the call.
  if (goes_on && self->finding == COMPUTING) self->finding = NOTHING;
  return goes_on;
}

/// Returns whether the thread goes on.
static bool handle_stop(thread *self, int status) {
  if (self->finding == BLOCKED || self->finding == TOO_LARGE) {
    vt_condition condition = self->finding == BLOCKED ? VT_STUCK : VT_TOO_MUCH_MEMORY;
    // A thread that has stopped at its end does not notice SIGKILL.
    if (status >> 16 == PTRACE_EVENT_EXIT) trace(PTRACE_CONT, self->tid, 0, 0);
    return end_for_limit(self, condition);
  }
  if (!WIFSTOPPED(status)) return end_for_limit(self, VT_KILLED_OUTSIDE);
  switch (status >> 16) {
  case PTRACE_EVENT_SECCOMP: return handle_call_stop(self);
  case PTRACE_EVENT_CLONE:
  case PTRACE_EVENT_FORK:
  case PTRACE_EVENT_VFORK: return handle_birth(self, status >> 16);
  case PTRACE_EVENT_EXEC: prepare_image(self); return true;
  case PTRACE_EVENT_EXIT: handle_exit_event(self); return false;
  }
  if (WSTOPSIG(status) != (SIGTRAP | 0x80)) return handle_signal(self, WSTOPSIG(status));
  log_result(self, ptrace(PTRACE_PEEKUSER, self->tid, offsetof(struct user_regs_struct, rax), 0));
  return true;
}

void run_thread(thread *self) {
  if (self->calibration.is_paused) resume_round(self);
  if (self->loop_length && stays_in_loop(self)) return;
  if (self->call.is_pending && !handle_call(self)) return;
  vt_machine *machine = self->machine;
  while (!are_runs_abandoned && !machine->is_halted) {
    if (self->breakpoint) leave_breakpoint(self);
    int status = self->missed_stop, signal = self->signal;
    self->missed_stop = self->signal = 0;
    if (!status && self->finding <= COMPUTING) {
      show_clock(self);
      share_processor(self);
      status = resume(self, self->logged_call ? PTRACE_SYSCALL : PTRACE_CONT, signal);
    }
    // Whatever the thread has done may end the wait of another, but not its own next one.
    machine->changes++;
    if (!handle_stop(self, status)) return;
  }
}
#endif
