// Signals. The kernel queues and delivers them, but not to a thread in a ptrace stop. The tracer therefore wakes a
// blocked thread that has a pending signal.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../machine/init.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../time/clocks.h"
#include "signals.h"
#include "threads.h"

// MARK: Sending

/// Sends a signal to the thread with ID `number`, or to the processes that `number` selects in kill(2).
///
/// `index` is the position of `number` among the system call's arguments, or -1 if it is not an argument. If
/// `index` is 1, argument 0 is the PID of the target thread's process.
static int64_t send_signal(thread *self, pid_t number, int signal, int index) {
  vt_machine *machine = self->machine;
  if (signal < 0 || signal > 64) return -EINVAL;
  const thread *target = number == INT_MIN ? NULL : find_thread(machine, abs(number));
  if (target && !machine->network) number = number < 0 ? -target->tid : target->tid;
  int64_t group = number ? -(int64_t)number : (int64_t)status_field(self->tid, "NSpgid:", 10);
  bool is_found = false;
  for (process *each = machine->processes; each; each = each->next) {
    bool is_target = number > 0 ? target && each == target->process
      : number == -1            ? each != self->process
                                : (int64_t)status_field(each->pid, "NSpgid:", 10) == group;
    if (!is_target) continue;
    is_found = each->has_signals = true;
    each->has_new_signal |= signal && self->call.number != SYS_tgkill;
    if (signal == SIGKILL) each->is_killed = true;
    if (signal == SIGSTOP || signal == SIGCONT) each->is_stopped = signal == SIGSTOP;
  }
  if (signal == SIGSTOP) record_approximation(self, "SIGSTOP stops a process, but its parent is not notified.");
  // The tracer kills or stops the processes before any thread continues, because the sender may belong to one of
  // them.
  if (is_found && (signal == SIGKILL || signal == SIGSTOP)) return finish_and_yield(self, 0);
  // Yield to the main thread, or the sender would handle its own signal when the call returns.
  bool yields = machine->network && self->process->has_new_signal && self->tid != self->process->pid;
  if (yields) return finish_and_yield(self, perform(self));
  if (machine->network || index < 0) return NATIVE;
  // Signals must not reach other processes on the host.
  if (!is_found || number == -1) return -ESRCH;
  uint64_t arguments[6];
  memcpy(arguments, self->call.arguments, sizeof arguments);
  arguments[index] = number;
  if (index) arguments[0] = target->process->pid;
  return perform_call(self, self->call.number, arguments);
}

HANDLER(kill, pid_t pid, int signal) { return send_signal(self, pid, signal, 0); }
HANDLER(tkill, pid_t tid, int signal) { return tid <= 0 ? -EINVAL : send_signal(self, tid, signal, 0); }
HANDLER(tgkill, pid_t pid, pid_t tid, int signal) {
  return pid <= 0 || tid <= 0 ? -EINVAL : send_signal(self, tid, signal, 1);
}
HANDLER(rt_sigqueueinfo, pid_t pid, int signal) { return pid <= 0 ? -ESRCH : send_signal(self, pid, signal, 0); }
HANDLER(rt_tgsigqueueinfo, pid_t pid, pid_t tid, int signal) {
  return pid <= 0 || tid <= 0 ? -EINVAL : send_signal(self, tid, signal, 1);
}

HANDLER(pidfd_send_signal, int descriptor, int signal) {
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error) return file.error;
  char name[32], text[512];
  snprintf(name, sizeof name, "fdinfo/%d", file.copy);
  read_proc_file(getpid(), name, text, sizeof text);
  if (!strstr(text, "\nPid:")) return -EBADF;
  pid_t pid = (pid_t)find_field(text, "\nPid:", 10);
  for (const process *each = machine->processes; each; each = each->next) {
    if (each->pid == pid) return send_signal(self, each->virtual_pid, signal, -1);
  }
  return machine->network ? NATIVE : -ESRCH;
}

/// Returns the server process that should receive a signal. Skips wrapper shells, whose death would kill the server
/// immediately.
static process *server_of(const vt_machine *machine, process *first, int signal, char name[17]) {
  read_proc_file(first->pid, "comm", name, 17);
  bool is_shell = !strcmp(name, "sh\n") || !strcmp(name, "dash\n") || !strcmp(name, "bash\n");
  // Shells catch SIGINT only to re-raise it.
  bool is_caught = signal != SIGINT && status_field(first->pid, "SigCgt:", 16) & SIGNAL_BIT(signal);
  if (!is_shell || is_caught || signal == SIGKILL) return first;
  // Assume that the server is the first command of a pipeline and starts before any auxiliary process.
  process *oldest = NULL;
  for (process *each = machine->processes; each; each = each->next) {
    if (each->parent == first && (!oldest || each->virtual_pid < oldest->virtual_pid)) oldest = each;
  }
  return oldest ? server_of(machine, oldest, signal, name) : first;
}

void vt_signal(vt_machine *machine, vt_program *program, int signal, char *name) {
  name[0] = 0;
  if (!program->first || !machine->network) return;
  process *receiver = server_of(machine, program->first, signal, name);
  receiver->has_signals = receiver->has_new_signal = true;
  if (signal == SIGKILL) receiver->is_killed = true;
  if (signal == SIGSTOP || signal == SIGCONT) receiver->is_stopped = signal == SIGSTOP;
  if (signal != SIGKILL && signal != SIGSTOP) signal_from_init(machine, receiver, signal);
  machine->changes++;
}

// MARK: Receiving

static uint64_t pending_in(const char *status) {
  // Ignore SIGSTOP, which comes from the watchdog.
  return (find_field(status, "SigPnd:", 16) | find_field(status, "ShdPnd:", 16)) & ~SIGNAL_BIT(SIGSTOP);
}

static uint64_t pending_signals(const thread *self) {
  char status[4096];
  read_proc_file(self->tid, "status", status, sizeof status);
  return pending_in(status);
}

static int64_t note_read_signals(thread *self, pointer set) {
  uint64_t signals = 0;
  read_memory(self, set, &signals, sizeof signals);
  self->process->read_signals |= signals;
  return NATIVE;
}

HANDLER(signalfd, int descriptor, pointer set) { return note_read_signals(self, set); }
HANDLER(signalfd4, int descriptor, pointer set) { return note_read_signals(self, set); }

uint64_t signals_to_read(const thread *self) {
  const process *process = self->process;
  return process->read_signals && process->has_signals ? pending_signals(self) & process->read_signals : 0;
}

/// Returns the set of signals that interrupt the thread's current call.
static uint64_t accepted_signals(const thread *self, const char *status) {
  uint64_t blocked = find_field(status, "SigBlk:", 16), awaited = 0;
  if (self->call.is_pending && self->call.blocked_signals) {
    read_memory(self, self->call.blocked_signals, &blocked, sizeof blocked);
  }
  if (self->call.is_pending && self->call.awaited_signals) {
    read_memory(self, self->call.awaited_signals, &awaited, sizeof awaited);
  }
  // The kernel queues even ignored signals for a traced process.
  const uint64_t harmless = SIGNAL_BIT(SIGCHLD) | SIGNAL_BIT(SIGURG) | SIGNAL_BIT(SIGWINCH) | SIGNAL_BIT(SIGCONT);
  uint64_t ignored = find_field(status, "SigIgn:", 16) | (harmless & ~find_field(status, "SigCgt:", 16));
  return awaited | ~(blocked | ignored);
}

bool has_interrupting_signal(const thread *self) {
  char status[4096];
  read_proc_file(self->tid, "status", status, sizeof status);
  return pending_in(status) & accepted_signals(self, status);
}

static bool deliver_signal_to(vt_machine *machine, process *process) {
  bool is_any_pending = false;
  for (size_t index = 0; index < machine->thread_count; index++) {
    thread *each = machine->threads[index];
    if (each->process != process) continue;
    char status[4096];
    read_proc_file(each->tid, "status", status, sizeof status);
    uint64_t pending = pending_in(status);
    if (!pending) continue;
    is_any_pending = true;
    if (each->waits == READY || each->waits >= SPAWN) continue;
    each->call.is_interrupted = pending & accepted_signals(each, status);
    if (
      each->call.is_interrupted
      || (each->waits == FILES && pending & process->read_signals & ~each->polled_signals)) {
      make_ready(each);
      return true;
    }
  }
  process->has_signals = is_any_pending;
  return false;
}

thread *prefer_main_thread(thread *next) {
  if (!next->process->has_new_signal) return next;
  next->process->has_new_signal = false;
  thread *first = find_thread(next->machine, next->process->virtual_pid);
  if (!first || first == next || first->is_held || first->waits >= SPAWN || !has_interrupting_signal(first))
    return next;
  if (first->waits != READY) {
    first->call.is_interrupted = true;
    make_ready(first);
  }
  return first;
}

void hide_child_time(siginfo_t *signal) {
  if (signal->si_signo == SIGCHLD && signal->si_code > 0) signal->si_utime = signal->si_stime = 0;
}

bool deliver_signal(vt_machine *machine) {
  if (machine->has_hidden_signals && machine->searched_changes != machine->changes) {
    machine->searched_changes = machine->changes;
    for (process *each = machine->processes; each; each = each->next) each->has_signals = true;
  }
  for (process *each = machine->processes; each; each = each->next) {
    if (each->has_signals && !each->is_stopped && deliver_signal_to(machine, each)) return true;
  }
  return false;
}

/// Blocks the thread until a signal is pending, then passes the call to the kernel, where it returns immediately.
static int64_t wait_for_signal(thread *self, int64_t due) {
  // The kernel itself may have sent a signal, such as SIGPIPE.
  self->process->has_signals = true;
  return has_interrupting_signal(self) ? NATIVE : wait_for(self, SLEEP, due, -EAGAIN, NATIVE);
}

static int64_t check_set(const thread *self, pointer set, size_t size) {
  uint64_t signals;
  return size != sizeof signals ? -EINVAL : read_memory(self, set, &signals, size) ? 0 : -EFAULT;
}

HANDLER(pause) { return wait_for_signal(self, NEVER); }

HANDLER(rt_sigsuspend, pointer blocked, size_t size) {
  self->call.blocked_signals = blocked;
  return check_set(self, blocked, size) ?: wait_for_signal(self, NEVER);
}

HANDLER(rt_sigtimedwait, pointer awaited, pointer information, pointer timeout, size_t size) {
  int64_t duration = check_set(self, awaited, size) ?: read_timespec(self, timeout);
  self->call.awaited_signals = awaited;
  int64_t result = duration < 0 ? duration : wait_for_signal(self, deadline(self, duration));
  if (result != NATIVE || !information) return result;
  result = perform(self);
  siginfo_t signal;
  if (result != SIGCHLD || !read_memory(self, information, &signal, sizeof signal)) return result;
  hide_child_time(&signal);
  return copy_out(self, information, &signal, sizeof signal) ?: result;
}
#endif
