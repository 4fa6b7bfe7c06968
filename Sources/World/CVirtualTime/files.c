// Calls on descriptors. The host looks at a copy of the descriptor to find out what it is, and whether the call would block.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

/// A pipe with any room takes a write of this size at once.
#define ATOMIC_WRITE 4096

int copy_descriptor(const thread *thread, int descriptor) {
  return (int)syscall(SYS_pidfd_getfd, thread->process->pidfd, descriptor, 0);
}

static int compare_inodes(const void *left, const void *right) {
  const inode *one = left, *other = right;
  if (one->number != other->number) return one->number < other->number ? -1 : 1;
  return one->device < other->device ? -1 : one->device > other->device;
}

inode *find_inode(vt_machine *machine, dev_t device, ino_t number) {
  inode key = {.device = device, .number = number, .changed_until = INT64_MAX};
  inode **found = tsearch(&key, &machine->inodes, compare_inodes);
  if (*found == &key) *found = memcpy(malloc(sizeof key), &key, sizeof key);
  return *found;
}

bool borrow(vt_machine *machine, const thread *thread, int descriptor, open_file *file) {
  file->copy = copy_descriptor(thread, descriptor);
  if (file->copy < 0) return false;
  fstat(file->copy, &file->status);
  file->inode = find_inode(machine, file->status.st_dev, file->status.st_ino);
  return true;
}

bool has_path(const thread *thread, int descriptor, const char *prefix, char *path) {
  char link[64];
  // A process can deny others its folder in `/proc`.
  int copy = copy_descriptor(thread, descriptor);
  snprintf(link, sizeof link, "/proc/self/fd/%d", copy);
  ssize_t length = readlink(link, path, 255);
  close(copy);
  path[length > 0 ? length : 0] = 0;
  return !strncmp(path, prefix, strlen(prefix));
}

int message_flags(const thread *thread) {
  switch (thread->registers.orig_rax) {
  case SYS_recvfrom:
  case SYS_recvmmsg:
  case SYS_sendto:
  case SYS_sendmmsg: return (int)thread->registers.r10;
  case SYS_recvmsg:
  case SYS_sendmsg: return (int)thread->registers.rdx;
  default: return 0;
  }
}

bool may_wait(const thread *thread, const open_file *file) {
  return !(message_flags(thread) & MSG_DONTWAIT) && !(fcntl(file->copy, F_GETFL) & O_NONBLOCK);
}

static bool is_ready(const open_file *file, short events) { return poll(&(struct pollfd){file->copy, events, 0}, 1, 0) > 0; }

/// Waits until the file is ready, or until the timeout that a socket may have.
static bool wait_until_ready(vt_machine *machine, thread *thread, const open_file *file, short events) {
  struct timeval time = {0};
  getsockopt(file->copy, SOL_SOCKET, events == POLLIN ? SO_RCVTIMEO : SO_SNDTIMEO, &time, &(socklen_t){sizeof time});
  return wait_for_file(machine, thread, (int)thread->registers.rdi, events, timeout_moment(machine, time));
}

/// Lets the kernel transfer a part that cannot block. The thread then makes the call again, until everything is done.
static bool transfer_part(vt_machine *machine, thread *thread, buffers *data) {
  skip_bytes(data, thread->progress);
  const struct iovec *part = data->parts;
  while (!part->iov_len) part++;
  struct user_regs_struct call = thread->registers;
  if (call.orig_rax == SYS_writev) call.orig_rax = SYS_write;
  if (call.orig_rax == SYS_recvfrom) call.r10 &= ~(uint64_t)MSG_WAITALL;
  call.rsi = (uint64_t)part->iov_base;
  call.rdx = part->iov_len > ATOMIC_WRITE ? ATOMIC_WRITE : part->iov_len;
  int64_t result = perform_instead(machine, thread, call);
  if (result > 0) thread->progress += (uint64_t)result;
  if (result <= 0 || (size_t)result == data->size) return answer(thread, thread->progress ? (int64_t)thread->progress : result);
  rewind_call(thread);
  return true;
}

static bool is_stream(const open_file *file) {
  int type = 0;
  if (S_ISSOCK(file->status.st_mode)) getsockopt(file->copy, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof type});
  return type == SOCK_STREAM || S_ISFIFO(file->status.st_mode);
}

// MARK: Reading

static bool is_random_device(const struct stat *status) {
  if (!S_ISCHR(status->st_mode) || major(status->st_rdev) != 1) return false;
  return minor(status->st_rdev) == 8 || minor(status->st_rdev) == 9;
}

static bool handle_read(vt_machine *machine, thread *thread, const open_file *file) {
  const struct user_regs_struct *registers = &thread->registers;
  int descriptor = (int)registers->rdi;
  char path[256];
  // The files in `/proc` have no size.
  if (S_ISREG(file->status.st_mode)) return machine->network && !file->status.st_size ? read_from_proc(thread, file) : true;
  if (is_random_device(&file->status)) {
    struct iovec first = {(void *)registers->rsi, registers->rdx};
    if (registers->orig_rax == SYS_readv) read_memory(thread, registers->rsi, &first, sizeof first);
    return answer_randomly(thread, (uint64_t)first.iov_base, first.iov_len);
  }
  if (registers->orig_rax == SYS_pread64 || is_ready(file, POLLIN)) {
    bool wants_all = registers->orig_rax == SYS_recvfrom && registers->r10 == MSG_WAITALL && registers->rdx;
    if (!wants_all || !may_wait(thread, file) || !is_stream(file)) return true;
    buffers room;
    find_buffers(thread, registers->rsi, registers->rdx, false, &room);
    return transfer_part(machine, thread, &room);
  }
  if (!may_wait(thread, file)) return !looks_too_often(machine, thread, 10);
  if (signals_to_read(thread) && has_path(thread, descriptor, "anon_inode:[signalfd]", path)) return true;
  return wait_until_ready(machine, thread, file, POLLIN);
}

// MARK: Writing

void pass_input(vt_program *program) {
  buffer *unread = &program->streams[0].pending;
  while (unread->count) {
    int64_t count = vt_write_quietly(program->streams[0].pipe, unread->bytes, unread->count);
    if (count <= 0) return;
    unread->count -= (size_t)count;
    memmove(unread->bytes, unread->bytes + count, unread->count);
  }
}

/// Copies what the thread writes to standard output or error, so that no pipe can be full.
static bool write_to_output(vt_machine *machine, thread *thread, const buffers *data, buffer *output) {
  // The caller has to take what is there first.
  if (output->count > 16 << 20) {
    block(machine, thread, NAP, machine->monotonic + SECOND / 1000);
    return false;
  }
  if (read_buffers(thread, data, extend(output, data->size), data->size)) return answer(thread, (int64_t)data->size);
  output->count -= data->size;
  return answer(thread, -EFAULT);
}

/// Sends on a Unix socket without blocking in the kernel.
static bool send_at_once(vt_machine *machine, thread *thread, const open_file *file) {
  if (!may_wait(thread, file)) return true;
  if (!is_ready(file, POLLOUT)) return wait_until_ready(machine, thread, file, POLLOUT);
  struct user_regs_struct call = thread->registers;
  if (call.orig_rax == SYS_write || call.orig_rax == SYS_writev) return true;
  *(call.orig_rax == SYS_sendmsg ? &call.rdx : &call.r10) |= MSG_DONTWAIT;
  if (perform_instead(machine, thread, call) != -EAGAIN) return true;
  // A socket without a peer is ready even if the receiver that the call names is full.
  rewind_call(thread);
  block(machine, thread, ROOM, machine->monotonic + SECOND / 1000);
  return false;
}

static bool handle_write(vt_machine *machine, thread *thread, const open_file *file) {
  const struct user_regs_struct *registers = &thread->registers;
  bool is_vector = registers->orig_rax == SYS_writev || registers->orig_rax == SYS_pwritev;
  buffers data;
  if (!find_buffers(thread, registers->rsi, registers->rdx, is_vector, &data)) return true;
  if (S_ISREG(file->status.st_mode)) return write_to_file(machine, thread, file, data.size);
  if (file->inode->output) return write_to_output(machine, thread, &data, file->inode->output);
  if (!is_stream(file)) return S_ISSOCK(file->status.st_mode) ? send_at_once(machine, thread, file) : true;
  if (!may_wait(thread, file)) return true;
  if (!is_ready(file, POLLOUT)) return wait_until_ready(machine, thread, file, POLLOUT);
  return data.size > ATOMIC_WRITE && data.size > thread->progress ? transfer_part(machine, thread, &data) : true;
}

// MARK: All calls

static bool handle_file(vt_machine *machine, thread *thread, const open_file *file) {
  if (is_real_pipe(machine, &file->status)) return answer(thread, -EACCES);
  int error = machine->network && S_ISSOCK(file->status.st_mode) ? check_destinations(machine, thread) : 0;
  if (error) return answer(thread, -error);
  switch (thread->registers.orig_rax) {
  case SYS_read:
  case SYS_readv:
  case SYS_pread64:
  case SYS_recvfrom:
  case SYS_recvmsg:
  case SYS_recvmmsg:
  case SYS_accept:
  case SYS_accept4: return handle_read(machine, thread, file);
  case SYS_write:
  case SYS_writev:
  case SYS_pwrite64:
  case SYS_pwritev:
  case SYS_sendto: return handle_write(machine, thread, file);
  // A message may carry descriptors, so it is not sent in parts. The program learns how much of a long one was sent.
  case SYS_sendmsg:
  case SYS_sendmmsg: return send_at_once(machine, thread, file);
  case SYS_getdents64: return list_folder(machine, thread, file);
  case SYS_ftruncate:
  case SYS_fallocate: return resize_file(machine, thread, file);
  case SYS_fsync:
  case SYS_fdatasync: return wait_for_sync(machine, thread, file, 0);
  // Programs then read and write the bytes themselves.
  case SYS_sendfile: return answer(thread, -EINVAL);
  default: return true;
  }
}

bool handle_descriptor(vt_machine *machine, thread *thread) {
  open_file file;
  if (!borrow(machine, thread, (int)thread->registers.rdi, &file)) return errno == EBADF ? answer(thread, -EBADF) : true;
  bool goes_on = file.inode->socket ? handle_socket(machine, thread, &file) : handle_file(machine, thread, &file);
  close(file.copy);
  return goes_on;
}
#endif
