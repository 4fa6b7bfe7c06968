// System calls that copy between file descriptors. Either side may be a simulated socket or a file on the simulated
// disk, so the tracer copies the data itself: it peeks at the source, writes as much as fits, and then consumes
// that amount.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/memory.h"
#include "../machine/assertions.h"
#include "../machine/isolation.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../machine/triggers.h"
#include "../network/sockets.h"
#include "../processes/threads.h"
#include "descriptors.h"
#include "disk.h"
#include "poll.h"
#include "status.h"

/// The source or the target of a copy.
typedef struct {
  const open_file *file;
  /// The address of the offset in the program's memory, or 0 to use the file position.
  pointer offset_at;
  int64_t offset;
} side;

static bool is_pipe(side side) { return S_ISFIFO(side.file->status.st_mode); }
static bool is_regular(side side) { return S_ISREG(side.file->status.st_mode); }
static int64_t result_of(int64_t result) { return result < 0 ? -errno : result; }

static int64_t peek_at_pipe(int pipe, char *bytes, size_t count) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC)) vt_fail("creating a pipe");
  int64_t result = result_of(tee(pipe, ends[1], count, SPLICE_F_NONBLOCK));
  if (result > 0) result = result_of(read(ends[0], bytes, result));
  close(ends[0]);
  close(ends[1]);
  return result;
}

/// Reads from the source into the scratch buffer. Only peeks unless `consumes` is set.
static int64_t read_side(thread *self, side source, size_t count, bool consumes) {
  vt_machine *machine = self->machine;
  int copy = source.file->copy;
  if (source.file->inode->socket) {
    vt_socket_call call = {.bytes = machine->scratch, .count = count};
    int64_t result = call_network(machine, source.file->inode->socket, consumes ? VT_RECEIVE : VT_PEEK, &call);
    update_events(machine, source.file);
    return MIN(result, (int64_t)count);
  }
  if (S_ISSOCK(source.file->status.st_mode)) {
    return result_of(recv(copy, machine->scratch, count, MSG_DONTWAIT | (consumes ? 0 : MSG_PEEK)));
  }
  if (is_pipe(source)) {
    return consumes ? result_of(read(copy, machine->scratch, count)) : peek_at_pipe(copy, machine->scratch, count);
  }
  if (!consumes)
    return result_of(
      pread(copy, machine->scratch, count, source.offset_at ? source.offset : lseek(copy, 0, SEEK_CUR)));
  note_access(machine, source.file->inode);
  return source.offset_at ? 0 : result_of(lseek(copy, count, SEEK_CUR));
}

static int64_t write_side(thread *self, side target, size_t count) {
  vt_machine *machine = self->machine;
  const open_file *file = target.file;
  if (is_assertion_file(machine, file)) {
    note_assertions(machine, machine->scratch, count);
    return count;
  }
  if (is_regular(target))
    return write_for(self, file, machine->scratch, count, target.offset_at ? target.offset : -1);
  if (file->inode->output) {
    if (file->inode->output->count > 16 << 20) return -EINVAL;
    append(file->inode->output, machine->scratch, count);
    return count;
  }
  int64_t result;
  if (file->inode->socket) {
    result = call_network(
      machine, file->inode->socket, VT_SEND,
      &(vt_socket_call){.bytes = machine->scratch, .count = count, .time_to_live = 64});
    update_events(machine, file);
  } else {
    int flags = fcntl(file->copy, F_GETFL);
    fcntl(file->copy, F_SETFL, flags | O_NONBLOCK);
    result = result_of(vt_write_no_sigpipe(file->copy, machine->scratch, count));
    fcntl(file->copy, F_SETFL, flags);
  }
  if (result == -EPIPE) syscall(SYS_tgkill, self->process->pid, self->tid, SIGPIPE);
  return result;
}

static int64_t check_side(thread *self, side *side, int forbidden_access) {
  const open_file *file = side->file;
  if (file->error) return -EBADF;
  if ((fcntl(file->copy, F_GETFL) & O_ACCMODE) == forbidden_access) return -EBADF;
  bool is_emulated =
    file->inode->timer || (self->machine->network && file->status.st_dev == self->machine->proc_device);
  if (is_emulated || is_host_pipe(self->machine, &file->status)) return -EINVAL;
  if (!side->offset_at) return 0;
  if (!is_regular(*side)) return is_pipe(*side) ? -ESPIPE : -EINVAL;
  if (!read_memory(self, side->offset_at, &side->offset, sizeof side->offset)) return -EFAULT;
  return side->offset < 0 ? -EINVAL : 0;
}

static void advance(thread *self, side *side, int64_t count) {
  side->offset += count;
  if (side->offset_at) write_memory(self, side->offset_at, &side->offset, sizeof side->offset);
}

/// Copies up to `count` bytes from `source` to `target`. If either side is not ready and `may_wait` is set, blocks
/// the thread instead.
static int64_t copy_part(thread *self, side *source, side *target, size_t count, bool may_wait, bool consumes) {
  int64_t result = count ? read_side(self, *source, MIN(count, SCRATCH_SIZE), false) : 0;
  bool writes = result > 0;
  if (writes) result = write_side(self, *target, result);
  if (result == -EAGAIN) {
    const open_file *awaited = writes ? target->file : source->file;
    int64_t due = may_wait && !is_nonblocking(awaited)
      ? deadline(self, timeout_of(awaited, writes ? POLLOUT : POLLIN))
      : NO_WAIT;
    return wait_for(self, CHANGE, due, -EAGAIN, -ERESTARTSYS);
  }
  if (result <= 0) return result;
  if (consumes) read_side(self, *source, result, true);
  advance(self, source, result);
  advance(self, target, result);
  return result;
}

static int64_t copy_bytes(thread *self, side source, side target, size_t count, bool may_wait, bool consumes) {
  int64_t result = check_side(self, &source, O_WRONLY) ?: check_side(self, &target, O_RDONLY);
  if (result) return result;
  if (!is_regular(source) && !is_pipe(source) && !S_ISSOCK(source.file->status.st_mode)) return -EINVAL;
  if (is_regular(target) && fcntl(target.file->copy, F_GETFL) & O_APPEND) return -EINVAL;
  bool is_send = target.file->inode->socket;
  result = is_send ? begin_action(self, VT_AT_SEND, NULL, NULL) : begin_file_action(self, VT_AT_WRITE, target.file);
  if (result < 0) return result;
  // A copy from a regular file continues to the end of the file, unless the target is a pipe.
  bool wants_all = is_regular(source) && !is_pipe(target);
  uint64_t *progress = &self->call.progress;
  do {
    result = copy_part(self, &source, &target, MIN(count, INT32_MAX) - *progress, may_wait, consumes);
    *progress += MAX(result, 0);
  } while (result > 0 && wants_all);
  if (result == WAITS || !*progress) return result;
  return is_regular(target) && syncs_writes(target.file, 0) ? wait_for_sync(self, target.file, *progress)
                                                            : (int64_t)*progress;
}

HANDLER(sendfile, int to, int from, pointer offset, size_t count) {
  SCOPED_FILE source = borrow_file(self, from), target = borrow_file(self, to);
  if (!source.error && !S_ISREG(source.status.st_mode))
    return offset && S_ISFIFO(source.status.st_mode) ? -ESPIPE : -EINVAL;
  return copy_bytes(self, (side){&source, offset, 0}, (side){&target, 0, 0}, count, true, true);
}

HANDLER(copy_file_range, int from, pointer from_offset, int to, pointer to_offset, size_t count, unsigned flags) {
  SCOPED_FILE source = borrow_file(self, from), target = borrow_file(self, to);
  if (source.error || target.error) return -EBADF;
  if (S_ISDIR(source.status.st_mode) || S_ISDIR(target.status.st_mode)) return -EISDIR;
  if (flags || !S_ISREG(source.status.st_mode) || !S_ISREG(target.status.st_mode)) return -EINVAL;
  if (fcntl(target.copy, F_GETFL) & O_APPEND) return -EBADF;
  if (virtual_device(machine, source.status.st_dev) != virtual_device(machine, target.status.st_dev)) return -EXDEV;
  return copy_bytes(self, (side){&source, from_offset, 0}, (side){&target, to_offset, 0}, count, true, true);
}

HANDLER(splice, int from, pointer from_offset, int to, pointer to_offset, size_t count, unsigned flags) {
  SCOPED_FILE source = borrow_file(self, from), target = borrow_file(self, to);
  if (source.error || target.error) return -EBADF;
  if (
    flags > 15 || source.inode == target.inode
    || (!S_ISFIFO(source.status.st_mode) && !S_ISFIFO(target.status.st_mode))) {
    return -EINVAL;
  }
  return copy_bytes(
    self, (side){&source, from_offset, 0}, (side){&target, to_offset, 0}, count, !(flags & SPLICE_F_NONBLOCK),
    true);
}

HANDLER(tee, int from, int to, size_t count, unsigned flags) {
  SCOPED_FILE source = borrow_file(self, from), target = borrow_file(self, to);
  if (source.error || target.error) return -EBADF;
  if (
    flags > 15 || source.inode == target.inode || !S_ISFIFO(source.status.st_mode)
    || !S_ISFIFO(target.status.st_mode)) {
    return -EINVAL;
  }
  return copy_bytes(self, (side){&source, 0, 0}, (side){&target, 0, 0}, count, !(flags & SPLICE_F_NONBLOCK), false);
}
#endif
