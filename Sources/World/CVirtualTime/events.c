// What happens while a thread runs: system calls, signals, and the start and end of threads and processes.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>

int next_stop(pid_t tid) {
  int status;
  pid_t found;
  do { found = waitpid(tid, &status, __WALL); } while (found < 0 && errno == EINTR);
  return found < 0 ? -1 : status;
}

int wait_for(vt_machine *machine, const thread *thread) {
  begin_watch(machine, thread);
  int status = next_stop(thread->tid);
  end_watch(machine);
  return status;
}

/// Whether a thread is the only one of its process.
static bool is_alone(const vt_machine *machine, const thread *thread) {
  for (size_t place = 0; place < machine->thread_count; place++) {
    const struct process *other = machine->threads[place]->process;
    if (machine->threads[place] != thread && other == thread->process) return false;
  }
  return true;
}

/// A thread is about to end, or a signal is about to end its whole process.
static void handle_exit_event(vt_machine *machine, thread *thread) {
  unsigned long status = 0;
  process *process = thread->process;
  ptrace(PTRACE_GETEVENTMSG, thread->tid, 0, &status);
  // The host reaches the descriptors of a process through its first thread, which therefore has to end last.
  bool stays = thread->tid == process->pid && !WIFSIGNALED((int)status) && !is_alone(machine, thread);
  if (!stays) ptrace(PTRACE_CONT, thread->tid, 0, 0);
  if (WIFSIGNALED((int)status)) return end_process(machine, process, 0, WTERMSIG((int)status));
  if (thread->tid == process->pid) {
    process->exit_code = WEXITSTATUS((int)status);
    if (!stays) return end_process(machine, process, process->exit_code, 0);
    block(machine, thread, LAST, NEVER);
    return;
  }
  while (wait_for(machine, thread) >= 0) {}
  uint64_t cleared = thread->cleared;
  remove_thread(machine, thread);
  wake_for_dead_owners(machine);
  if (cleared) wake(machine, process, cleared, 1 << 30, ~0u, false);
  // The first thread may have ended before.
  for (size_t place = 0; place < machine->thread_count; place++) {
    const struct thread *first = machine->threads[place];
    if (first->process != process || first->waits != LAST || !is_alone(machine, first)) continue;
    return end_process(machine, process, process->exit_code, 0);
  }
}

/// A thread has started another one, or a process. Returns false if it has to wait for that process.
static bool handle_birth(vt_machine *machine, thread *creator, int event) {
  unsigned long tid = 0;
  ptrace(PTRACE_GETEVENTMSG, creator->tid, 0, &tid);
  ptrace(PTRACE_GETREGS, creator->tid, 0, &creator->registers);
  next_stop((pid_t)tid);
  const struct user_regs_struct *registers = &creator->registers;
  uint64_t flags = 0, cleared = 0;
  if ((long)registers->orig_rax == SYS_clone) {
    flags = registers->rdi;
    cleared = registers->r10;
  } else if ((long)registers->orig_rax == SYS_clone3) {
    // The first and the third word of `clone_args`.
    uint64_t arguments[3] = {0};
    read_memory(creator, registers->rdi, arguments, sizeof arguments);
    flags = arguments[0];
    cleared = arguments[2];
  }
  process *process = creator->process;
  if (!(flags & CLONE_THREAD)) process = add_process(machine, process->program, (pid_t)tid, creator->process);
  thread *new = add_thread(machine, (pid_t)tid, process);
  if (flags & CLONE_CHILD_CLEARTID) new->cleared = cleared;
  if (event != PTRACE_EVENT_VFORK) return true;
  creator->child = (pid_t)tid;
  block(machine, creator, SPAWN, NEVER);
  return false;
}

static void handle_new_image(vt_machine *machine, thread *thread) {
  prepare_image(machine, thread);
  for (size_t place = 0; place < machine->thread_count; place++) {
    struct process *parent = thread->process->parent;
    if (machine->threads[place]->process != parent || machine->threads[place]->waits != SPAWN) continue;
    if (machine->threads[place]->child == thread->tid) make_ready(machine, machine->threads[place]);
  }
  show_clock(machine, thread);
}

bool handle_exec(vt_machine *machine, thread *thread) {
  if (is_alone(machine, thread)) return true;
  // The kernel ends the other threads first, and waits until the host has taken notice of each.
  ptrace(PTRACE_SYSCALL, thread->tid, 0, 0);
  for (size_t place = 0;; place++) {
    if (place >= machine->thread_count) place = 0;
    struct thread *other = machine->threads[place];
    int status;
    if (other->process != thread->process || waitpid(other->tid, &status, __WALL | WNOHANG) != other->tid) continue;
    bool has_loaded = status >> 16 == PTRACE_EVENT_EXEC;
    if (other == thread && !WIFSTOPPED(status)) continue;
    if (other == thread && !has_loaded && status >> 16) {
      ptrace(PTRACE_SYSCALL, thread->tid, 0, 0);
    } else if (other == thread || has_loaded) {
      // The thread now has the number of the process's first one.
      if (other != thread) {
        remove_thread(machine, other);
        thread->tid = thread->process->pid;
      }
      if (has_loaded) handle_new_image(machine, thread);
      return true;
    } else if (WIFSTOPPED(status)) {
      ptrace(PTRACE_CONT, other->tid, 0, 0);
    } else {
      remove_thread(machine, other);
    }
  }
}

/// The watchdog has stopped a thread. Returns whether the thread goes on.
static bool handle_watchdog(vt_machine *machine, thread *thread) {
  ptrace(PTRACE_GETREGS, thread->tid, 0, &thread->registers);
  if (was_waiting(machine)) {
    end_program(machine, thread->process->program, VT_STUCK, (int)thread->registers.orig_rax);
    return false;
  }
  if (++thread->computed >= machine->patience) {
    end_program(machine, thread->process->program, VT_COMPUTED, 0);
    return false;
  }
  if (is_alone(machine, thread)) return true;
  // It may wait for another thread in a loop. The others run first, and until then no seed decides how far it came.
  machine->state.doubt = VT_INTERRUPTED;
  int64_t due = machine->monotonic + SECOND / 1000, next = NEVER;
  for (size_t place = 0; place < machine->thread_count; place++) {
    if (machine->threads[place]->due < next) next = machine->threads[place]->due;
  }
  block(machine, thread, COMPUTATION, next != NEVER && next > due ? next + 1 : due);
  return false;
}

/// With random threads, one call in eight lets another thread run first. Otherwise threads would only take turns when they
/// wait, and few races would show.
static bool gives_way(vt_machine *machine, thread *thread) {
  vt_program *program = thread->process->program;
  if (!program->shuffles_threads || machine->thread_count == 1) return false;
  program->shuffle = program->shuffle * 6364136223846793005 + 1442695040888963407;
  if (program->shuffle >> 61) return false;
  make_ready(machine, thread);
  thread->repeats_call = true;
  return true;
}

/// A thread that makes calls without ever waiting may be polling, and has to see time pass: a millisecond for every thousand
/// calls, and a hundred once it has gone on for long. Returns true if it waits now.
static bool is_too_busy(vt_machine *machine, thread *thread) {
  uint64_t calls = ++thread->busy_calls;
  if (calls % 1000) return false;
  block(machine, thread, NAP, machine->monotonic + (calls <= 100000 ? SECOND / 1000 : SECOND / 10));
  thread->busy_calls = calls;
  return true;
}

void run_thread(vt_machine *machine, thread *thread) {
  int signal = 0;
  show_clock(machine, thread);
  if (thread->repeats_call && !handle_call(machine, thread)) return;
  thread->has_napped = false;
  while (!are_runs_abandoned) {
    share_processor(thread);
    ptrace(PTRACE_CONT, thread->tid, 0, signal);
    signal = 0;
    int status = wait_for(machine, thread);
    if (status < 0 || WIFEXITED(status) || WIFSIGNALED(status)) {
      // Something else has killed the process, such as the kernel when memory is short.
      return end_process(machine, thread->process, 0, status >= 0 && WIFSIGNALED(status) ? WTERMSIG(status) : SIGKILL);
    }
    int event = status >> 16;
    switch (event) {
    case PTRACE_EVENT_SECCOMP:
      ptrace(PTRACE_GETREGS, thread->tid, 0, &thread->registers);
      if (is_too_busy(machine, thread) || gives_way(machine, thread) || !handle_call(machine, thread)) return;
      continue;
    case PTRACE_EVENT_CLONE:
    case PTRACE_EVENT_FORK:
    case PTRACE_EVENT_VFORK:
      if (!handle_birth(machine, thread, event)) return;
      continue;
    case PTRACE_EVENT_EXEC: handle_new_image(machine, thread); continue;
    case PTRACE_EVENT_EXIT: return handle_exit_event(machine, thread);
    }
    signal = WSTOPSIG(status);
    if (signal == SIGSEGV && emulate_instruction(machine, thread)) signal = 0;
    if (signal == SIGSTOP && has_stopped_thread(machine) && !handle_watchdog(machine, thread)) return;
    // These signals are dropped, because nothing would continue a stopped program.
    if (signal == SIGSTOP || signal == SIGTSTP || signal == SIGTTIN || signal == SIGTTOU) signal = 0;
  }
}
#endif
