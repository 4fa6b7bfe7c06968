// System calls that change a file's mode, owner, extended attributes or timestamps. The kernel executes them, and
// the tracer updates the virtual timestamps.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/handlers.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../machine/isolation.h"
#include "../machine/machine.h"
#include "../processes/threads.h"
#include "descriptors.h"
#include "disk.h"
#include "paths.h"
#include "status.h"
#include <sys/time.h>
#include <utime.h>

/// Returns the inode of a file and fills in `status`. Returns NULL if the file does not exist.
static inode *look_up(thread *self, file_name file, struct stat *status) {
  char name[PATH_MAX] = "";
  if (file.path && read_path(self, file.path, name)) return NULL;
  SCOPED_DESCRIPTOR found = find_file(self, file.directory, name, file.follows_symlinks, status);
  claim_file(self->machine, found, status);
  return found < 0 ? NULL : find_inode(self->machine, status->st_dev, status->st_ino);
}

static int64_t change_attributes(thread *self, file_name file) {
  vt_machine *machine = self->machine;
  struct stat status;
  // This claims the file in an overlay.
  if (machine->has_test_tools) look_up(self, file, &status);
  int64_t result = perform(self);
  inode *changed = result ? NULL : look_up(self, file, &status);
  touch(machine, changed, CHANGED);
  if (changed && is_disk_device(machine, changed->device)) {
    report_change(machine, changed->device, (vt_change){VT_MODE_CHANGED, changed->number, .mode = status.st_mode});
  }
  return result;
}

static int64_t change_owner(thread *self, file_name file) {
  // The kernel rejects any other user: with EPERM if the machine's user namespace maps it, as it does root if the
  // tracer is root, and otherwise with EINVAL.
  int64_t result = change_attributes(self, file);
  return result != -EINVAL && result != -EPERM ? result : self->machine->is_container ? 0 : -EPERM;
}

/// Sets the access and modification times of a file to `times`, or to the current time if `times` is NULL.
static int64_t set_times(thread *self, file_name file, const struct timespec times[2]) {
  int64_t result = perform(self);
  inode *inode = result ? NULL : look_up(self, file, &(struct stat){0});
  if (!inode || (times && times[0].tv_nsec == UTIME_OMIT && times[1].tv_nsec == UTIME_OMIT)) return result;
  touch(self->machine, inode, CHANGED);
  for (int index = 0; index < 2; index++) {
    int64_t *time = index ? &inode->modified : &inode->accessed, max_seconds = INT64_MAX / SECOND - 1;
    if (!times || times[index].tv_nsec == UTIME_NOW) {
      *time = self->machine->wall;
    } else if (times[index].tv_nsec != UTIME_OMIT) {
      *time = MAX(MIN(times[index].tv_sec, max_seconds), -max_seconds) * SECOND + times[index].tv_nsec;
    }
  }
  return 0;
}

static int64_t set_microseconds(thread *self, file_name file, pointer address) {
  struct timeval given[2];
  if (!address || !read_memory(self, address, given, sizeof given)) return set_times(self, file, NULL);
  if ((uint64_t)given[0].tv_usec >= 1000000 || (uint64_t)given[1].tv_usec >= 1000000) return -EINVAL;
  return set_times(
    self, file,
    (struct timespec[]){{given[0].tv_sec, given[0].tv_usec * 1000}, {given[1].tv_sec, given[1].tv_usec * 1000}});
}

HANDLER(chmod, pointer path) { return change_attributes(self, followed(path)); }
HANDLER(fchmod, int descriptor) { return change_attributes(self, named_in(descriptor, 0)); }
HANDLER(fchmodat, int directory, pointer path) { return change_attributes(self, with_flags(directory, path, 0)); }
HANDLER(chown, pointer path) { return change_owner(self, followed(path)); }
HANDLER(lchown, pointer path) { return change_owner(self, named(path)); }
HANDLER(fchown, int descriptor) { return change_owner(self, named_in(descriptor, 0)); }
HANDLER(fchownat, int directory, pointer path, int user, int group, int flags) {
  return change_owner(self, with_flags(directory, path, flags));
}
HANDLER(setxattr, pointer path) { return change_attributes(self, followed(path)); }
HANDLER(lsetxattr, pointer path) { return change_attributes(self, named(path)); }
HANDLER(fsetxattr, int descriptor) { return change_attributes(self, named_in(descriptor, 0)); }
HANDLER(removexattr, pointer path) { return change_attributes(self, followed(path)); }
HANDLER(lremovexattr, pointer path) { return change_attributes(self, named(path)); }
HANDLER(fremovexattr, int descriptor) { return change_attributes(self, named_in(descriptor, 0)); }

HANDLER(utimes, pointer path, pointer times) { return set_microseconds(self, followed(path), times); }
HANDLER(futimesat, int directory, pointer path, pointer times) {
  return set_microseconds(self, with_flags(directory, path, 0), times);
}

HANDLER(utime, pointer path, pointer times) {
  struct utimbuf given;
  if (!times || !read_memory(self, times, &given, sizeof given)) return set_times(self, followed(path), NULL);
  return set_times(self, followed(path), (struct timespec[]){{given.actime, 0}, {given.modtime, 0}});
}

HANDLER(utimensat, int directory, pointer path, pointer times, int flags) {
  struct timespec given[2];
  return set_times(
    self, with_flags(directory, path, flags),
    times && read_memory(self, times, given, sizeof given) ? given : NULL);
}
#endif
