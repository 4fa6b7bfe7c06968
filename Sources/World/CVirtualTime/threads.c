// Threads and processes: their start and end, and how a system call ends.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/// Reads the beginning of `/proc/TID/NAME`, and appends a zero byte. Returns the number of bytes that were read.
static size_t read_proc_file(pid_t tid, const char *name, char *text, size_t room) {
  char path[48];
  snprintf(path, sizeof path, "/proc/%d/%s", tid, name);
  int file = open(path, O_RDONLY | O_CLOEXEC);
  ssize_t count = file < 0 ? 0 : read(file, text, room - 1);
  if (file >= 0) close(file);
  if (count < 0) count = 0;
  text[count] = 0;
  return (size_t)count;
}

uint64_t status_field(pid_t tid, const char *name, int base) {
  char text[4096];
  read_proc_file(tid, "status", text, sizeof text);
  char *line = strstr(text, name);
  if (!line) return 0;
  *strchrnul(line, '\n') = 0;
  const char *last = strrchr(line, '\t');
  return last ? strtoull(last, NULL, base) : 0;
}

process *add_process(vt_machine *machine, vt_program *program, pid_t pid, process *parent) {
  process *new = calloc(1, sizeof *new);
  new->program = program;
  new->read_signals = parent ? parent->read_signals : 0;
  new->pid = pid;
  new->parent = parent;
  new->pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
  new->wall_offset = (int64_t)(next_random(program) % 1000000);
  new->alarm = NEVER;
  new->next = machine->processes;
  machine->processes = new;
  return new;
}

static process *find_process(const vt_machine *machine, pid_t pid) {
  process *found = machine->processes;
  while (found && found->pid != pid) found = found->next;
  return found;
}

static void remove_process(vt_machine *machine, process *old) {
  for (process **link = &machine->processes; *link; link = &(*link)->next) {
    if (*link != old) continue;
    *link = old->next;
    break;
  }
  for (process *other = machine->processes; other; other = other->next) {
    if (other->parent != old) continue;
    // The kernel has given the orphan to a subreaper, or to the init process.
    other->parent = find_process(machine, (pid_t)status_field(other->pid, "PPid:", 10));
    // A child can ask the kernel for a signal at the end of its parent.
    other->has_signals = true;
    if (status_field(other->pid, "ShdPnd:", 16) >> (SIGKILL - 1) & 1) other->is_killed = true;
  }
  remove_timers(old);
  if (old->pidfd >= 0) close(old->pidfd);
  free(old);
}

thread *add_thread(vt_machine *machine, pid_t tid, process *process) {
  if (machine->thread_count == machine->thread_capacity) {
    machine->thread_capacity = machine->thread_capacity ? 2 * machine->thread_capacity : 16;
    machine->threads = realloc(machine->threads, machine->thread_capacity * sizeof *machine->threads);
  }
  thread *new = calloc(1, sizeof *new);
  new->tid = tid;
  new->process = process;
  new->due = NEVER;
  new->order = ++machine->turns;
  new->shown_tid = machine->network ? (pid_t)status_field(tid, "NSpid:", 10) : ++machine->last_shown_tid;
  if (process->pid == tid) process->shown_pid = new->shown_tid;
  machine->threads[machine->thread_count++] = new;
  return new;
}

void remove_thread(vt_machine *machine, thread *old) {
  forget_files(old);
  for (size_t place = 0; place < machine->thread_count; place++) {
    if (machine->threads[place] != old) continue;
    size_t behind = --machine->thread_count - place;
    memmove(machine->threads + place, machine->threads + place + 1, behind * sizeof *machine->threads);
    break;
  }
  free(old);
}

// MARK: What the caller is told

static void note_path(buffer *paths, const char *folder, const char *name) {
  size_t size = strlen(folder) + strlen(name) + 1;
  snprintf(extend(paths, size), size, "%s%s", folder, name);
}

void note_started_files(vt_machine *machine, const process *process) {
  char link[48], executable[PATH_MAX] = "", folder[PATH_MAX] = "", words[4096];
  snprintf(link, sizeof link, "/proc/%d/exe", process->pid);
  if (readlink(link, executable, sizeof executable - 1) > 0) note_path(&machine->started_files, "", executable);
  snprintf(link, sizeof link, "/proc/%d/cwd", process->pid);
  if (readlink(link, folder, sizeof folder - 2) > 0) strcat(folder, "/");
  size_t count = read_proc_file(process->pid, "cmdline", words, sizeof words);
  // An interpreter has its script among the arguments.
  for (size_t start = strlen(words) + 1; start < count; start += strlen(words + start) + 1) {
    note_path(&machine->started_files, words[start] == '/' ? "" : folder, words + start);
  }
}

size_t vt_take_started_files(vt_machine *machine, const char **paths) {
  size_t count = machine->started_files.count;
  *paths = machine->started_files.bytes;
  machine->started_files.count = 0;
  return count;
}

void note_refusal(const vt_machine *machine, const thread *thread) {
  vt_status *status = &thread->process->program->status;
  status->refused_call = (int)thread->registers.orig_rax;
  status->calls_since_refusal = 0;
  thread->process->program->refused_at = machine->monotonic;
}

/// The process must not have been reaped yet.
static void note_death(const process *process, int signal) {
  vt_death death = {.signal = signal, .is_first = process == process->program->first};
  read_proc_file(process->pid, "comm", death.name, sizeof death.name);
  *strchrnul(death.name, '\n') = 0;
  memcpy(extend(&process->program->deaths, sizeof death), &death, sizeof death);
}

bool vt_next_death(vt_program *program, vt_death *death) {
  buffer *deaths = &program->deaths;
  if (!deaths->count) return false;
  memcpy(death, deaths->bytes, sizeof *death);
  deaths->count -= sizeof *death;
  memmove(deaths->bytes, deaths->bytes + sizeof *death, deaths->count);
  return true;
}

// MARK: Waiting

void make_ready(vt_machine *machine, thread *thread) {
  forget_files(thread);
  thread->waits = READY;
  thread->due = NEVER;
  thread->order = ++machine->turns;
}

void block(vt_machine *machine, thread *thread, wait_kind kind, int64_t due) {
  thread->waits = kind;
  thread->due = due;
  thread->order = ++machine->turns;
  thread->busy_calls = 0;
  machine->looks = 0;
}

bool looks_too_often(vt_machine *machine, thread *thread, int weight) {
  if (thread->has_napped) {
    thread->has_napped = false;
    return false;
  }
  machine->looks += weight;
  if (machine->looks <= thread->process->program->most_looks) return false;
  // The program is likely to go on like this until it gets other input.
  thread->process->program->most_looks = 100;
  block(machine, thread, NAP, machine->monotonic + SECOND / 1000);
  return true;
}

// MARK: The end of a system call

bool answer(thread *thread, int64_t result) {
  thread->registers.rax = (uint64_t)result;
  thread->registers.orig_rax = (uint64_t)-1;
  thread->progress = 0;
  thread->socket_due = 0;
  thread->repeats_call = false;
  ptrace(PTRACE_SETREGS, thread->tid, 0, &thread->registers);
  return true;
}

int64_t perform(vt_machine *machine, thread *thread) {
  ptrace(PTRACE_SYSCALL, thread->tid, 0, 0);
  wait_for(machine, thread);
  ptrace(PTRACE_GETREGS, thread->tid, 0, &thread->registers);
  return (int64_t)thread->registers.rax;
}

int64_t perform_instead(vt_machine *machine, thread *thread, struct user_regs_struct call) {
  struct user_regs_struct own = thread->registers;
  ptrace(PTRACE_SETREGS, thread->tid, 0, &call);
  own.rax = (uint64_t)perform(machine, thread);
  thread->registers = own;
  ptrace(PTRACE_SETREGS, thread->tid, 0, &own);
  return (int64_t)own.rax;
}

void rewind_call(thread *thread) {
  // The length of the instruction `syscall`.
  thread->registers.rip -= 2;
  thread->registers.rax = thread->registers.orig_rax;
  ptrace(PTRACE_SETREGS, thread->tid, 0, &thread->registers);
}

// MARK: The end of a process

void reap(pid_t tid) {
  for (int status = next_stop(tid); WIFSTOPPED(status); status = next_stop(tid)) ptrace(PTRACE_CONT, tid, 0, 0);
}

/// The kernel reports the first thread of a process last, once all others have been waited for.
static void reap_threads(vt_machine *machine, process *process) {
  for (int last = 0; last < 2; last++) {
    for (size_t place = machine->thread_count; place-- > 0;) {
      thread *thread = machine->threads[place];
      if (thread->process != process || (thread->tid == process->pid) != last) continue;
      if (thread->waits == LAST) ptrace(PTRACE_CONT, thread->tid, 0, 0);
      reap(thread->tid);
      remove_thread(machine, thread);
    }
  }
}

/// Tells the parent that its child has ended.
static void tell_parent(vt_machine *machine, process *parent, pid_t child) {
  parent->has_signals = true;
  for (size_t place = 0; place < machine->thread_count; place++) {
    thread *thread = machine->threads[place];
    if (thread->process != parent) continue;
    if (thread->waits == CHILD || (thread->waits == SPAWN && thread->child == child)) make_ready(machine, thread);
  }
}

void end_process(vt_machine *machine, process *ended, int exit_code, int signal) {
  if (signal) note_death(ended, signal);
  if (ended == ended->program->first) {
    return end_program(machine, ended->program, signal ? VT_KILLED : VT_EXITED, signal ? signal : exit_code);
  }
  reap_threads(machine, ended);
  // Any ancestor may be a subreaper, which now adopts the children that have ended before.
  for (process *parent = ended->parent; parent; parent = parent->parent) tell_parent(machine, parent, ended->pid);
  remove_process(machine, ended);
  wake_for_dead_owners(machine);
}

void end_program(vt_machine *machine, vt_program *program, vt_condition condition, int number) {
  for (process *process = machine->processes, *next; process; process = next) {
    next = process->next;
    if (process->program != program) continue;
    kill(process->pid, SIGKILL);
    reap_threads(machine, process);
    remove_process(machine, process);
  }
  program->first = NULL;
  program->status.condition = condition;
  program->status.number = number;
}
#endif
