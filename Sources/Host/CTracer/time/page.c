// The clock page. The kernel maps the vDSO into each program, which reads clocks without a system call. The tracer
// overwrites its functions with jumps to an injected page that holds the virtual time.
//
// Each read advances the time in the page. The tracer propagates that time between processes, so that a machine's
// clocks never go backward.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../machine/machine.h"
#include "../processes/threads.h"
#include "clocks.h"
#include "page.h"
#include <dlfcn.h>
#include <sys/auxv.h>
#include <sys/mman.h>

/// The address of the clock page, the same in all programs. Nothing else is mapped there.
#define PAGE 0x1ff000000000
#define PAGE_LENGTH 4096
#define CODE_OFFSET 128

/// The data at the start of the clock page. The assembly code below hard-codes the field offsets.
typedef struct {
  /// `now` is the value that the next monotonic clock read returns. Once it reaches `limit`, clock reads fall back
  /// to a system call.
  int64_t now, limit;
  int64_t read_time;
  /// The offset of the wall clock from the monotonic clock: wall-clock time minus monotonic time.
  int64_t wall_distance;
  /// Whether the wall clock was read.
  int64_t reads_wall;
} clock_page;

// Each function takes its arguments in rdi and rsi, and uses only caller-saved registers. If the page cannot serve
// a read, the code makes the system call, which the tracer intercepts.
__asm__(
  ".pushsection .rodata\n"
  ".globl vt_page_code, vt_page_clock, vt_page_day, vt_page_seconds, vt_page_refuse, vt_page_processor, vt_page_end\n"
  ".globl vt_page_resolution\n"

  // Leaves the seconds in rax and the nanoseconds in rdx, or jumps to the label.
  ".macro read_page is_wall, at_limit\n"
  "  movabs $0x1ff000000000, %rcx\n"
  "  mov (%rcx), %rax\n"
  "  cmp 8(%rcx), %rax\n"
  "  jge \\at_limit\n"
  "  mov 16(%rcx), %rax\n"
  "  xadd %rax, (%rcx)\n"
  ".if \\is_wall\n"
  "  add 24(%rcx), %rax\n"
  "  movq $1, 32(%rcx)\n"
  ".endif\n"
  "  mov $1000000000, %ecx\n"
  "  cqo\n"
  "  idiv %rcx\n"
  ".endm\n"

  "vt_page_code:\n"

  // clock_gettime(clock, timespec)
  "vt_page_clock:\n"
  "  cmp $7, %edi\n"
  "  ja 3f\n"
  "  mov $0xd2, %edx\n"  // the monotonic clocks: 1, 4, 6 and 7
  "  bt %edi, %edx\n"
  "  jc 1f\n"
  "  mov $0x21, %edx\n"  // the wall clocks: 0 and 5
  "  bt %edi, %edx\n"
  "  jnc 3f\n"
  "  read_page 1, 3f\n"
  "  jmp 2f\n"
  "1: read_page 0, 3f\n"
  "2: mov %rax, (%rsi)\n"
  "  mov %rdx, 8(%rsi)\n"
  "  xor %eax, %eax\n"
  "  ret\n"
  "3: mov $228, %eax\n"
  "  syscall\n"
  "  ret\n"

  // gettimeofday(timeval, zone)
  "vt_page_day:\n"
  "  read_page 1, 2f\n"
  "  test %rdi, %rdi\n"
  "  je 1f\n"
  "  mov %rax, (%rdi)\n"
  "  mov %rdx, %rax\n"
  "  mov $1000, %ecx\n"
  "  cqo\n"
  "  idiv %rcx\n"
  "  mov %rax, 8(%rdi)\n"
  "1: xor %eax, %eax\n"
  "  ret\n"
  "2: mov $96, %eax\n"
  "  syscall\n"
  "  ret\n"

  // time(seconds)
  "vt_page_seconds:\n"
  "  read_page 1, 2f\n"
  "  test %rdi, %rdi\n"
  "  je 1f\n"
  "  mov %rax, (%rdi)\n"
  "1: ret\n"
  "2: mov $201, %eax\n"
  "  syscall\n"
  "  ret\n"

  // clock_getres(clock, timespec)
  "vt_page_resolution:\n"
  "  mov $229, %eax\n"
  "  syscall\n"
  "  ret\n"

  // getrandom: returns -ENOSYS, so that the caller falls back to the system call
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

extern const char vt_page_code[], vt_page_clock[], vt_page_day[], vt_page_seconds[], vt_page_refuse[],
  vt_page_processor[], vt_page_resolution[], vt_page_end[];

static const struct {
  const char *name, *code;
} replacements[] = {
  {"__vdso_clock_gettime", vt_page_clock}, {"__vdso_gettimeofday", vt_page_day},
  {"__vdso_time", vt_page_seconds},        {"__vdso_getrandom", vt_page_refuse},
  {"__vdso_getcpu", vt_page_processor},    {"__vdso_clock_getres", vt_page_resolution},
};

bool is_in_clock_page(pointer address) { return address >= PAGE && address < PAGE + PAGE_LENGTH; }

pointer stage_argument(const thread *self, const void *bytes, size_t count) {
  ASSERT(count <= ARGUMENT_AREA_SIZE);
  write_memory(self, ARGUMENT_AREA, bytes, count);
  return ARGUMENT_AREA;
}

void update_clock_page(const thread *self) {
  vt_machine *machine = self->machine;
  if (machine->clock_owner != self->process) {
    int64_t now = read_clock(self, CLOCK_MONOTONIC);
    clock_page page = {
      .now = now,
      .limit = uptime(machine) + machine->lead_limit,
      .read_time = READ_TIME,
      .wall_distance = read_clock(self, CLOCK_REALTIME) - now,
    };
    write_memory(self, PAGE, &page, sizeof page);
    machine->clock_owner = self->process;
  }
  machine->has_uncollected_reads = true;
}

void collect_clock_reads(vt_machine *machine) {
  if (!machine->clock_owner || !machine->has_uncollected_reads) return;
  machine->has_uncollected_reads = false;
  clock_page page;
  struct iovec local = {&page, sizeof page}, remote = {(void *)PAGE, sizeof page};
  if (process_vm_readv(machine->clock_owner->pid, &local, 1, &remote, 1, 0) != sizeof page) return;
  if (page.reads_wall) machine->state.reads_wall = true;
  // The program can overwrite the page.
  int64_t start = uptime(machine);
  if (page.now > start + machine->lead && page.now < start + machine->lead_limit + READ_TIME)
    machine->lead = page.now - start;
}

int64_t clock_lead(vt_machine *machine) {
  collect_clock_reads(machine);
  return machine->lead;
}

void count_clock_read(vt_machine *machine) {
  if (clock_lead(machine) < machine->lead_limit) machine->lead += READ_TIME;
  machine->clock_owner = NULL;
}

void install_clock_page(thread *self, pointer vdso) {
  const int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE;
  int64_t page = perform_as(self, SYS_mmap, PAGE, PAGE_LENGTH, PROT_READ | PROT_WRITE | PROT_EXEC, flags, -1, 0);
  // The program may have lowered its memory limit, or be 32-bit code. Unmap the vDSO so that it cannot be called.
  if (page != PAGE) return (void)perform_as(self, SYS_munmap, vdso, PAGE_LENGTH);
  write_memory(self, PAGE + CODE_OFFSET, vt_page_code, (size_t)(vt_page_end - vt_page_code));
  // All processes have the same vDSO.
  void *own = dlopen("linux-vdso.so.1", RTLD_NOW | RTLD_NOLOAD);
  if (vdso && !own) vt_fail("finding the vDSO");
  for (size_t index = 0; vdso && index < COUNT(replacements); index++) {
    const char *function = dlsym(own, replacements[index].name);
    if (!function) continue;
    pointer target = PAGE + CODE_OFFSET + (replacements[index].code - vt_page_code);
    // movabs $target, %rax; jmp *%rax
    unsigned char jump[12] = {0x48, 0xB8, [10] = 0xFF, [11] = 0xE0};
    memcpy(jump + 2, &target, sizeof target);
    pointer address = vdso + ((pointer)function - getauxval(AT_SYSINFO_EHDR));
    if (!patch_memory(self, address, jump, sizeof jump) && errno != ESRCH) vt_fail("redirecting the vDSO");
  }
}
#endif
