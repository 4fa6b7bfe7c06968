// Waiting for files, pipes and sockets. The tracer polls duplicates of the program's file descriptors, and passes a
// call to the kernel only if it cannot block.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../machine/scheduler.h"
#include "../network/sockets.h"
#include "../processes/signals.h"
#include "../processes/threads.h"
#include "../time/clocks.h"
#include "../time/go.h"
#include "../time/page.h"
#include "descriptors.h"
#include "poll.h"

void free_poll_set(thread *self) {
  for (nfds_t index = 0; index < self->file_count; index++) close_descriptor(&self->copies[index].fd);
  free(self->files);
  self->files = self->copies = NULL;
  self->file_count = 0;
}

/// Allocates the poll set for the thread's current call. The caller fills it in.
static struct pollfd *new_files(thread *self, nfds_t count) {
  free_poll_set(self);
  self->files = allocate(2 * count * sizeof *self->files);
  self->copies = self->files + count;
  return self->files;
}

/// Duplicates the descriptors of the poll set into the tracer. Returns false if any of them is not open.
static bool copy_files(thread *self, nfds_t count) {
  bool are_open = true;
  for (nfds_t index = 0; index < count; index++) {
    struct pollfd each = self->files[index];
    self->copies[index] =
      (struct pollfd){.fd = each.fd < 0 ? -1 : copy_descriptor(self, each.fd), .events = each.events};
    if (each.fd >= 0 && self->copies[index].fd < 0) are_open = false;
  }
  self->file_count = count;
  return are_open;
}

static bool is_select(const thread *self) {
  return self->call.number == SYS_select || self->call.number == SYS_pselect6;
}

bool has_ready_file(thread *self) {
  if (!self->file_count || poll(self->copies, self->file_count, 0) <= 0) return false;
  if (!is_select(self)) return true;
  // `poll` reports a hangup for every descriptor, but `select` only for descriptors in the read set.
  for (const struct pollfd *each = self->copies; each < self->copies + self->file_count; each++) {
    int accepted =
      each->events | (each->events & POLLIN ? POLLHUP | POLLERR : 0) | (each->events & POLLOUT ? POLLERR : 0);
    if (each->revents & accepted) return true;
  }
  return false;
}

int64_t timeout_of(const open_file *file, short events) {
  int option = events == POLLIN ? SO_RCVTIMEO : SO_SNDTIMEO;
  if (file->inode->socket) return socket_timeout(file->inode->socket, option) ?: NEVER;
  struct timeval time = {0};
  if (S_ISSOCK(file->status.st_mode)) getsockopt(file->copy, SOL_SOCKET, option, &time, &(socklen_t){sizeof time});
  return from_timeval(time) ?: NEVER;
}

int64_t wait_for_file(thread *self, const open_file *file, short events) {
  int64_t due = deadline(self, timeout_of(file, events)), at_signal = due == NEVER ? -ERESTARTSYS : -EINTR;
  // An unconnected socket is ready even if the destination's receive queue is full.
  if (self->call.is_performed && is_ready(file, events)) return wait_for(self, CHANGE, due, -EAGAIN, at_signal);
  *new_files(self, 1) = (struct pollfd){.fd = (int)self->call.arguments[0], .events = events};
  copy_files(self, 1);
  self->polled_signals = signals_to_read(self);
  return wait_for(self, FILES, due, -EAGAIN, at_signal);
}

// MARK: poll, select and epoll

/// Describes the timeout and signal mask arguments of a polling call.
typedef struct {
  /// The timeout in nanoseconds, or a negative `errno` if it is invalid.
  int64_t duration;
  /// The index of the timeout argument. `form` gives its type, and whether the call writes back the remaining time.
  int timeout_index;
  enum { MILLISECONDS, TIMESPEC, REMAINING_TIMESPEC, REMAINING_TIMEVAL } form;
  /// The index of the signal mask argument, or 0 if the call has none.
  int mask_index;
} timing;

static timing in_milliseconds(int index, int timeout, int mask_index) {
  return (timing){timeout < 0 ? NEVER : timeout * MILLISECOND, index, MILLISECONDS, mask_index};
}

static void write_time_left(thread *self, timing timing) {
  pointer to = self->call.arguments[timing.timeout_index];
  if (timing.form < REMAINING_TIMESPEC || !to || self->call.deadline == NEVER) return;
  struct timespec left =
    to_timespec(MIN(MAX(self->call.deadline - current_time(self->machine), 0), timing.duration));
  if (timing.form == REMAINING_TIMEVAL) left.tv_nsec /= 1000;
  write_memory(self, to, &left, sizeof left);
}

/// Passes a polling call to the kernel. The call returns immediately, because a descriptor is ready or a signal is
/// pending.
static int64_t let_kernel_poll(thread *self, timing timing) {
  if (timing.form < REMAINING_TIMESPEC || timing.duration == NEVER || self->call.is_performed) {
    write_time_left(self, timing);
    return NATIVE;
  }
  // The kernel subtracts the real time that the call took.
  int64_t result = perform(self);
  write_time_left(self, timing);
  return result;
}

/// Makes the traced thread execute the polling call itself, with a zero timeout. This is needed for a `signalfd`,
/// which is ready only in the process that has the pending signals, so the tracer cannot poll a duplicate of the
/// descriptor.
static int64_t poll_in_thread(thread *self, timing timing) {
  uint64_t arguments[6];
  memcpy(arguments, self->call.arguments, sizeof arguments);
  arguments[timing.timeout_index] =
    timing.form == MILLISECONDS ? 0 : stage_argument(self, &(struct timespec){0}, sizeof(struct timespec));
  if (timing.mask_index) arguments[timing.mask_index] = 0;
  return perform_call(self, self->call.number, arguments);
}

/// Waits for events on the thread's poll set. Returns 0 if the timeout expired and no descriptor is ready.
static int64_t wait_for_events(thread *self, timing timing, bool are_open) {
  int64_t due = deadline(self, timing.duration);
  self->polled_signals = signals_to_read(self);
  if (!are_open || (self->polled_signals && self->call.blocked_signals && has_interrupting_signal(self))) {
    return let_kernel_poll(self, timing);
  }
  int64_t result = self->polled_signals ? poll_in_thread(self, timing) : 0;
  if (!result && has_ready_file(self) && !self->polled_signals) return let_kernel_poll(self, timing);
  // Only the kernel can deliver a signal that the call has unblocked.
  if (!result) result = wait_for(self, FILES, due, 0, self->call.blocked_signals ? NATIVE : -EINTR);
  if (result == NATIVE) return let_kernel_poll(self, timing);
  if (result != WAITS) write_time_left(self, timing);
  return result;
}

static int64_t poll_files(thread *self, pointer files, unsigned count, timing timing) {
  if (timing.duration < 0) return timing.duration;
  if (count > self->process->limits[RLIMIT_NOFILE].rlim_cur) return -EINVAL;
  bool are_open = true;
  if (!self->files) {
    if (!read_memory(self, files, new_files(self, count), count * sizeof *self->files)) return -EFAULT;
    are_open = copy_files(self, count);
  }
  int64_t result = wait_for_events(self, timing, are_open);
  for (unsigned index = 0; index < count; index++) self->files[index].revents = 0;
  return result ?: copy_out(self, files, self->files, count * sizeof *self->files);
}

HANDLER(poll, pointer files, unsigned count, int timeout) {
  return poll_files(self, files, count, in_milliseconds(2, timeout, 0));
}

HANDLER(ppoll, pointer files, unsigned count, pointer timeout, pointer mask, size_t mask_size) {
  if (mask && mask_size != sizeof(uint64_t)) return -EINVAL;
  self->call.blocked_signals = mask;
  return poll_files(self, files, count, (timing){read_timespec(self, timeout), 2, REMAINING_TIMESPEC, 3});
}

static int64_t select_files(thread *self, int limit, const pointer sets[3], timing timing) {
  const short events[] = {POLLIN, POLLOUT, POLLPRI};
  if (timing.duration < 0 || limit < 0) return limit < 0 ? -EINVAL : timing.duration;
  // The kernel reads only up to the size of the descriptor table, so the sets may be shorter than `limit` implies.
  if (limit > FD_SETSIZE) limit = MIN(limit, (int)status_field(self->tid, "FDSize:", 10));
  size_t size = howmany(limit, 64) * 8;
  SCOPED_BUFFER bits = {0};
  memset(extend(&bits, 3 * size), 0, 3 * size);
  for (int kind = 0; kind < 3; kind++) {
    if (sets[kind] && !read_memory(self, sets[kind], bits.bytes + kind * size, size)) return -EFAULT;
  }
  bool are_open = true;
  if (!self->files) {
    nfds_t count = 0;
    new_files(self, limit);
    for (int descriptor = 0; descriptor < limit; descriptor++) {
      short wanted = 0;
      for (int kind = 0; kind < 3; kind++) {
        wanted |= bits.bytes[kind * size + descriptor / 8] >> descriptor % 8 & 1 ? events[kind] : 0;
      }
      if (wanted) self->files[count++] = (struct pollfd){.fd = descriptor, .events = wanted};
    }
    are_open = copy_files(self, count);
  }
  int64_t result = wait_for_events(self, timing, are_open);
  if (!result) memset(bits.bytes, 0, bits.count);
  // Restore the sets if an attempt with a zero timeout cleared them.
  for (int kind = 0; kind < 3 && (!result || (result < 0 && self->polled_signals)); kind++) {
    if (sets[kind]) write_memory(self, sets[kind], bits.bytes + kind * size, size);
  }
  return result;
}

HANDLER(select, int limit, pointer readable, pointer writable, pointer exceptional, pointer timeout) {
  struct timeval time = {0};
  if (timeout && !read_memory(self, timeout, &time, sizeof time)) return -EFAULT;
  // Only this call accepts a million microseconds or more.
  if (time.tv_usec >= 1000000 && time.tv_sec < INT32_MAX) {
    time = (struct timeval){time.tv_sec + time.tv_usec / 1000000, time.tv_usec % 1000000};
  }
  timing timing = {timeout ? from_timeval(time) : NEVER, 4, REMAINING_TIMEVAL, 0};
  return select_files(self, limit, (pointer[]){readable, writable, exceptional}, timing);
}

HANDLER(
  pselect6, int limit, pointer readable, pointer writable, pointer exceptional, pointer timeout,
  pointer mask_and_size) {
  uint64_t mask[2] = {0};
  if (mask_and_size && !read_memory(self, mask_and_size, mask, sizeof mask)) return -EFAULT;
  if (mask[0] && mask[1] != sizeof(uint64_t)) return -EINVAL;
  self->call.blocked_signals = mask[0];
  return select_files(
    self, limit, (pointer[]){readable, writable, exceptional},
    (timing){read_timespec(self, timeout), 4, REMAINING_TIMESPEC, 5});
}

static int64_t wait_for_epoll(thread *self, int descriptor, int max_events, pointer mask, timing timing) {
  if (timing.duration < 0 || max_events <= 0) return max_events <= 0 ? -EINVAL : timing.duration;
  self->call.blocked_signals = mask;
  if (!self->files) {
    *new_files(self, 1) = (struct pollfd){.fd = descriptor, .events = POLLIN};
    if (descriptor < 0 || !copy_files(self, 1)) return NATIVE;
  }
  return wait_for_events(self, timing, true);
}

HANDLER(epoll_wait, int descriptor, pointer events, int max_events, int timeout) {
  return wait_for_epoll(self, descriptor, max_events, 0, in_milliseconds(3, timeout, 0));
}

HANDLER(epoll_pwait, int descriptor, pointer events, int max_events, int timeout, pointer mask) {
  return wait_for_epoll(
    self, descriptor, max_events, mask, in_milliseconds(3, adjust_poll_timeout(self, timeout), 4));
}

HANDLER(epoll_pwait2, int descriptor, pointer events, int max_events, pointer timeout, pointer mask) {
  return wait_for_epoll(self, descriptor, max_events, mask, (timing){read_timespec(self, timeout), 3, TIMESPEC, 4});
}
#endif
