// The tracer duplicates a program's file descriptor to determine its type and whether a call on it would block.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/tracing.h"
#include "../machine/machine.h"
#include "../processes/threads.h"
#include "descriptors.h"
#include <search.h>

int copy_descriptor(const thread *self, int descriptor) {
  int copy = (int)syscall(SYS_pidfd_getfd, self->process->pidfd, descriptor, 0);
  if (copy < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
    vt_fail("duplicating a program's file descriptor");
  return copy;
}

static int compare_inodes(const void *left, const void *right) {
  const inode *one = left, *other = right;
  if (one->number != other->number) return one->number < other->number ? -1 : 1;
  return one->device < other->device ? -1 : one->device > other->device;
}

inode *find_inode(vt_machine *machine, dev_t device, ino_t number) {
  inode key = {.device = device, .number = number};
  inode **found = tsearch(&key, &machine->inodes, compare_inodes);
  if (!found) vt_fail("allocating memory");
  if (*found == &key) *found = memcpy(allocate(sizeof key), &key, sizeof key);
  return *found;
}

open_file borrow_file(const thread *self, int descriptor) {
  open_file file = {.copy = copy_descriptor(self, descriptor)};
  // A non-isolated process can deny the tracer access to its descriptors.
  if (file.copy < 0) return (open_file){.error = errno == EBADF ? -EBADF : NATIVE, .copy = -1};
  if (fstat(file.copy, &file.status)) vt_fail("fstat");
  file.inode = find_inode(self->machine, file.status.st_dev, file.status.st_ino);
  return file;
}

char *path_of(int copy, char *path) {
  char link[32];
  snprintf(link, sizeof link, "/proc/self/fd/%d", copy);
  ssize_t length = readlink(link, path, PATH_MAX - 1);
  path[MAX(length, 0)] = 0;
  return path;
}

int reopen(int copy, int access) {
  char link[32];
  snprintf(link, sizeof link, "/proc/self/fd/%d", copy);
  return open(link, access | O_NONBLOCK | O_CLOEXEC);
}

bool is_nonblocking(const open_file *file) { return fcntl(file->copy, F_GETFL) & O_NONBLOCK; }
bool is_ready(const open_file *file, short events) {
  return poll(&(struct pollfd){file->copy, events, 0}, 1, 0) > 0;
}

int64_t perform_nonblocking(thread *self, const open_file *file, long number, const uint64_t arguments[6]) {
  int flags = fcntl(file->copy, F_GETFL);
  fcntl(file->copy, F_SETFL, flags | O_NONBLOCK);
  int64_t result = perform_call(self, number, arguments);
  fcntl(file->copy, F_SETFL, flags);
  return result;
}
#endif
