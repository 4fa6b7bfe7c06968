// The namespaces of an isolated machine. Its root is a new file system in memory, which disappears with the machine, and
// in which real folders are mounted read-only. This code runs in the init process, and may only make system calls.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

static bool write_file(const char *path, const char *text) {
  int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
  if (file < 0) return false;
  bool is_written = write(file, text, strlen(text)) == (ssize_t)strlen(text);
  close(file);
  return is_written;
}

static bool mount_read_only(const char *source, const char *target) {
  struct stat status;
  if (stat(source, &status)) return false;
  if (S_ISDIR(status.st_mode) ? mkdir(target, 0755) : !write_file(target, "")) return false;
  // A `struct mount_attr` with MOUNT_ATTR_RDONLY, and AT_RECURSIVE. Older C libraries declare neither.
  const uint64_t read_only[4] = {1}, recursive = 0x8000;
  return !mount(source, target, NULL, MS_BIND | MS_REC, NULL)
    && !syscall(SYS_mount_setattr, AT_FDCWD, target, recursive, read_only, sizeof read_only);
}

static bool add_entry(const vt_entry *entry) {
  switch (entry->kind) {
  case VT_FOLDER: return !mkdir(entry->path, 0755);
  case VT_LINK: return !symlink(entry->content, entry->path);
  case VT_MOUNT: return mount_read_only(entry->content, entry->path);
  case VT_FILE: return write_file(entry->path, entry->content);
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
  if (mount("disk", settings->folder + 1, "tmpfs", 0, "size=4g,mode=700")) return "mounting the working folder";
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

const char *isolate(const vt_settings *settings, const char *user_map, const char *group_map) {
  if (!write_file("/proc/self/setgroups", "deny") || !write_file("/proc/self/uid_map", user_map)
      || !write_file("/proc/self/gid_map", group_map) || sethostname(settings->name, strlen(settings->name))) {
    return "user namespaces";
  }
  // The end of a nested namespace would wait for processes that the host has stopped.
  write_file("/proc/sys/user/max_pid_namespaces", "0");
  // The host takes these two descriptors.
  dup2(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), 0);
  dup2(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), 1);
  struct sockaddr_un address = LISTENER;
  if (bind(0, (struct sockaddr *)&address, sizeof address) || listen(0, 8) || !make_interfaces(1, settings->ip)) {
    return "network namespaces";
  }
  return make_root(settings);
}
#endif
