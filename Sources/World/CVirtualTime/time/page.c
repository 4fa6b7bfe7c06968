// The clock page. The kernel maps functions into each program that read the clock without a system call (the vDSO). They are
// overwritten with jumps to a page of the host's, which holds the virtual time.

#include "../host.h"
#if IS_SUPPORTED
#include <dlfcn.h>
#include <sys/auxv.h>
#include <sys/mman.h>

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
  ".globl vt_page_resolution\n"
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

  // clock_getres(clock, timespec)
  "vt_page_resolution:\n"
  "  mov $229, %eax\n"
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
  vt_page_resolution[], vt_page_end[];

static const struct {
  const char *name, *code;
} replacements[] = {
  {"__vdso_clock_gettime", vt_page_clock}, {"__vdso_gettimeofday", vt_page_day}, {"__vdso_time", vt_page_seconds},
  {"__vdso_getrandom", vt_page_refuse},    {"__vdso_getcpu", vt_page_processor},  {"__vdso_clock_getres", vt_page_resolution},
};

bool is_in_clock_page(pointer address) { return address >= PAGE && address < PAGE + PAGE_LENGTH; }

pointer lend(const thread *self, const void *bytes, size_t count) {
  write_memory(self, ARGUMENT_ROOM, bytes, count);
  return ARGUMENT_ROOM;
}

void show_clock(const thread *self) {
  if (self->process->is_clock_shown) return;
  self->process->is_clock_shown = true;
  int64_t monotonic = read_clock(self, CLOCK_MONOTONIC), wall = read_clock(self, CLOCK_REALTIME);
  clock_page page = {
    .monotonic_seconds = monotonic / SECOND,
    .monotonic_nanoseconds = monotonic % SECOND,
    .wall_seconds = wall / SECOND,
    .wall_nanoseconds = wall % SECOND,
    .wall_microseconds = wall % SECOND / 1000,
    .looks = self->process->program->most_looks * 20,
  };
  write_memory(self, PAGE, &page, sizeof page);
}

void note_wall_readings(vt_machine *machine) {
  for (size_t place = 0; place < machine->thread_count && !machine->state.reads_wall; place++) {
    const thread *each = machine->threads[place];
    clock_page page;
    if (each->tid != each->process->pid || !each->process->is_clock_shown) continue;
    machine->state.reads_wall = read_memory(each, PAGE, &page, sizeof page) && page.reads_wall;
  }
}

void install_clock_page(thread *self, pointer vdso) {
  const int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE;
  int64_t page = perform_as(self, SYS_mmap, PAGE, PAGE_LENGTH, PROT_READ | PROT_WRITE | PROT_EXEC, flags, -1, 0);
  // The program may have lowered its own limit of memory, or be 32-bit code. It then has no vDSO that could be called.
  if (page != PAGE) return (void)perform_as(self, SYS_munmap, vdso, PAGE_LENGTH);
  write_memory(self, PAGE + CODE_OFFSET, vt_page_code, (size_t)(vt_page_end - vt_page_code));
  // All processes have the same vDSO.
  void *own = dlopen("linux-vdso.so.1", RTLD_NOW | RTLD_NOLOAD);
  if (vdso && !own) vt_fail("finding the vDSO");
  for (size_t place = 0; vdso && place < COUNT(replacements); place++) {
    const char *function = dlsym(own, replacements[place].name);
    if (!function) continue;
    pointer target = PAGE + CODE_OFFSET + (replacements[place].code - vt_page_code);
    // movabs $target, %rax; jmp *%rax
    unsigned char jump[12] = {0x48, 0xB8, [10] = 0xFF, [11] = 0xE0};
    memcpy(jump + 2, &target, sizeof target);
    pointer address = vdso + ((pointer)function - getauxval(AT_SYSINFO_EHDR));
    if (!patch_memory(self, address, jump, sizeof jump) && errno != ESRCH) vt_fail("redirecting the vDSO");
  }
}
#endif
