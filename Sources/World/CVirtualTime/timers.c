// Timers that send a signal or make a descriptor readable.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <linux/kcmp.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <unistd.h>

/// Sets or clears the process's SIGALRM. Timers of processor time never fire, because computing takes no time.
bool handle_alarm(vt_machine *machine, thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  process *process = thread->process;
  int64_t left = process->alarm == NEVER ? 0 : process->alarm - machine->monotonic, first, interval = 0;
  struct itimerval value = {0};
  if ((long)registers->orig_rax == SYS_alarm) {
    first = (int64_t)(unsigned)registers->rdi * SECOND;
    answer(thread, (left + SECOND - 1) / SECOND);
  } else {
    if (registers->rdi == ITIMER_REAL && registers->rdx) {
      struct itimerval old = {.it_value = {left / SECOND, left % SECOND / 1000}};
      old.it_interval = (struct timeval){process->alarm_interval / SECOND, process->alarm_interval % SECOND / 1000};
      write_memory(thread, registers->rdx, &old, sizeof old);
    }
    answer(thread, 0);
    if (registers->rdi != ITIMER_REAL) return true;
    read_memory(thread, registers->rsi, &value, sizeof value);
    first = value.it_value.tv_sec * SECOND + value.it_value.tv_usec * 1000;
    interval = value.it_interval.tv_sec * SECOND + value.it_interval.tv_usec * 1000;
  }
  process->alarm = first ? moment_after(machine, first) : NEVER;
  process->alarm_interval = interval;
  return true;
}

static void remove_timer(timer **link) {
  timer *old = *link;
  *link = old->next;
  close(old->copy);
  free(old);
}

void remove_timers(process *process) {
  while (process->timers) remove_timer(&process->timers);
}

void remove_closed_timers(process *process) {
  for (timer **link = &process->timers; *link;) {
    // Not every kernel can compare descriptors, but each can tell that there is none.
    int copy = (int)syscall(SYS_pidfd_getfd, process->pidfd, (*link)->descriptor, 0);
    if (copy < 0 || syscall(SYS_kcmp, getpid(), getpid(), KCMP_FILE, copy, (*link)->copy) > 0) {
      remove_timer(link);
    } else {
      link = &(*link)->next;
    }
    close(copy);
  }
}

static timer **find_timer(process *process, int descriptor) {
  timer **link = &process->timers;
  while (*link && (*link)->descriptor != descriptor) link = &(*link)->next;
  return link;
}

/// The program gets an `eventfd`, which is read like a timer and takes the same flags.
static bool create_timer(vt_machine *machine, thread *thread) {
  struct user_regs_struct call = thread->registers;
  call.orig_rax = SYS_eventfd2;
  call.rdi = 0;
  int descriptor = (int)perform_instead(machine, thread, call);
  if (descriptor < 0) return true;
  timer **link = find_timer(thread->process, descriptor), *new = malloc(sizeof *new);
  if (*link) remove_timer(link);
  *new = (timer){descriptor, copy_descriptor(thread, descriptor), (int)thread->registers.rdi, NEVER, 0, *link};
  *link = new;
  return true;
}

bool handle_timerfd(vt_machine *machine, thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  if (registers->orig_rax == SYS_timerfd_create) return create_timer(machine, thread);
  timer *timer = *find_timer(thread->process, (int)registers->rdi);
  if (!timer) return answer(thread, -EINVAL);
  int64_t left = timer->due == NEVER ? 0 : timer->due - machine->monotonic;
  int64_t old[4] = {timer->interval / SECOND, timer->interval % SECOND, left / SECOND, left % SECOND};
  uint64_t old_address = registers->rsi;
  if (registers->orig_rax == SYS_timerfd_settime) {
    int64_t first = read_duration(thread, registers->rdx + sizeof(struct timespec), 1);
    int64_t origin = registers->rsi & TFD_TIMER_ABSTIME ? clock_reading(machine, thread, timer->clock) : 0;
    timer->due = first > 0 ? moment_after(machine, first - origin) : NEVER;
    timer->interval = read_duration(thread, registers->rdx, 1);
    eventfd_t expirations;
    if (poll(&(struct pollfd){timer->copy, POLLIN, 0}, 1, 0) > 0) eventfd_read(timer->copy, &expirations);
    old_address = registers->r10;
  }
  if (old_address) write_memory(thread, old_address, old, sizeof old);
  return answer(thread, 0);
}

bool fire_timer(vt_machine *machine) {
  for (process *process = machine->processes; process; process = process->next) {
    if (process->alarm <= machine->monotonic) {
      process->alarm = process->alarm_interval > 0 ? moment_after(machine, process->alarm_interval) : NEVER;
      kill(process->pid, SIGALRM);
      process->has_signals = true;
      return true;
    }
    for (timer *timer = process->timers; timer; timer = timer->next) {
      if (timer->due > machine->monotonic) continue;
      int64_t count = timer->interval > 0 ? 1 + (machine->monotonic - timer->due) / timer->interval : 1;
      timer->due = timer->interval > 0 ? timer->due + count * timer->interval : NEVER;
      eventfd_write(timer->copy, (eventfd_t)count);
      return true;
    }
  }
  return false;
}

int64_t next_timer(const vt_machine *machine) {
  int64_t next = NEVER;
  for (const process *process = machine->processes; process; process = process->next) {
    if (process->alarm < next) next = process->alarm;
    for (const timer *timer = process->timers; timer; timer = timer->next) {
      if (timer->due < next) next = timer->due;
    }
  }
  return next;
}
#endif
