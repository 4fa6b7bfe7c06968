// Forwards a program's assertions to the simulator. They arrive through a shared library that the open-source
// Antithesis SDKs load, or as lines in a file named sdk.jsonl.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../processes/threads.h"
#include "../time/page.h"
#include "assertions.h"
#include "isolation.h"
#include "machine.h"
#include "scheduler.h"

// The shared library is assembled here, so that no compiler is needed to run a node, and it needs no C library. It
// is one ELF segment (System V ABI, chapters 4 and 5). It is writable because older loaders change the dynamic
// section.
// clang-format off
#define FUNCTIONS(each)                                                                                                       \
  each(fuzz_json_data, send) each(fuzz_json_data_unfilterable, send) each(fuzz_get_random, random) each(fuzz_flush, zero)     \
  each(init_coverage_module, zero) each(notify_coverage, zero) each(__sanitizer_cov_pcs_init, zero)                           \
  each(__sanitizer_cov_trace_pc_guard_init, zero) each(__sanitizer_cov_trace_pc_guard, zero)                                  \
  each(__sanitizer_cov_trace_pc_guard_internal, zero) each(notify_coverage_v2, lease) each(coverage_lease_generation_addr, epoch) \
  each(instrumentation_max_abi_version, version) each(instrumentation_request_abi_version, version)
#define SYMBOL(name, code) ".long .Lname_" #name " - .Lnames; .byte 0x12, 0; .short 1; .quad .L" #code " - vt_library, 1\n"
#define NAME(name, code) ".Lname_" #name ": .asciz \"" #name "\"\n"
#define CHAIN(name, code) ".long .Lchained; .set .Lchained, .Lchained + 1\n"
#define ONE(name, code) " + 1"

__asm__(
  ".pushsection .rodata\n"
  ".globl vt_library, vt_library_end\n"
  ".balign 16\n"
  "vt_library:\n"
  ".byte 0x7f, 0x45, 0x4c, 0x46, 2, 1, 1, 0; .quad 0\n"
  ".short 3, 62; .long 1; .quad 0, 64, 0; .long 0; .short 64, 56, 3, 64, 0, 0\n"
  // PT_LOAD, PT_DYNAMIC, and PT_GNU_STACK, without which the stacks would become executable.
  ".long 1, 7; .quad 0, 0, 0, vt_library_end - vt_library, vt_library_end - vt_library, 4096\n"
  ".long 2, 6; .quad .Ldynamic - vt_library, .Ldynamic - vt_library, .Ldynamic - vt_library, 96, 96, 8\n"
  ".long 0x6474e551, 6; .quad 0, 0, 0, 0, 0, 16\n"
  // DT_HASH, DT_STRTAB, DT_SYMTAB, DT_STRSZ and DT_SYMENT
  ".Ldynamic: .quad 4, .Lhash - vt_library, 5, .Lnames - vt_library, 6, .Lsymbols - vt_library\n"
  ".quad 10, .Lsend - .Lnames, 11, 24, 0, 0\n"
  ".Lsymbols: .quad 0, 0, 0\n" FUNCTIONS(SYMBOL)
  // There is one bucket, whose chain leads from the last symbol to the first.
  ".set .Lchained, 0\n"
  ".Lhash: .long 1, 1" FUNCTIONS(ONE) ", 0" FUNCTIONS(ONE) ", 0\n" FUNCTIONS(CHAIN)
  ".Lnames: .byte 0\n" FUNCTIONS(NAME)
  // write(ASSERTION_DESCRIPTOR, text, length)
  ".Lsend: mov %rsi, %rdx; mov %rdi, %rsi; mov $-2000, %edi; mov $1, %eax; syscall; ret\n"
  // getrandom(buffer, 8, 0)
  ".Lrandom: push %rax; mov %rsp, %rdi; mov $8, %esi; xor %edx, %edx; mov $318, %eax; syscall; pop %rax; ret\n"
  ".Lzero: xor %eax, %eax; ret\n"
  // The largest lease: the program need not report the edge again for a million hits.
  ".Llease: movabs $0xffffffffff, %rax; ret\n"
  ".Lepoch: lea .Lgeneration(%rip), %rax; ret\n"
  ".Lversion: mov $2, %eax; ret\n"
  ".balign 8\n"
  ".Lgeneration: .quad 0\n"
  "vt_library_end:\n"
  ".popsection\n");
// clang-format on

extern const char vt_library[], vt_library_end[];

bool write_library(const char *path) {
  int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0555);
  bool is_written = write(file, vt_library, vt_library_end - vt_library) == vt_library_end - vt_library;
  close(file);
  return is_written;
}

// MARK: Path redirection
// Programs expect two of our files in host directories, to which a mount cannot add anything. The SDKs load the
// assertion library from `/usr/lib`. Every Python has an optional archive such as `/usr/lib/python311.zip` on its
// module path, whatever its environment says. In its place, Python finds the directory with the pytest plugin.

typedef char redirected_path[256];

static bool redirect(const vt_machine *machine, const char *path, redirected_path target) {
  if (machine->network && (!strcmp(path, "/usr/lib/libvoidstar.so") || !strcmp(path, "/lib/libvoidstar.so")))
    return strcpy(target, VT_LIBRARY_PATH);
  const char *archive = machine->has_test_tools && *path ? path : NULL;
  int length = 0;
  while (archive && !length && (archive = strstr(archive + 1, "/python3")))
    sscanf(archive, "/python%*[0-9t].zip%n", &length);
  if (!length || (archive[length] && archive[length] != '/')) return false;
  return snprintf(target, sizeof(redirected_path), VT_TEST_TOOLS "%s", archive + length) > 0;
}

bool is_redirected(const vt_machine *machine, const char *path) {
  return redirect(machine, path, (redirected_path){0});
}

static bool read_redirected(const thread *self, pointer path, redirected_path target) {
  char name[PATH_MAX];
  return path && !read_path(self, path, name) && redirect(self->machine, name, target);
}

static int64_t check_access(thread *self, int argument_index) {
  const call *call = &self->call;
  return read_redirected(self, call->arguments[argument_index], (redirected_path){0})
    ? perform_on_file(self, call->number, call->arguments, argument_index)
    : NATIVE;
}

HANDLER(access) { return check_access(self, 0); }
HANDLER(faccessat) { return check_access(self, 1); }
HANDLER(faccessat2) { return check_access(self, 1); }

int64_t perform_on_file(thread *self, long number, const uint64_t arguments[6], int argument_index) {
  redirected_path target = "";
  if (!read_redirected(self, arguments[argument_index], target)) return perform_call(self, number, arguments);
  uint64_t changed[6];
  memcpy(changed, arguments, sizeof changed);
  changed[argument_index] = ARGUMENT_AREA + ARGUMENT_AREA_SIZE - sizeof target;
  write_memory(self, changed[argument_index], target, sizeof target);
  return perform_call(self, number, changed);
}

// MARK: Messages

bool is_assertion_file(const vt_machine *machine, const open_file *file) {
  char path[PATH_MAX];
  dev_t device = file->status.st_dev;
  if (!machine->network || device == machine->disk_device || !is_own_device(machine, device)) return false;
  const char *name = strrchr(path_of(file->copy, path), '/');
  return name && !strcmp(name, "/sdk.jsonl");
}

void note_assertions(vt_machine *machine, const char *bytes, size_t count) {
  append(&machine->lists[VT_ASSERTIONS], bytes, count);
}

int64_t capture_assertions(thread *self, const buffers *data, bool is_message) {
  buffer *list = &self->machine->lists[VT_ASSERTIONS];
  size_t size = MIN(data->size, 16 << 20);
  if (list->count > 16 << 20) {
    block(self, DELAY, self->machine->monotonic + MILLISECOND);
    return WAITS;
  }
  char *bytes = extend(list, size);
  if (!read_buffers(self, data, bytes, size)) {
    list->count -= size;
    return -EFAULT;
  }
  if (!is_message) return size;
  // Store each message as one line, regardless of its JSON formatting.
  for (char *end = bytes; (end = memchr(end, '\n', bytes + size - end));) *end = ' ';
  append(list, "\n", 1);
  return size;
}
#endif
