// Function coverage: reports to the observer which functions of an executable run.
//
// Each selected function gets a probe, a breakpoint that is removed on the first call. Like trigger breakpoints,
// probes take no virtual time.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../processes/threads.h"
#include "coverage.h"
#include "machine.h"
#include "triggers.h"

void set_probes(thread *self, int descriptor, pointer base) {
  vt_machine *machine = self->machine;
  process *process = self->process;
  if (!machine->interest.coverage || !process->program->is_covered) return;
  char path[32];
  const vt_probe *probes;
  snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
  size_t count = machine->observer.find_probes(machine->observer.context, path, &probes);
  if (!count) return;
  // A server has tens of thousands of functions, so its code is read and written in a single operation.
  uint64_t first = probes[0].address, size = probes[count - 1].address + 1 - first;
  snprintf(path, sizeof path, "/proc/%d/mem", self->tid);
  SCOPED_DESCRIPTOR memory = open(path, O_RDWR | O_CLOEXEC);
  SCOPED_BUFFER storage = {0};
  unsigned char *code = extend(&storage, size);
  if (memory < 0 || !read_memory(self, base + first, code, size)) return;
  for (size_t index = 0; index < count; index++) code[probes[index].address - first] = TRAP;
  if (pwrite(memory, code, size, base + first) > 0) process->probes = (probe_table){probes, count, base};
}

static int compare_probes(const void *address, const void *probe) {
  uint64_t left = *(const uint64_t *)address, right = ((const vt_probe *)probe)->address;
  return (left > right) - (left < right);
}

static bool has_same_probes(const process *one, const process *other) {
  return one && one->probes.all == other->probes.all && one->probes.base == other->probes.base;
}

bool reaches_probe(thread *self) {
  vt_machine *machine = self->machine;
  probe_table probes = self->process->probes;
  if (!probes.count) return false;
  struct user_regs_struct registers;
  trace(PTRACE_GETREGS, self->tid, 0, &registers);
  registers.rip--;
  uint64_t address = registers.rip - probes.base;
  const vt_probe *probe = bsearch(&address, probes.all, probes.count, sizeof *probe, compare_probes);
  if (!probe) return false;
  trace(PTRACE_SETREGS, self->tid, 0, &registers);
  write_code(self, registers.rip, probe->original);
  // Also remove the probe from the parent, or every later child of a forking server would inherit it.
  const process *parent = self->process->parent;
  const thread *forker = has_same_probes(parent, self->process) ? find_thread(machine, parent->virtual_pid) : NULL;
  if (forker) patch_memory(forker, registers.rip, &probe->original, 1);
  machine->observer.on_probe(machine->observer.context, probe);
  return true;
}
#endif
