// Waiting for files, pipes and sockets. The host looks at copies of the program's descriptors, and lets the kernel carry out a
// call only if it cannot block.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

void forget_files(thread *thread) {
  for (nfds_t place = 0; place < thread->file_count; place++) {
    if (thread->copies[place].fd >= 0) close(thread->copies[place].fd);
  }
  if (thread->synced_inode) close(thread->synced_copy);
  thread->synced_inode = NULL;
  free(thread->files);
  free(thread->copies);
  thread->files = thread->copies = NULL;
  thread->file_count = 0;
}

bool has_ready_file(thread *thread) { return poll(thread->copies, thread->file_count, 0) > 0; }

/// Takes over `files`, which were allocated by the caller.
static void watch_files(thread *thread, struct pollfd *files, nfds_t count) {
  forget_files(thread);
  thread->files = files;
  thread->copies = malloc((count + 1) * sizeof *files);
  thread->file_count = count;
  for (nfds_t place = 0; place < count; place++) {
    int copy = files[place].fd < 0 ? -1 : copy_descriptor(thread, files[place].fd);
    thread->copies[place] = (struct pollfd){.fd = copy, .events = files[place].events};
  }
}

static void watch_file(thread *thread, int descriptor, short events) {
  struct pollfd *file = malloc(sizeof *file);
  *file = (struct pollfd){.fd = descriptor, .events = events};
  watch_files(thread, file, 1);
}

/// Writes the rest of the timeout into the argument of the thread's call, if the call has such an argument.
static void write_time_left(const thread *thread, int64_t left) {
  const struct user_regs_struct *registers = &thread->registers;
  int64_t parts[2] = {left / SECOND, left % SECOND};
  if (registers->orig_rax == SYS_select) parts[1] /= 1000;
  write_memory(thread, registers->orig_rax == SYS_ppoll ? registers->rdx : registers->r8, parts, sizeof parts);
}

void report_time_left(vt_machine *machine, thread *thread, int64_t due) {
  uint64_t call = thread->registers.orig_rax;
  if (due == NEVER || (call != SYS_select && call != SYS_pselect6 && call != SYS_ppoll)) return;
  // The kernel subtracts the real time that the call took.
  perform(machine, thread);
  write_time_left(thread, due > machine->monotonic ? due - machine->monotonic : 0);
}

static bool wait_for_files(vt_machine *machine, thread *thread, int64_t due) {
  bool is_bad = false;
  for (nfds_t place = 0; place < thread->file_count; place++) {
    // The kernel knows what is wrong with a descriptor that cannot be copied.
    if (thread->files[place].fd >= 0 && thread->copies[place].fd < 0) is_bad = true;
  }
  if (is_bad || has_ready_file(thread)) {
    forget_files(thread);
    report_time_left(machine, thread, due);
    return true;
  }
  if (due <= machine->monotonic) {
    if (looks_too_often(machine, thread, 50)) return false;
    forget_files(thread);
    return true;
  }
  block(machine, thread, FILES, due);
  return false;
}

bool wait_for_file(vt_machine *machine, thread *thread, int descriptor, short events, int64_t due) {
  watch_file(thread, descriptor, events);
  thread->polled_signals = signals_to_read(thread);
  thread->repeats_call = true;
  block(machine, thread, FILES, due);
  return false;
}

/// The time is over, and no file is ready.
void end_file_wait(vt_machine *machine, thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  switch ((long)registers->orig_rax) {
  case SYS_poll:
  case SYS_ppoll:
    for (uint64_t place = 0; place < registers->rsi; place++) {
      short events = 0;
      write_memory(
        thread, registers->rdi + place * sizeof(struct pollfd) + offsetof(struct pollfd, revents), &events,
        sizeof events);
    }
    if (registers->orig_rax == SYS_ppoll) write_time_left(thread, 0);
    break;
  case SYS_select:
  case SYS_pselect6: {
    const uint64_t sets[] = {registers->rsi, registers->rdx, registers->r10};
    static const char empty[128];
    size_t size = (registers->rdi + 63) / 64 * 8;
    for (int place = 0; place < 3; place++) {
      if (sets[place]) write_memory(thread, sets[place], empty, size > sizeof empty ? sizeof empty : size);
    }
    write_time_left(thread, 0);
  }
  }
  // Only a read or a write would have been repeated.
  answer(thread, !thread->repeats_call ? 0 : thread->progress ? (int64_t)thread->progress : -EAGAIN);
  make_ready(machine, thread);
}

/// The descriptors of `select`, up to 1024.
static struct pollfd *selected_files(const thread *thread, nfds_t *count) {
  const struct user_regs_struct *registers = &thread->registers;
  const uint64_t addresses[] = {registers->rsi, registers->rdx, registers->r10};
  const short events[] = {POLLIN, POLLOUT, POLLPRI};
  uint64_t sets[3][16] = {{0}};
  unsigned limit = registers->rdi > 1024 ? 1024 : (unsigned)registers->rdi;
  for (int kind = 0; kind < 3; kind++) {
    if (addresses[kind]) read_memory(thread, addresses[kind], sets[kind], (limit + 63) / 64 * 8);
  }
  struct pollfd *files = malloc((limit + 1) * sizeof *files);
  *count = 0;
  for (unsigned descriptor = 0; descriptor < limit; descriptor++) {
    short wanted = 0;
    for (int kind = 0; kind < 3; kind++) {
      if (sets[kind][descriptor / 64] >> descriptor % 64 & 1) wanted |= events[kind];
    }
    if (wanted) files[(*count)++] = (struct pollfd){.fd = (int)descriptor, .events = wanted};
  }
  return files;
}

/// Lets the thread make its call without a timeout, and again if nothing is ready. A `signalfd` is only ready for the
/// process whose signals are pending, so the host cannot see this in its copy.
static bool poll_in_thread(vt_machine *machine, thread *thread) {
  struct user_regs_struct call = thread->registers;
  // A `timespec` of zero, below the part of the stack that the thread may be using.
  uint64_t zero = call.rsp - 256;
  switch (call.orig_rax) {
  case SYS_poll: call.rdx = 0; break;
  case SYS_epoll_wait:
  case SYS_epoll_pwait: call.r10 = 0; break;
  case SYS_ppoll: call.rdx = zero; break;
  case SYS_epoll_pwait2: call.r10 = zero; break;
  }
  if (call.rdx == zero || call.r10 == zero) write_memory(thread, zero, &(struct timespec){0}, sizeof(struct timespec));
  thread->has_polled = !perform_instead(machine, thread, call);
  if (thread->has_polled) rewind_call(thread);
  return true;
}

bool handle_poll(vt_machine *machine, thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  long call = (long)registers->orig_rax;
  thread->polled_signals = signals_to_read(thread);
  remove_closed_timers(thread->process);
  // `select` overwrites its arguments, so it cannot be made twice.
  bool can_repeat = call != SYS_select && call != SYS_pselect6;
  if (thread->polled_signals && !thread->has_polled && can_repeat) return poll_in_thread(machine, thread);
  thread->has_polled = false;
  // The timeout is a number of milliseconds, a `timespec` or a `timeval`.
  int64_t duration = -1;
  switch (call) {
  case SYS_poll: duration = (int)registers->rdx < 0 ? -1 : (int)registers->rdx * (SECOND / 1000); break;
  case SYS_epoll_wait:
  case SYS_epoll_pwait: duration = (int)registers->r10 < 0 ? -1 : (int)registers->r10 * (SECOND / 1000); break;
  case SYS_epoll_pwait2: duration = read_duration(thread, registers->r10, 1); break;
  case SYS_ppoll: duration = read_duration(thread, registers->rdx, 1); break;
  case SYS_select: duration = read_duration(thread, registers->r8, 1000); break;
  case SYS_pselect6: duration = read_duration(thread, registers->r8, 1); break;
  }
  if (call == SYS_poll || call == SYS_ppoll) {
    nfds_t count = registers->rsi;
    if (count > 65536) return true;
    struct pollfd *files = malloc((count + 1) * sizeof *files);
    if (!read_memory(thread, registers->rdi, files, count * sizeof *files)) count = 0;
    watch_files(thread, files, count);
  } else if (call == SYS_select || call == SYS_pselect6) {
    nfds_t count;
    struct pollfd *files = selected_files(thread, &count);
    watch_files(thread, files, count);
  } else {
    watch_file(thread, (int)registers->rdi, POLLIN);
  }
  return wait_for_files(machine, thread, duration < 0 ? NEVER : moment_after(machine, duration));
}
#endif
