// System calls that open files. The tracer intervenes if they create or truncate a file, wait for the other end of
// a named pipe, or must be redirected.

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
#include "../machine/scheduler.h"
#include "../machine/triggers.h"
#include "../processes/threads.h"
#include "../time/page.h"
#include "bytecode.h"
#include "certificates.h"
#include "descriptors.h"
#include "disk.h"
#include "names.h"
#include "paths.h"
#include "status.h"
#include <linux/openat2.h>

static int64_t perform_open(thread *self, file_name file, int flags, mode_t mode) {
  return perform_as(self, SYS_openat, file.directory, file.path, (unsigned)flags, mode);
}

/// Whether a pipe has a writer, or has had one since `reader` was opened.
static bool has_writer(int reader) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC)) vt_fail("creating a pipe");
  bool is_found = tee(reader, ends[1], 1, SPLICE_F_NONBLOCK) || poll(&(struct pollfd){reader, POLLIN, 0}, 1, 0) > 0;
  close(ends[0]);
  close(ends[1]);
  return is_found;
}

/// Opens one end of a named pipe, waiting for the other end. The tracer keeps the pipe open on behalf of a waiting
/// reader.
static int64_t open_pipe(thread *self, file_name file, int flags, int found) {
  bool reads = (flags & O_ACCMODE) == O_RDONLY;
  if (reads && !self->files) {
    self->files = self->copies = allocate(sizeof *self->files);
    self->copies->fd = reopen(found, O_RDONLY);
    self->file_count = 1;
  }
  int64_t result = reads && self->copies->fd >= 0 && !has_writer(self->copies->fd)
    ? -ENXIO
    : perform_open(self, file, flags | O_NONBLOCK, 0);
  if (result == -ENXIO) return wait_for(self, CHANGE, NEVER, 0, -ERESTARTSYS);
  SCOPED_DESCRIPTOR copy = result < 0 ? -1 : copy_descriptor(self, (int)result);
  if (copy >= 0) fcntl(copy, F_SETFL, flags);
  // The writer may have closed already. `poll` reports a hangup only to a reader that has seen a writer.
  if (copy >= 0 && reads) close(reopen(found, O_WRONLY));
  return result;
}

/// Opens a named pipe without blocking, then yields so that a waiting writer opens its end before the reader
/// continues.
static int64_t open_pipe_nonblocking(thread *self) {
  int64_t result = perform(self);
  for (size_t index = 0; index < self->machine->thread_count; index++) {
    if (self->machine->threads[index]->waits == CHANGE) make_ready(self->machine->threads[index]);
  }
  return finish_and_yield(self, result);
}

static bool is_installed(const char *name) {
  return (!strncmp(name, "/usr/", 5) || !strncmp(name, "/lib/", 5)) && !strstr(name, "..");
}

/// Notifies the observer that a file is about to be created, so that the observer can inject a fault.
static int64_t begin_creation(thread *self, file_name file) {
  // Finding the entry also claims its directory in an overlay.
  if (!(self->machine->interest.actions >> VT_AT_CREATE & 1) && !self->machine->has_test_tools) return 0;
  entry new;
  find_entry(self, file, &new);
  return new.is_on_disk ? begin_action(self, VT_AT_CREATE, new.path, NULL) : 0;
}

/// Records a file that `open` created. Takes the path from the descriptor, because the program may have named a
/// symlink.
static void note_opened_file(thread *self, const open_file *opened, bool is_unnamed) {
  char path[PATH_MAX];
  entry new;
  if (!S_ISREG(opened->status.st_mode)) return;
  if (!is_unnamed) {
    find_entry_at(self, AT_FDCWD, path_of(opened->copy, path), &new);
    return note_new_file(self, &new);
  }
  touch(self->machine, opened->inode, ACCESSED | MODIFIED | CHANGED | BORN);
  if (is_on_disk(self->machine, opened)) {
    vt_change change = {VT_CREATED, opened->status.st_ino, .mode = opened->status.st_mode};
    report_change(self->machine, opened->status.st_dev, change);
  }
}

/// Returns the output stream of process 1 that `name` is or links to, or 0 if there is none.
static int stream_of_init(const thread *self, int directory, const char *name) {
  char target[32] = "";
  SCOPED_DESCRIPTOR link =
    strncmp(name, "/proc/", 6) ? find_file(self, directory, name, false, &(struct stat){0}) : -1;
  if (link >= 0 && readlinkat(link, "", target, sizeof target - 1) > 0) name = target;
  return !strcmp(name, "/proc/1/fd/1") ? STDOUT_FILENO : !strcmp(name, "/proc/1/fd/2") ? STDERR_FILENO : 0;
}

/// Opens an output stream of the server. Programs write to a container's log through process 1, which is the server
/// in Docker.
static int64_t open_server_stream(thread *self, int stream, int flags) {
  for (size_t index = 0; index < self->machine->thread_count; index++) {
    const process *process = self->machine->threads[index]->process;
    if (!process->program->is_covered || process != process->program->first) continue;
    char path[48];
    int length = snprintf(path, sizeof path, "/proc/%d/fd/%d", process->virtual_pid, stream);
    return perform_as(self, SYS_open, stage_argument(self, path, length + 1), (unsigned)flags & ~O_TRUNC, 0);
  }
  return -ENOENT;
}

static int64_t open_file_for(thread *self, file_name file, int flags, mode_t mode) {
  vt_machine *machine = self->machine;
  char name[PATH_MAX];
  int64_t error = read_path(self, file.path, name);
  int64_t redirected = error ? NATIVE : open_bytecode(self, file.directory, name, flags, mode);
  if (redirected != NATIVE) return redirected;
  if (!error && is_redirected(machine, name)) {
    return perform_on_file(self, SYS_openat, (uint64_t[6]){file.directory, file.path, (unsigned)flags, mode}, 1);
  }
  bool reads_software = !machine->is_container && is_installed(name) && !(flags & O_ACCMODE);
  bool may_be_certificate = !error && (strstr(name, ".pem") || strstr(name, ".crt"));
  if (error || flags & O_PATH || (reads_software && !may_be_certificate)) return error ?: NATIVE;
  struct stat status;
  file.follows_symlinks = !(flags & O_NOFOLLOW);
  SCOPED_DESCRIPTOR found = find_file(self, file.directory, name, file.follows_symlinks, &status);
  if (found >= 0) note_certificates(machine, found, &status);
  bool may_be_magic_link = machine->is_container && (found == -ELOOP || found == -EACCES);
  int stream = may_be_magic_link ? stream_of_init(self, file.directory, name) : 0;
  if (stream) return open_server_stream(self, stream, flags);
  if (found >= 0 && (flags & (O_CREAT | O_EXCL)) == (O_CREAT | O_EXCL)) return NATIVE;
  if (found >= 0 && (flags & O_ACCMODE || !(status.st_mode & S_IROTH))) claim_file(machine, found, &status);
  if (found >= 0 && S_ISFIFO(status.st_mode) && status.st_dev != machine->pipe_device) {
    if (is_host_pipe(machine, &status)) return -EACCES;
    return flags & O_NONBLOCK || (flags & O_ACCMODE) == O_RDWR ? open_pipe_nonblocking(self)
                                                               : open_pipe(self, file, flags, found);
  }
  // A terminal can generate signals.
  if (found >= 0 && status.st_dev == machine->terminal_device) machine->has_hidden_signals = true;
  bool creates = found < 0 && flags & O_CREAT, is_unnamed = (flags & O_TMPFILE) == O_TMPFILE;
  bool truncates = found >= 0 && flags & O_TRUNC && S_ISREG(status.st_mode);
  // The tracer does not follow magic links in `/proc`, so it may have missed an existing file.
  bool may_truncate = found == -ELOOP && flags & O_TRUNC;
  if (!creates && !is_unnamed && !truncates && !may_truncate && !(flags & O_DIRECT)) return NATIVE;
  const open_file old = {.copy = found, .status = status};
  error = creates ? begin_creation(self, file) : truncates ? begin_file_action(self, VT_AT_TRUNCATE, &old) : 0;
  if (error) return error;
  // Older kernels do not support O_DIRECT on tmpfs.
  if (flags & O_DIRECT) record_approximation(self, "O_DIRECT has no effect.");
  int64_t result = flags & O_DIRECT ? perform_open(self, file, flags & ~O_DIRECT, mode) : perform(self);
  if (result < 0) return result;
  SCOPED_FILE opened = borrow_file(self, (int)result);
  if (opened.error) return result;
  if (creates || is_unnamed) note_opened_file(self, &opened, is_unnamed);
  if ((truncates || may_truncate) && S_ISREG(opened.status.st_mode)) note_size(machine, &opened, 0);
  return result;
}

HANDLER(open, pointer path, int flags, mode_t mode) { return open_file_for(self, named(path), flags, mode); }
HANDLER(openat, int directory, pointer path, int flags, mode_t mode) {
  return open_file_for(self, named_in(directory, path), flags, mode);
}
HANDLER(creat, pointer path, mode_t mode) {
  return open_file_for(self, named(path), O_CREAT | O_WRONLY | O_TRUNC, mode);
}

HANDLER(openat2, int directory, pointer path, pointer how_at, size_t size) {
  struct open_how how;
  if (size < sizeof how || !read_memory(self, how_at, &how, sizeof how))
    return size < sizeof how ? -EINVAL : -EFAULT;
  // With this flag, the tracer and the kernel would resolve the path to different files.
  if (how.resolve & RESOLVE_IN_ROOT) return reject_call(self, ENOSYS, "openat2 with RESOLVE_IN_ROOT");
  return open_file_for(self, named_in(directory, path), (int)how.flags, (mode_t)how.mode);
}
#endif
