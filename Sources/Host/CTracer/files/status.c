// Virtual file metadata. Real inode numbers, timestamps, owners and directory order differ between runs.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../machine/assertions.h"
#include "../machine/isolation.h"
#include "../machine/machine.h"
#include "../processes/threads.h"
#include "../processes/users.h"
#include "../time/clocks.h"
#include "../time/page.h"
#include "bytecode.h"
#include "descriptors.h"
#include "status.h"
#include <dirent.h>
#include <linux/magic.h>
#include <search.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

// MARK: Timestamps and inode numbers

void touch(vt_machine *machine, inode *file, int times) {
  if (!file) return;
  if (!file->has_times) {
    // The simulator created the file before starting a program, or it is a host file.
    int64_t time = is_own_device(machine, file->device) ? machine->launch_wall : machine->first_wall;
    file->accessed = file->modified = file->changed = file->born = time;
    file->has_times = true;
  }
  if (times & ACCESSED) file->accessed = machine->wall;
  if (times & MODIFIED) file->modified = machine->wall;
  if (times & CHANGED) file->changed = machine->wall;
  if (times & CHANGED) file->changes++;
  if (times & BORN) file->born = machine->wall;
}

void note_access(vt_machine *machine, inode *file) {
  touch(machine, file, 0);
  bool is_old =
    file->accessed <= MAX(file->modified, file->changed) || file->accessed < machine->wall - 86400 * SECOND;
  if (is_old) touch(machine, file, ACCESSED);
}

uint64_t virtual_inode(vt_machine *machine, dev_t device, ino_t number) {
  inode *file = find_inode(machine, device, number);
  // The kernel may evict and renumber an inode in `/proc`. That must not affect the numbers of other files.
  if (!file->virtual_number) {
    file->virtual_number =
      device == machine->proc_device ? ++machine->virtual_proc_inode_count : ++machine->virtual_inode_count;
  }
  return file->virtual_number;
}

dev_t virtual_device(const vt_machine *machine, dev_t device) {
  // MariaDB does not sync a log that is on the device of `/dev/shm`.
  return device == machine->proc_device ? makedev(0, 4) : makedev(8, device == machine->disk_device ? 2 : 1);
}

// MARK: File status

/// Whether a path belongs to an installed package. Such files have the same timestamps on every host.
static bool is_installed(const char *name) {
  // The other directories are symlinks into `/usr`.
  return !strncmp(name, "/usr/", 5) || !strncmp(name, "/bin/", 5) || !strncmp(name, "/sbin/", 6)
    || !strncmp(name, "/lib", 4);
}

/// Returns whether programs see a regular file's real modification time. This matters because Python and Java use
/// modification times to validate their caches.
static bool keeps_real_time(
  const thread *self, const inode *file, const struct stat *status, int directory, pointer path) {
  const vt_machine *machine = self->machine;
  if (file->changes || !status->st_nlink || file->device == machine->proc_device) return false;
  if (has_device(&machine->overlay_devices, file->device)) return true;
  if (is_own_device(machine, file->device) || file->device == machine->volume_device) {
    // The simulator uses a whole-second timestamp to mark a copy that preserves the original's modification time.
    return !status->st_mtim.tv_nsec && status->st_ctim.tv_nsec;
  }
  char name[PATH_MAX] = "", base[PATH_MAX] = "";
  if (path && read_path(self, path, name)) return false;
  if (*name != '/') {
    SCOPED_DESCRIPTOR copy = copy_descriptor(self, directory);
    path_of(copy, base);
  }
  if (!machine->is_container && is_installed(*name == '/' ? name : base)) return true;
  return is_compiled_source(self, directory, *name ? name : base);
}

/// Replaces the host-specific fields of `status` with deterministic values. Returns the file's creation time.
static struct timespec virtualize_status(const thread *self, struct stat *status, int directory, pointer path) {
  vt_machine *machine = self->machine;
  dev_t device = status->st_dev;
  inode *file = find_inode(machine, device, status->st_ino);
  bool is_mounted = !is_own_device(machine, device) && status->st_nlink && !S_ISSOCK(status->st_mode)
    && !S_ISFIFO(status->st_mode) && device != machine->proc_device && device != machine->terminal_device;
  touch(machine, file, 0);
  struct timespec born = to_timespec(file->born);
  bool is_image_file = has_device(&machine->overlay_devices, device) && !file->changes;
  if (S_ISREG(status->st_mode) && keeps_real_time(self, file, status, directory, path)) {
    born = status->st_atim = status->st_ctim = status->st_mtim;
    if (born.tv_sec > machine->wall / SECOND)
      record_approximation(self, "Some files are newer than `clocks.start`.");
  } else {
    status->st_atim = to_timespec(file->accessed);
    status->st_mtim = to_timespec(file->modified);
    status->st_ctim = to_timespec(file->changed);
  }
  if (S_ISDIR(status->st_mode)) status->st_size = device == machine->proc_device ? 0 : 4096;
  if (is_mounted || device == machine->proc_device) status->st_nlink = 1;
  bool is_project_file = !machine->is_container && has_device(&machine->overlay_devices, device);
  status->st_uid = status->st_gid =
    (is_mounted && !is_project_file) || (device == machine->proc_device && status->st_uid != USER) ? 0 : USER;
  // Report the calling user as the owner: any user can modify the file, and servers check that they own their data.
  if (machine->is_container && !is_image_file) {
    status->st_uid = self->credentials.user.effective;
    status->st_gid = self->credentials.group.effective;
  }
  status->st_ino = virtual_inode(machine, device, status->st_ino);
  status->st_dev = virtual_device(machine, device);
  status->st_blksize = 4096;
  status->st_blocks = (status->st_size / 4096 + (status->st_size % 4096 != 0)) * 8;
  return born;
}

static int64_t describe_file(thread *self, int directory, pointer path, pointer to) {
  struct stat status;
  const call *call = &self->call;
  int64_t result =
    path ? perform_on_file(self, call->number, call->arguments, call->number == SYS_newfstatat) : perform(self);
  if (result || !read_memory(self, to, &status, sizeof status)) return result;
  virtualize_status(self, &status, directory, path);
  return copy_out(self, to, &status, sizeof status);
}

HANDLER(stat, pointer path, pointer to) { return describe_file(self, AT_FDCWD, path, to); }
HANDLER(lstat, pointer path, pointer to) { return describe_file(self, AT_FDCWD, path, to); }
HANDLER(fstat, int descriptor, pointer to) { return describe_file(self, descriptor, 0, to); }
HANDLER(newfstatat, int directory, pointer path, pointer to) { return describe_file(self, directory, path, to); }

static struct statx_timestamp stamp(struct timespec time) {
  return (struct statx_timestamp){.tv_sec = time.tv_sec, .tv_nsec = (uint32_t)time.tv_nsec};
}

HANDLER(statx, int directory, pointer path, int flags, unsigned mask, pointer to) {
  struct stat status;
  if ((flags & AT_STATX_SYNC_TYPE) == AT_STATX_SYNC_TYPE || mask & STATX__RESERVED) return -EINVAL;
  const uint64_t arguments[6] = {directory, path, ARGUMENT_AREA, flags & ~AT_STATX_SYNC_TYPE};
  int64_t result = perform_on_file(self, SYS_newfstatat, arguments, 1);
  if (result || !read_memory(self, ARGUMENT_AREA, &status, sizeof status)) return result;
  struct timespec born = virtualize_status(self, &status, directory, path);
  struct statx extended = {
    .stx_mask = STATX_BASIC_STATS | STATX_BTIME,
    .stx_blksize = (uint32_t)status.st_blksize,
    .stx_nlink = (uint32_t)status.st_nlink,
    .stx_uid = status.st_uid,
    .stx_gid = status.st_gid,
    .stx_mode = (uint16_t)status.st_mode,
    .stx_ino = status.st_ino,
    .stx_size = status.st_size,
    .stx_blocks = status.st_blocks,
    .stx_atime = stamp(status.st_atim),
    .stx_btime = stamp(born),
    .stx_ctime = stamp(status.st_ctim),
    .stx_mtime = stamp(status.st_mtim),
    .stx_rdev_major = major(status.st_rdev),
    .stx_rdev_minor = minor(status.st_rdev),
    .stx_dev_major = major(status.st_dev),
    .stx_dev_minor = minor(status.st_dev),
  };
  return copy_out(self, to, &extended, sizeof extended);
}

static int64_t describe_file_system(thread *self, pointer to) {
  struct statfs real;
  int64_t result = perform(self);
  if (result || !read_memory(self, to, &real, sizeof real)) return result;
  // 0x20 is ST_VALID, which marks the other flags as valid.
  struct statfs reported = {
    .f_type = real.f_type,
    .f_bsize = 4096,
    .f_frsize = 4096,
    .f_namelen = 255,
    .f_flags = 0x20 | (real.f_flags & ST_RDONLY)};
  if (
    real.f_type != PROC_SUPER_MAGIC && real.f_type != DEVPTS_SUPER_MAGIC && real.f_type != PIPEFS_MAGIC
    && real.f_type != SOCKFS_MAGIC) {
    reported.f_type = EXT4_SUPER_MAGIC;
    reported.f_blocks = 1 << 24;
    reported.f_bfree = reported.f_bavail = self->machine->is_disk_full ? 0 : 1 << 23;
    reported.f_files = 1 << 22;
    reported.f_ffree = 1 << 21;
    record_approximation(self, "statfs reports 32 GiB of free space until a fault fills the disk.");
  }
  return copy_out(self, to, &reported, sizeof reported);
}

HANDLER(statfs, pointer path, pointer to) { return describe_file_system(self, to); }
HANDLER(fstatfs, int descriptor, pointer to) { return describe_file_system(self, to); }

// MARK: Symlinks

/// Emulates `readlink`, replacing the real inode numbers of pipes, sockets and namespaces in `/proc` symlinks.
static int64_t read_link(thread *self, int directory, pointer path, pointer to, int capacity) {
  vt_machine *machine = self->machine;
  char name[PATH_MAX], text[ARGUMENT_AREA_SIZE + 1] = "", kind[24];
  if (
    capacity <= 0 || read_path(self, path, name)
    || (*name == '/' && strncmp(name, "/proc/", 6) && strncmp(name, "/dev/", 5))) {
    return NATIVE;
  }
  int64_t length = perform_as(self, SYS_readlinkat, directory, path, ARGUMENT_AREA, ARGUMENT_AREA_SIZE);
  if (length < 0 || !read_memory(self, ARGUMENT_AREA, text, length)) return length;
  if (length == ARGUMENT_AREA_SIZE) return perform(self);
  ino_t number;
  if (sscanf(text, "%20[a-z_]:[%lu]", kind, &number) == 2) {
    bool is_pipe = !strcmp(kind, "pipe"), is_socket = !strcmp(kind, "socket");
    dev_t device = is_pipe ? machine->pipe_device : is_socket ? machine->socket_device : 0;
    length = is_pipe && find_inode(machine, device, number)->timer
      ? sprintf(text, "anon_inode:[timerfd]")
      : sprintf(text, "%s:[%lu]", kind, virtual_inode(machine, device, number));
  }
  return copy_out(self, to, text, MIN(length, capacity)) ?: MIN(length, capacity);
}

HANDLER(readlink, pointer path, pointer to, int capacity) { return read_link(self, AT_FDCWD, path, to, capacity); }
HANDLER(readlinkat, int directory, pointer path, pointer to, int capacity) {
  return read_link(self, directory, path, to, capacity);
}

// MARK: Directories
// Directory entries are sorted by name, because the real order depends on the file system and on the creation
// order. The descriptor's position is the ID of the last listed name, so it stays valid when files are created or
// removed.

typedef struct {
  off_t number;
  char text[];
} listed_name;

static int compare_listed(const void *left, const void *right) {
  return strcmp(((const listed_name *)left)->text, ((const listed_name *)right)->text);
}

static off_t number_of(vt_machine *machine, const char *text) {
  listed_name *new = allocate(sizeof *new + strlen(text) + 1);
  strcpy(new->text, text);
  listed_name **found = tsearch(new, &machine->listed_names, compare_listed);
  if (!found) vt_fail("allocating memory");
  if (*found == new) {
    append(&machine->names, &new, sizeof new);
    new->number = ELEMENT_COUNT(listed_name *, machine->names);
  } else {
    free(new);
  }
  return (*found)->number;
}

/// Compares entries in `/proc`, where processes and file descriptors are sorted numerically.
static int compare_in_proc(const struct dirent64 **one, const struct dirent64 **other) {
  return strverscmp((*one)->d_name, (*other)->d_name);
}
static int compare_names(const struct dirent64 **one, const struct dirent64 **other) {
  return strcmp((*one)->d_name, (*other)->d_name);
}

void free_listing(vt_machine *machine) {
  while (machine->listing.count > 0) free(machine->listing.entries[--machine->listing.count]);
  free(machine->listing.entries);
  memset(&machine->listing, 0, sizeof machine->listing);
}

HANDLER(getdents64, int descriptor, pointer to, unsigned capacity) {
  SCOPED_FILE directory = borrow_file(self, descriptor);
  if (directory.error || !S_ISDIR(directory.status.st_mode)) return NATIVE;
  bool is_in_proc = directory.status.st_dev == machine->proc_device;
  off_t position = lseek(directory.copy, 0, SEEK_CUR);
  if (position < 0) return NATIVE;
  // A listing need not reflect changes made after it started.
  if (!position || machine->listing.directory != directory.inode) {
    free_listing(machine);
    machine->listing.directory = directory.inode;
    machine->listing.count = scandirat64(
      directory.copy, ".", &machine->listing.entries, NULL, is_in_proc ? compare_in_proc : compare_names);
  }
  struct dirent64 **entries = machine->listing.entries;
  int count = machine->listing.count;
  if (count < 0) return NATIVE;
  bool is_known = position && (size_t)position <= ELEMENT_COUNT(listed_name *, machine->names);
  const char *last = is_known ? ELEMENTS(listed_name *, machine->names)[position - 1]->text : "";
  SCOPED_BUFFER listed = {0};
  int next = position && !is_known ? count : 0;
  while (next < count && (is_in_proc ? strverscmp : strcmp)(entries[next]->d_name, last) <= 0) next++;
  for (; next < count && listed.count + entries[next]->d_reclen <= capacity; next++) {
    const struct dirent64 *entry = entries[next];
    struct dirent64 *record = memset(extend(&listed, entry->d_reclen), 0, entry->d_reclen);
    memcpy(record, entry, offsetof(struct dirent64, d_name) + strlen(entry->d_name));
    record->d_ino = virtual_inode(machine, directory.status.st_dev, entry->d_ino);
    record->d_off = position = number_of(machine, entry->d_name);
  }
  int64_t result = !listed.count && next < count ? -EINVAL : copy_out(self, to, listed.bytes, listed.count) ?: (int64_t)listed.count;
  if (result > 0 && lseek(directory.copy, position, SEEK_SET) < 0) vt_fail("listing a directory");
  if (is_own_device(machine, directory.status.st_dev)) note_access(machine, directory.inode);
  return result;
}
#endif
