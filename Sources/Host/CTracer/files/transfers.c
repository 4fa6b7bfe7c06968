// Read and write system calls. The kernel executes them unless they would block or the tracer emulates the file.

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
#include "../network/sockets.h"
#include "../processes/signals.h"
#include "../processes/threads.h"
#include "../time/timers.h"
#include "descriptors.h"
#include "disk.h"
#include "poll.h"
#include "status.h"
#include "transfers.h"
#include <sys/inotify.h>
#include <sys/sysmacros.h>

/// The largest write that a writable pipe or Unix socket always accepts without blocking, in bytes.
#define ATOMIC_WRITE 4096

// MARK: Pipes, Unix sockets and terminals

static bool is_terminal(const struct stat *status) {
  return S_ISCHR(status->st_mode) && (major(status->st_rdev) == 5 || major(status->st_rdev) >= 136);
}

static bool is_stream_socket(const open_file *file) {
  int type = 0;
  getsockopt(file->copy, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof type});
  return type == SOCK_STREAM;
}

/// Whether the thread's call must be executed as one or more different system calls.
static bool is_indirect(const thread *self) {
  return self->call.number == SYS_vmsplice || self->call.number == SYS_sendmmsg
    || self->call.number == SYS_recvmmsg;
}

/// Transfers as much data as possible without blocking. After a partial transfer, continues with one buffer at a
/// time.
static int64_t transfer_part(thread *self, const open_file *file, const transfer *transfer) {
  const call *call = &self->call;
  if (!call->progress && !is_indirect(self)) return perform_nonblocking(self, file, call->number, call->arguments);
  uint64_t descriptor = call->arguments[0], flags = transfer->flags & ~MSG_WAITFORONE;
  if (!call->progress && transfer->header) {
    return perform_nonblocking(
      self, file, transfer->writes ? SYS_sendmsg : SYS_recvmsg, (uint64_t[6]){descriptor, transfer->header, flags});
  }
  const struct iovec *part = transfer->data->parts;
  while (!part->iov_len) part++;
  long number = transfer->is_message ? (transfer->writes ? SYS_sendto : SYS_recvfrom)
    : transfer->writes               ? SYS_write
                                     : SYS_read;
  return perform_nonblocking(
    self, file, number, (uint64_t[6]){descriptor, (pointer)part->iov_base, part->iov_len, flags});
}

/// Sleeps briefly in real time, because a kernel thread delivers a terminal's data and signals asynchronously.
static void settle_terminal(thread *self) {
  usleep(2000);
  record_approximation(self, "The timing of pseudo-terminal echo and signals depends on the host kernel.");
}

/// Performs a read or write as a series of nonblocking transfers, and blocks the thread whenever it must wait for
/// the file.
static int64_t transfer_in_parts(thread *self, const open_file *file, const transfer *transfer, bool may_wait) {
  uint64_t *progress = &self->call.progress;
  bool is_stream = !S_ISSOCK(file->status.st_mode) || is_stream_socket(file);
  bool wants_all =
    may_wait && is_stream && (transfer->writes || (transfer->flags & (MSG_WAITALL | MSG_PEEK)) == MSG_WAITALL);
  skip_bytes(transfer->data, *progress);
  int64_t result;
  while ((result = transfer_part(self, file, transfer)) > 0) {
    self->machine->changes++;
    if (transfer->writes && is_terminal(&file->status)) settle_terminal(self);
    if (!wants_all || (size_t)result >= transfer->data->size) return *progress + result;
    *progress += result;
    skip_bytes(transfer->data, result);
  }
  if (result == -EAGAIN && may_wait) result = wait_for_file(self, file, transfer->writes ? POLLOUT : POLLIN);
  return result != WAITS && *progress ? (int64_t)*progress : result;
}

static bool may_wait_for(const open_file *file, const transfer *transfer) {
  return !(transfer->flags & (MSG_DONTWAIT | MSG_ERRQUEUE)) && !is_nonblocking(file);
}

// MARK: Reading

static bool is_random_device(const struct stat *status) {
  return S_ISCHR(status->st_mode) && (status->st_rdev == makedev(1, 8) || status->st_rdev == makedev(1, 9));
}

/// Emulates a read from `/dev/zero`, because the watchdog's signal would truncate a long read in the kernel.
static int64_t fill_with_zeros(thread *self, buffers *destination) {
  int64_t done = 0;
  memset(self->machine->scratch, 0, MIN(destination->size, SCRATCH_SIZE));
  for (size_t count; (count = MIN(destination->size, SCRATCH_SIZE)); done += count) {
    if (!write_buffers(self, destination, self->machine->scratch, count)) return done ?: -EFAULT;
    skip_bytes(destination, count);
  }
  return done;
}

/// Whether the file is an anonymous inode whose name contains `kind`.
static bool is_anonymous(const open_file *file, const char *kind) {
  char path[PATH_MAX];
  return !strncmp(path_of(file->copy, path), "anon_inode:", 11) && strstr(path, kind);
}

/// Reads inotify events and renumbers their rename cookies. The kernel's cookies come from a host-wide counter, so
/// they would differ between runs.
static int64_t read_notifications(thread *self, const transfer *transfer) {
  buffer *cookies = &self->machine->cookies;
  int64_t size = perform(self);
  char *bytes = self->machine->scratch;
  if (size <= 0 || size > SCRATCH_SIZE || !read_buffers(self, transfer->data, bytes, size)) return size;
  for (struct inotify_event *event = (void *)bytes; (char *)event < bytes + size;
       event = (void *)(event->name + event->len)) {
    if (!event->cookie) continue;
    size_t index = ELEMENT_COUNT(uint32_t, *cookies);
    while (index && ELEMENTS(uint32_t, *cookies)[index - 1] != event->cookie) index--;
    if (!index) append(cookies, &event->cookie, sizeof event->cookie);
    event->cookie = (uint32_t)(index ?: ELEMENT_COUNT(uint32_t, *cookies));
  }
  write_buffers(self, transfer->data, bytes, size);
  return size;
}

static int64_t watch_for_cookies(vt_machine *machine) {
  machine->uses_inotify = true;
  return NATIVE;
}

HANDLER(inotify_init) { return watch_for_cookies(machine); }
HANDLER(inotify_init1) { return watch_for_cookies(machine); }

static int64_t read_file(thread *self, const open_file *file, const transfer *transfer) {
  vt_machine *machine = self->machine;
  mode_t mode = file->status.st_mode;
  if (S_ISREG(mode) && machine->network && file->status.st_dev == machine->proc_device) {
    return read_from_proc(self, file, transfer);
  }
  if (is_random_device(&file->status)) return fill_randomly(self, transfer->data);
  if (S_ISCHR(mode) && file->status.st_rdev == makedev(1, 5)) return fill_with_zeros(self, transfer->data);
  // Newer kernels report anonymous inodes as regular files.
  if (S_ISDIR(mode) || (S_ISREG(mode) && (file->status.st_size || !is_anonymous(file, "")))) {
    if (is_own_device(machine, file->status.st_dev)) note_access(machine, file->inode);
    return begin_file_action(self, VT_AT_READ, file) ?: self->call.has_trigger_point ? perform(self) : NATIVE;
  }
  if (transfer->offset >= 0) return NATIVE;
  bool is_simple =
    !is_indirect(self) && !(transfer->flags & (MSG_WAITALL | MSG_OOB)) && !is_terminal(&file->status);
  if (!is_simple) return transfer_in_parts(self, file, transfer, may_wait_for(file, transfer));
  if (is_ready(file, POLLIN)) {
    bool may_be_inotify = machine->uses_inotify && !S_ISFIFO(mode) && !S_ISSOCK(mode);
    return may_be_inotify && is_anonymous(file, "inotify") ? read_notifications(self, transfer) : NATIVE;
  }
  int flags = fcntl(file->copy, F_GETFL);
  if ((flags & O_ACCMODE) == O_WRONLY || (!transfer->data->size && !transfer->is_message)) return NATIVE;
  if (flags & O_NONBLOCK || transfer->flags & (MSG_DONTWAIT | MSG_ERRQUEUE))
    return wait_for(self, CHANGE, NO_WAIT, NATIVE, 0);
  if (signals_to_read(self) && is_anonymous(file, "signalfd")) return NATIVE;
  // A named pipe that never had a writer is at end of file, although `poll` does not report that.
  if (S_ISFIFO(mode) && file->status.st_dev != machine->pipe_device)
    return transfer_in_parts(self, file, transfer, true);
  return wait_for_file(self, file, POLLIN);
}

// MARK: Writing

void pass_input(vt_program *program) {
  buffer *unread = &program->streams[0].pending;
  while (unread->count) {
    int64_t count = vt_write_no_sigpipe(program->streams[0].pipe, unread->bytes, unread->count);
    if (count <= 0) return;
    remove_bytes(unread, 0, count);
  }
}

/// Captures a write to standard output or error directly, so that it cannot block on a full pipe.
static int64_t write_to_output(thread *self, const buffers *data, buffer *output) {
  const size_t max_buffered = 16 << 20;
  // Wait for the simulator to drain the buffer.
  if (output->count > max_buffered) {
    block(self, DELAY, self->machine->monotonic + MILLISECOND);
    return WAITS;
  }
  size_t size = MIN(data->size, 8 * max_buffered);
  char *bytes = extend(output, size);
  if (!read_buffers(self, data, bytes, size)) {
    output->count -= size;
    return -EFAULT;
  }
  note_output(self, bytes, size);
  return size;
}

static int64_t write_file(thread *self, const open_file *file, const transfer *transfer) {
  if (is_assertion_file(self->machine, file)) return capture_assertions(self, transfer->data, false);
  if (S_ISREG(file->status.st_mode)) return write_to_file(self, file, transfer);
  if (transfer->offset >= 0) return NATIVE;
  if (file->inode->output) return write_to_output(self, transfer->data, file->inode->output);
  int64_t error = check_destination(self, transfer->name, transfer->name_size);
  if (error) return error;
  bool may_wait = may_wait_for(file, transfer), is_simple = !is_indirect(self) && !is_terminal(&file->status);
  bool is_short = transfer->data->size <= ATOMIC_WRITE && !transfer->name && !self->call.is_performed;
  return is_simple && (!may_wait || (is_short && is_ready(file, POLLOUT)))
    ? NATIVE
    : transfer_in_parts(self, file, transfer, may_wait);
}

// MARK: Handlers

static int64_t transfer_bytes(thread *self, int descriptor, transfer *transfer) {
  if (descriptor == ASSERTION_DESCRIPTOR && transfer->writes) return capture_assertions(self, transfer->data, true);
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error) return file.error;
  if (file.inode->socket) return transfer->offset >= 0 ? -ESPIPE : transfer_on_socket(self, &file, transfer);
  if (transfer->is_message && !S_ISSOCK(file.status.st_mode)) return -ENOTSOCK;
  if (file.inode->timer) return read_timer(self, &file, transfer);
  if (is_host_pipe(self->machine, &file.status)) return -EACCES;
  if (transfer->writes) return write_file(self, &file, transfer);
  int64_t result = read_file(self, &file, transfer);
  if (!file.inode->has_timestamps || !transfer->control) return result;
  if (result == NATIVE) result = perform(self);
  if (result >= 0) replace_timestamp(self, transfer);
  return result;
}

static int64_t transfer_one(thread *self, int descriptor, pointer bytes, size_t count, transfer transfer) {
  buffers data;
  one_buffer(bytes, count, transfer.data = &data);
  return transfer_bytes(self, descriptor, &transfer);
}

static int64_t transfer_several(thread *self, int descriptor, pointer vector, uint64_t count, transfer transfer) {
  buffers data;
  return find_buffers(self, vector, count, transfer.data = &data) ?: transfer_bytes(self, descriptor, &transfer);
}

#define READ(...) \
  (transfer) { .writes = false, __VA_ARGS__ }
#define WRITE(...) \
  (transfer) { .writes = true, __VA_ARGS__ }

HANDLER(read, int descriptor, pointer bytes, size_t count) {
  return transfer_one(self, descriptor, bytes, count, READ(.offset = -1));
}
HANDLER(write, int descriptor, pointer bytes, size_t count) {
  return transfer_one(self, descriptor, bytes, count, WRITE(.offset = -1));
}

HANDLER(pread64, int descriptor, pointer bytes, size_t count, off_t offset) {
  return offset < 0 ? -EINVAL : transfer_one(self, descriptor, bytes, count, READ(.offset = offset));
}

HANDLER(pwrite64, int descriptor, pointer bytes, size_t count, off_t offset) {
  return offset < 0 ? -EINVAL : transfer_one(self, descriptor, bytes, count, WRITE(.offset = offset));
}

HANDLER(readv, int descriptor, pointer vector, uint64_t count) {
  return transfer_several(self, descriptor, vector, count, READ(.offset = -1));
}
HANDLER(writev, int descriptor, pointer vector, uint64_t count) {
  return transfer_several(self, descriptor, vector, count, WRITE(.offset = -1));
}

HANDLER(preadv, int descriptor, pointer vector, uint64_t count, off_t offset) {
  return offset < 0 ? -EINVAL : transfer_several(self, descriptor, vector, count, READ(.offset = offset));
}

HANDLER(pwritev, int descriptor, pointer vector, uint64_t count, off_t offset) {
  return offset < 0 ? -EINVAL : transfer_several(self, descriptor, vector, count, WRITE(.offset = offset));
}

// RWF_NOWAIT is not supported, because its result would depend on the kernel version and the page cache.

HANDLER(preadv2, int descriptor, pointer vector, uint64_t count, off_t offset, long unused, int flags) {
  if (flags & RWF_NOWAIT) return -EOPNOTSUPP;
  return offset < -1
    ? -EINVAL
    : transfer_several(self, descriptor, vector, count, READ(.offset = offset, .file_flags = flags));
}

HANDLER(pwritev2, int descriptor, pointer vector, uint64_t count, off_t offset, long unused, int flags) {
  if (flags & RWF_NOWAIT) return -EOPNOTSUPP;
  return offset < -1
    ? -EINVAL
    : transfer_several(self, descriptor, vector, count, WRITE(.offset = offset, .file_flags = flags));
}

HANDLER(vmsplice, int descriptor, pointer vector, uint64_t count, unsigned flags) {
  SCOPED_FILE pipe = borrow_file(self, descriptor);
  if (pipe.error || !S_ISFIFO(pipe.status.st_mode)) return -EBADF;
  bool writes = (fcntl(pipe.copy, F_GETFL) & O_ACCMODE) != O_RDONLY;
  transfer transfer = {.writes = writes, .offset = -1, .flags = flags & SPLICE_F_NONBLOCK ? MSG_DONTWAIT : 0};
  return count ? transfer_several(self, descriptor, vector, count, transfer) : 0;
}

HANDLER(sendto, int descriptor, pointer bytes, size_t count, int flags, pointer name, socklen_t size) {
  return transfer_one(
    self, descriptor, bytes, count,
    WRITE(.offset = -1, .is_message = true, .flags = flags, .name = name, .name_size = size));
}

HANDLER(recvfrom, int descriptor, pointer bytes, size_t count, int flags, pointer name, pointer size) {
  return transfer_one(
    self, descriptor, bytes, count,
    READ(.offset = -1, .is_message = true, .flags = flags, .name = name, .name_size_at = size));
}

static int64_t transfer_message(thread *self, int descriptor, bool writes, pointer header_at, int flags) {
  struct msghdr header;
  if (!read_memory(self, header_at, &header, sizeof header)) return -EFAULT;
  if (header.msg_iovlen > UIO_MAXIOV) return -EMSGSIZE;
  transfer transfer = {
    .writes = writes,
    .offset = -1,
    .is_message = true,
    .flags = flags,
    .name = (pointer)header.msg_name,
    .name_size = header.msg_namelen,
    .name_size_at = header_at + offsetof(struct msghdr, msg_namelen),
    .header = header_at,
    .control = (pointer)header.msg_control,
    .control_size = header.msg_controllen,
  };
  return transfer_several(self, descriptor, (pointer)header.msg_iov, header.msg_iovlen, transfer);
}

HANDLER(sendmsg, int descriptor, pointer header, int flags) {
  return transfer_message(self, descriptor, true, header, flags);
}
HANDLER(recvmsg, int descriptor, pointer header, int flags) {
  return transfer_message(self, descriptor, false, header, flags);
}

/// Emulates `sendmmsg` and `recvmmsg`. Blocks only for the first message.
static int64_t transfer_messages(
  thread *self, int descriptor, bool writes, pointer headers, unsigned count, int flags) {
  unsigned done = 0;
  for (pointer at = headers; done < MIN(count, UIO_MAXIOV); done++, at += sizeof(struct mmsghdr)) {
    int64_t result = transfer_message(self, descriptor, writes, at, flags | (done ? MSG_DONTWAIT : 0));
    if (result < 0 && !done) return result;
    if (result == -EAGAIN && !writes && !(flags & (MSG_WAITFORONE | MSG_DONTWAIT))) {
      record_approximation(self, "recvmmsg waits for its first message only.");
    }
    if (result < 0) break;
    write_memory(self, at + offsetof(struct mmsghdr, msg_len), &result, sizeof(unsigned));
    // Later messages must not throttle the thread or inherit this message's progress.
    self->call.was_throttled = true;
    self->call.progress = 0;
  }
  return done;
}

HANDLER(sendmmsg, int descriptor, pointer headers, unsigned count, int flags) {
  return transfer_messages(self, descriptor, true, headers, count, flags);
}
HANDLER(recvmmsg, int descriptor, pointer headers, unsigned count, int flags) {
  return transfer_messages(self, descriptor, false, headers, count, flags);
}
#endif
