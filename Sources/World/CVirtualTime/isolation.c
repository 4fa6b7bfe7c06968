// The namespaces of an isolated machine. Its root is a new file system in memory, which disappears with the machine, and
// in which real folders are mounted read-only.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

/// The real user and group of the programs if the host is root.
#define NOBODY 65534

static bool write_file(const char *path, const char *text) {
  int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
  if (file < 0) return false;
  bool is_written = write(file, text, strlen(text)) == (ssize_t)strlen(text);
  close(file);
  return is_written;
}

// MARK: In the init process
// Only system calls are allowed here. The wrappers of the C library that change the user would wait for threads that
// this copy of the host does not have.

/// Chooses whose rights apply to files. This has no effect unless the host is root, because root is not mapped otherwise.
static void access_files_as(int user) {
  syscall(SYS_setfsuid, user);
  syscall(SYS_setfsgid, user);
}

static bool mount_read_only(const char *source, const char *target) {
  struct stat status;
  // The way to the source may lead through folders that only the host's user can enter.
  access_files_as(0);
  bool exists = !stat(source, &status);
  access_files_as(USER);
  if (!exists || (S_ISDIR(status.st_mode) ? mkdir(target, 0755) : !write_file(target, ""))) return false;
  access_files_as(0);
  bool is_mounted = !mount(source, target, NULL, MS_BIND | MS_REC, NULL);
  access_files_as(USER);
  // A `struct mount_attr` with MOUNT_ATTR_RDONLY and MOUNT_ATTR_NODEV, and AT_RECURSIVE. Older C libraries declare neither.
  const uint64_t no_devices = strncmp(target, "dev/", 4) ? 4 : 0, attributes[4] = {1 | no_devices}, recursive = 0x8000;
  return is_mounted && !syscall(SYS_mount_setattr, AT_FDCWD, target, recursive, attributes, sizeof attributes);
}

static bool add_entry(const vt_entry *entry) {
  switch (entry->kind) {
  case VT_FOLDER: return !mkdir(entry->path, 0755);
  case VT_LINK: return !symlink(entry->content, entry->path);
  case VT_MOUNT: return mount_read_only(entry->content, entry->path);
  case VT_FILE: return write_file(entry->path, entry->content);
  case VT_TEMPORARY: return !mkdir(entry->path, 0755) && !mount("tmpfs", entry->path, "tmpfs", 0, "size=4g,mode=755");
  }
}

static const char *make_root(const vt_settings *settings) {
  // The new root needs some folder to be mounted on. No entry comes from this one.
  if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) || mount("tmpfs", "/sys", "tmpfs", 0, "size=4g,mode=755")
      || chdir("/sys")) {
    return "mounts in user namespaces";
  }
  for (size_t place = 0; place < settings->entry_count; place++) {
    if (!add_entry(&settings->entries[place])) return settings->entries[place].path;
  }
  if (chmod(settings->folder + 1, 0700)) return "protecting the working folder";
  if (mkdir("proc", 0755) || mount("proc", "proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC | MS_RDONLY, NULL)) {
    return "mounting /proc";
  }
  return mount(".", "/", NULL, MS_MOVE, NULL) || chroot(".") ? "chroot" : NULL;
}

/// No packet passes the real interfaces. They exist because programs look for the addresses of their machine.
static bool make_interfaces(int socket, uint32_t ip) {
  write_file("/proc/sys/net/ipv6/conf/all/disable_ipv6", "1");
  struct ifreq loopback = {.ifr_name = "lo", .ifr_flags = IFF_UP}, alias = {.ifr_name = "lo:0"};
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(ip)}};
  memcpy(&alias.ifr_addr, &address, sizeof address);
  return !ioctl(socket, SIOCSIFFLAGS, &loopback) && !ioctl(socket, SIOCSIFADDR, &alias);
}

static bool become_user(void) {
  // This fails unless the host is root. Any other user keeps their own groups.
  syscall(SYS_setgroups, 0, NULL);
  // The init process keeps its capabilities, so that programs, which have none, cannot trace it.
  prctl(PR_SET_KEEPCAPS, 1);
  if (syscall(SYS_setresgid, USER, USER, USER) || syscall(SYS_setresuid, USER, USER, USER)) return false;
  prctl(PR_SET_KEEPCAPS, 0);
  return true;
}

const char *isolate(const vt_settings *settings) {
  if (sethostname(settings->name, strlen(settings->name))) return "user namespaces";
  // The end of a nested namespace would wait for processes that the host has stopped.
  write_file("/proc/sys/user/max_pid_namespaces", "0");
  // The host takes these two descriptors.
  dup2(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), 0);
  dup2(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), 1);
  struct sockaddr_un address = LISTENER;
  if (bind(0, (struct sockaddr *)&address, sizeof address) || listen(0, 8) || !make_interfaces(1, settings->ip)) {
    return "network namespaces";
  }
  access_files_as(USER);
  const char *step = make_root(settings);
  return step ? step : become_user() ? NULL : "changing the user";
}

// MARK: In the host

static bool write_map(pid_t init, const char *name, const char *text) {
  char path[48];
  snprintf(path, sizeof path, "/proc/%d/%s", init, name);
  return write_file(path, text);
}

bool map_users(pid_t init) {
  char users[48], groups[48];
  // Root stays mapped for the init process, which mounts folders. This fails if the host is only the root of a namespace
  // with a single user. It is then an ordinary user of the real machine already.
  snprintf(users, sizeof users, "0 0 1\n%d %d 1", USER, NOBODY);
  if (!geteuid() && write_map(init, "uid_map", users)) return write_map(init, "gid_map", users);
  snprintf(users, sizeof users, "%d %u 1", USER, geteuid());
  snprintf(groups, sizeof groups, "%d %u 1", USER, getegid());
  return write_map(init, "setgroups", "deny") && write_map(init, "uid_map", users) && write_map(init, "gid_map", groups);
}

// MARK: Real sockets and pipes
// A read-only mount does not keep a program from talking to a real process through a socket file or a named pipe.

bool is_own_device(const vt_machine *machine, dev_t device) {
  for (size_t place = 0; place < VT_MOST_TEMPORARY; place++) {
    if (device == machine->temporary_devices[place]) return true;
  }
  return device == machine->disk_device;
}

bool is_real_pipe(const vt_machine *machine, const struct stat *status) {
  dev_t device = status->st_dev;
  return machine->network && S_ISFIFO(status->st_mode) && device != machine->pipe_device && !is_own_device(machine, device);
}

/// Finds a file as the thread would, from its descriptor `folder` or from AT_FDCWD. Of the links in `/proc` that lead to open
/// files, it follows only one to a folder at the beginning of the name, with which programs shorten long paths. Returns the
/// `errno`.
static int find_file(const thread *thread, int folder, const char *name, struct stat *status) {
  char link[48], path[2 * PATH_MAX + 2] = "";
  int length = 0;
  snprintf(link, sizeof link, "/proc/%d/cwd", thread->tid);
  sscanf(name, "/proc/self/fd/%9d/%n", &folder, &length);
  if (folder != AT_FDCWD) snprintf(link, sizeof link, "/proc/%d/fd/%d", thread->tid, folder);
  if (length || *name != '/') {
    if (stat(link, status) || readlink(link, path, PATH_MAX) < 0) return errno;
    // The name of a deleted folder may belong to another one now.
    if (!status->st_nlink) return ENOENT;
  }
  strcat(strcat(path, "/"), name + length);
  snprintf(link, sizeof link, "/proc/%d/root", thread->tid);
  int root = open(link, O_PATH | O_CLOEXEC);
  if (root < 0) return errno;
  struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
  int file;
  // The kernel gives up on a path with `..` if any file of the real machine is renamed meanwhile.
  do { file = (int)syscall(SYS_openat2, root, path, &how, sizeof how); } while (file < 0 && errno == EAGAIN);
  int error = file < 0 || fstat(file, status) ? errno : 0;
  if (file >= 0) close(file);
  close(root);
  return error;
}

bool handle_open(vt_machine *machine, thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  bool has_folder = registers->orig_rax == SYS_openat || registers->orig_rax == SYS_openat2;
  uint64_t address = has_folder ? registers->rsi : registers->rdi;
  char name[PATH_MAX + 1] = "";
  // The page behind the name may not exist.
  size_t first = PATH_MAX - address % PATH_MAX;
  if (!read_memory(thread, address, name, first)) return answer(thread, -EFAULT);
  if (strlen(name) == first) read_memory(thread, address + first, name + first, PATH_MAX - first);
  struct stat status;
  if (find_file(thread, has_folder ? (int)registers->rdi : AT_FDCWD, name, &status)) return true;
  return is_real_pipe(machine, &status) ? answer(thread, -EACCES) : true;
}

static int check_address(const vt_machine *machine, const thread *thread, uint64_t address, socklen_t size) {
  // The path may lack its last zero.
  struct { struct sockaddr_un named; char end; } to = {0};
  const struct sockaddr_un listener = LISTENER;
  if (!address || !size) return 0;
  // The kernel can read pages that the host cannot.
  if (!read_memory(thread, address, &to.named, MIN(size, sizeof to.named))) return EFAULT;
  if (to.named.sun_family != AF_UNIX) return 0;
  // Other abstract addresses belong to the machine's network namespace.
  if (!to.named.sun_path[0]) return memcmp(&to.named, &listener, sizeof listener) ? 0 : ECONNREFUSED;
  struct stat status;
  int error = find_file(thread, AT_FDCWD, to.named.sun_path, &status);
  return error ? error : is_own_device(machine, status.st_dev) ? 0 : EACCES;
}

int check_destinations(const vt_machine *machine, const thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  unsigned count = 1;
  switch (registers->orig_rax) {
  case SYS_connect: return check_address(machine, thread, registers->rsi, (socklen_t)registers->rdx);
  case SYS_sendto: return check_address(machine, thread, registers->r8, (socklen_t)registers->r9);
  case SYS_sendmmsg: count = MIN((unsigned)registers->rdx, UIO_MAXIOV); break;
  case SYS_sendmsg: break;
  default: return 0;
  }
  for (unsigned place = 0; place < count; place++) {
    struct msghdr header;
    if (!read_memory(thread, registers->rsi + place * sizeof(struct mmsghdr), &header, sizeof header)) return EFAULT;
    int error = check_address(machine, thread, (uint64_t)header.msg_name, header.msg_namelen);
    if (error) return error;
  }
  return 0;
}
#endif
