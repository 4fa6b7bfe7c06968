// Trigger points: before and after certain system calls, and at function entries. The observer can halt the machine
// at these points, so that the simulator can inject a fault between two calls.
//
// Function entries use breakpoints, which are invisible to programs: they take no virtual time and do not count as
// stops.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../files/disk.h"
#include "../processes/threads.h"
#include "../time/go.h"
#include "machine.h"
#include "scheduler.h"
#include "triggers.h"

void vt_observe(vt_machine *machine, vt_interest interest) { machine->interest = interest; }

static bool is_observed(const vt_machine *machine, vt_action action) {
  return machine->interest.actions >> action & 1;
}

static vt_trigger_point trigger_point_of(const thread *self, vt_action action, bool is_after) {
  const char *path = action <= VT_AT_READ ? self->trigger_paths.bytes : "";
  return (vt_trigger_point){
    action,
    is_after,
    path,
    *path ? strchr(path, 0) + 1 : "",
    .tid = self->tid,
    .instruction = self->registers.rip,
    .stack = self->registers.rsp,
    .frame = self->registers.rbp};
}

static bool halts_at(thread *self, vt_trigger_point trigger) {
  vt_machine *machine = self->machine;
  if (!is_observed(machine, trigger.action) || !machine->observer.halts_at(machine->observer.context, &trigger))
    return false;
  machine->is_halted = true;
  machine->halted = self;
  return true;
}

// MARK: System calls

static void keep_path(thread *self, const char *path) {
  size_t length = strlen(self->machine->directory);
  if (!path) path = "";
  bool is_inside =
    !strncmp(path, self->machine->directory, length - 1) && (!path[length - 1] || path[length - 1] == '/');
  if (is_inside) path = path[length - 1] ? path + length : ".";
  append(&self->trigger_paths, path, strlen(path) + 1);
}

int64_t begin_action(thread *self, vt_action action, const char *path, const char *other_path) {
  vt_machine *machine = self->machine;
  call *call = &self->call;
  if (!is_observed(machine, action)) return 0;
  self->trigger_paths.count = 0;
  keep_path(self, path);
  keep_path(self, other_path);
  vt_trigger_point trigger = trigger_point_of(self, action, false);
  call->has_trigger_point = true;
  call->action = action;
  if (!call->is_announced) {
    call->is_announced = true;
    // The thread stays ready, and its handler runs again.
    if (halts_at(self, trigger)) return WAITS;
  }
  int error = action <= VT_AT_READ ? machine->observer.fails_at(machine->observer.context, &trigger) : 0;
  return error == VT_SHORT ? action == VT_AT_WRITE : -error;
}

int64_t begin_file_action(thread *self, vt_action action, const open_file *file) {
  char path[PATH_MAX];
  if (!is_observed(self->machine, action) || !is_on_disk(self->machine, file)) return 0;
  return begin_action(self, action, path_of(file->copy, path), NULL);
}

void end_action(thread *self) {
  if (!self->call.has_trigger_point) return;
  self->call.has_trigger_point = false;
  halts_at(self, trigger_point_of(self, self->call.action, true));
}

void note_output(thread *self, const char *bytes, size_t count) {
  vt_trigger_point trigger = trigger_point_of(self, VT_AT_OUTPUT, true);
  trigger.bytes = bytes;
  trigger.count = count;
  halts_at(self, trigger);
}

// MARK: Functions

typedef struct {
  pointer address;
  /// The code byte that the breakpoint replaced.
  unsigned char original;
  /// A bit mask of the observed functions that start at this address.
  uint64_t functions;
} breakpoint;

static breakpoint *find_breakpoint(const process *process, pointer address) {
  for (size_t index = 0; index < ELEMENT_COUNT(breakpoint, process->breakpoints); index++) {
    if (ELEMENTS(breakpoint, process->breakpoints)[index].address == address)
      return &ELEMENTS(breakpoint, process->breakpoints)[index];
  }
  return NULL;
}

void write_code(const thread *self, pointer address, unsigned char byte) {
  if (!patch_memory(self, address, &byte, 1) && errno != ESRCH) vt_fail("setting a breakpoint");
}

void set_breakpoints(thread *self, int descriptor, pointer start, uint64_t offset, size_t size) {
  vt_machine *machine = self->machine;
  if (!machine->interest.functions) return;
  char path[32];
  vt_function found[256];
  snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
  size_t count = machine->observer.find_functions(machine->observer.context, path, found, COUNT(found));
  for (const vt_function *each = found; each < found + count; each++) {
    pointer address = size ? start + each->offset - offset : start + each->address;
    unsigned char byte;
    if ((size && each->offset - offset >= size) || !read_memory(self, address, &byte, 1)) continue;
    breakpoint *point =
      find_breakpoint(self->process, address) ?: extend(&self->process->breakpoints, sizeof *point);
    // Another library may have been at this address before.
    if (byte != TRAP) *point = (breakpoint){address, byte, 0};
    point->functions |= 1ull << each->function;
    write_code(self, address, TRAP);
  }
}

static bool is_chosen_goroutine(const thread *self) {
  // Go keeps the running goroutine in this register.
  return self->process->goroutine && self->process->goroutine == self->registers.r14;
}

bool reaches_breakpoint(thread *self) {
  if (!self->process->breakpoints.count) return false;
  trace(PTRACE_GETREGS, self->tid, 0, &self->registers);
  const breakpoint *point = find_breakpoint(self->process, self->registers.rip - 1);
  if (!point) return false;
  self->breakpoint = --self->registers.rip;
  trace(PTRACE_SETREGS, self->tid, 0, &self->registers);
  if (is_chosen_goroutine(self)) {
    // The held goroutine returns here each time the other goroutines have run. Time must advance in between.
    if (self->process->holds_goroutine) block(self, DELAY, self->machine->monotonic + MILLISECOND / 10);
    if (!self->process->holds_goroutine) self->process->goroutine = 0;
    return true;
  }
  vt_trigger_point trigger = trigger_point_of(self, VT_AT_FUNCTION, false);
  for (trigger.function = 0; trigger.function < 64; trigger.function++) {
    if (point->functions >> trigger.function & 1) halts_at(self, trigger);
  }
  return true;
}

void leave_breakpoint(thread *self) {
  const breakpoint *point = find_breakpoint(self->process, self->breakpoint);
  self->breakpoint = 0;
  write_code(self, point->address, point->original);
  // This stack guard value makes the function prologue yield to other goroutines (`stackPreempt` in the Go
  // runtime).
  if (is_chosen_goroutine(self)) write_memory(self, self->registers.r14 + 16, &(int64_t){-1314}, sizeof(int64_t));
  if (!(point->functions & self->machine->interest.functions) && !self->process->goroutine) return;
  // No other thread runs during the single step, so none can miss the breakpoint.
  int status = resume(self, PTRACE_SINGLESTEP, 0);
  if (status != W_STOPCODE(SIGTRAP)) self->missed_stop = status ? status : -1;
  if (WIFSTOPPED(status)) write_code(self, point->address, TRAP);
}

// MARK: Suspending threads

/// Whether the function begins by comparing the stack pointer with the guard of its goroutine: `cmp 16(%r14), %rsp`
/// or `%r12`.
static bool can_preempt(const thread *self) {
  unsigned char code[24];
  if (!self->breakpoint || !read_memory(self, self->breakpoint, code, sizeof code)) return false;
  code[0] = find_breakpoint(self->process, self->breakpoint)->original;
  return memmem(code, sizeof code, "\x3B\x66\x10", 3) && (code[0] == 0x49 || code[0] == 0x4C);
}

bool vt_hold(vt_machine *machine) {
  thread *held = machine->halted;
  if (!held) return false;
  alert_monitor(held);
  if (!can_preempt(held) || held->process->goroutine) return held->is_held = true;
  // With one CPU, suspending the thread would stop all goroutines.
  held->process->goroutine = held->registers.r14;
  return held->process->holds_goroutine = true;
}

void vt_release_held(vt_machine *machine) {
  for (size_t index = 0; index < machine->thread_count; index++) {
    machine->threads[index]->is_held = machine->threads[index]->process->holds_goroutine = false;
  }
}
#endif
