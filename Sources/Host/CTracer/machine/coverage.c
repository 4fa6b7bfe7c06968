// Function coverage: reports to the observer which functions of an executable and its libraries run.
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

static vt_probes find_probes(const thread *self, int descriptor) {
  char path[32];
  snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
  return self->machine->observer.find_probes(self->machine->observer.context, path);
}

static void install(thread *self, vt_probes probes, pointer base) {
  probe_tables *tables = &self->process->probes;
  if (!probes.count || tables->count == MAX_PROBED_FILES) return;
  // A server has tens of thousands of functions, so its code is read and written in a single operation.
  uint64_t first = probes.all[0].address, size = probes.all[probes.count - 1].address + 1 - first;
  char path[32];
  snprintf(path, sizeof path, "/proc/%d/mem", self->tid);
  SCOPED_DESCRIPTOR memory = open(path, O_RDWR | O_CLOEXEC);
  SCOPED_BUFFER storage = {0};
  unsigned char *code = extend(&storage, size);
  if (memory < 0 || !read_memory(self, base + first, code, size)) return;
  for (size_t index = 0; index < probes.count; index++) code[probes.all[index].address - first] = TRAP;
  if (pwrite(memory, code, size, base + first) <= 0) return;
  tables->files[tables->count++] = (probe_table){probes.all, probes.count, base};
}

void set_probes(thread *self, int descriptor, pointer base) {
  if (!self->machine->interest.coverage || !self->process->program->is_covered) return;
  vt_probes probes = find_probes(self, descriptor);
  self->process->probes.covers_libraries = probes.is_covered;
  install(self, probes, base);
}

void set_library_probes(thread *self, int descriptor, pointer start, uint64_t offset, size_t size) {
  if (!self->process->probes.covers_libraries || self->process->probes.count == MAX_PROBED_FILES) return;
  vt_probes probes = find_probes(self, descriptor);
  if (!probes.count) return;
  uint64_t mapped = offset + probes.code_shift;
  if (probes.all[0].address < mapped || probes.all[probes.count - 1].address >= mapped + size) return;
  install(self, probes, start - mapped);
}

static int compare_probes(const void *address, const void *probe) {
  uint64_t left = *(const uint64_t *)address, right = ((const vt_probe *)probe)->address;
  return (left > right) - (left < right);
}

/// Returns the probe at an address of a process, or NULL if there is none.
static const vt_probe *find_probe(const process *process, pointer address) {
  // A later library may have replaced an earlier one at the same address.
  for (size_t index = process ? process->probes.count : 0; index > 0; index--) {
    const probe_table *table = &process->probes.files[index - 1];
    uint64_t within = address - table->base;
    const vt_probe *probe = bsearch(&within, table->all, table->count, sizeof *probe, compare_probes);
    if (probe) return probe;
  }
  return NULL;
}

bool reaches_probe(thread *self) {
  vt_machine *machine = self->machine;
  if (!self->process->probes.count) return false;
  struct user_regs_struct registers;
  trace(PTRACE_GETREGS, self->tid, 0, &registers);
  registers.rip--;
  const vt_probe *probe = find_probe(self->process, registers.rip);
  if (!probe) return false;
  trace(PTRACE_SETREGS, self->tid, 0, &registers);
  write_code(self, registers.rip, probe->original);
  // Also remove the probe from the parent, or every later child of a forking server would inherit it.
  const process *parent = self->process->parent;
  const thread *forker =
    find_probe(parent, registers.rip) == probe ? find_thread(machine, parent->virtual_pid) : NULL;
  if (forker) patch_memory(forker, registers.rip, &probe->original, 1);
  machine->observer.on_probe(machine->observer.context, probe);
  return true;
}
#endif
