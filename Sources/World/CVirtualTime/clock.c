// What a program learns about time and chance without a system call. The kernel maps functions into each program that read
// the clock (the vDSO). They are overwritten with jumps to a page of the host's, which holds the virtual time.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <cpuid.h>
#include <dlfcn.h>
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>

/// The address of the clock page, the same in all programs. Nothing else is mapped there.
#define PAGE 0x1ff000000000
#define PAGE_LENGTH 4096
#define CODE_OFFSET 128

/// The beginning of the clock page. The code below knows the offsets.
typedef struct {
  int64_t monotonic_seconds, monotonic_nanoseconds;
  int64_t wall_seconds, wall_nanoseconds, wall_microseconds;
  /// How often the clock may be read before the host has to be asked.
  int64_t looks;
  /// Whether the wall clock was read.
  int64_t reads_wall;
} clock_page;

// The first argument of each function is in rdi, the second one in rsi. Only registers that a caller expects to change are
// used. If the page cannot answer, the code makes the system call, which the host then sees.
__asm__(
  ".pushsection .rodata\n"
  ".globl vt_page_code, vt_page_clock, vt_page_day, vt_page_seconds, vt_page_refuse, vt_page_processor, vt_page_end\n"
  "vt_page_code:\n"

  // clock_gettime(clock, timespec)
  "vt_page_clock:\n"
  "  movabs $0x1ff000000000, %rax\n"
  "  decq 40(%rax)\n"
  "  js 3f\n"
  "  cmp $7, %edi\n"
  "  ja 3f\n"
  "  mov $0xd2, %edx\n"  // the monotonic clocks: 1, 4, 6 and 7
  "  bt %edi, %edx\n"
  "  jc 1f\n"
  "  mov $0x21, %edx\n"  // the wall clocks: 0 and 5
  "  bt %edi, %edx\n"
  "  jnc 3f\n"
  "  movq $1, 48(%rax)\n"
  "  mov 16(%rax), %rdx\n"
  "  mov 24(%rax), %rcx\n"
  "  jmp 2f\n"
  "1: mov (%rax), %rdx\n"
  "  mov 8(%rax), %rcx\n"
  "2: mov %rdx, (%rsi)\n"
  "  mov %rcx, 8(%rsi)\n"
  "  xor %eax, %eax\n"
  "  ret\n"
  "3: mov $228, %eax\n"
  "  syscall\n"
  "  ret\n"

  // gettimeofday(timeval, zone)
  "vt_page_day:\n"
  "  movabs $0x1ff000000000, %rax\n"
  "  decq 40(%rax)\n"
  "  js 2f\n"
  "  movq $1, 48(%rax)\n"
  "  test %rdi, %rdi\n"
  "  je 1f\n"
  "  mov 16(%rax), %rdx\n"
  "  mov 32(%rax), %rcx\n"
  "  mov %rdx, (%rdi)\n"
  "  mov %rcx, 8(%rdi)\n"
  "1: xor %eax, %eax\n"
  "  ret\n"
  "2: mov $96, %eax\n"
  "  syscall\n"
  "  ret\n"

  // time(seconds)
  "vt_page_seconds:\n"
  "  movabs $0x1ff000000000, %rax\n"
  "  decq 40(%rax)\n"
  "  js 2f\n"
  "  movq $1, 48(%rax)\n"
  "  mov 16(%rax), %rax\n"
  "  test %rdi, %rdi\n"
  "  je 1f\n"
  "  mov %rax, (%rdi)\n"
  "1: ret\n"
  "2: mov $201, %eax\n"
  "  syscall\n"
  "  ret\n"

  // getrandom, which is then asked of the kernel
  "vt_page_refuse:\n"
  "  mov $-38, %eax\n"
  "  ret\n"

  // getcpu(processor, node, unused)
  "vt_page_processor:\n"
  "  xor %eax, %eax\n"
  "  test %rdi, %rdi\n"
  "  je 1f\n"
  "  mov %eax, (%rdi)\n"
  "1: test %rsi, %rsi\n"
  "  je 2f\n"
  "  mov %eax, (%rsi)\n"
  "2: ret\n"

  "vt_page_end:\n"
  ".popsection\n");

extern const char vt_page_code[], vt_page_clock[], vt_page_day[], vt_page_seconds[], vt_page_refuse[], vt_page_processor[],
  vt_page_end[];

static const struct {
  const char *name, *code;
} replacements[] = {
  {"__vdso_clock_gettime", vt_page_clock}, {"__vdso_gettimeofday", vt_page_day}, {"__vdso_time", vt_page_seconds},
  {"__vdso_getrandom", vt_page_refuse},    {"__vdso_getcpu", vt_page_processor},
};

// MARK: Readings

int64_t clock_reading(const vt_machine *machine, const thread *thread, int clock) {
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE || clock == CLOCK_TAI) {
    return machine->wall + thread->process->wall_offset;
  }
  // A machine that has just started would be unusual.
  return machine->monotonic + 1000 * SECOND;
}

int64_t moment_after(const vt_machine *machine, int64_t duration) {
  if (duration <= 0) return machine->monotonic;
  // Linux lets timers end up to 50 µs late. Some programs would wait again if theirs ended at the very instant.
  const int64_t slack = 50000;
  return duration > NEVER - slack - machine->monotonic ? NEVER : machine->monotonic + duration + slack;
}

int64_t timeout_moment(const vt_machine *machine, struct timeval time) {
  if (time.tv_sec > INT32_MAX || (!time.tv_sec && !time.tv_usec)) return NEVER;
  return moment_after(machine, time.tv_sec * SECOND + time.tv_usec * 1000);
}

int64_t read_duration(const thread *thread, uint64_t address, int unit) {
  int64_t parts[2];
  if (!address || !read_memory(thread, address, parts, sizeof parts)) return -1;
  // More than a hundred years.
  if (parts[0] > 4000000000) return 4000000000 * SECOND;
  return parts[0] * SECOND + parts[1] * unit;
}

bool is_in_clock_page(uint64_t address) { return address >= PAGE && address < PAGE + PAGE_LENGTH; }

void show_clock(vt_machine *machine, const thread *thread) {
  if (thread->process->is_clock_shown) return;
  thread->process->is_clock_shown = true;
  int64_t monotonic = clock_reading(machine, thread, CLOCK_MONOTONIC), wall = clock_reading(machine, thread, CLOCK_REALTIME);
  clock_page page = {
    .monotonic_seconds = monotonic / SECOND,
    .monotonic_nanoseconds = monotonic % SECOND,
    .wall_seconds = wall / SECOND,
    .wall_nanoseconds = wall % SECOND,
    .wall_microseconds = wall % SECOND / 1000,
    .looks = thread->process->program->most_looks * 20,
  };
  write_memory(thread, PAGE, &page, sizeof page);
}

void note_wall_readings(vt_machine *machine) {
  for (size_t place = 0; place < machine->thread_count && !machine->state.reads_wall; place++) {
    const thread *thread = machine->threads[place];
    clock_page page;
    if (thread->tid != thread->process->pid || !thread->process->is_clock_shown) continue;
    machine->state.reads_wall = read_memory(thread, PAGE, &page, sizeof page) && page.reads_wall;
  }
}

// MARK: New programs

/// Makes a system call in the name of a thread that stands at the beginning of its program.
static int64_t make_call(vt_machine *machine, const thread *thread, long call, uint64_t a, uint64_t b, uint64_t c, uint64_t d) {
  struct user_regs_struct before, registers;
  int status;
  ptrace(PTRACE_GETREGS, thread->tid, 0, &before);
  long code = ptrace(PTRACE_PEEKTEXT, thread->tid, before.rip, 0);
  // syscall; int3
  ptrace(PTRACE_POKETEXT, thread->tid, before.rip, (code & ~0xFFFFFFL) | 0xCC050F);
  registers = before;
  registers.rax = (uint64_t)call;
  registers.orig_rax = (uint64_t)-1;
  registers.rdi = a;
  registers.rsi = b;
  registers.rdx = c;
  registers.r10 = d;
  registers.r8 = (uint64_t)-1;
  registers.r9 = 0;
  ptrace(PTRACE_SETREGS, thread->tid, 0, &registers);
  // A pending signal must not be delivered in between.
  uint64_t blocked, all = ~(1ull << (SIGTRAP - 1));
  ptrace(PTRACE_GETSIGMASK, thread->tid, sizeof blocked, &blocked);
  ptrace(PTRACE_SETSIGMASK, thread->tid, sizeof all, &all);
  do {
    ptrace(PTRACE_CONT, thread->tid, 0, 0);
    status = wait_for(machine, thread);
  } while (WIFSTOPPED(status) && WSTOPSIG(status) == SIGSTOP);
  ptrace(PTRACE_SETSIGMASK, thread->tid, sizeof blocked, &blocked);
  ptrace(PTRACE_GETREGS, thread->tid, 0, &registers);
  ptrace(PTRACE_POKETEXT, thread->tid, before.rip, code);
  ptrace(PTRACE_SETREGS, thread->tid, 0, &before);
  return (int64_t)registers.rax;
}

/// Lets the functions of the vDSO, which is mapped at `vdso`, jump to the clock page. Returns false if that is impossible.
static bool redirect_clocks(vt_machine *machine, const thread *thread, uint64_t vdso) {
  void *own = dlopen("linux-vdso.so.1", RTLD_NOW | RTLD_NOLOAD);
  uint64_t own_address = getauxval(AT_SYSINFO_EHDR);
  if (!own || !own_address) return false;
  uint64_t page = (uint64_t)make_call(
    machine, thread, SYS_mmap, PAGE, PAGE_LENGTH, PROT_READ | PROT_WRITE | PROT_EXEC,
    MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE);
  if (page != PAGE) return false;
  write_memory(thread, PAGE + CODE_OFFSET, vt_page_code, (size_t)(vt_page_end - vt_page_code));
  for (size_t place = 0; place < sizeof replacements / sizeof *replacements; place++) {
    const char *function = dlsym(own, replacements[place].name);
    if (!function) continue;
    uint64_t target = PAGE + CODE_OFFSET + (uint64_t)(replacements[place].code - vt_page_code);
    // movabs $target, %rax; jmp *%rax
    unsigned char jump[16] = {0x48, 0xB8, [10] = 0xFF, [11] = 0xE0};
    memcpy(jump + 2, &target, sizeof target);
    write_memory(thread, vdso + ((uint64_t)function - own_address), jump, sizeof jump);
  }
  return true;
}

void prepare_image(vt_machine *machine, thread *thread) {
  // The thread stops once more at the end of the call that has loaded the program. Its stack then holds the arguments, the
  // environment, and facts from the kernel.
  perform(machine, thread);
  note_started_files(machine, thread->process);
  uint64_t address = thread->registers.rsp, word = 0, vdso = 0, vdso_entry = 0, entry[2];
  read_memory(thread, address, &word, sizeof word);
  address += 8 * (word + 2);
  do {
    if (!read_memory(thread, address, &word, sizeof word)) return;
    address += 8;
  } while (word);
  for (; read_memory(thread, address, entry, sizeof entry) && entry[0] != AT_NULL; address += sizeof entry) {
    if (entry[0] == AT_SYSINFO_EHDR) {
      vdso = entry[1];
      vdso_entry = address;
    } else if (entry[0] == AT_RANDOM) {
      uint64_t random[2] = {next_random(thread->process->program), next_random(thread->process->program)};
      write_memory(thread, entry[1], random, sizeof random);
    }
  }
  // From now on the processor refuses to tell its features, and the host hides its random numbers. Not all processors can
  // do this.
  const int ARCH_SET_CPUID = 0x1012;
  make_call(machine, thread, SYS_arch_prctl, ARCH_SET_CPUID, 0, 0, 0);
  thread->process->is_clock_shown = false;
  if (vdso && !redirect_clocks(machine, thread, vdso)) {
    // Without a vDSO, programs read the clock by system calls.
    entry[0] = AT_IGNORE;
    entry[1] = 0;
    write_memory(thread, vdso_entry, entry, sizeof entry);
  }
}

// MARK: Instructions

/// The answer of `cpuid` without random numbers from the processor, and without its number.
static void describe_processor(struct user_regs_struct *registers) {
  unsigned leaf = (unsigned)registers->rax, part = (unsigned)registers->rcx, a, b, c, d;
  __cpuid_count(leaf, part, a, b, c, d);
  if (leaf == 1) {
    c &= ~(1u << 30);  // rdrand
    b &= 0xFFFFFF;     // the processor's number
  } else if (leaf == 7 && part == 0) {
    b &= ~(1u << 18);  // rdseed
  } else if (leaf == 11 || leaf == 31) {
    d = 0;  // the processor's number
  }
  registers->rax = a;
  registers->rbx = b;
  registers->rcx = c;
  registers->rdx = d;
}

bool emulate_instruction(vt_machine *machine, thread *thread) {
  struct user_regs_struct registers;
  unsigned char code[3] = {0};
  ptrace(PTRACE_GETREGS, thread->tid, 0, &registers);
  read_memory(thread, registers.rip, code, sizeof code);
  if (code[0] != 0x0F) return false;
  if (code[1] == 0xA2) {
    describe_processor(&registers);
    registers.rip += 2;
  } else if (code[1] == 0x31 || (code[1] == 0x01 && code[2] == 0xF9)) {
    // rdtsc and rdtscp. Two readings are never equal.
    uint64_t reading = (uint64_t)clock_reading(machine, thread, CLOCK_MONOTONIC) + thread->process->program->timestamps++;
    registers.rip += code[1] == 0x31 ? 2 : 3;
    registers.rax = (uint32_t)reading;
    registers.rdx = reading >> 32;
    if (code[1] == 0x01) registers.rcx = 0;
  } else {
    return false;
  }
  ptrace(PTRACE_SETREGS, thread->tid, 0, &registers);
  return true;
}
#endif
