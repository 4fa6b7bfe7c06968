// Threads that wait for others by spinning on memory, without any system call.
//
// The watchdog stops such a thread at a nondeterministic point. That is harmless if the loop has no side effects,
// because registers and memory are the same after any number of iterations. The tracer detects this by
// single-stepping, and blocks the thread at a loop instruction that the seed chooses. A failed detection has no
// effect, because the thread only executed instructions that it would have executed anyway.
//
// A loop may also increment counters that it never reads, as MongoDB does for statistics. The tracer then sets the
// counters as if the thread had continued until the first counter reached a multiple of 2^32. That state is also
// deterministic.
//
// Go's `select` draws a random number in every iteration. The tracer replaces the state of that generator with a
// value from the seed, and keeps it constant while the thread spins, so that all iterations are the same.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../processes/signals.h"
#include "../processes/threads.h"
#include "../time/page.h"
#include "machine.h"
#include "scheduler.h"

/// Spin loop detection may single-step only a limited number of instructions. That budget grows by this amount each
/// time the watchdog stops a thread, up to MAX_LOOP_LENGTH.
#define STEPS_PER_STOP 256
#define MAX_LOOP_LENGTH 8192
/// Limits on a process's writable address space and resident memory. Spin loop detection is skipped for larger
/// processes.
#define MAX_ADDRESS_SPACE (64ul << 30)
#define MAX_MEMORY (1ul << 30)
#define MAX_COUNTERS 16
#define MAX_INCREMENT 65536
/// A test value that is written to a counter to find out whether a spin loop depends on that counter. The value is
/// so large that the loop behaves differently if it compares the counter with a bound, or if the counter has only
/// 32 bits.
#define PROBE 0x3FFFFFFFFFFFFFFF
/// The number of bytes that are examined of a goroutine's stack, and of the Go runtime's record of a thread (`m`).
#define GO_STACK_SIZE 8192
#define GO_THREAD_SIZE 2048
/// Go's generator (wyrand) adds 0xA0761D6478BD642F to its state for each number. This is the inverse modulo 2^64.
#define INVERSE_WYRAND_STEP 0x939C72E4AF1E62CF

typedef struct user_regs_struct registers;

/// A trace of one loop iteration, with the register values before each instruction.
typedef struct {
  const registers *steps;
  int length;
} loop;

// MARK: Steps

/// Returns the registers without the parity and auxiliary carry flags, which vary with the lowest bits of a loop
/// counter.
static registers comparable(registers all) {
  all.eflags &= ~0x14ull;
  return all;
}

static int compare(registers one, registers other) {
  one = comparable(one);
  other = comparable(other);
  return memcmp(&one, &other, sizeof one);
}

/// Executes one instruction. Returns false if that is a system call or a trap, or if the thread stops for another
/// reason.
static bool step(thread *self, registers *now) {
  long code = ptrace(PTRACE_PEEKTEXT, self->tid, now->rip, 0);
  const int syscall = 0x050F, interrupt = 0xCD, breakpoint = 0xCC;
  if ((code & 0xFFFF) == syscall || (code & 0xFF) == interrupt || (code & 0xFF) == breakpoint) return false;
  update_clock_page(self);
  if (self->generator) write_memory(self, self->generator, &self->generator_state, sizeof self->generator_state);
  int status = resume(self, PTRACE_SINGLESTEP, 0);
  if (status != W_STOPCODE(SIGTRAP)) {
    self->missed_stop = status ? status : -1;
    return false;
  }
  trace(PTRACE_GETREGS, self->tid, 0, now);
  return true;
}

static bool take_steps(thread *self, int count, registers *now) {
  while (count && step(self, now)) count--;
  return !count;
}

/// Single-steps the thread through one iteration of `loop`, for as long as its registers match the recorded ones.
/// Returns the number of matching steps. After a mismatch, the thread may have executed one more step than that
/// number.
static int follow(thread *self, loop loop) {
  registers now = loop.steps[0];
  int done = 0;
  while (done < loop.length && step(self, &now) && !compare(now, loop.steps[(done + 1) % loop.length])) done++;
  return done;
}

static bool runs_round(thread *self, loop loop) { return follow(self, loop) == loop.length; }

// MARK: Memory

typedef struct {
  pointer address;
  uint64_t hash;
} page_hash;

static void add_hash(buffer *hashes, pointer address, const uint64_t *words, size_t size) {
  page_hash page = {address, 0};
  for (size_t index = 0; index < size / 8; index++) {
    page.hash = (page.hash << 7 | page.hash >> 57) * 0x9E3779B97F4A7C15 + words[index];
  }
  append(hashes, &page, sizeof page);
}

/// Hashes the resident pages of a memory mapping. Returns false if the page map is unreadable or the total amount
/// of hashed memory exceeds MAX_MEMORY.
static bool hash_mapping(const thread *self, int page_map, pointer from, pointer until, buffer *hashes) {
  uint64_t entries[512], *page = (uint64_t *)self->machine->scratch;
  for (; from < until; from += COUNT(entries) * PAGE_SIZE) {
    size_t count = MIN(COUNT(entries), (until - from) / PAGE_SIZE);
    if (pread(page_map, entries, count * 8, from / PAGE_SIZE * 8) != (ssize_t)count * 8) return false;
    for (size_t index = 0; index < count; index++) {
      // The two highest bits say that the page is present or swapped.
      pointer address = from + index * PAGE_SIZE;
      if (entries[index] >> 62 && read_memory(self, address, page, PAGE_SIZE))
        add_hash(hashes, address, page, PAGE_SIZE);
    }
    if (ELEMENT_COUNT(page_hash, *hashes) > MAX_MEMORY / PAGE_SIZE) return false;
  }
  return true;
}

/// Hashes the thread's writable memory and floating-point registers. The register hash is stored with address 0.
/// Returns false if the process is too large to hash.
static bool hash_state(const thread *self, buffer *hashes) {
  uint64_t vectors[sizeof(struct user_fpregs_struct) / 8] = {0};
  trace(PTRACE_GETFPREGS, self->tid, 0, vectors);
  add_hash(hashes, 0, vectors, offsetof(struct user_fpregs_struct, padding));
  char path[40], access[5];
  snprintf(path, sizeof path, "/proc/%d/pagemap", self->tid);
  SCOPED_DESCRIPTOR page_map = open(path, O_RDONLY | O_CLOEXEC);
  snprintf(path, sizeof path, "/proc/%d/maps", self->tid);
  FILE *maps = fopen(path, "re");
  if (!maps) return false;
  bool fits = true;
  for (pointer from, until, addresses = 0;
       fits && fscanf(maps, "%lx-%lx %4s%*[^\n]", &from, &until, access) == 3;) {
    if (access[1] != 'w') continue;
    addresses += until - from;
    fits = addresses <= MAX_ADDRESS_SPACE && hash_mapping(self, page_map, from, until, hashes);
  }
  fclose(maps);
  return fits;
}

// MARK: Counters

typedef struct {
  pointer address;
  uint64_t value, increment;
} counter;

/// Finds the memory words that change during one iteration of the loop. Returns true only if all of them are
/// counters, meaning that they grow by a small increment.
static bool find_counters(thread *self, loop loop, buffer *counters) {
  SCOPED_BUFFER before = {0}, after = {0}, addresses = {0};
  if (
    !hash_state(self, &before) || !runs_round(self, loop) || !hash_state(self, &after)
    || before.count != after.count) {
    return false;
  }
  for (size_t index = 0; index < ELEMENT_COUNT(page_hash, before); index++) {
    const page_hash *old = &ELEMENTS(page_hash, before)[index];
    if (memcmp(old, &ELEMENTS(page_hash, after)[index], sizeof *old))
      append(&addresses, &old->address, sizeof old->address);
  }
  if (ELEMENT_COUNT(pointer, addresses) > MAX_COUNTERS) return false;
  for (size_t index = 0; index < ELEMENT_COUNT(pointer, addresses); index++) {
    pointer page = ELEMENTS(pointer, addresses)[index];
    uint64_t old[PAGE_SIZE / 8], new[PAGE_SIZE / 8];
    bool is_read = read_memory(self, page, old, sizeof old) && runs_round(self, loop)
      && read_memory(self, page, new, sizeof new);
    if (!is_read || !memcmp(old, new, sizeof old)) return false;
    for (size_t word = 0; word < COUNT(old); word++) {
      counter found = {page + 8 * word, 0, new[word] - old[word]};
      if (found.increment > MAX_INCREMENT) return false;
      if (found.increment) append(counters, &found, sizeof found);
    }
  }
  return ELEMENT_COUNT(counter, *counters) <= MAX_COUNTERS;
}

/// Tests whether one iteration of the loop behaves the same when each of its counters is set to a huge value.
/// Afterward, the thread's state is as if the iteration had run with the original values.
static bool ignores_counters(thread *self, loop loop, counter *counters, size_t count) {
  for (counter *each = counters; each < counters + count; each++) {
    read_memory(self, each->address, &each->value, sizeof each->value);
    write_memory(self, each->address, &(uint64_t){PROBE}, sizeof each->value);
  }
  int done = follow(self, loop);
  bool is_same = done == loop.length;
  if (!is_same && !self->missed_stop)
    trace(PTRACE_SETREGS, self->tid, 0, (void *)&loop.steps[(done + 1) % loop.length]);
  for (counter *each = counters; each < counters + count; each++) {
    uint64_t found = PROBE;
    read_memory(self, each->address, &found, sizeof found);
    is_same &= found == PROBE + each->increment;
    each->value += (uint32_t)(found - PROBE);
    write_memory(self, each->address, &each->value, sizeof each->value);
  }
  return is_same;
}

/// Fast-forwards the counters of a spin loop to values that do not depend on the host's speed. Returns false on
/// failure.
static bool advance_counters(thread *self, loop loop, counter *counters, size_t count) {
  if (!ignores_counters(self, loop, counters, count)) return false;
  // A run on a faster host could have passed the multiple already.
  if ((uint32_t)counters->value > INT32_MAX) return false;
  uint64_t rounds = howmany((1ull << 32) - (uint32_t)counters->value, counters->increment);
  for (counter *each = counters; each < counters + count; each++) {
    write_memory(self, each->address, &(uint64_t){each->value + rounds * each->increment}, sizeof each->value);
  }
  record_approximation(
    self, "The iteration counter of a spin loop was advanced by billions to keep the run deterministic.");
  // Run one more iteration so that the CPU flags reflect the new values.
  return runs_round(self, loop);
}

// MARK: Go's random number generator

/// Returns a checksum of a stack that ignores the order of its 16-bit words, because `select` shuffles its cases.
static uint64_t sum_stack(const thread *self, pointer from, pointer until) {
  uint16_t words[GO_STACK_SIZE / 2] = {0};
  read_memory(self, from, words, MIN(until - from, sizeof words));
  uint64_t sum = 0;
  for (size_t index = 0; index < COUNT(words); index++) sum += (uint64_t)words[index] * words[index];
  return sum;
}

/// Whether the registers and the stack recur within `max_length` steps.
static bool makes_no_progress(thread *self, registers first, pointer stack_end, int max_length) {
  uint64_t sum = sum_stack(self, first.rsp, stack_end);
  for (registers now = first; max_length && step(self, &now); max_length--) {
    if (!compare(now, first) && sum_stack(self, now.rsp, stack_end) == sum) return true;
    // The outermost function of the loop depends least on the random numbers.
    if (now.rsp <= first.rsp) continue;
    first = now;
    sum = sum_stack(self, now.rsp, stack_end);
  }
  return false;
}

/// Returns the address of the runtime's random number generator if a goroutine spins and uses it, or else 0.
static pointer find_generator(thread *self, registers now, int max_length) {
  // The beginning of `g` in runtime/runtime2.go. Go keeps the running goroutine in r14.
  struct {
    pointer stack_start, stack_end, others[4], thread;
  } goroutine;
  uint64_t old[GO_THREAD_SIZE / 8], new[COUNT(old)];
  bool spins = self->process->is_go && read_memory(self, now.r14, &goroutine, sizeof goroutine)
    && read_memory(self, goroutine.thread, old, sizeof old)
    && makes_no_progress(self, now, goroutine.stack_end, max_length)
    && read_memory(self, goroutine.thread, new, sizeof new);
  for (size_t word = 0; spins && word < COUNT(old); word++) {
    uint64_t draws = (new[word] - old[word]) * INVERSE_WYRAND_STEP;
    if (draws && draws < MAX_LOOP_LENGTH) return goroutine.thread + 8 * word;
  }
  return 0;
}

// MARK: Loops

/// Detects a spin loop and advances the thread to a deterministic point in it, counted from the instruction whose
/// register state sorts lowest. Returns the number of instructions in the loop, or 0 if the thread is not spinning.
static int enter_loop(thread *self, int max_length) {
  registers now;
  trace(PTRACE_GETREGS, self->tid, 0, &now);
  SCOPED_BUFFER steps = {0}, counters = {0};
  int length = 0, lowest = 0;
  do {
    append(&steps, &now, sizeof now);
    if (compare(now, ELEMENTS(registers, steps)[lowest]) < 0) lowest = length;
    if (++length > max_length || !step(self, &now)) return 0;
  } while (compare(now, ELEMENTS(registers, steps)[0]));
  // Rotate the loop so that it starts at the lowest register state.
  void *end = extend(&steps, lowest * sizeof now);
  memcpy(end, steps.bytes, lowest * sizeof now);
  loop loop = {ELEMENTS(registers, steps) + lowest, length};
  if (!take_steps(self, lowest, &now) || compare(now, loop.steps[0]) || !find_counters(self, loop, &counters))
    return 0;
  size_t count = ELEMENT_COUNT(counter, counters);
  if (count && !advance_counters(self, loop, ELEMENTS(counter, counters), count)) return 0;
  // If the thread always stopped at the same instruction, it might always hold a lock that the others need.
  return take_steps(self, next_random(self->process->program) % length, &now) ? length : 0;
}

/// Like `enter_loop`, but first makes Go's random numbers constant if the loop uses them.
static int find_loop(thread *self) {
  registers now;
  trace(PTRACE_GETREGS, self->tid, 0, &now);
  // The thread may have been stopped in a system call.
  if ((long)now.orig_rax >= 0 || !step(self, &now)) return 0;
  int max_length = (int)MIN(STEPS_PER_STOP * self->computing_stops, MAX_LOOP_LENGTH);
  self->generator = find_generator(self, now, max_length);
  if (!self->generator) return self->missed_stop ? 0 : enter_loop(self, max_length);
  self->generator_state = next_random(self->process->program);
  // These steps overwrite the results of earlier random numbers.
  int length = take_steps(self, max_length, &now) ? enter_loop(self, MAX_LOOP_LENGTH) : 0;
  // If the thread was not spinning after all, its random numbers changed at a point that depends on the host.
  if (!length) self->machine->state.nondeterminism = VT_INTERRUPTED;
  return length;
}

/// Runs one more iteration of the thread's loop. Returns the loop's length in instructions if the registers are
/// unchanged afterwards, and 0 otherwise.
static int repeat_loop(thread *self) {
  registers before, after;
  trace(PTRACE_GETREGS, self->tid, 0, &before);
  after = before;
  return take_steps(self, self->loop_length, &after) && !compare(before, after) ? self->loop_length : 0;
}

/// Calls `search` to check whether the thread is in a spin loop. If it is, blocks the thread and returns true.
static bool wait_if_found(thread *self, int (*search)(thread *)) {
  // The kernel would reset the program's SIGTRAP handler if the signal were blocked during a single step.
  uint64_t blocked, stepping;
  trace(PTRACE_GETSIGMASK, self->tid, sizeof blocked, &blocked);
  stepping = blocked & ~SIGNAL_BIT(SIGTRAP);
  if (stepping != blocked) trace(PTRACE_SETSIGMASK, self->tid, sizeof stepping, &stepping);
  self->loop_length = search(self);
  if (stepping != blocked) trace(PTRACE_SETSIGMASK, self->tid, sizeof blocked, &blocked);
  if (!self->loop_length) {
    self->generator = 0;
    return false;
  }
  self->computing_stops = 0;
  block(self, SPIN, NEVER);
  return true;
}

bool waits_in_loop(thread *self) {
  if (!wait_if_found(self, find_loop)) return false;
  record_approximation(self, "A thread spun on memory and was blocked until the memory changed.");
  return true;
}

bool stays_in_loop(thread *self) { return wait_if_found(self, repeat_loop); }
#endif
