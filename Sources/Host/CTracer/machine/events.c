// Handles the ptrace events of a running thread: system calls, signals, and the creation and exit of threads and
// processes.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/dispatch.h"
#include "../calls/log.h"
#include "../calls/tracing.h"
#include "../processes/futex.h"
#include "../processes/signals.h"
#include "../processes/threads.h"
#include "../time/page.h"
#include "computing.h"
#include "coverage.h"
#include "inspection.h"
#include "instructions.h"
#include "machine.h"
#include "processor.h"
#include "scheduler.h"
#include "triggers.h"
#include "watchdog.h"
#include <linux/audit.h>
#include <sched.h>

/// The virtual CPU time charged for one system call, in nanoseconds.
#define CALL_TIME 1000
/// A thread is considered hung after this many ptrace stops without an emulated system call.
#define MAX_SILENT_STOPS 2000000
/// A program earns a stall in `STALL_COST` times its duration, and may be `MAX_STALL_DEBT` behind. Stalls therefore
/// take at most 350 ms of any second, which leaves ordinary timeouts alone.
#define STALL_COST 10
#define MAX_STALL_DEBT (2500 * MILLISECOND)

// MARK: Threads and processes

/// Handles PTRACE_EVENT_EXIT: the thread is exiting, or a signal is terminating its process.
static void handle_exit_event(thread *self) {
  vt_machine *machine = self->machine;
  process *process = self->process;
  unsigned long status = 0;
  log_result(self, GONE);
  collect_clock_reads(machine);
  trace(PTRACE_GETEVENTMSG, self->tid, 0, &status);
  if (WIFSIGNALED((int)status)) report_crash(self, WTERMSIG((int)status));
  // The tracer accesses a process's descriptors through its main thread, which must therefore exit last.
  bool stays = self->tid == process->pid && !WIFSIGNALED((int)status) && !is_only_thread(self);
  if (!stays) trace(PTRACE_CONT, self->tid, 0, 0);
  if (WIFSIGNALED((int)status)) return end_process(machine, process, 0, WTERMSIG((int)status));
  if (self->tid == process->pid) {
    process->exit_code = WEXITSTATUS((int)status);
    return stays ? block(self, LAST, NEVER) : end_process(machine, process, process->exit_code, 0);
  }
  reap(self->tid);
  pointer clear_child_tid = self->clear_child_tid;
  remove_thread(self);
  check_children(machine, process);
  wake_for_dead_owners(machine);
  if (clear_child_tid) wake_futex(machine, process, clear_child_tid, 1 << 30, ~0u, false);
  // The main thread may have exited earlier.
  const thread *first = find_thread(machine, process->virtual_pid);
  if (first && first->waits == LAST && is_only_thread(first)) end_process(machine, process, process->exit_code, 0);
}

/// Registers a newly created thread or process. Returns false if the creator must wait for it (`vfork`).
static bool handle_clone_event(thread *creator, int event) {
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
  new->excluded_cpus = creator->excluded_cpus;
  if (flags & CLONE_CHILD_CLEARTID) new->clear_child_tid = creator->call.clone_clear_tid;
  if (event != PTRACE_EVENT_VFORK) return true;
  creator->child = (pid_t)tid;
  block(creator, SPAWN, NEVER);
  return false;
}

// MARK: Preemption

static bool end_for_limit(thread *self, vt_condition condition) {
  end_program(self->machine, self->process->program, condition, (int)self->call.number);
  return false;
}

/// Randomly preempts a thread if random scheduling is enabled, and returns whether it did. One in eight system
/// calls yields, and some are delayed by 1 µs to 2 ms. Without preemption, threads would switch only when they
/// block, which exposes few races.
static bool preempt_randomly(thread *self) {
  vt_program *program = self->process->program;
  if (!program->shuffles_threads || self->machine->thread_count == 1) return false;
  uint64_t random = next_shuffle(program);
  bool yields = program->has_priorities || !(random >> 61);
  bool is_delayed = !(random << 3 >> (64 - program->delay_bits));
  if (is_delayed) change_priority(self);
  if (is_delayed) block(self, DELAY, self->machine->monotonic + (1000 << (random >> 32 & 0xFFFF) % 12));
  if (yields && !is_delayed) make_ready(self);
  return yields || is_delayed;
}

/// Randomly delays a thread that is about to run by 0.1 to 205 ms, and returns whether it did. The length of a run
/// is unknown, so the probability falls with each wait. Each kind of wait is counted separately, so that frequent
/// kinds do not crowd out rare ones.
static bool stall_randomly(thread *self) {
  vt_program *program = self->process->program;
  if (!program->has_stalls || self->loop_length) return false;
  // Tests depend most often on punctual timers.
  uint64_t odds = (++program->ended_waits[self->ended_wait] + 1ull) * (self->ended_wait == SLEEP ? 1 : 2);
  self->ended_wait = READY;
  if ((next_shuffle(program) >> 33) % odds) return false;
  int64_t now = self->machine->monotonic, duration = MILLISECOND / 10 << (next_shuffle(program) >> 33) % 12;
  int64_t earned_at = MAX(program->stalls_earned_at, now) + STALL_COST * duration;
  if (earned_at > now + MAX_STALL_DEBT) return false;
  program->stalls_earned_at = earned_at;
  // A CPU quota or a busy hypervisor stops all threads at once.
  if (next_shuffle(program) >> 63) self->machine->paused_until = now + duration;
  block(self, DELAY, now + duration);
  return true;
}

/// Throttles a thread that makes system calls without ever blocking, because it may be polling. The thread is
/// delayed by 1 ms every 1,000 calls. After 100,000 calls, the delay rises to 100 ms. Returns true if the thread is
/// now blocked.
static bool throttle_if_busy(thread *self) {
  uint64_t stops = ++self->busy_stops;
  charge_cpu_time(self, CALL_TIME);
  if (stops % 1000) return false;
  int64_t time = stops <= 100000 ? MILLISECOND : 100 * MILLISECOND;
  charge_cpu_time(self, time - 1000 * CALL_TIME);
  block(self, DELAY, self->machine->monotonic + time);
  self->busy_stops = stops;
  return true;
}

/// Counts a ptrace stop without advancing virtual time. Used for stops that occur only on some hosts or with
/// options such as logging, and so must not affect the run. Returns false if the program was killed because it
/// appeared to hang.
static bool count_silent_stop(thread *self) {
  return ++self->silent_stops < MAX_SILENT_STOPS || end_for_limit(self, VT_COMPUTE_TIMEOUT);
}

// MARK: Signals

/// Fails a 32-bit system call that the seccomp filter trapped. Returns false if the SIGSYS has another cause.
static bool reject_32_bit_call(thread *self) {
  siginfo_t signal = {0};
  struct user_regs_struct registers;
  trace(PTRACE_GETSIGINFO, self->tid, 0, &signal);
  if (signal.si_code <= 0 || signal.si_arch != AUDIT_ARCH_I386) return false;
  record_approximation(self, "32-bit system calls (int 0x80) fail with ENOSYS.");
  trace(PTRACE_GETREGS, self->tid, 0, &registers);
  registers.rax = (uint64_t)-ENOSYS;
  trace(PTRACE_SETREGS, self->tid, 0, &registers);
  return true;
}

/// Handles a signal delivery stop. Returns whether the thread should continue.
static bool handle_signal(thread *self, int signal) {
  bool reads_time = false;
  if (signal == SIGSTOP) {
    // Only the watchdog sends SIGSTOP. The `kill` handler emulates it without the kernel.
    bool is_computing = self->watchdog_result == COMPUTING;
    self->watchdog_result = NOTHING;
    return !is_computing || handle_computation(self);
  }
  if (signal == SIGTRAP && reaches_breakpoint(self)) return self->waits == READY;
  if (signal == SIGTRAP && reaches_probe(self)) return true;
  if (emulate_instruction(self, signal, &reads_time))
    return reads_time ? !throttle_if_busy(self) : count_silent_stop(self);
  if (signal == SIGSYS && reject_32_bit_call(self)) return !throttle_if_busy(self);
  if (signal == SIGCHLD) {
    siginfo_t information = {0};
    trace(PTRACE_GETSIGINFO, self->tid, 0, &information);
    hide_child_time(&information);
    trace(PTRACE_SETSIGINFO, self->tid, 0, &information);
  }
  bool would_stop = signal == SIGTSTP || signal == SIGTTIN || signal == SIGTTOU;
  if (would_stop && !(status_field(self->tid, "SigCgt:", 16) & SIGNAL_BIT(signal))) {
    record_approximation(self, "SIGTSTP, SIGTTIN and SIGTTOU do not stop a process.");
  } else {
    self->signal = signal;
  }
  return !throttle_if_busy(self);
}

// MARK: Stop dispatch

/// If the thread is about to open a file, makes `cpuid` trap and lets the thread repeat its call.
static bool ends_loader_start(thread *self) {
  trace(PTRACE_GETREGS, self->tid, 0, &self->registers);
  if (self->registers.orig_rax != SYS_openat && self->registers.orig_rax != SYS_open) return false;
  self->call = (call){0};
  trap_cpuid(self);
  if (!self->missed_stop) rewind_call(self);
  return true;
}

static bool handle_call_stop(thread *self) {
  if (self->watchdog_result == COMPUTING) {
    // The watchdog's signal is still pending and would interrupt the call, so deliver it first.
    self->watchdog_result = NOTHING;
    trace(PTRACE_GETREGS, self->tid, 0, &self->registers);
    rewind_call(self);
    return true;
  }
  if (self->process->is_loader_starting && ends_loader_start(self)) return true;
  if (!begin_call(self)) return count_silent_stop(self);
  bool should_continue = !throttle_if_busy(self) && !preempt_randomly(self) && handle_call(self);
  // The watchdog may have fired while the kernel was executing the call.
  if (should_continue && self->watchdog_result == COMPUTING) self->watchdog_result = NOTHING;
  // A woken thread with a higher priority runs before the waker's next instruction.
  if (should_continue && self->priority && self->call.number == SYS_futex) return !preempt_randomly(self);
  return should_continue;
}

/// Handles a ptrace stop with the given wait status. Returns whether the thread should continue.
static bool handle_stop(thread *self, int status) {
  if (self->watchdog_result == BLOCKED || self->watchdog_result == TOO_LARGE) {
    vt_condition condition = self->watchdog_result == BLOCKED ? VT_STUCK : VT_TOO_MUCH_MEMORY;
    // A thread in an exit stop does not react to SIGKILL.
    if (status >> 16 == PTRACE_EVENT_EXIT) trace(PTRACE_CONT, self->tid, 0, 0);
    return end_for_limit(self, condition);
  }
  if (!WIFSTOPPED(status)) return end_for_limit(self, VT_KILLED_OUTSIDE);
  switch (status >> 16) {
  case PTRACE_EVENT_SECCOMP: return handle_call_stop(self);
  case PTRACE_EVENT_CLONE:
  case PTRACE_EVENT_FORK:
  case PTRACE_EVENT_VFORK: return handle_clone_event(self, status >> 16);
  case PTRACE_EVENT_EXEC: prepare_image(self); return true;
  case PTRACE_EVENT_EXIT: handle_exit_event(self); return false;
  }
  if (WSTOPSIG(status) != (SIGTRAP | 0x80)) return handle_signal(self, WSTOPSIG(status));
  log_result(self, ptrace(PTRACE_PEEKUSER, self->tid, offsetof(struct user_regs_struct, rax), 0));
  return true;
}

void run_thread(thread *self) {
  if (stall_randomly(self)) return;
  if (self->calibration.is_paused) resume_round(self);
  if (self->loop_length && stays_in_loop(self)) return;
  if (self->call.is_pending && !handle_call(self)) return;
  vt_machine *machine = self->machine;
  while (!are_runs_abandoned && !machine->is_halted && machine->paused_until <= machine->monotonic) {
    if (self->breakpoint) leave_breakpoint(self);
    int status = self->missed_stop, signal = self->signal;
    self->missed_stop = self->signal = 0;
    if (!status && self->watchdog_result <= COMPUTING) {
      update_clock_page(self);
      share_processor(self);
      status = resume(self, self->logged_call ? PTRACE_SYSCALL : PTRACE_CONT, signal);
    }
    // The thread's activity may wake other threads, but must not end its own next wait.
    machine->changes++;
    if (!handle_stop(self, status)) return;
  }
}
#endif
