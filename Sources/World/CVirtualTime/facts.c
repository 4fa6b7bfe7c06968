// What programs learn about their machine. The real answers differ from run to run, and servers send them to each other: NATS
// its free disk space, and Redis its resident memory. The host answers for a machine with one processor and 8 GiB.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/sysmacros.h>
#include <sys/times.h>
#include <sys/utsname.h>
#include <unistd.h>

#define RELEASE "6.1.0"

// MARK: Resources

bool handle_resources(vt_machine *machine, thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  switch ((long)registers->orig_rax) {
  case SYS_getrusage: {
    struct rusage usage = {.ru_utime = {machine->monotonic / SECOND, machine->monotonic % SECOND / 1000}, .ru_maxrss = 65536};
    write_memory(thread, registers->rsi, &usage, sizeof usage);
    answer(thread, 0);
    break;
  }
  case SYS_times: {
    int64_t ticks = machine->monotonic / (SECOND / 100);
    struct tms times = {.tms_utime = ticks};
    if (registers->rdi) write_memory(thread, registers->rdi, &times, sizeof times);
    answer(thread, ticks);
    break;
  }
  case SYS_sysinfo: {
    struct sysinfo information = {
      .uptime = machine->monotonic / SECOND + 1000, .totalram = 8ul << 30, .freeram = 4ul << 30, .procs = 100, .mem_unit = 1,
    };
    write_memory(thread, registers->rdi, &information, sizeof information);
    answer(thread, 0);
    break;
  }
  case SYS_uname: {
    struct utsname names;
    if (perform(machine, thread) || !read_memory(thread, registers->rdi, &names, sizeof names)) break;
    strncpy(names.release, RELEASE, sizeof names.release);
    strncpy(names.version, "#1 SMP", sizeof names.version);
    strncpy(names.domainname, "(none)", sizeof names.domainname);
    write_memory(thread, registers->rdi, &names, sizeof names);
    break;
  }
  case SYS_statfs:
  case SYS_fstatfs: {
    // 64 GiB of ext4, of which half is free.
    fsblkcnt_t unused = machine->is_disk_full ? 0 : 1 << 23;
    struct statfs disk = {
      .f_type = 0xEF53, .f_bsize = 4096, .f_frsize = 4096, .f_blocks = 1 << 24, .f_bfree = unused, .f_bavail = unused,
      .f_files = 1 << 22, .f_ffree = 1 << 21, .f_namelen = 255,
    };
    if (!perform(machine, thread)) write_memory(thread, registers->rsi, &disk, sizeof disk);
    break;
  }
  case SYS_getcpu:
    if (registers->rdi) write_memory(thread, registers->rdi, &(int){0}, sizeof(int));
    if (registers->rsi) write_memory(thread, registers->rsi, &(int){0}, sizeof(int));
    answer(thread, 0);
    break;
  case SYS_sched_getaffinity: {
    // One processor. Programs start as many threads as there are.
    uint64_t processors = 1;
    if (registers->rsi < sizeof processors) {
      answer(thread, -EINVAL);
    } else {
      write_memory(thread, registers->rdx, &processors, sizeof processors);
      answer(thread, sizeof processors);
    }
  }
  }
  return true;
}

// MARK: The status of files

/// Whether a call is about a file of an installed package. Such files have the same times everywhere, and Python and Java
/// compare these with the times in their caches.
static bool is_installed(const thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  char path[256] = "";
  if (registers->orig_rax == SYS_stat || registers->orig_rax == SYS_lstat) {
    read_memory(thread, registers->rdi, path, 5);
  } else if (registers->orig_rax != SYS_fstat) {
    read_memory(thread, registers->rsi, path, 5);
  }
  return *path ? !strncmp(path, "/usr/", 5) : has_path(thread, (int)registers->rdi, "/usr/", path);
}

static inode *show_inode(vt_machine *machine, dev_t device, ino_t number) {
  inode *inode = find_inode(machine, device, number);
  if (!inode->shown_number) inode->shown_number = ++machine->shown_inodes;
  return inode;
}

static void hide_machine(vt_machine *machine, const thread *thread, struct stat *status) {
  inode *inode = show_inode(machine, status->st_dev, status->st_ino);
  bool is_on_disk = status->st_dev == machine->disk_device;
  bool is_own = is_own_device(machine, status->st_dev) || S_ISSOCK(status->st_mode) || S_ISFIFO(status->st_mode);
  // The size of a folder in memory tells the number of its entries.
  if (is_own && S_ISDIR(status->st_mode) && inode->size != status->st_size) inode->modified = 0;
  inode->size = status->st_size;
  // A time from before the machine existed was set by a program.
  bool is_set = is_on_disk && status->st_mtime < machine->created - 86400;
  if (!is_set && (is_own || !S_ISREG(status->st_mode) || !is_installed(thread))) {
    if (!inode->modified) inode->modified = machine->wall;
    status->st_mtim = (struct timespec){inode->modified / SECOND, inode->modified % SECOND};
  }
  if (S_ISDIR(status->st_mode)) status->st_size = 4096;
  if (!is_own) status->st_nlink = 1;
  status->st_atim = status->st_ctim = status->st_mtim;
  status->st_uid = status->st_gid = is_own ? USER : 0;
  // MariaDB does not sync a log that is on the device of `/dev/shm`.
  status->st_dev = makedev(8, is_on_disk ? 2 : 1);
  status->st_ino = inode->shown_number;
  status->st_blksize = 4096;
  status->st_blocks = (status->st_size + 4095) / 4096 * 8;
}

bool handle_status(vt_machine *machine, thread *thread) {
  uint64_t address = thread->registers.orig_rax == SYS_newfstatat ? thread->registers.rdx : thread->registers.rsi;
  struct stat status;
  if (perform(machine, thread) || !read_memory(thread, address, &status, sizeof status)) return true;
  hide_machine(machine, thread, &status);
  write_memory(thread, address, &status, sizeof status);
  return true;
}

// MARK: Folders

static int compare_names(const struct dirent64 **one, const struct dirent64 **other) {
  return strcmp((*one)->d_name, (*other)->d_name);
}

/// Lists a mounted folder in the order of its names. The real order depends on the file system, and on how the folder was
/// filled. The position of the descriptor is the number of entries that were listed.
bool list_folder(vt_machine *machine, thread *thread, const open_file *folder) {
  struct statfs system;
  struct dirent64 **entries;
  if (is_own_device(machine, folder->status.st_dev)) return true;
  if (fstatfs(folder->copy, &system) || system.f_type == PROC_SUPER_MAGIC) return true;
  off_t next = lseek(folder->copy, 0, SEEK_CUR);
  int count = next < 0 ? -1 : scandirat64(folder->copy, ".", &entries, NULL, compare_names);
  if (count < 0) return true;
  buffer listed = {0};
  for (; next < count && listed.count + entries[next]->d_reclen <= (unsigned)thread->registers.rdx; next++) {
    struct dirent64 *entry = entries[next];
    entry->d_ino = show_inode(machine, folder->status.st_dev, entry->d_ino)->shown_number;
    entry->d_off = next + 1;
    char *record = memset(extend(&listed, entry->d_reclen), 0, entry->d_reclen);
    memcpy(record, entry, offsetof(struct dirent64, d_name) + strlen(entry->d_name));
  }
  int64_t result = listed.count || next >= count ? (int64_t)listed.count : -EINVAL;
  if (!write_memory(thread, thread->registers.rsi, listed.bytes, listed.count)) result = -EFAULT;
  if (result > 0) lseek(folder->copy, next, SEEK_SET);
  while (count--) free(entries[count]);
  free(entries);
  free(listed.bytes);
  return answer(thread, result);
}

// MARK: /proc

/// The files in `/proc`, with `*` for the folder of any process. A file without a text has its real content. All other
/// files are empty.
static const struct {
  const char *name, *text;
} proc_files[] = {
  {"*/maps", NULL}, {"*/cmdline", NULL}, {"*/comm", NULL}, {"*/environ", NULL}, {"*/auxv", NULL},
  {"sys/kernel/hostname", NULL},
  {"*/stat", "2 (server) R 1 2 2 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 100000 268435456 16384 18446744073709551615"
             " 0 0 0 0 0 0 0 0 0 0 0 0 17 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n"},
  {"*/statm", "65536 16384 1024 1024 0 16384 0\n"},
  {"*/status", "Name:\tserver\nState:\tR (running)\nTracerPid:\t0\nVmSize:\t262144 kB\nVmRSS:\t65536 kB\nThreads:\t1\n"},
  {"*/mounts", "/dev/sda2 / ext4 rw 0 0\n"},
  {"*/mountinfo", "1 1 8:2 / / rw - ext4 /dev/sda2 rw\n"},
  {"*/oom_score_adj", "0\n"},
  {"cpuinfo", "processor\t: 0\nmodel name\t: x86-64\ncpu MHz\t\t: 1000.000\ncpu cores\t: 1\nflags\t\t: sse sse2\n\n"},
  {"meminfo", "MemTotal: 8388608 kB\nMemFree: 4194304 kB\nMemAvailable: 4194304 kB\nBuffers: 0 kB\nCached: 0 kB\n"
              "SwapTotal: 0 kB\nSwapFree: 0 kB\n"},
  {"stat", "cpu  0 0 0 100000 0 0 0 0 0 0\ncpu0 0 0 0 100000 0 0 0 0 0 0\nctxt 0\nbtime 946683800\n"},
  {"loadavg", "0.00 0.00 0.00 1/100 100\n"},
  {"uptime", "1000.00 1000.00\n"},
  {"version", "Linux version " RELEASE "\n"},
  {"sys/kernel/osrelease", RELEASE "\n"},
  {"sys/kernel/random/boot_id", "00000000-0000-4000-8000-000000000001\n"},
  {"sys/kernel/cap_last_cap", "40\n"},
  {"sys/kernel/ngroups_max", "65536\n"},
  {"sys/net/core/somaxconn", "4096\n"},
  {"sys/net/ipv4/ip_local_port_range", "32768\t60999\n"},
  {"sys/vm/max_map_count", "65530\n"},
  {"sys/vm/overcommit_memory", "1\n"},
};

bool read_from_proc(thread *thread, const open_file *file) {
  const struct user_regs_struct *registers = &thread->registers;
  char path[256], *name = path + strlen("/proc/"), identifier[40];
  if (!has_path(thread, (int)registers->rdi, "/proc/", path)) return true;
  if (isdigit(*name)) *(name = strrchr(path, '/') - 1) = '*';
  const char *text = "";
  for (size_t place = 0; place < COUNT(proc_files); place++) {
    if (!strcmp(name, proc_files[place].name)) text = proc_files[place].text;
  }
  if (!strcmp(name, "sys/kernel/random/uuid")) {
    uint64_t high = next_random(thread->process->program) >> 32, low = next_random(thread->process->program) >> 16;
    snprintf(identifier, sizeof identifier, "%08lx-0000-4000-8000-%012lx\n", high, low);
    text = identifier;
  }
  if (!text) return true;
  bool has_offset = registers->orig_rax == SYS_pread64;
  size_t offset = MIN(has_offset ? registers->r10 : (size_t)lseek(file->copy, 0, SEEK_CUR), strlen(text));
  buffers room;
  if (!find_buffers(thread, registers->rsi, registers->rdx, registers->orig_rax == SYS_readv, &room)) return true;
  size_t count = MIN(strlen(text) - offset, room.size);
  if (!has_offset) lseek(file->copy, (off_t)(offset + count), SEEK_SET);
  return answer(thread, write_buffers(thread, &room, text + offset, count) ? (int64_t)count : -EFAULT);
}
#endif
