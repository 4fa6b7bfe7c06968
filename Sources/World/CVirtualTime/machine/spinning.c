// Threads that wait for others by spinning on memory, without any system call.
//
// The watchdog stops such a thread at a moment that no seed decides. That does not matter if its loop changes nothing: the
// registers and the memory are then the same after any number of rounds. The host finds this out by single steps, and lets the
// thread wait at the same instruction of the loop in every run. A search that fails leaves no trace, because the thread has only
// made steps that it would have made anyway.
//
// A loop may also add to counters that it never reads, as MongoDB does for its statistics. The host then sets the counters as if
// the thread had gone on until the first of them reached a multiple of 2^32. That state is the same in every run too.

#include "../host.h"
#if IS_SUPPORTED

/// A search takes this many steps for each time that the watchdog has stopped the thread, up to a limit.
#define STEPS_FOR_A_STOP 256
#define LONGEST_LOOP 8192
/// The search gives up on a process with more writable address space, or more memory.
#define MOST_ADDRESSES (64ul << 30)
#define MOST_MEMORY (1ul << 30)
#define MOST_COUNTERS 16
#define LARGEST_INCREMENT 65536
/// A loop that compares a counter with any bound behaves otherwise with this value, and so does one whose counter has 32 bits.
#define PROBE 0x3FFFFFFFFFFFFFFF

typedef struct user_regs_struct registers;

/// The registers before each instruction of a loop.
typedef struct {
  const registers *steps;
  int length;
} loop;

// MARK: Steps

/// Leaves out the flags for parity and half carry, which depend on the lowest bits of a counter.
static registers comparable(registers all) {
  all.eflags &= ~0x14ull;
  return all;
}

static int compare(registers one, registers other) {
  one = comparable(one);
  other = comparable(other);
  return memcmp(&one, &other, sizeof one);
}

/// Executes one instruction. Returns false if that is a system call or a trap, or if the thread stops for another reason.
static bool step(thread *self, registers *now) {
  long code = ptrace(PTRACE_PEEKTEXT, self->tid, now->rip, 0);
  const int syscall = 0x050F, interrupt = 0xCD, breakpoint = 0xCC;
  if ((code & 0xFFFF) == syscall || (code & 0xFF) == interrupt || (code & 0xFF) == breakpoint) return false;
  show_clock(self);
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

/// Runs the thread from the beginning of a round for as long as its registers are those of the loop. Returns the number of steps
/// after which they were. If that is not the length of the loop, one more step may have been made.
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
  for (size_t place = 0; place < size / 8; place++) {
    page.hash = (page.hash << 7 | page.hash >> 57) * 0x9E3779B97F4A7C15 + words[place];
  }
  append(hashes, &page, sizeof page);
}

/// Hashes the pages of a mapping that are in memory. Returns false if there are too many.
static bool hash_mapping(const thread *self, int page_map, pointer from, pointer until, buffer *hashes) {
  uint64_t entries[512], *page = (uint64_t *)self->machine->scratch;
  for (; from < until; from += COUNT(entries) * PAGE_SIZE) {
    size_t count = MIN(COUNT(entries), (until - from) / PAGE_SIZE);
    if (pread(page_map, entries, count * 8, from / PAGE_SIZE * 8) != (ssize_t)count * 8) return false;
    for (size_t place = 0; place < count; place++) {
      // The two highest bits say that the page is present or swapped.
      pointer address = from + place * PAGE_SIZE;
      if (entries[place] >> 62 && read_memory(self, address, page, PAGE_SIZE)) add_hash(hashes, address, page, PAGE_SIZE);
    }
    if (ELEMENT_COUNT(page_hash, *hashes) > MOST_MEMORY / PAGE_SIZE) return false;
  }
  return true;
}

/// Hashes all that the thread can change besides its general registers. The others have the address 0. Returns false if that is
/// too much.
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
  for (pointer from, until, addresses = 0; fits && fscanf(maps, "%lx-%lx %4s%*[^\n]", &from, &until, access) == 3;) {
    if (access[1] != 'w') continue;
    addresses += until - from;
    fits = addresses <= MOST_ADDRESSES && hash_mapping(self, page_map, from, until, hashes);
  }
  fclose(maps);
  return fits;
}

// MARK: Counters

typedef struct {
  pointer address;
  uint64_t value, increment;
} counter;

/// Finds the words that a round changes. Returns false if any of them is no counter.
static bool find_counters(thread *self, loop loop, buffer *counters) {
  SCOPED_BUFFER before = {0}, after = {0}, addresses = {0};
  if (!hash_state(self, &before) || !runs_round(self, loop) || !hash_state(self, &after) || before.count != after.count) {
    return false;
  }
  for (size_t place = 0; place < ELEMENT_COUNT(page_hash, before); place++) {
    const page_hash *old = &ELEMENTS(page_hash, before)[place];
    if (memcmp(old, &ELEMENTS(page_hash, after)[place], sizeof *old)) append(&addresses, &old->address, sizeof old->address);
  }
  if (ELEMENT_COUNT(pointer, addresses) > MOST_COUNTERS) return false;
  for (size_t place = 0; place < ELEMENT_COUNT(pointer, addresses); place++) {
    pointer page = ELEMENTS(pointer, addresses)[place];
    uint64_t old[PAGE_SIZE / 8], new[PAGE_SIZE / 8];
    bool is_read = read_memory(self, page, old, sizeof old) && runs_round(self, loop) && read_memory(self, page, new, sizeof new);
    if (!is_read || !memcmp(old, new, sizeof old)) return false;
    for (size_t word = 0; word < COUNT(old); word++) {
      counter found = {page + 8 * word, 0, new[word] - old[word]};
      if (found.increment > LARGEST_INCREMENT) return false;
      if (found.increment) append(counters, &found, sizeof found);
    }
  }
  return ELEMENT_COUNT(counter, *counters) <= MOST_COUNTERS;
}

/// Whether a round is the same with a huge value in each counter. Afterwards the thread is as if they had had their own values.
static bool ignores_counters(thread *self, loop loop, counter *counters, size_t count) {
  for (counter *each = counters; each < counters + count; each++) {
    read_memory(self, each->address, &each->value, sizeof each->value);
    write_memory(self, each->address, &(uint64_t){PROBE}, sizeof each->value);
  }
  int done = follow(self, loop);
  bool is_same = done == loop.length;
  if (!is_same && !self->missed_stop) trace(PTRACE_SETREGS, self->tid, 0, (void *)&loop.steps[(done + 1) % loop.length]);
  for (counter *each = counters; each < counters + count; each++) {
    uint64_t found = PROBE;
    read_memory(self, each->address, &found, sizeof found);
    is_same &= found == PROBE + each->increment;
    each->value += (uint32_t)(found - PROBE);
    write_memory(self, each->address, &each->value, sizeof each->value);
  }
  return is_same;
}

/// Returns false if the counters cannot be given values that are the same in every run.
static bool advance_counters(thread *self, loop loop, counter *counters, size_t count) {
  if (!ignores_counters(self, loop, counters, count)) return false;
  // A run on a faster machine could have passed the multiple already.
  if ((uint32_t)counters->value > INT32_MAX) return false;
  uint64_t rounds = howmany((1ull << 32) - (uint32_t)counters->value, counters->increment);
  for (counter *each = counters; each < counters + count; each++) {
    write_memory(self, each->address, &(uint64_t){each->value + rounds * each->increment}, sizeof each->value);
  }
  note_approximation(self, "A thread has counted the rounds in which it spun, and was made to skip billions of them.");
  // The flags then follow from the new values too.
  return runs_round(self, loop);
}

// MARK: Loops

/// Returns the length of the loop, and leaves the thread where its registers are lowest; 0 if it is in no such loop.
static int find_loop(thread *self) {
  registers now;
  trace(PTRACE_GETREGS, self->tid, 0, &now);
  // The thread may have been stopped in a system call.
  if ((long)now.orig_rax >= 0 || !step(self, &now)) return 0;
  SCOPED_BUFFER steps = {0}, counters = {0};
  int length = 0, lowest = 0, longest = (int)MIN(STEPS_FOR_A_STOP * self->computing_stops, LONGEST_LOOP);
  do {
    append(&steps, &now, sizeof now);
    if (compare(now, ELEMENTS(registers, steps)[lowest]) < 0) lowest = length;
    if (++length > longest || !step(self, &now)) return 0;
  } while (compare(now, ELEMENTS(registers, steps)[0]));
  // The round is to begin with the lowest registers.
  void *end = extend(&steps, lowest * sizeof now);
  memcpy(end, steps.bytes, lowest * sizeof now);
  loop loop = {ELEMENTS(registers, steps) + lowest, length};
  if (!take_steps(self, lowest, &now) || compare(now, loop.steps[0]) || !find_counters(self, loop, &counters)) return 0;
  return !counters.count || advance_counters(self, loop, ELEMENTS(counter, counters), ELEMENT_COUNT(counter, counters)) ? length
                                                                                                                        : 0;
}

/// Returns the length of the thread's loop if another round leads to the same registers.
static int repeat_loop(thread *self) {
  registers before, after;
  trace(PTRACE_GETREGS, self->tid, 0, &before);
  after = before;
  return take_steps(self, self->loop_length, &after) && !compare(before, after) ? self->loop_length : 0;
}

/// Lets the thread wait if a search finds it in a loop.
static bool wait_if_found(thread *self, int (*search)(thread *)) {
  // The kernel would reset the program's handler of SIGTRAP if a step found that signal blocked.
  uint64_t blocked, stepping;
  trace(PTRACE_GETSIGMASK, self->tid, sizeof blocked, &blocked);
  stepping = blocked & ~SIGNAL_BIT(SIGTRAP);
  if (stepping != blocked) trace(PTRACE_SETSIGMASK, self->tid, sizeof stepping, &stepping);
  self->loop_length = search(self);
  if (stepping != blocked) trace(PTRACE_SETSIGMASK, self->tid, sizeof blocked, &blocked);
  if (!self->loop_length) return false;
  self->computing_stops = 0;
  block(self, SPIN, NEVER);
  return true;
}

bool waits_in_loop(thread *self) {
  if (!wait_if_found(self, find_loop)) return false;
  note_approximation(self, "A thread has spun on memory, and was made to wait until that changed.");
  return true;
}

bool stays_in_loop(thread *self) { return wait_if_found(self, repeat_loop); }
#endif
