// System call dispatch: selects the calls to intercept, invokes their handlers, and returns the results.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../files/accesses.h"
#include "../files/poll.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../machine/triggers.h"
#include "../machine/usage.h"
#include "../machine/watchdog.h"
#include "../processes/threads.h"
#include "dispatch.h"
#include "handlers.h"
#include "log.h"
#include "tracing.h"
#include <asm/prctl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <linux/sockios.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>

// MARK: System call table

#define HARMLESS(name, signature) {#name, signature, HARMLESS, NULL, 0},
#define EMULATED(name, signature) {#name, signature, EMULATED, handle_##name, 0},
#define ISOLATED(name, signature) {#name, signature, EMULATED_IF_ISOLATED, handle_##name, 0},
#define CONTAINER(name, signature) {#name, signature, EMULATED_IN_CONTAINER, handle_##name, 0},
#define SHARED(name, signature) {#name, signature, EMULATED_IF_SHARED, handle_##name, 0},
#define REJECTED(name, error) {#name, "", REJECTED, NULL, error},
#define OPTIONAL(name, error) {#name, "", OPTIONAL, NULL, error},
#define NEXT(number) [number] =
static const call_entry calls[] = {
#include "table.h"
};

const call_entry *find_call(long number) {
  static const call_entry unknown = {NULL, "xxxxxx", OPTIONAL, NULL, ENOSYS};
  return (size_t)number < COUNT(calls) && calls[number].name ? &calls[number] : &unknown;
}

const char *vt_call_name(int number) { return find_call(number)->name; }

/// The system calls that are intercepted only for certain arguments. Such a call is intercepted if the given
/// argument, ANDed with `mask`, equals `value`.
static const struct {
  long call;
  int argument;
  uint32_t mask, value;
} conditions[] = {
  {SYS_mmap, 3, MAP_SHARED, MAP_SHARED},
  {SYS_mmap, 2, PROT_EXEC, PROT_EXEC},
  {SYS_mprotect, 2, PROT_EXEC, PROT_EXEC},
  {SYS_fcntl, 1, ~0u, F_SETLKW},
  {SYS_fcntl, 1, ~0u, F_OFD_SETLKW},
  {SYS_fcntl, 1, ~0u, F_SETOWN},
  {SYS_fcntl, 2, O_DIRECT, O_DIRECT},
  {SYS_flock, 1, LOCK_NB | LOCK_UN, 0},
  {SYS_ioctl, 1, ~0xFFu, SOCK_IOC_TYPE << 8},
  {SYS_ioctl, 1, ~0u, SIOCINQ},
  {SYS_ioctl, 1, ~0u, SIOCOUTQ},
  {SYS_prctl, 0, ~0u, PR_SET_TSC},
  {SYS_prctl, 0, ~0u, PR_SET_SECCOMP},
  {SYS_prctl, 0, ~0u, PR_SET_KEEPCAPS},
  {SYS_prctl, 0, ~0u, PR_CAPBSET_DROP},
  {SYS_prctl, 0, ~0u, PR_SET_SECUREBITS},
  {SYS_arch_prctl, 0, ~0u, ARCH_SET_CPUID},
};

static bool is_harmless(const call_entry *entry, bool is_isolated, bool is_container) {
  if (entry->kind == EMULATED_IN_CONTAINER) return !is_container;
  return entry->kind == HARMLESS || entry->kind == (is_isolated ? EMULATED_IF_SHARED : EMULATED_IF_ISOLATED);
}

static bool meets_conditions(const call *call) {
  bool has_conditions = false;
  for (size_t index = 0; index < COUNT(conditions); index++) {
    if (conditions[index].call != call->number) continue;
    if ((call->arguments[conditions[index].argument] & conditions[index].mask) == conditions[index].value)
      return true;
    has_conditions = true;
  }
  return !has_conditions;
}

// MARK: Seccomp filter

#define LOAD(member) (struct sock_filter) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, member))
#define RETURN(action) (struct sock_filter) BPF_STMT(BPF_RET | BPF_K, action)
/// A BPF jump that skips `if_true` instructions if the test succeeds, and `if_false` instructions otherwise.
#define SKIP(test, value, if_true, if_false) \
  (struct sock_filter) BPF_JUMP(BPF_JMP | test | BPF_K, value, if_true, if_false)

unsigned short make_filter(struct sock_filter *code, const vt_settings *settings) {
  unsigned short length = 0;
  // 32-bit system calls use different numbers. The tracer rejects them when it receives the resulting SIGSYS.
  code[length++] = LOAD(arch);
  code[length++] = SKIP(BPF_JEQ, AUDIT_ARCH_X86_64, 1, 0);
  code[length++] = RETURN(SECCOMP_RET_TRAP);
  code[length++] = LOAD(nr);
  for (unsigned number = 0; number < COUNT(calls) && !settings->logs_calls; number++) {
    if (settings->tracker.report && accesses_files(number)) continue;
    unsigned short test = length++;
    bool passes = is_harmless(find_call(number), settings->network, settings->is_container);
    for (size_t index = 0; index < COUNT(conditions) && !passes; index++) {
      if (conditions[index].call != number) continue;
      code[length] = LOAD(args);
      code[length++].k += 8 * conditions[index].argument;
      code[length++] = (struct sock_filter)BPF_STMT(BPF_ALU | BPF_AND | BPF_K, conditions[index].mask);
      code[length++] = SKIP(BPF_JEQ, conditions[index].value, 0, 1);
      code[length++] = RETURN(SECCOMP_RET_TRACE);
    }
    if (!passes && length == test + 1) {
      length = test;
      continue;
    }
    code[length++] = RETURN(SECCOMP_RET_ALLOW);
    code[test] = SKIP(BPF_JEQ, number, 0, length - test - 1);
  }
  code[length++] = RETURN(SECCOMP_RET_TRACE);
  return length;
}

// MARK: System call entry and exit

bool begin_call(thread *self) {
  const struct user_regs_struct *registers = &self->registers;
  trace(PTRACE_GETREGS, self->tid, 0, &self->registers);
  self->call = (call){
    .number = (int)registers->orig_rax,
    .arguments = {registers->rdi, registers->rsi, registers->rdx, registers->r10, registers->r8, registers->r9},
  };
  if (self->machine->logs_calls) log_call(self);
  report_accesses(self);
  if (is_harmless(find_call(self->call.number), self->machine->network, self->machine->is_container)) return false;
  if (!meets_conditions(&self->call)) return false;
  vt_program *program = self->process->program;
  usage_of_program(self->machine, program)->calls++;
  program->status.calls_since_rejection++;
  program->status.time_since_rejection = self->machine->monotonic - program->rejected_at;
  self->call.is_pending = true;
  self->silent_stops = self->computing_stops = 0;
  return true;
}

int64_t reject_call(thread *self, int error, const char *what) {
  vt_program *program = self->process->program;
  program->status.rejected_call = (int)self->call.number;
  program->status.calls_since_rejection = 0;
  program->rejected_at = self->machine->monotonic;
  record_approximation(self, "%s fails with %s.", what, strerrorname_np(error));
  return -error;
}

static int64_t reject_unsupported(thread *self, const call_entry *entry) {
  char what[64];
  if (entry->name) {
    snprintf(what, sizeof what, "The system call %s", entry->name);
  } else {
    snprintf(what, sizeof what, "The unknown system call %ld", self->call.number);
  }
  if (entry->kind != OPTIONAL) return reject_call(self, entry->error, what);
  record_approximation(self, "%s fails with %s.", what, strerrorname_np(entry->error));
  return -entry->error;
}

void finish_call(thread *self, int64_t result) {
  call *call = &self->call;
  call->is_pending = false;
  self->previous_call = call->number;
  free_poll_set(self);
  end_action(self);
  if (result == DONE) return;
  if (result == NATIVE) {
    if (call->is_performed) rewind_call(self);
    return;
  }
  log_result(self, result);
  // The kernel restarts a system call only on its exit path.
  if (result == -ERESTARTSYS && !call->is_performed) perform_as(self, -1, 0);
  if (call->is_performed && !call->has_modified_registers && result == call->kernel_result) return;
  struct user_regs_struct registers = self->registers;
  registers.rax = (uint64_t)result;
  // The kernel skips a call with this number.
  if (!call->is_performed) registers.orig_rax = (uint64_t)-1;
  trace(PTRACE_SETREGS, self->tid, 0, &registers);
}

int64_t finish_and_yield(thread *self, int64_t result) {
  finish_call(self, result);
  change_priority(self);
  make_ready(self);
  return WAITS;
}

bool handle_call(thread *self) {
  const call_entry *entry = find_call(self->call.number);
  bool has_waited = self->call.has_waited;
  int64_t result = entry->handle ? entry->handle(self) : reject_unsupported(self, entry);
  if (result == GONE) return false;
  // The thread exited during an injected system call, or is about to be killed.
  if (self->missed_stop || self->watchdog_result > COMPUTING) return true;
  if (result != WAITS) {
    finish_call(self, result);
  } else if (self->call.has_waited && !has_waited) {
    log_result(self, WAITS);
  }
  return result != WAITS;
}
#endif
