// Signals. The kernel keeps and delivers them, but a thread that the host has stopped does not notice them. The host
// therefore ends the wait of a thread for which a signal is pending.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <signal.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define BIT(signal) (1ull << ((signal) - 1))

// MARK: Sending

/// The thread with this number. On a machine that is not isolated, `fork` returns real numbers.
static thread *find_thread(const vt_machine *machine, pid_t number) {
  for (size_t place = 0; place < machine->thread_count; place++) {
    thread *thread = machine->threads[place];
    if (thread->shown_tid == number || (!machine->network && thread->tid == number)) return thread;
  }
  return NULL;
}

bool handle_kill(vt_machine *machine, thread *sender) {
  struct user_regs_struct call = sender->registers;
  bool names_both = call.orig_rax == SYS_tgkill || call.orig_rax == SYS_rt_tgsigqueueinfo;
  int signal = (int)(names_both ? call.rdx : call.rsi);
  pid_t number = (pid_t)(names_both ? call.rsi : call.rdi);
  const thread *target = find_thread(machine, number < 0 ? -number : number);
  if (target && !machine->network) number = number < 0 ? -target->tid : target->tid;
  pid_t group = number ? -number : (pid_t)status_field(sender->tid, "NSpgid:", 10);
  bool is_found = false;
  for (process *process = machine->processes; process; process = process->next) {
    bool is_meant = number > 0 ? target && process == target->process
      : number == -1 ? process != sender->process : (pid_t)status_field(process->pid, "NSpgid:", 10) == group;
    if (!is_meant) continue;
    is_found = process->has_signals = true;
    if (signal == SIGKILL) process->is_killed = true;
  }
  // No signal may reach the other processes of the real machine.
  if (!machine->network && (!is_found || (number == -1 && signal != SIGKILL))) return answer(sender, -ESRCH);
  if (signal == SIGKILL && is_found) {
    // The host kills the processes before any thread goes on, because the sender may be in one of them.
    answer(sender, 0);
    make_ready(machine, sender);
    return false;
  }
  if (machine->network) return true;
  call.rdi = (uint64_t)(names_both && target ? target->process->pid : number);
  if (names_both) call.rsi = (uint64_t)number;
  perform_instead(machine, sender, call);
  return true;
}

// MARK: Receiving

static uint64_t pending_signals(const thread *thread) {
  return status_field(thread->tid, "SigPnd:", 16) | status_field(thread->tid, "ShdPnd:", 16);
}

bool handle_signalfd(vt_machine *machine, thread *thread) {
  uint64_t signals = 0;
  read_memory(thread, thread->registers.rsi, &signals, sizeof signals);
  thread->process->read_signals |= signals;
  return true;
}

uint64_t signals_to_read(const thread *thread) {
  const process *process = thread->process;
  return process->read_signals && process->has_signals ? pending_signals(thread) & process->read_signals : 0;
}

/// Where the set of signals is that a thread blocks, or accepts, during its current call; 0 if the call has none.
static uint64_t mask_of_call(const thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  uint64_t pair[1];
  switch ((long)registers->orig_rax) {
  case SYS_rt_sigsuspend:
  case SYS_rt_sigtimedwait: return registers->rdi;
  case SYS_ppoll: return registers->r10;
  case SYS_epoll_pwait:
  case SYS_epoll_pwait2: return registers->r8;
  case SYS_pselect6: return registers->r9 && read_memory(thread, registers->r9, pair, sizeof pair) ? pair[0] : 0;
  default: return 0;
  }
}

/// The signals that end the thread's current call.
static uint64_t accepted_signals(const thread *thread) {
  uint64_t set, mask = mask_of_call(thread), awaited = 0;
  if (!mask || !read_memory(thread, mask, &set, sizeof set)) {
    set = status_field(thread->tid, "SigBlk:", 16);
  } else if (thread->registers.orig_rax == SYS_rt_sigtimedwait) {
    awaited = set;
    set = status_field(thread->tid, "SigBlk:", 16);
  }
  // The kernel keeps even ignored signals for a process that is traced.
  const uint64_t harmless = BIT(SIGCHLD) | BIT(SIGURG) | BIT(SIGWINCH) | BIT(SIGCONT);
  uint64_t ignored = status_field(thread->tid, "SigIgn:", 16) | (harmless & ~status_field(thread->tid, "SigCgt:", 16));
  return awaited | ~(set | ignored);
}

/// Tells a thread how much of its sleep is left.
static void write_remaining_time(const vt_machine *machine, const thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  uint64_t address = 0;
  if ((long)registers->orig_rax == SYS_nanosleep) address = registers->rsi;
  if ((long)registers->orig_rax == SYS_clock_nanosleep && !(registers->rsi & TIMER_ABSTIME)) address = registers->r10;
  int64_t rest = thread->due - machine->monotonic, parts[2] = {rest / SECOND, rest % SECOND};
  if (address) write_memory(thread, address, parts, sizeof parts);
}

/// Ends a call with EINTR, unless the program wants calls to be restarted after the signal. Only the kernel knows that.
static void interrupt_or_restart(vt_machine *machine, thread *thread) {
  const int64_t ERESTARTSYS = 512;
  struct user_regs_struct call = thread->registers;
  answer(thread, 0);
  perform(machine, thread);
  call.rax = (uint64_t)-ERESTARTSYS;
  ptrace(PTRACE_SETREGS, thread->tid, 0, &call);
}

static void interrupt(vt_machine *machine, thread *thread) {
  if (thread->progress) {
    answer(thread, (int64_t)thread->progress);
  } else if ((thread->waits == SOCKET || thread->waits == FUTEX) && thread->due == NEVER) {
    interrupt_or_restart(machine, thread);
  } else if (thread->waits == CHILD || thread->waits == FILES || mask_of_call(thread)) {
    // The kernel carries out the call, and ends it at once because of the signal.
    thread->repeats_call = false;
    report_time_left(machine, thread, thread->due);
  } else {
    write_remaining_time(machine, thread);
    answer(thread, -EINTR);
  }
  make_ready(machine, thread);
}

static bool deliver_signal_to(vt_machine *machine, process *process) {
  bool is_any_pending = false;
  for (size_t place = 0; place < machine->thread_count; place++) {
    thread *thread = machine->threads[place];
    uint64_t pending = thread->process == process ? pending_signals(thread) : 0;
    if (!pending) continue;
    is_any_pending = true;
    wait_kind kind = thread->waits;
    if (kind != FUTEX && kind != SLEEP && kind != FILES && kind != SOCKET && kind != CHILD) continue;
    if (pending & accepted_signals(thread)) {
      interrupt(machine, thread);
      return true;
    }
    if (kind == FILES && pending & process->read_signals & ~thread->polled_signals) {
      thread->repeats_call = true;
      make_ready(machine, thread);
      return true;
    }
  }
  process->has_signals = is_any_pending;
  return false;
}

bool deliver_signal(vt_machine *machine) {
  for (process *process = machine->processes; process; process = process->next) {
    if (process->has_signals && deliver_signal_to(machine, process)) return true;
  }
  return false;
}
#endif
