// `/proc` emulation. The real procfs is mounted to provide the correct processes and symlinks. The tracer serves
// the reads, and uses only the parts of the real content that are identical on every host.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../network/interfaces.h"
#include "../processes/resources.h"
#include "../processes/signals.h"
#include "../processes/threads.h"
#include "../time/clocks.h"
#include "../time/page.h"
#include "descriptors.h"
#include "status.h"
#include "transfers.h"
#include <ctype.h>
#include <sys/sysmacros.h>

#define TICK (SECOND / 100)
/// The virtual and resident memory sizes reported for every process, in kB. Fixed values are used because the real
/// sizes depend on the host's page cache and would differ between runs.
#define VIRTUAL_SIZE 262144
#define RESIDENT_SIZE 65536

/// A read of a `/proc` file: the reader, the process or thread that the file describes, and the real content.
typedef struct {
  thread *reader;
  /// The thread that the file describes, or the main thread if the file describes a process. NULL for the init
  /// process and for zombies.
  const thread *subject;
  bool is_thread, is_init;
  const char *real;
} query;

// MARK: Processes

static char state_of(const query *query) {
  const thread *subject = query->subject;
  if (!subject) return query->is_init ? 'S' : 'Z';
  if (subject->process->is_stopped) return 'T';
  return subject->waits == READY || subject->waits == DELAY || subject->waits == SPIN ? 'R'
    : subject->waits == SYNC                                                          ? 'D'
                                                                                      : 'S';
}

static void note_memory(const query *query) {
  record_approximation(query->reader, "Memory is reported as 64 MiB for each process and 8 GiB for the machine.");
}

static void describe_stat(const query *query, buffer *text) {
  const char *name_end = strrchr(query->real, ')');
  int parent, group, session, terminal, foreground, threads;
  if (!name_end) return;
  sscanf(
    name_end, ") %*c %d %d %d %d %d %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %d", &parent, &group, &session,
    &terminal, &foreground, &threads);
  const process *process = query->subject ? query->subject->process : &(struct process){0};
  int64_t time = query->subject && query->is_thread ? query->subject->cpu_time : process->cpu_time;
  append(text, query->real, name_end - query->real);
  print(text, ") %c %d %d %d %d %d 4194304 0 0 0 0", state_of(query), parent, group, session, terminal, foreground);
  print(
    text, " %lld 0 %lld 0 %d %d %d 0", time / TICK, process->children_time / TICK, 20 + process->nice,
    process->nice, threads);
  print(text, " %lld %d %d %lu", process->started / TICK, VIRTUAL_SIZE << 10, RESIDENT_SIZE / 4, RLIM_INFINITY);
  print(text, " 0 0 0 0 0 0 0 0 0 0 0 0 17 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n");
  note_memory(query);
}

static void copy_lines(const query *query, buffer *text, const char *const *names) {
  for (; *names; names++) {
    char start[24];
    snprintf(start, sizeof start, "\n%s:", *names);
    const char *line = strstr(query->real, start);
    if (line) append(text, line + 1, strchrnul(line + 1, '\n') - line);
  }
}

static void describe_affinity(const query *query, buffer *text) {
  const vt_machine *machine = query->reader->machine;
  uint64_t mask = affinity_of(machine, query->subject);
  print(text, "Cpus_allowed:\t");
  if (machine->cpus > 32) print(text, "%0*lx,", howmany(machine->cpus - 32, 4), mask >> 32);
  print(text, "%0*x\nCpus_allowed_list:", howmany(MIN(machine->cpus, 32), 4), (uint32_t)mask);
  for (char separator = '\t'; mask; separator = ',') {
    int first = __builtin_ctzl(mask), last = first - 1;
    while (last + 1 < machine->cpus && mask >> (last + 1) & 1) mask ^= 1ul << ++last;
    print(text, "%c%d", separator, first);
    if (last > first) print(text, "-%d", last);
  }
  print(text, "\nMems_allowed_list:\t0\n");
}

static void describe_status(const query *query, buffer *text) {
  char state = state_of(query);
  const char *word = state == 'R' ? "running"
    : state == 'S'                ? "sleeping"
    : state == 'D'                ? "disk sleep"
    : state == 'T'                ? "stopped"
                                  : "zombie";
  append(text, query->real, strcspn(query->real, "\n"));
  print(text, "\nUmask:\t%04lo\nState:\t%c (%s)\n", find_field(query->real, "Umask:", 8), state, word);
  copy_lines(query, text, (const char *[]){"Tgid", "Ngid", "Pid", "PPid", NULL});
  print(text, "TracerPid:\t0\n");
  copy_lines(query, text, (const char *[]){"Uid", "Gid", NULL});
  print(text, "FDSize:\t%lu\nGroups:\t \n", query->is_init ? 64 : find_field(query->real, "FDSize:", 10));
  copy_lines(query, text, (const char *[]){"NStgid", "NSpid", "NSpgid", "NSsid", NULL});
  if (state != 'Z') {
    print(text, "VmPeak:\t%8d kB\nVmSize:\t%8d kB\nVmLck:\t%8d kB\n", VIRTUAL_SIZE, VIRTUAL_SIZE, 0);
    print(
      text, "VmHWM:\t%8d kB\nVmRSS:\t%8d kB\nRssAnon:\t%8d kB\nVmSwap:\t%8d kB\n", RESIDENT_SIZE, RESIDENT_SIZE,
      RESIDENT_SIZE, 0);
    note_memory(query);
  }
  copy_lines(query, text, (const char *[]){"Threads", NULL});
  // The watchdog's signal may be pending.
  print(text, "SigPnd:\t%016llx\n", find_field(query->real, "SigPnd:", 16) & ~SIGNAL_BIT(SIGSTOP));
  copy_lines(query, text, (const char *[]){"ShdPnd", "SigBlk", "SigIgn", "SigCgt", NULL});
  print(text, "CapInh:\t%016d\nCapPrm:\t%016d\nCapEff:\t%016d\nNoNewPrivs:\t0\nSeccomp:\t0\n", 0, 0, 0);
  describe_affinity(query, text);
}

static void describe_statm(const query *query, buffer *text) {
  print(text, "%d %d 1024 1024 0 %d 0\n", VIRTUAL_SIZE / 4, RESIDENT_SIZE / 4, RESIDENT_SIZE / 4);
  note_memory(query);
}

static void describe_limits(const query *query, buffer *text) {
  static const char *const names[][2] = {
    {"cpu time", "seconds"},    {"file size", "bytes"},      {"data size", "bytes"},
    {"stack size", "bytes"},    {"core file size", "bytes"}, {"resident set", "bytes"},
    {"processes", "processes"}, {"open files", "files"},     {"locked memory", "bytes"},
    {"address space", "bytes"}, {"file locks", "locks"},     {"pending signals", "signals"},
    {"msgqueue size", "bytes"}, {"nice priority", ""},       {"realtime priority", ""},
    {"realtime timeout", "us"}};
  const struct rlimit *limits = query->subject ? query->subject->process->limits : initial_limits;
  print(text, "%-25s %-20s %-20s %-10s\n", "Limit", "Soft Limit", "Hard Limit", "Units");
  for (size_t resource = 0; resource < COUNT(names); resource++) {
    print(text, "Max %-21s ", names[resource][0]);
    for (int is_hard = 0; is_hard < 2; is_hard++) {
      rlim_t value = is_hard ? limits[resource].rlim_max : limits[resource].rlim_cur;
      print(text, value == RLIM_INFINITY ? "unlimited            " : "%-20lu ", value);
    }
    print(text, "%-10s\n", names[resource][1]);
  }
}

static void describe_maps(const query *query, buffer *text) {
  vt_machine *machine = query->reader->machine;
  for (const char *line = query->real, *end; (end = strchr(line, '\n')); line = end + 1) {
    pointer from, until, offset, number;
    unsigned high, low;
    char access[5], fields[128] = "";
    int length = 0;
    // Copy the line, because `sscanf` would call `strlen` on the entire remaining text.
    memcpy(fields, line, MIN((size_t)(end - line), sizeof fields - 1));
    if (
      sscanf(fields, "%lx-%lx %4s %lx %x:%x %lu %n", &from, &until, access, &offset, &high, &low, &number, &length)
      < 7) {
      continue;
    }
    if (is_in_clock_page(from)) continue;
    dev_t device = number ? virtual_device(machine, makedev(high, low)) : 0;
    number = number ? virtual_inode(machine, makedev(high, low), number) : 0;
    snprintf(
      fields, sizeof fields, "%08lx-%08lx %s %08lx %02x:%02x %lu ", from, until, access, offset, major(device),
      minor(device), number);
    print(text, "%-*s%.*s\n", line + length < end ? 73 : 0, fields, (int)(end - line - length), line + length);
  }
}

// MARK: System-wide files

static void describe_processors(const query *query, buffer *text) {
  int count = query->reader->machine->cpus;
  for (int cpu = 0; cpu < count; cpu++) {
    print(text, "processor\t: %d\nmodel name\t: x86-64\ncpu MHz\t\t: 1000.000\nphysical id\t: 0\n", cpu);
    print(text, "siblings\t: %d\ncore id\t\t: %d\ncpu cores\t: %d\nflags\t\t: sse sse2\n\n", count, cpu, count);
  }
}

/// All threads run on CPU 0, so the others are always idle.
static void describe_processor_time(const query *query, buffer *text) {
  const vt_machine *machine = query->reader->machine;
  int64_t up = uptime(machine), busy = MIN(machine->cpu_time, up);
  print(text, "cpu  %lld 0 0 %lld 0 0 0 0 0 0\n", busy / TICK, (machine->cpus * up - busy) / TICK);
  for (int cpu = 0; cpu < machine->cpus; cpu++) {
    int64_t used = cpu ? 0 : busy;
    print(text, "cpu%d %lld 0 0 %lld 0 0 0 0 0 0\n", cpu, used / TICK, (up - used) / TICK);
  }
  print(
    text, "intr 0\nctxt 0\nbtime %lld\nprocesses %d\nprocs_running 1\nprocs_blocked 0\n",
    (machine->wall - up) / SECOND, machine->last_virtual_tid);
}

static void describe_uptime(const query *query, buffer *text) {
  const vt_machine *machine = query->reader->machine;
  int64_t up = uptime(machine) / TICK, idle = MAX(machine->cpus * up - machine->cpu_time / TICK, 0);
  print(text, "%ld.%02ld %ld.%02ld\n", up / 100, up % 100, idle / 100, idle % 100);
}

static void describe_load(const query *query, buffer *text) {
  print(
    text, "0.00 0.00 0.00 1/%zu %d\n", query->reader->machine->thread_count + 1,
    query->reader->machine->last_virtual_tid);
}

static void describe_memory(const query *query, buffer *text) {
  print(text, "MemTotal:        8388608 kB\nMemFree:         4194304 kB\nMemAvailable:    4194304 kB\n");
  const char *const unused[] = {"Buffers",  "Cached", "SwapCached", "Active", "Inactive",    "SwapTotal",
                                "SwapFree", "Dirty",  "Shmem",      "Slab",   "SReclaimable"};
  for (size_t index = 0; index < COUNT(unused); index++) {
    print(text, "%s:%*d kB\n", unused[index], 23 - (int)strlen(unused[index]), 0);
  }
  print(text, "HugePages_Total:       0\nHugePages_Free:        0\nHugepagesize:       2048 kB\n");
  note_memory(query);
}

static void print_identifier(buffer *text, uint64_t high, uint64_t low) {
  print(
    text, "%08lx-%04lx-4%03lx-8%03lx-%012lx\n", high >> 32, high >> 16 & 0xFFFF, high & 0xFFF, low >> 52,
    low & 0xFFFFFFFFFFFF);
}

static void describe_random(const query *query, buffer *text) {
  uint64_t high = next_random(query->reader->process->program);
  print_identifier(text, high, next_random(query->reader->process->program));
}

static void describe_boot(const query *query, buffer *text) {
  print_identifier(text, (uint64_t)query->reader->machine->ip << 32, query->reader->machine->boots);
}

#define TCP_SETTING(name)                                         \
  static void describe_##name(const query *query, buffer *text) { \
    print(text, "%d\n", query->reader->machine->tcp.name);        \
  }
TCP_SETTING(keepalive_time)
TCP_SETTING(keepalive_interval)
TCP_SETTING(keepalive_probes)
TCP_SETTING(retries)

// MARK: File table

/// The supported `/proc` files. `*` matches any process or thread directory. An entry with neither `text` nor
/// `describe` keeps its real content.
static const struct {
  const char *name, *text;
  void (*describe)(const query *, buffer *);
} files[] = {
  {"*/cmdline"},
  {"*/comm"},
  {"*/environ"},
  {"*/auxv"},
  {"*/children"},
  {"*/mem"},
  {"sys/kernel/hostname"},
  {"*/stat", NULL, describe_stat},
  {"*/status", NULL, describe_status},
  {"*/statm", NULL, describe_statm},
  {"*/limits", NULL, describe_limits},
  {"*/maps", NULL, describe_maps},
  {"stat", NULL, describe_processor_time},
  {"cpuinfo", NULL, describe_processors},
  {"uptime", NULL, describe_uptime},
  {"loadavg", NULL, describe_load},
  {"meminfo", NULL, describe_memory},
  {"sys/kernel/random/uuid", NULL, describe_random},
  {"sys/kernel/random/boot_id", NULL, describe_boot},
  {"*/mounts", "/dev/sda2 / ext4 rw 0 0\nproc /proc proc rw 0 0\n"},
  {"*/mountinfo", "1 1 8:2 / / rw - ext4 /dev/sda2 rw\n2 1 0:4 / /proc rw - proc proc rw\n"},
  {"*/attr/current", "unconfined\n"},
  {"*/cgroup", "0::/\n"},
  {"*/oom_score_adj", "0\n"},
  {"*/oom_score", "0\n"},
  {"*/wchan", "0"},
  {"*/loginuid", "4294967295"},
  {"version", "Linux version " RELEASE " #1 SMP\n"},
  {"cmdline", "root=/dev/sda2\n"},
  {"filesystems", "\text4\nnodev\tproc\n"},
  {"swaps", "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n"},
  {"modules", ""},
  {"cgroups", "#subsys_name\thierarchy\tnum_cgroups\tenabled\n"},
  {"tty/drivers",
   "/dev/tty /dev/tty 5 0 system:/dev/tty\n/dev/ptmx /dev/ptmx 5 2 system\npty_slave /dev/pts 136 0-1048575 pty:slave\n"},
  {"sys/crypto/fips_enabled", "0\n"},
  {"sys/fs/aio-max-nr", "65536\n"},
  {"sys/fs/file-max", "9223372036854775807\n"},
  {"sys/fs/nr_open", "1048576\n"},
  {"sys/fs/pipe-max-size", "1048576\n"},
  {"sys/kernel/cap_last_cap", "40\n"},
  {"sys/kernel/core_pattern", "core\n"},
  {"sys/kernel/ngroups_max", "65536\n"},
  {"sys/kernel/osrelease", RELEASE "\n"},
  {"sys/kernel/ostype", "Linux\n"},
  {"sys/kernel/pid_max", "4194304\n"},
  {"sys/kernel/threads-max", "65536\n"},
  {"sys/kernel/random/entropy_avail", "256\n"},
  {"sys/net/core/somaxconn", "4096\n"},
  {"sys/net/ipv4/ip_local_port_range", "32768\t60999\n"},
  {"sys/net/ipv4/ip_forward", "0\n"},
  {"sys/net/ipv4/tcp_fastopen", "1\n"},
  {"sys/net/ipv4/tcp_keepalive_time", NULL, describe_keepalive_time},
  {"sys/net/ipv4/tcp_keepalive_intvl", NULL, describe_keepalive_interval},
  {"sys/net/ipv4/tcp_keepalive_probes", NULL, describe_keepalive_probes},
  {"sys/net/ipv4/tcp_retries2", NULL, describe_retries},
  {"sys/net/ipv6/bindv6only", "0\n"},
  {"sys/vm/max_map_count", "65530\n"},
  {"sys/vm/overcommit_memory", "1\n"},
  {"sys/vm/swappiness", "60\n"},
  {"sys/vm/zone_reclaim_mode", "0\n"},
  {"sys/vm/min_free_kbytes", "65536\n"},
  {"sys/vm/mmap_min_addr", "65536\n"},
};

static void read_real_text(const open_file *file, buffer *text) {
  for (ssize_t count = 1; count > 0;) {
    size_t offset = text->count;
    count = pread(file->copy, extend(text, PAGE_SIZE), PAGE_SIZE, offset);
    text->count = offset + MAX(count, 0);
  }
  text->bytes[text->count] = 0;
}

/// Generates the content of a `/proc` file. Returns false if the kernel should serve the real content instead.
static bool describe(thread *self, const open_file *file, buffer *text) {
  char path[PATH_MAX], *name = path + strlen("/proc/");
  query query = {.reader = self};
  if (strncmp(path_of(file->copy, path), "/proc/", 6)) return true;
  if (isdigit(*name)) {
    pid_t number = (pid_t)strtol(name, &name, 10);
    query.is_init = number == 1;
    query.is_thread = !strncmp(name, "/task/", 6);
    query.subject = find_thread(self->machine, query.is_thread ? (pid_t)strtol(name + 6, &name, 10) : number);
    *--name = '*';
  }
  if (query.is_init && !strcmp(name, "*/cmdline")) {
    append(text, "/sbin/init", sizeof "/sbin/init");
    return true;
  }
  size_t index = 0;
  while (index < COUNT(files) && strcmp(name, files[index].name)) index++;
  if (index < COUNT(files) && !files[index].describe) {
    if (files[index].text) print(text, "%s", files[index].text);
    return files[index].text;
  }
  SCOPED_BUFFER real = {0};
  bool needs_real = *name == '*' && (index < COUNT(files) || !strcmp(name, "*/net/unix"));
  if (needs_real) read_real_text(file, &real);
  query.real = real.bytes;
  // The process exited. Let the kernel report the error.
  if (needs_real && !real.count) return false;
  if (index < COUNT(files)) {
    files[index].describe(&query, text);
  } else if (strncmp(name, "*/net/", 6) || !describe_network(self, name + 6, real.bytes, text)) {
    record_approximation(self, "/proc/%.100s is empty.", name);
  }
  return true;
}

int64_t read_from_proc(thread *self, const open_file *file, const transfer *transfer) {
  SCOPED_BUFFER text = {0};
  off_t position = lseek(file->copy, 0, SEEK_CUR);
  if (position < 0 || !describe(self, file, &text)) return NATIVE;
  size_t offset = MIN((size_t)(transfer->offset < 0 ? position : transfer->offset), text.count);
  size_t count = MIN(text.count - offset, transfer->data->size);
  if (!count) return 0;
  if (transfer->offset < 0) lseek(file->copy, offset + count, SEEK_SET);
  return write_buffers(self, transfer->data, text.bytes + offset, count) ? (int64_t)count : -EFAULT;
}
#endif
