// Reports the paths that programs use, so that stored results can be tied to the files that they depend on.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/memory.h"
#include "../machine/machine.h"
#include "../processes/threads.h"
#include "accesses.h"
#include "paths.h"

typedef struct {
  long call;
  /// The argument indices of the directory descriptor, the path and the flags, or NO_ARGUMENT.
  int directory, path, flags;
  vt_access access;
} path_argument;

#define NO_ARGUMENT (-1)
#define PLAIN(name, path, access) {SYS_##name, NO_ARGUMENT, path, NO_ARGUMENT, access}
#define RELATIVE(name, directory, access) {SYS_##name, directory, directory + 1, NO_ARGUMENT, access}

static const path_argument path_arguments[] = {
  {SYS_open, NO_ARGUMENT, 0, 1, VT_ACCESS_READ},
  {SYS_openat, 0, 1, 2, VT_ACCESS_READ},
  RELATIVE(openat2, 0, VT_ACCESS_READ),
  PLAIN(stat, 0, VT_ACCESS_READ),
  PLAIN(lstat, 0, VT_ACCESS_READ),
  RELATIVE(newfstatat, 0, VT_ACCESS_READ),
  RELATIVE(statx, 0, VT_ACCESS_READ),
  PLAIN(statfs, 0, VT_ACCESS_READ),
  PLAIN(chdir, 0, VT_ACCESS_READ),
  PLAIN(access, 0, VT_ACCESS_READ),
  RELATIVE(faccessat, 0, VT_ACCESS_READ),
  RELATIVE(faccessat2, 0, VT_ACCESS_READ),
  PLAIN(readlink, 0, VT_ACCESS_READ),
  RELATIVE(readlinkat, 0, VT_ACCESS_READ),
  PLAIN(link, 0, VT_ACCESS_READ),
  RELATIVE(linkat, 0, VT_ACCESS_READ),
  PLAIN(execve, 0, VT_ACCESS_EXECUTE),
  RELATIVE(execveat, 0, VT_ACCESS_EXECUTE),
  {SYS_getdents64, 0, NO_ARGUMENT, NO_ARGUMENT, VT_ACCESS_LIST},
  PLAIN(creat, 0, VT_ACCESS_WRITE),
  PLAIN(truncate, 0, VT_ACCESS_WRITE),
  PLAIN(rmdir, 0, VT_ACCESS_WRITE),
  PLAIN(mkdir, 0, VT_ACCESS_WRITE),
  RELATIVE(mkdirat, 0, VT_ACCESS_WRITE),
  PLAIN(unlink, 0, VT_ACCESS_WRITE),
  RELATIVE(unlinkat, 0, VT_ACCESS_WRITE),
  PLAIN(link, 1, VT_ACCESS_WRITE),
  RELATIVE(linkat, 2, VT_ACCESS_WRITE),
  PLAIN(symlink, 1, VT_ACCESS_WRITE),
  RELATIVE(symlinkat, 1, VT_ACCESS_WRITE),
  PLAIN(rename, 0, VT_ACCESS_WRITE),
  RELATIVE(renameat, 0, VT_ACCESS_WRITE),
  RELATIVE(renameat2, 0, VT_ACCESS_WRITE),
  PLAIN(rename, 1, VT_ACCESS_WRITE),
  RELATIVE(renameat, 2, VT_ACCESS_WRITE),
  RELATIVE(renameat2, 2, VT_ACCESS_WRITE),
};

bool accesses_files(long call) {
  for (size_t index = 0; index < COUNT(path_arguments); index++) {
    if (path_arguments[index].call == call) return true;
  }
  return false;
}

static void report_access(const vt_machine *machine, vt_access access, const char *path) {
  // An isolated machine cannot change the host's files.
  if (access != VT_ACCESS_WRITE || !machine->network)
    machine->tracker.report(machine->tracker.context, access, path);
}

static void report_argument(const thread *self, const path_argument *argument) {
  const uint64_t *values = self->call.arguments;
  char name[PATH_MAX], path[2 * PATH_MAX + 2], link[48];
  *name = *path = 0;
  // An empty path refers to a descriptor, which was reported when it was opened.
  if (argument->path != NO_ARGUMENT && (read_path(self, values[argument->path], name) || !*name)) return;
  int directory = argument->directory == NO_ARGUMENT ? AT_FDCWD : (int)values[argument->directory];
  int prefix = descriptor_prefix(name, &directory);
  if (prefix || *name != '/') {
    snprintf(link, sizeof link, directory == AT_FDCWD ? "/proc/%d/cwd" : "/proc/%d/fd/%d", self->tid, directory);
    ssize_t length = readlink(link, path, PATH_MAX);
    if (length <= 0 || *path != '/') return;
    strcpy(path + length, "/");
  }
  strcat(path, name + prefix);
  int flags = argument->flags == NO_ARGUMENT ? O_RDONLY : (int)values[argument->flags];
  if (flags & (O_ACCMODE | O_CREAT)) report_access(self->machine, VT_ACCESS_WRITE, path);
  if ((flags & O_ACCMODE) != O_WRONLY) report_access(self->machine, argument->access, path);
}

void report_accesses(const thread *self) {
  if (!self->machine->tracker.report) return;
  for (size_t index = 0; index < COUNT(path_arguments); index++) {
    if (path_arguments[index].call == self->call.number) report_argument(self, &path_arguments[index]);
  }
}
#endif
