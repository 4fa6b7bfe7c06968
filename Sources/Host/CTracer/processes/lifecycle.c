// Process lifecycle system calls: fork, exec, exit and wait.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../files/disk.h"
#include "../machine/coverage.h"
#include "../machine/instructions.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../machine/usage.h"
#include "../time/go.h"
#include "../time/page.h"
#include "../time/timers.h"
#include "resources.h"
#include "threads.h"
#include "users.h"
#include <elf.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/prctl.h>

// MARK: New threads

static int64_t start_thread(thread *self, uint64_t flags, pointer clear_child_tid) {
  vt_machine *machine = self->machine;
  // A child that is not traced would run on real time, and outlive the run.
  if (flags & CLONE_UNTRACED) return reject_call(self, ENOSYS, "clone with CLONE_UNTRACED");
  const uint64_t namespaces =
    CLONE_NEWUSER | CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWUTS | CLONE_NEWIPC;
  if (flags & namespaces) return reject_call(self, EPERM, "clone into new namespaces");
  for (int pass = 0; machine->thread_count + ELEMENT_COUNT(zombie, machine->zombies) >= machine->max_threads;
       pass++) {
    if (pass) {
      end_program(machine, self->process->program, VT_TOO_MANY_THREADS, 0);
      return GONE;
    }
    prune_zombies(machine);
  }
  self->call.clone_flags = flags;
  self->call.clone_clear_tid = clear_child_tid;
  return NATIVE;
}

HANDLER(fork) { return start_thread(self, 0, 0); }
HANDLER(vfork) { return start_thread(self, CLONE_VM | CLONE_VFORK, 0); }
HANDLER(clone, unsigned flags, pointer stack, pointer parent_tid, pointer child_tid) {
  return start_thread(self, flags, child_tid);
}

HANDLER(clone3, pointer arguments, size_t size) {
  struct {
    uint64_t flags, pidfd, child_tid;
  } first;
  if (size < sizeof first) return -EINVAL;
  return read_memory(self, arguments, &first, sizeof first) ? start_thread(self, first.flags, first.child_tid)
                                                            : -EFAULT;
}

// MARK: New programs

/// Processes the auxiliary vector of a new program: patches the executable and replaces the AT_RANDOM bytes.
/// Returns the vDSO address.
static pointer read_auxiliary_vector(thread *self) {
  pointer address = self->registers.rsp, vdso = 0;
  uint64_t word = 0, entry[2];
  read_memory(self, address, &word, sizeof word);
  address += 8 * (word + 2);
  do {
    if (!read_memory(self, address, &word, sizeof word)) return 0;
    address += 8;
  } while (word);
  for (; read_memory(self, address, entry, sizeof entry) && entry[0] != AT_NULL; address += sizeof entry) {
    if (entry[0] == AT_SYSINFO_EHDR) vdso = entry[1];
    if (entry[0] == AT_ENTRY) patch_executable(self, entry[1]);
    if (entry[0] != AT_RANDOM) continue;
    uint64_t random[2] = {next_random(self->process->program), next_random(self->process->program)};
    write_memory(self, entry[1], random, sizeof random);
  }
  return vdso;
}

void prepare_image(thread *self) {
  vt_machine *machine = self->machine;
  process *process = self->process;
  // The thread stops once more when `execve` returns.
  int status = resume(self, PTRACE_SYSCALL, 0);
  if (status != W_STOPCODE(SIGTRAP | 0x80)) {
    self->missed_stop = status ? status : -1;
    return;
  }
  log_result(self, 0);
  trace(PTRACE_GETREGS, self->tid, 0, &self->registers);
  note_started_files(self);
  usage_of_program(machine, process->program)->starts++;
  self->credentials.keeps_privileges = false;
  process->breakpoints.count = process->goroutine = 0;
  process->probes = (probe_tables){0};
  process->is_loader_starting = false;
  reset_monitor(process);
  pointer vdso = read_auxiliary_vector(self);

  // The program has no `syscall` instruction at a known address, so insert one temporarily.
  struct user_regs_struct start = self->registers;
  long code = ptrace(PTRACE_PEEKTEXT, self->tid, start.rip, 0);
  trace(PTRACE_POKETEXT, self->tid, start.rip, (void *)((code & ~0xFFFFL) | 0x050F));
  self->registers.rip += 2;
  self->call = (call){.number = SYS_execve, .is_performed = true};
  if (!process->is_loader_starting) trap_cpuid(self);
  install_clock_page(self, vdso);
  trace(PTRACE_POKETEXT, self->tid, start.rip, (void *)code);
  trace(PTRACE_SETREGS, self->tid, 0, &start);

  machine->clock_owner = NULL;
  remove_timers(machine, process, true);
  remove_aio_contexts(machine, process);
  for (size_t index = 0; index < machine->thread_count; index++) {
    thread *each = machine->threads[index];
    if (each->waits == SPAWN && each->child == self->tid) make_ready(each);
  }
}

static int64_t load_program(thread *self) {
  vt_machine *machine = self->machine;
  collect_clock_reads(machine);
  if (is_only_thread(self)) return NATIVE;
  // The kernel terminates the other threads first, and waits until the tracer reaps each one.
  trace(PTRACE_SYSCALL, self->tid, 0, 0);
  for (size_t index = 0;; index++) {
    if (index >= machine->thread_count) index = 0;
    thread *other = machine->threads[index];
    int status;
    if (other->process != self->process) continue;
    if (other->waits == LAST) {
      make_ready(other);
      trace(PTRACE_CONT, other->tid, 0, 0);
    }
    if (waitpid(other->tid, &status, __WALL | WNOHANG) != other->tid) continue;
    if (status >> 16 == PTRACE_EVENT_EXEC) {
      // The thread now has the ID of the main thread.
      if (other != self) remove_thread(other);
      self->tid = self->process->pid;
      self->virtual_tid = self->process->virtual_pid;
      prepare_image(self);
      return DONE;
    }
    if (other == self) {
      // The call failed.
      self->missed_stop = status;
      self->call.is_pending = false;
      return DONE;
    }
    if (WIFSTOPPED(status)) {
      trace(PTRACE_CONT, other->tid, 0, 0);
    } else {
      remove_thread(other);
    }
  }
}

HANDLER(execve) { return load_program(self); }
HANDLER(execveat) { return load_program(self); }

// MARK: Exit and wait

HANDLER(exit_group, int code) {
  log_result(self, GONE);
  collect_clock_reads(machine);
  trace(PTRACE_CONT, self->tid, 0, 0);
  end_process(machine, self->process, code & 0xFF, 0);
  return GONE;
}

/// Reports an exited child's resource usage to its parent. Unless `keeps_zombie` is set, removes the zombie and
/// accounts its CPU time to the parent.
static int64_t report_child(thread *self, pid_t child, bool keeps_zombie, pointer usage) {
  buffer *zombies = &self->machine->zombies;
  int64_t time = 0;
  for (size_t index = 0; index < ELEMENT_COUNT(zombie, *zombies); index++) {
    const zombie *each = &ELEMENTS(zombie, *zombies)[index];
    if ((self->machine->network ? each->virtual_pid : each->pid) != child) continue;
    time = each->cpu_time;
    if (!keeps_zombie) remove_bytes(zombies, index * sizeof *each, sizeof *each);
    break;
  }
  if (!keeps_zombie) self->process->children_time += time;
  struct rusage used = usage_of(time);
  return usage ? copy_out(self, usage, &used, sizeof used) : 0;
}

HANDLER(wait4, pid_t pid, pointer status, int options, pointer usage) {
  if (self->call.is_interrupted) return -ERESTARTSYS;
  int64_t child = perform_with(self, 2, (unsigned)options | WNOHANG);
  if (child > 0) return report_child(self, (pid_t)child, false, usage) ?: child;
  return child || options & WNOHANG ? child : wait_for(self, CHILD, NEVER, 0, -ERESTARTSYS);
}

HANDLER(waitid, int kind, pid_t id, pointer information, int options, pointer usage) {
  if (self->call.is_interrupted) return -ERESTARTSYS;
  siginfo_t child = {0};
  pointer destination = information ? information : ARGUMENT_AREA;
  int64_t result = perform_as(self, SYS_waitid, kind, id, destination, (unsigned)options | WNOHANG);
  if (result || !read_memory(self, destination, &child, offsetof(siginfo_t, si_status))) return result;
  if (child.si_pid) return report_child(self, child.si_pid, options & WNOWAIT, usage);
  return options & WNOHANG ? 0 : wait_for(self, CHILD, NEVER, 0, -ERESTARTSYS);
}

// MARK: Identity

HANDLER(getpid) { return self->process->virtual_pid; }
HANDLER(gettid) { return self->virtual_tid; }
HANDLER(getppid) { return self->process->parent ? self->process->parent->virtual_pid : 1; }

HANDLER(pidfd_open, pid_t pid) {
  const thread *target = find_thread(machine, pid);
  return pid <= 0 ? -EINVAL : target ? perform_with(self, 0, target->tid) : -ESRCH;
}

HANDLER(sched_yield) { return throttle_polling(self, 5) ? WAITS : finish_and_yield(self, 0); }

// MARK: Settings that would bypass the tracer

/// Reports success for a program's seccomp filter without installing it. An installed filter would also apply to
/// the system calls that the tracer injects.
static int64_t ignore_filter(thread *self, pointer filter) {
  if (!read_memory(self, filter, &(struct sock_fprog){0}, sizeof(struct sock_fprog))) return -EFAULT;
  record_approximation(self, "The seccomp filter of a program has no effect.");
  return 0;
}

HANDLER(prctl, int option, unsigned long mode, pointer filter) {
  if (option == PR_SET_TSC) return reject_call(self, EINVAL, "prctl with PR_SET_TSC");
  if (option != PR_SET_SECCOMP) return change_capabilities(self, option, mode);
  return mode == SECCOMP_MODE_FILTER ? ignore_filter(self, filter) : -EINVAL;
}

HANDLER(seccomp, unsigned operation, unsigned flags, pointer filter) {
  if (operation != SECCOMP_SET_MODE_FILTER) return NATIVE;
  if (flags & SECCOMP_FILTER_FLAG_NEW_LISTENER) return reject_call(self, EINVAL, "seccomp with a listener");
  // Linux 6.1 has six flags.
  return flags >> 6 ? -EINVAL : ignore_filter(self, filter);
}

HANDLER(arch_prctl) { return reject_call(self, ENODEV, "arch_prctl with ARCH_SET_CPUID"); }

HANDLER(personality, unsigned persona) {
  const unsigned query = ~0u, fixed_addresses = 0x0040000;
  return perform_with(self, 0, persona == query ? query : persona | fixed_addresses) & ~(int64_t)fixed_addresses;
}
#endif
