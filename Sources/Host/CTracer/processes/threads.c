// The tracer's records of threads and processes, from creation to exit.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/tracing.h"
#include "../files/disk.h"
#include "../files/poll.h"
#include "../machine/init.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../machine/usage.h"
#include "../time/clocks.h"
#include "../time/go.h"
#include "../time/timers.h"
#include "futex.h"
#include "resources.h"
#include "signals.h"
#include "threads.h"

process *add_process(vt_machine *machine, vt_program *program, pid_t pid, const process *creator) {
  process *new = allocate(sizeof *new);
  *new = (process){
    .program = program,
    .pid = pid,
    .pidfd = (int)syscall(SYS_pidfd_open, pid, 0),
    .started = uptime(machine),
    .read_signals = creator ? creator->read_signals : 0,
    .nice = creator ? creator->nice : 0,
    .next = machine->processes,
  };
  if (new->pidfd < 0) vt_fail("pidfd_open");
  memcpy(new->limits, creator ? creator->limits : initial_limits, sizeof new->limits);
  if (creator) append(&new->breakpoints, creator->breakpoints.bytes, creator->breakpoints.count);
  if (creator) new->probes = creator->probes;
  return machine->processes = new;
}

static process *find_process(const vt_machine *machine, pid_t pid) {
  process *found = machine->processes;
  while (found && found->pid != pid) found = found->next;
  return found;
}

void prune_zombies(vt_machine *machine) {
  for (size_t index = ELEMENT_COUNT(zombie, machine->zombies); index-- > 0;) {
    // The host PID may have been reused by now.
    const zombie *each = &ELEMENTS(zombie, machine->zombies)[index];
    bool still_exists = !kill(each->pid, 0)
      && (!machine->network || (pid_t)status_field(each->pid, "NSpid:", 10) == each->virtual_pid);
    if (!still_exists) remove_bytes(&machine->zombies, index * sizeof(zombie), sizeof(zombie));
  }
}

void check_children(vt_machine *machine, const process *parent) {
  for (process *child = machine->processes; child; child = child->next) {
    if (child->parent != parent) continue;
    child->has_signals = true;
    if (status_field(child->pid, "ShdPnd:", 16) & SIGNAL_BIT(SIGKILL)) child->is_killed = true;
  }
}

static void remove_process(vt_machine *machine, process *old) {
  process **link = &machine->processes;
  while (*link != old) link = &(*link)->next;
  *link = old->next;
  if (machine->clock_owner == old) machine->clock_owner = NULL;
  check_children(machine, old);
  for (process *other = machine->processes; other; other = other->next) {
    // The kernel reparented the orphan to a subreaper or to the init process.
    if (other->parent == old) other->parent = find_process(machine, (pid_t)status_field(other->pid, "PPid:", 10));
  }
  remove_timers(machine, old, false);
  remove_aio_contexts(machine, old);
  close(old->pidfd);
  free(old->breakpoints.bytes);
  free(old);
  machine->changes++;
}

thread *add_thread(vt_machine *machine, pid_t tid, process *process) {
  thread *new = allocate(sizeof *new);
  machine->last_virtual_tid =
    machine->network ? (pid_t)status_field(tid, "NSpid:", 10) : machine->last_virtual_tid + 1;
  *new = (thread){.machine = machine, .process = process, .tid = tid, .virtual_tid = machine->last_virtual_tid};
  change_priority(new);
  make_ready(new);
  if (process->pid == tid) process->virtual_pid = new->virtual_tid;
  append(&machine->thread_storage, &new, sizeof new);
  machine->threads = ELEMENTS(thread *, machine->thread_storage);
  machine->thread_count++;
  return new;
}

void remove_thread(thread *old) {
  vt_machine *machine = old->machine;
  free_poll_set(old);
  cancel_syncs(machine, old);
  remove_timers_on(machine, &old->cpu_time);
  size_t index = 0;
  while (machine->threads[index] != old) index++;
  remove_bytes(&machine->thread_storage, index * sizeof old, sizeof old);
  machine->thread_count--;
  if (old->process->monitor == old) reset_monitor(old->process);
  if (machine->halted == old) machine->halted = NULL;
  free(old->trigger_paths.bytes);
  free(old->logged_call);
  free(old);
}

thread *find_thread(const vt_machine *machine, pid_t number) {
  for (size_t index = 0; index < machine->thread_count; index++) {
    thread *each = machine->threads[index];
    // On a non-isolated machine, `fork` returns host PIDs.
    if (each->virtual_tid == number || (!machine->network && each->tid == number)) return each;
  }
  return NULL;
}

bool is_only_thread(const thread *self) {
  for (size_t index = 0; index < self->machine->thread_count; index++) {
    const thread *other = self->machine->threads[index];
    if (other != self && other->process == self->process) return false;
  }
  return true;
}

void charge_cpu_time(thread *self, int64_t time) {
  self->cpu_time += time;
  self->process->cpu_time += time;
  self->machine->cpu_time += time;
}

// MARK: Process exit

/// Records that a signal terminated the process, which must not have been reaped yet.
static void note_death(const process *process, int signal) {
  vt_death death = {.signal = signal, .is_main = process == process->program->first};
  read_proc_file(process->pid, "comm", death.name, sizeof death.name);
  *strchrnul(death.name, '\n') = 0;
  append(&process->program->deaths, &death, sizeof death);
}

bool vt_next_death(vt_program *program, vt_death *death) {
  if (!program->deaths.count) return false;
  memcpy(death, program->deaths.bytes, sizeof *death);
  remove_bytes(&program->deaths, 0, sizeof *death);
  return true;
}

void reap(pid_t tid) {
  for (int status = next_stop(tid); WIFSTOPPED(status); status = next_stop(tid)) trace(PTRACE_CONT, tid, 0, 0);
}

/// Reaps all threads of a process. The main thread comes last, because the kernel reports it only after all others.
static void reap_threads(vt_machine *machine, process *process) {
  charge_ended_process(machine, process);
  for (int last = 0; last < 2; last++) {
    for (size_t index = machine->thread_count; index-- > 0;) {
      thread *each = machine->threads[index];
      if (each->process != process || (each->tid == process->pid) != last) continue;
      if (each->waits == LAST || each->missed_stop) trace(PTRACE_CONT, each->tid, 0, 0);
      reap(each->tid);
      remove_thread(each);
    }
  }
}

/// Wakes the parent's threads that wait for a child to exit.
static void notify_parent(vt_machine *machine, process *parent, pid_t child) {
  parent->has_signals = true;
  for (size_t index = 0; index < machine->thread_count; index++) {
    thread *each = machine->threads[index];
    if (each->process == parent && (each->waits == CHILD || (each->waits == SPAWN && each->child == child)))
      make_ready(each);
  }
}

void end_process(vt_machine *machine, process *ended, int exit_code, int signal) {
  // The tracer sees every SIGKILL that is sent from within the machine.
  if (signal == SIGKILL && !ended->is_killed) return end_program(machine, ended->program, VT_KILLED_OUTSIDE, 0);
  if (signal) note_death(ended, signal);
  if (ended == ended->program->first) {
    return end_program(machine, ended->program, signal ? VT_KILLED : VT_EXITED, signal ? signal : exit_code);
  }
  reap_threads(machine, ended);
  zombie rest = {ended->pid, ended->virtual_pid, ended->cpu_time + ended->children_time};
  append(&machine->zombies, &rest, sizeof rest);
  // Any ancestor may be a subreaper, which now adopts the process's zombie children.
  for (process *parent = ended->parent; parent; parent = parent->parent) notify_parent(machine, parent, ended->pid);
  bool leaves_orphans = !ended->parent || machine->zombies.count > sizeof rest;
  remove_process(machine, ended);
  wake_for_dead_owners(machine);
  if (!leaves_orphans) return;
  reap_orphans(machine);
  if (ELEMENT_COUNT(zombie, machine->zombies) < 16) prune_zombies(machine);
}

void end_program(vt_machine *machine, vt_program *program, vt_condition condition, int number) {
  if (!program->first) return;
  for (process *process = machine->processes, *next; process; process = next) {
    next = process->next;
    if (process->program != program) continue;
    kill(process->pid, SIGKILL);
    reap_threads(machine, process);
    remove_process(machine, process);
  }
  reap_orphans(machine);
  prune_zombies(machine);
  program->first = NULL;
  program->status.condition = condition;
  program->status.number = number;
}
#endif
