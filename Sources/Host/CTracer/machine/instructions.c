// Emulates instructions that return the time, random numbers or the CPU ID.
//
// The kernel can trap `rdtsc`, and `cpuid` on some CPUs, but not `rdrand`, `rdseed` and `rdpid`. The tracer
// therefore scans each file mapped as code for these three, and replaces their opcode in memory with an invalid
// one. The same bytes also occur inside other instructions and in data, so a match counts only if decoding from the
// start of its function reaches it. Function boundaries come from the unwind table (`.eh_frame_hdr`, Linux Standard
// Base, section 10.6).

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../processes/threads.h"
#include "../time/clocks.h"
#include "../time/page.h"
#include "coverage.h"
#include "instructions.h"
#include "machine.h"
#include "processor.h"
#include "triggers.h"
#include <asm/prctl.h>
#include <cpuid.h>
#include <elf.h>
#include <pthread.h>
#include <sys/mman.h>

/// The opcode byte that the tracer replaces to intercept `rdrand`, `rdseed` and `rdpid`. These instructions are
/// encoded as 0F C7 followed by a byte in the range F0 to FF.
#define OPCODE 0xC7
#define INVALID_OPCODE 0x0A

/// The file offset and link-time address of an opcode byte to replace.
typedef struct {
  uint64_t offset, address;
} site;

typedef struct scanned_file {
  struct stat status;
  uint64_t entry;
  buffer sites;
  /// Whether the file seems to contain `rdrand` or `rdseed` instructions that are not patched, because they lie
  /// outside the functions listed in its unwind table.
  bool has_unpatched_sites;
  bool is_go, has_glibc_loader;
  struct scanned_file *next;
} scanned_file;

// MARK: Scanning

typedef struct {
  const unsigned char *bytes;
  size_t size;
  const Elf64_Phdr *segments;
  size_t segment_count;
} elf_file;

/// Returns the file content at a link-time address, or NULL if fewer than `size` bytes are available.
static const unsigned char *bytes_at(const elf_file *file, uint64_t address, size_t size) {
  for (const Elf64_Phdr *each = file->segments; each < file->segments + file->segment_count; each++) {
    uint64_t within = address - each->p_vaddr;
    if (each->p_type != PT_LOAD || within > each->p_filesz || size > each->p_filesz - within) continue;
    if (each->p_offset <= file->size && each->p_filesz <= file->size - each->p_offset) {
      return file->bytes + each->p_offset + within;
    }
  }
  return NULL;
}

static int32_t number_at(const elf_file *file, uint64_t address) {
  int32_t number = 0;
  const unsigned char *bytes = bytes_at(file, address, sizeof number);
  if (bytes) memcpy(&number, bytes, sizeof number);
  return number;
}

/// Returns the start of the function that contains `address`, or 0 if it is not in the unwind table.
static uint64_t function_at(const elf_file *file, uint64_t address) {
  uint64_t table = 0;
  for (size_t index = 0; index < file->segment_count; index++) {
    if (file->segments[index].p_type == PT_GNU_EH_FRAME) table = file->segments[index].p_vaddr;
  }
  // The version, and the encodings that all linkers use: each entry has two offsets of 4 bytes from the table.
  if (!table || number_at(file, table) != 0x3B031B01) return 0;
  int64_t low = 0, high = number_at(file, table + 8);
  while (high - low > 1) {
    int64_t middle = (low + high) / 2;
    *(table + number_at(file, table + 12 + 8 * middle) <= address ? &low : &high) = middle;
  }
  uint64_t start = table + number_at(file, table + 12 + 8 * low),
           description = table + number_at(file, table + 16 + 8 * low);
  bool is_same = description + 8 + number_at(file, description + 8) == start;
  return is_same && address - start < (uint32_t)number_at(file, description + 12) ? start : 0;
}

static size_t prefix_length(const unsigned char *code, size_t capacity) {
  size_t length = 0;
  while (length < capacity && (code[length] == 0x66 || code[length] == 0xF3 || (code[length] & 0xF0) == 0x40))
    length++;
  return length;
}

/// Returns whether the three bytes at `address` are a whole instruction (ignoring prefixes) rather than part of
/// other instructions. Finds the instruction boundaries by decoding from the start of `function`.
static bool is_instruction(const elf_file *file, uint64_t function, uint64_t address) {
  size_t size = address + 3 - function;
  const unsigned char *code = bytes_at(file, function, size);
  for (size_t at = 0, length; code && (length = instruction_length(code + at, size - at)); at += length) {
    if (at + length == size) return prefix_length(code + at, length) + 3 == length;
  }
  return false;
}

/// Whether the instruction tests the carry flag, as code does after `rdrand` or `rdseed` to check for success.
static bool tests_carry(const unsigned char *code) {
  return (code[0] & 0xFE) == 0x72 || (code[0] == 0x0F && (code[1] & 0xEE) == 0x82);
}

static void scan_segment(const elf_file *file, const Elf64_Phdr *segment, scanned_file *found) {
  const unsigned char *start = bytes_at(file, segment->p_vaddr, segment->p_filesz);
  if (!start || segment->p_filesz < 6) return;
  const unsigned char *end = start + segment->p_filesz - 3;
  for (const unsigned char *at = start + 1; (at = memchr(at, OPCODE, end - at)); at++) {
    if (at[-1] != 0x0F || at[1] < 0xF0) continue;
    site each = {segment->p_offset + (at - start), segment->p_vaddr + (at - start)};
    uint64_t function = function_at(file, each.address - 1);
    if (!function) {
      found->has_unpatched_sites |= tests_carry(at + 2);
    } else if (is_instruction(file, function, each.address - 1)) {
      append(&found->sites, &each, sizeof each);
    }
  }
}

/// Whether the data segment contains the marker that the Go linker emits (`debug/buildinfo`).
static bool has_go_marker(const elf_file *file, const Elf64_Phdr *segment) {
  static const char mark[] = "\xff Go buildinf:";
  const unsigned char *start = bytes_at(file, segment->p_vaddr, segment->p_filesz);
  return start && memmem(start, segment->p_filesz, mark, strlen(mark));
}

static bool names_glibc_loader(const elf_file *file, const Elf64_Phdr *interpreter) {
  static const char name[] = "/ld-linux-x86-64.so";
  const unsigned char *path = bytes_at(file, interpreter->p_vaddr, interpreter->p_filesz);
  return path && memmem(path, interpreter->p_filesz, name, strlen(name));
}

static void scan(int descriptor, scanned_file *found) {
  size_t size = found->status.st_size;
  const Elf64_Ehdr *header =
    size < sizeof *header ? MAP_FAILED : mmap(NULL, size, PROT_READ, MAP_PRIVATE, descriptor, 0);
  if (header == MAP_FAILED) return;
  bool is_valid = !memcmp(header->e_ident, ELFMAG, SELFMAG) && header->e_machine == EM_X86_64
    && header->e_phoff % 8 == 0 && header->e_phoff < size
    && header->e_phnum * sizeof(Elf64_Phdr) <= size - header->e_phoff;
  if (is_valid) {
    elf_file file = {
      (const void *)header, size, (const void *)((const char *)header + header->e_phoff), header->e_phnum};
    found->entry = header->e_entry;
    for (const Elf64_Phdr *each = file.segments; each < file.segments + file.segment_count; each++) {
      if (each->p_type == PT_LOAD && each->p_flags & PF_X) scan_segment(&file, each, found);
      if (each->p_type == PT_LOAD && each->p_flags & PF_W) found->is_go |= has_go_marker(&file, each);
      if (each->p_type == PT_INTERP) found->has_glibc_loader = names_glibc_loader(&file, each);
    }
  }
  munmap((void *)header, size);
}

/// Scans a file for instructions that must be patched. The result is cached for all machines.
static const scanned_file *find_sites(int descriptor, const struct stat *status) {
  static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
  static scanned_file *known;
  pthread_mutex_lock(&lock);
  scanned_file *found = known;
  for (; found; found = found->next) {
    const struct stat *old = &found->status;
    bool is_same =
      old->st_ino == status->st_ino && old->st_dev == status->st_dev && old->st_size == status->st_size;
    if (is_same && !memcmp(&old->st_ctim, &status->st_ctim, sizeof old->st_ctim)) break;
  }
  if (!found) {
    found = allocate(sizeof *found);
    *found = (scanned_file){.status = *status, .next = known};
    scan(descriptor, found);
    known = found;
  }
  pthread_mutex_unlock(&lock);
  return found;
}

// MARK: Patching

static const scanned_file *find_sites_and_warn(const thread *self, int descriptor, const struct stat *status) {
  const scanned_file *found = find_sites(descriptor, status);
  char path[PATH_MAX];
  if (found->has_unpatched_sites) {
    record_approximation(
      self, "%.200s may execute rdrand or rdseed, whose results would not be deterministic.",
      path_of(descriptor, path));
  }
  return found;
}

void note_generated_code(const thread *self) {
  record_approximation(self, "In code generated at run time, rdrand and rdseed would not be deterministic.");
}

HANDLER(mprotect) {
  note_generated_code(self);
  return NATIVE;
}

bool has_random_instructions(const thread *self, const open_file *file) {
  return S_ISREG(file->status.st_mode) && find_sites_and_warn(self, file->copy, &file->status)->sites.count;
}

void patch_mapping(thread *self, const open_file *file, pointer start, uint64_t offset, size_t size) {
  buffer sites = find_sites(file->copy, &file->status)->sites;
  for (size_t index = 0; index < ELEMENT_COUNT(site, sites); index++) {
    uint64_t within = ELEMENTS(site, sites)[index].offset - offset;
    if (within < size && !patch_memory(self, start + within, &(char){INVALID_OPCODE}, 1) && errno != ESRCH) {
      vt_fail("replacing rdrand");
    }
  }
}

void patch_executable(thread *self, pointer entry) {
  char path[32];
  struct stat status;
  snprintf(path, sizeof path, "/proc/%d/exe", self->tid);
  SCOPED_DESCRIPTOR file = open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0 || fstat(file, &status)) return;
  const scanned_file *found = find_sites_and_warn(self, file, &status);
  self->process->is_go = found->is_go;
  self->process->is_loader_starting = found->has_glibc_loader;
  set_breakpoints(self, file, entry - found->entry, 0, 0);
  set_probes(self, file, entry - found->entry);
  for (size_t index = 0; index < ELEMENT_COUNT(site, found->sites); index++) {
    pointer address = ELEMENTS(site, found->sites)[index].address + entry - found->entry;
    if (!patch_memory(self, address, &(char){INVALID_OPCODE}, 1) && errno != ESRCH) vt_fail("replacing rdrand");
  }
}

void trap_cpuid(thread *self) {
  self->process->is_loader_starting = false;
  // Not all CPUs support this.
  perform_as(self, SYS_arch_prctl, ARCH_SET_CPUID, 0);
}

// MARK: Emulation

typedef struct {
  unsigned leaf, part, a, b, c, d;
} cpuid_result;

/// Executes `cpuid` in the tracer. The results are cached, because the instruction is slow in a virtual machine,
/// and the tracer has to switch its own trap off and on.
static cpuid_result query_processor(unsigned leaf, unsigned part) {
  static _Thread_local cpuid_result known[256];
  static _Thread_local size_t count;
  for (size_t index = 0; index < count; index++) {
    if (known[index].leaf == leaf && known[index].part == part) return known[index];
  }
  cpuid_result result = {leaf, part};
  allow_cpuid();
  __cpuid_count(leaf, part, result.a, result.b, result.c, result.d);
  share_traps();
  if (count == COUNT(known)) count = 0;
  return known[count++] = result;
}

/// Emulates `cpuid`, hiding the CPU ID and the support for `rdrand` and `rdseed`. The topology is one package of
/// `cpus` cores with one thread each.
static void describe_processor(unsigned cpus, struct user_regs_struct *registers) {
  cpuid_result real = query_processor((unsigned)registers->rax, (unsigned)registers->rcx);
  unsigned leaf = real.leaf, part = real.part, a = real.a, b = real.b, c = real.c, d = real.d;
  if (leaf == 1) {
    c &= ~(1u << 30);  // rdrand
    b = (b & 0xFFFF) | cpus << 16;  // APIC ID and logical processors
  } else if (leaf == 4 && a) {
    a = (a & 0x3FFFFFF) | (cpus - 1) << 26;  // Intel's cores
  } else if (leaf == 7 && part == 0) {
    b &= ~(1u << 18);  // rdseed
  } else if (leaf == 11 || leaf == 31) {
    if (b) b = part ? cpus : 1;  // Logical processors in the package, or in a core
    d = 0;  // APIC ID
  } else if (leaf == 0x80000008 && c) {
    c = (c & ~0xFFu) | (cpus - 1);  // AMD's cores
  } else if (leaf == 0x8000001E) {
    a = b = c = 0;  // AMD's APIC ID, core ID, threads per core, and node ID
  }
  registers->rax = a;
  registers->rbx = b;
  registers->rcx = c;
  registers->rdx = d;
}

/// Emulates a patched `rdrand`, `rdseed` or `rdpid`. Returns false if `code` is not a patched instruction.
static bool emulate_replaced(thread *self, const unsigned char code[8], struct user_regs_struct *registers) {
  size_t length = prefix_length(code, 4);
  if (code[length] != 0x0F || code[length + 1] != INVALID_OPCODE || code[length + 2] < 0xF0) return false;
  unsigned long long *all[] = {&registers->rax, &registers->rcx, &registers->rdx, &registers->rbx,
                               &registers->rsp, &registers->rbp, &registers->rsi, &registers->rdi,
                               &registers->r8,  &registers->r9,  &registers->r10, &registers->r11,
                               &registers->r12, &registers->r13, &registers->r14, &registers->r15};
  int rex = length && (code[length - 1] & 0xF0) == 0x40 ? code[length - 1] : 0;
  unsigned long long *target = all[(rex & 1) << 3 | (code[length + 2] & 7)];
  registers->rip += length + 3;
  if (memchr(code, 0xF3, length)) {
    // rdpid
    *target = 0;
    return true;
  }
  uint64_t random = next_random(self->process->program);
  *target = rex & 8              ? random
    : memchr(code, 0x66, length) ? (*target & ~0xFFFFull) | (uint16_t)random
                                 : (uint32_t)random;
  const uint64_t carry = 1, arithmetic_flags = 0x8D5;
  registers->eflags = (registers->eflags & ~arithmetic_flags) | carry;
  record_approximation(self, "The instructions rdrand and rdseed return numbers derived from the seed.");
  return true;
}

bool emulate_instruction(thread *self, int signal, bool *reads_time) {
  if (signal != SIGSEGV && signal != SIGILL) return false;
  struct user_regs_struct registers;
  unsigned char code[8] = {0};
  trace(PTRACE_GETREGS, self->tid, 0, &registers);
  // The instruction may be at the end of its mapping.
  for (size_t size = sizeof code; size && !read_memory(self, registers.rip, code, size); size--) {
  }
  bool is_rdtscp = !memcmp(code, "\x0F\x01\xF9", 3);
  if (signal == SIGILL) {
    if (!emulate_replaced(self, code, &registers)) return false;
  } else if (!memcmp(code, "\x0F\xA2", 2)) {
    describe_processor(self->machine->cpus, &registers);
    registers.rip += 2;
  } else if (!memcmp(code, "\x0F\x31", 2) || is_rdtscp) {
    // The counter ensures that no two readings are equal.
    uint64_t reading = read_clock(self, CLOCK_MONOTONIC) + self->process->program->timestamps++;
    count_clock_read(self->machine);
    registers.rip += is_rdtscp ? 3 : 2;
    registers.rax = (uint32_t)reading;
    registers.rdx = reading >> 32;
    if (is_rdtscp) registers.rcx = 0;
    *reads_time = true;
  } else {
    return false;
  }
  trace(PTRACE_SETREGS, self->tid, 0, &registers);
  return true;
}
#endif
