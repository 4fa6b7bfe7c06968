// Waiting for files, pipes and sockets. The host looks at copies of the program's descriptors, and lets the kernel carry out a
// call only if it cannot block.

#include "../host.h"
#if IS_SUPPORTED

void forget_files(thread *self) {
  for (nfds_t place = 0; place < self->file_count; place++) close_descriptor(&self->copies[place].fd);
  free(self->files);
  self->files = self->copies = NULL;
  self->file_count = 0;
}

/// Makes room for the descriptors of the thread's call, which the caller then fills in.
static struct pollfd *new_files(thread *self, nfds_t count) {
  forget_files(self);
  self->files = allocate(2 * count * sizeof *self->files);
  self->copies = self->files + count;
  return self->files;
}

/// Returns false if a descriptor is not open.
static bool copy_files(thread *self, nfds_t count) {
  bool are_open = true;
  for (nfds_t place = 0; place < count; place++) {
    struct pollfd each = self->files[place];
    self->copies[place] = (struct pollfd){.fd = each.fd < 0 ? -1 : copy_descriptor(self, each.fd), .events = each.events};
    if (each.fd >= 0 && self->copies[place].fd < 0) are_open = false;
  }
  self->file_count = count;
  return are_open;
}

static bool is_select(const thread *self) { return self->call.number == SYS_select || self->call.number == SYS_pselect6; }

bool has_ready_file(thread *self) {
  if (!self->file_count || poll(self->copies, self->file_count, 0) <= 0) return false;
  if (!is_select(self)) return true;
  // `poll` reports a hangup for every descriptor, but `select` only for those that it is to read.
  for (const struct pollfd *each = self->copies; each < self->copies + self->file_count; each++) {
    int accepted = each->events | (each->events & POLLIN ? POLLHUP | POLLERR : 0) | (each->events & POLLOUT ? POLLERR : 0);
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
  // A socket without a peer is ready even if the receiver that the call names is full.
  if (self->call.is_performed && is_ready(file, events)) return wait_for(self, CHANGE, due, -EAGAIN, at_signal);
  *new_files(self, 1) = (struct pollfd){.fd = (int)self->call.arguments[0], .events = events};
  copy_files(self, 1);
  self->polled_signals = signals_to_read(self);
  return wait_for(self, FILES, due, -EAGAIN, at_signal);
}

// MARK: Several descriptors

/// How a call has its timeout and its signals.
typedef struct {
  /// A negative `errno` if it is invalid.
  int64_t duration;
  /// Which argument it is, whether it is in memory, and whether the call writes back what is left of it.
  int timeout_place;
  enum { MILLISECONDS, TIMESPEC, REMAINING_TIMESPEC, REMAINING_TIMEVAL } form;
  /// Which argument has the signals that the call blocks; 0 if there is none.
  int mask_place;
} timing;

static timing in_milliseconds(int place, int timeout, int mask_place) {
  return (timing){timeout < 0 ? NEVER : timeout * MILLISECOND, place, MILLISECONDS, mask_place};
}

static void write_time_left(thread *self, timing timing) {
  pointer to = self->call.arguments[timing.timeout_place];
  if (timing.form < REMAINING_TIMESPEC || !to || self->call.deadline == NEVER) return;
  struct timespec left = to_timespec(MIN(MAX(self->call.deadline - present(self->machine), 0), timing.duration));
  if (timing.form == REMAINING_TIMEVAL) left.tv_nsec /= 1000;
  write_memory(self, to, &left, sizeof left);
}

/// Lets the kernel carry out a call that ends at once, because a descriptor is ready or a signal is pending.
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

/// Lets the thread make its call without a timeout. A `signalfd` is only ready for the process whose signals are pending, so the
/// host cannot see this in its copy.
static int64_t poll_in_thread(thread *self, timing timing) {
  uint64_t arguments[6];
  memcpy(arguments, self->call.arguments, sizeof arguments);
  arguments[timing.timeout_place] = timing.form == MILLISECONDS ? 0 : lend(self, &(struct timespec){0}, sizeof(struct timespec));
  if (timing.mask_place) arguments[timing.mask_place] = 0;
  return perform_call(self, self->call.number, arguments);
}

/// Returns 0 if the time is over, and no descriptor is ready.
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
  for (unsigned place = 0; place < count; place++) self->files[place].revents = 0;
  return result ?: give(self, files, self->files, count * sizeof *self->files);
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
  // The kernel reads no more than its table of descriptors has, so the sets may be shorter than the limit says.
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
  // An attempt without a timeout has cleared the sets.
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

HANDLER(pselect6, int limit, pointer readable, pointer writable, pointer exceptional, pointer timeout, pointer mask_and_size) {
  uint64_t mask[2] = {0};
  if (mask_and_size && !read_memory(self, mask_and_size, mask, sizeof mask)) return -EFAULT;
  if (mask[0] && mask[1] != sizeof(uint64_t)) return -EINVAL;
  self->call.blocked_signals = mask[0];
  return select_files(
    self, limit, (pointer[]){readable, writable, exceptional}, (timing){read_timespec(self, timeout), 4, REMAINING_TIMESPEC, 5});
}

static int64_t wait_for_epoll(thread *self, int descriptor, int most_events, pointer mask, timing timing) {
  if (timing.duration < 0 || most_events <= 0) return most_events <= 0 ? -EINVAL : timing.duration;
  self->call.blocked_signals = mask;
  if (!self->files) {
    *new_files(self, 1) = (struct pollfd){.fd = descriptor, .events = POLLIN};
    if (descriptor < 0 || !copy_files(self, 1)) return NATIVE;
  }
  return wait_for_events(self, timing, true);
}

HANDLER(epoll_wait, int descriptor, pointer events, int most, int timeout) {
  return wait_for_epoll(self, descriptor, most, 0, in_milliseconds(3, timeout, 0));
}

HANDLER(epoll_pwait, int descriptor, pointer events, int most, int timeout, pointer mask) {
  return wait_for_epoll(self, descriptor, most, mask, in_milliseconds(3, timeout_of_poll(self, timeout), 4));
}

HANDLER(epoll_pwait2, int descriptor, pointer events, int most, pointer timeout, pointer mask) {
  return wait_for_epoll(self, descriptor, most, mask, (timing){read_timespec(self, timeout), 3, TIMESPEC, 4});
}
#endif
