// Sets up the namespaces of an isolated machine. Its root is a new tmpfs that is destroyed with the machine. Host
// directories are mounted into it read-only.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/memory.h"
#include "../files/descriptors.h"
#include "../files/paths.h"
#include "../network/sockets.h"
#include "../processes/threads.h"
#include "../processes/users.h"
#include "assertions.h"
#include "isolation.h"
#include "machine.h"
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/un.h>

static bool write_file(const char *path, const char *text) {
  int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, strncmp(text, "#!", 2) ? 0644 : 0755);
  if (file < 0) return false;
  bool is_written = write(file, text, strlen(text)) == (ssize_t)strlen(text);
  close(file);
  return is_written;
}

// MARK: In the init process
// Only raw system calls are allowed here. The libc wrappers that change the user would wait for threads that do not
// exist in this fork of the tracer.

/// Sets the user and group for file permission checks. This has an effect only if the tracer runs as root;
/// otherwise, root is not mapped into the user namespace.
static void access_files_as(int user) {
  syscall(SYS_setfsuid, user);
  syscall(SYS_setfsgid, user);
}

/// The directory may already exist in a mounted one.
static bool make_directory(const char *path) { return !mkdir(path, 0755) || errno == EEXIST; }

static bool mount_host_path(const char *source, const char *target, bool is_read_only) {
  struct stat status;
  // The source path may contain directories that only the tracer's user can enter.
  access_files_as(0);
  bool exists = !stat(source, &status);
  access_files_as(USER);
  if (!exists || (S_ISDIR(status.st_mode) ? mkdir(target, 0755) : !write_file(target, ""))) return false;
  access_files_as(0);
  bool is_mounted = !mount(source, target, NULL, MS_BIND | MS_REC, NULL);
  access_files_as(USER);
  // A `struct mount_attr` with MOUNT_ATTR_RDONLY and MOUNT_ATTR_NODEV, and AT_RECURSIVE. Older C libraries declare
  // neither.
  const uint64_t no_devices = strncmp(target, "dev/", 4) ? 4 : 0, attributes[4] = {is_read_only | no_devices},
                 recursive = 0x8000;
  return is_mounted && !syscall(SYS_mount_setattr, AT_FDCWD, target, recursive, attributes, sizeof attributes);
}

/// Mounts an overlay file system at `target`, with `source` as its lower layer.
static bool mount_overlay(const char *source, const char *target, const char *upper) {
  // The options refer to the source by descriptor, because its path may be accessible only to the tracer's user.
  access_files_as(0);
  int lower = open(source, O_PATH | O_DIRECTORY);
  access_files_as(USER);
  if (lower < 0 || dup2(lower, 9) < 0 || !make_directory(target)) return false;
  // With `xino`, all files share one device ID, and directories keep their inode numbers after cache eviction.
  char options[160];
  snprintf(
    options, sizeof options, "lowerdir=/proc/self/fd/9,upperdir=%s,workdir=%s.work,userxattr,xino=on", upper,
    upper);
  // The overlay captures the capabilities at mount time, and needs them for its internal files.
  access_files_as(0);
  bool is_mounted = !mount("overlay", target, "overlay", MS_NODEV, options);
  access_files_as(USER);
  return is_mounted && !close(lower) && !close(9);
}

static bool add_entry(const vt_entry *entry, int *writable_count) {
  char upper[32];
  // `mount_volumes` does the rest.
  if (entry->is_volume) return !mkdir(entry->path, 0755);
  switch (entry->kind) {
  case VT_DIRECTORY: return make_directory(entry->path);
  case VT_SYMLINK: return !symlink(entry->content, entry->path);
  case VT_MOUNT: return mount_host_path(entry->content, entry->path, true);
  case VT_SHARED: return mount_host_path(entry->content, entry->path, false);
  case VT_OVERLAY:
    // The later mount of `/proc` hides the upper layer from programs.
    return !mount("tmpfs", "proc", "tmpfs", 0, "size=4g") && !mkdir("proc/upper", 0755)
      && !mkdir("proc/upper.work", 0755) && mount_overlay(entry->content, entry->path, "proc/upper");
  case VT_WRITABLE:
    snprintf(upper, sizeof upper, "." VT_CHANGES "/%d", (*writable_count)++);
    return mount_overlay(entry->content, entry->path, upper);
  case VT_WHITEOUT: return !mknod(entry->path, S_IFCHR, 0);
  case VT_FILE: return write_file(entry->path, entry->content);
  case VT_LIBRARY: return write_library(entry->path);
  case VT_TEMPORARY:
    return !mkdir(entry->path, 0755) && !mount("tmpfs", entry->path, "tmpfs", 0, "size=4g,mode=755");
  }
}

static const char *make_root(const vt_settings *settings) {
  // `/sys` serves as the mount point of the new root, because no entry has its source there.
  if (
    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) || mount("tmpfs", "/sys", "tmpfs", 0, "size=4g,mode=755")
    || chdir("/sys")) {
    return "mounts in user namespaces";
  }
  if (mkdir("proc", 0755)) return "mounting /proc";
  int writable_count = 0;
  for (size_t index = 0; index < settings->entry_count; index++) {
    const vt_entry *entry = &settings->entries[index];
    if (!add_entry(entry, &writable_count))
      return entry->kind == VT_OVERLAY ? "overlayfs in user namespaces" : entry->path;
  }
  if (!settings->is_container && chmod(settings->directory + 1, 0700)) return "protecting the working directory";
  // Programs name their threads by writing to `/proc`, but it must be read-only if the host's is.
  const int flags = MS_NOSUID | MS_NODEV | MS_NOEXEC;
  if (mount("proc", "proc", "proc", flags, NULL) && mount("proc", "proc", "proc", flags | MS_RDONLY, NULL)) {
    return "mounting /proc";
  }
  // Programs cannot have pseudo-terminals if this fails.
  mount("devpts", "dev/pts", "devpts", MS_NOSUID | MS_NOEXEC, "newinstance,ptmxmode=0666,mode=0620");
  return mount(".", "/", NULL, MS_MOVE, NULL) || chroot(".") ? "chroot" : NULL;
}

static bool become_user(void) {
  // This fails unless the tracer runs as root. Other users keep their supplementary groups.
  syscall(SYS_setgroups, 0, NULL);
  // The init process keeps its capabilities, so that programs, which have none, cannot trace it.
  prctl(PR_SET_KEEPCAPS, 1);
  if (syscall(SYS_setresgid, USER, USER, USER) || syscall(SYS_setresuid, USER, USER, USER)) return false;
  prctl(PR_SET_KEEPCAPS, 0);
  return true;
}

const char *isolate(const vt_settings *settings) {
  if (sethostname(settings->name, strlen(settings->name)) || setdomainname("(none)", 6)) return "user namespaces";
  // The tracer later duplicates this descriptor.
  dup2(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), 0);
  struct sockaddr_un address = LISTENER;
  if (bind(0, (struct sockaddr *)&address, sizeof address) || listen(0, 8)) return "network namespaces";
  access_files_as(USER);
  const char *step = make_root(settings);
  return step ? step : become_user() ? NULL : "changing the user";
}

// MARK: In the tracer

static bool write_map(pid_t init, const char *name, const char *text) {
  char path[48];
  snprintf(path, sizeof path, "/proc/%d/%s", init, name);
  return write_file(path, text);
}

bool map_users(pid_t init) {
  char users[48], groups[48];
  // Root stays mapped for the init process, which mounts directories. This fails if the tracer is root only in a
  // single-user namespace, in which case it is already unprivileged on the host.
  snprintf(users, sizeof users, "0 0 1\n%d %d 1", USER, VT_NOBODY);
  if (!geteuid() && write_map(init, "uid_map", users)) return write_map(init, "gid_map", users);
  snprintf(users, sizeof users, "%d %u 1", USER, geteuid());
  snprintf(groups, sizeof groups, "%d %u 1", USER, getegid());
  return write_map(init, "setgroups", "deny") && write_map(init, "uid_map", users)
    && write_map(init, "gid_map", groups);
}

void claim_file(const vt_machine *machine, int file, const struct stat *status) {
  if (file < 0 || !has_device(&machine->overlay_devices, status->st_dev)) return;
  // If this fails, the kernel denies the program's own call.
  if (status->st_uid != VT_NOBODY && !geteuid()) (void)!fchownat(file, "", VT_NOBODY, VT_NOBODY, AT_EMPTY_PATH);
}

// MARK: Host sockets and pipes
// A read-only mount does not prevent a program from reaching a host process through a socket file or a named pipe.

bool has_device(const buffer *devices, dev_t device) {
  for (size_t index = 0; index < ELEMENT_COUNT(dev_t, (*devices)); index++) {
    if (ELEMENTS(dev_t, (*devices))[index] == device) return true;
  }
  return false;
}

bool is_own_device(const vt_machine *machine, dev_t device) {
  return device == machine->disk_device || has_device(&machine->temporary_devices, device);
}

bool is_host_pipe(const vt_machine *machine, const struct stat *status) {
  dev_t device = status->st_dev;
  return machine->network && S_ISFIFO(status->st_mode) && device != machine->pipe_device
    && !is_own_device(machine, device);
}

int64_t check_destination(thread *self, pointer name, socklen_t size) {
  // The path may not be NUL-terminated.
  struct {
    struct sockaddr_un named;
    char end;
  } to = {0};
  const struct sockaddr_un listener = LISTENER;
  if (!name || !size || !self->machine->network) return 0;
  // The kernel can read pages that the tracer cannot.
  if (!read_memory(self, name, &to.named, MIN(size, sizeof to.named))) return -EFAULT;
  if (to.named.sun_family != AF_UNIX) return 0;
  // Other abstract addresses belong to the machine's network namespace.
  if (!to.named.sun_path[0]) return memcmp(&to.named, &listener, sizeof listener) ? 0 : -ECONNREFUSED;
  struct stat status;
  SCOPED_DESCRIPTOR file =
    find_file(self, AT_FDCWD, (char *)&to + offsetof(struct sockaddr_un, sun_path), true, &status);
  // The listener may be on another machine, which has its own clock.
  if (file >= 0 && status.st_dev == self->machine->volume_device)
    return reject_call(self, EACCES, "Connecting to a Unix socket in a shared volume");
  return file < 0 ? file : is_own_device(self->machine, status.st_dev) ? 0 : -EACCES;
}
#endif
