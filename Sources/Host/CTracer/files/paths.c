// Resolves the paths that programs pass to system calls, within the root directory of their machine.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../machine/machine.h"
#include "../processes/threads.h"
#include "paths.h"
#include <linux/openat2.h>

int descriptor_prefix(const char *name, int *directory) {
  int length = 0;
  // A magic link in `/proc` is followed only at the start of a path, where programs use it to shorten long paths.
  if (!strncmp(name, "/proc/self/fd/", 14)) sscanf(name, "/proc/self/fd/%9d%n", directory, &length);
  if (!strncmp(name, "/dev/fd/", 8)) sscanf(name, "/dev/fd/%9d%n", directory, &length);
  if (!strncmp(name, "/proc/self/cwd/", 15)) {
    *directory = AT_FDCWD;
    length = 14;
  }
  return length;
}

int find_file(const thread *self, int directory, const char *name, bool follows_symlinks, struct stat *status) {
  char link[48], path[2 * PATH_MAX + 2];
  int length = descriptor_prefix(name, &directory);
  *path = 0;
  if (length || *name != '/') {
    snprintf(link, sizeof link, directory == AT_FDCWD ? "/proc/%d/cwd" : "/proc/%d/fd/%d", self->tid, directory);
    if (stat(link, status)) return -errno;
    if (!name[length]) return open(link, O_PATH | O_CLOEXEC);
    // The path of a deleted directory may have been reused.
    ssize_t size = status->st_nlink ? readlink(link, path, PATH_MAX) : -1;
    if (size < 0) return -ENOENT;
    strcpy(path + size, "/");
  }
  strcat(path, name + length);
  struct open_how how = {
    .flags = O_PATH | O_CLOEXEC | (follows_symlinks ? 0 : O_NOFOLLOW),
    .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
  int file;
  // Resolving a path with `..` fails with EAGAIN if any file on the host is renamed concurrently.
  do {
    file = (int)syscall(SYS_openat2, self->machine->root, path, &how, sizeof how);
  } while (file < 0 && errno == EAGAIN);
  if (file < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM)) vt_fail("looking up a file");
  if (file >= 0 && fstat(file, status)) vt_fail("fstat");
  return file < 0 ? -errno : file;
}
#endif
