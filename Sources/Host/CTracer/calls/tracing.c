// ptrace operations: resuming threads and injecting system calls into them.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../files/descriptors.h"
#include "../machine/watchdog.h"
#include "../processes/threads.h"
#include "dispatch.h"
#include "tracing.h"

/// The length of the `syscall` instruction in bytes.
#define CALL_LENGTH 2

void vt_fail(const char *step) {
  fprintf(
    stderr, "faultline: error: %s failed (%s). The problem is in Faultline or the host, not in your program.\n",
    step, strerror(errno));
  _exit(70);
}

void trace(int request, pid_t tid, uint64_t address, void *data) {
  if (ptrace(request, tid, address, data) && errno != ESRCH) vt_fail("ptrace");
}

int next_stop(pid_t tid) {
  int status;
  pid_t found;
  do {
    found = waitpid(tid, &status, __WALL);
  } while (found < 0 && errno == EINTR);
  return found < 0 ? -1 : status;
}

int resume(thread *self, int request, int signal) {
  begin_watch(self);
  trace(request, self->tid, 0, (void *)(long)signal);
  int status = next_stop(self->tid);
  watchdog_result found = end_watch(self);
  self->watchdog_result = MAX(self->watchdog_result, found);
  return status;
}

// MARK: System call injection

/// Runs a thread through `count` system call entry or exit stops. Returns false if the thread exits first.
static bool pass_call_stops(thread *self, int count) {
  while (count) {
    int status = resume(self, PTRACE_SYSCALL, 0);
    if (!WIFSTOPPED(status) || status >> 16 == PTRACE_EVENT_EXIT) {
      self->missed_stop = status ? status : -1;
      return false;
    }
    if (WSTOPSIG(status) == (SIGTRAP | 0x80)) count--;
  }
  return true;
}

int64_t perform_call(thread *self, long number, const uint64_t arguments[6]) {
  call *call = &self->call;
  if (self->missed_stop) return -EINTR;
  struct user_regs_struct registers = self->registers;
  registers.orig_rax = number;
  registers.rdi = arguments[0];
  registers.rsi = arguments[1];
  registers.rdx = arguments[2];
  registers.r10 = arguments[3];
  registers.r8 = arguments[4];
  registers.r9 = arguments[5];
  bool is_alive;
  if (!call->is_performed) {
    call->has_modified_registers = memcmp(&registers, &self->registers, sizeof registers);
    if (call->has_modified_registers) trace(PTRACE_SETREGS, self->tid, 0, &registers);
    is_alive = pass_call_stops(self, 1);
  } else {
    // The thread left the kernel and must reenter it. No signal may be delivered in between.
    uint64_t blocked, all = ~0ull;
    registers.rip -= CALL_LENGTH;
    registers.rax = number;
    registers.orig_rax = (uint64_t)-1;
    call->has_modified_registers = true;
    trace(PTRACE_SETREGS, self->tid, 0, &registers);
    trace(PTRACE_GETSIGMASK, self->tid, sizeof blocked, &blocked);
    trace(PTRACE_SETSIGMASK, self->tid, sizeof all, &all);
    is_alive = pass_call_stops(self, 2);
    if (is_alive) trace(PTRACE_SETSIGMASK, self->tid, sizeof blocked, &blocked);
  }
  call->is_performed = true;
  call->kernel_result =
    is_alive ? ptrace(PTRACE_PEEKUSER, self->tid, offsetof(struct user_regs_struct, rax), 0) : -EINTR;
  return call->kernel_result;
}

int64_t perform(thread *self) { return perform_call(self, self->call.number, self->call.arguments); }

int64_t perform_with(thread *self, int argument_index, uint64_t argument) {
  ASSERT((size_t)argument_index < COUNT(self->call.arguments));
  uint64_t arguments[6];
  memcpy(arguments, self->call.arguments, sizeof arguments);
  arguments[argument_index] = argument;
  return perform_call(self, self->call.number, arguments);
}

void rewind_call(thread *self) {
  struct user_regs_struct registers = self->registers;
  registers.rip -= CALL_LENGTH;
  registers.rax = registers.orig_rax;
  registers.orig_rax = (uint64_t)-1;
  trace(PTRACE_SETREGS, self->tid, 0, &registers);
  free(self->logged_call);
  self->logged_call = NULL;
}

// MARK: Thread state in the host's /proc

size_t read_proc_file(pid_t tid, const char *name, char *text, size_t capacity) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/%s", tid, name);
  SCOPED_DESCRIPTOR file = open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM)) vt_fail("opening a file in /proc");
  ssize_t count = file < 0 ? 0 : read(file, text, capacity - 1);
  text[MAX(count, 0)] = 0;
  return MAX(count, 0);
}

uint64_t find_field(const char *text, const char *name, int base) {
  const char *line = strstr(text, name);
  if (!line) return 0;
  const char *last = memrchr(line, '\t', strchrnul(line + 1, '\n') - line);
  return strtoull(last ? last : line + strlen(name), NULL, base);
}

uint64_t status_field(pid_t tid, const char *name, int base) {
  char text[4096];
  read_proc_file(tid, "status", text, sizeof text);
  return find_field(text, name, base);
}
#endif
