// Timers that send a signal or make a descriptor readable.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../files/poll.h"
#include "../files/transfers.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../processes/signals.h"
#include "../processes/threads.h"
#include "clocks.h"
#include "page.h"
#include "timers.h"
#include <sys/time.h>
#include <sys/timerfd.h>

typedef struct timer {
  enum { ALARM, POSIX, DESCRIPTOR } kind;
  /// The owning process, or NULL for a timerfd, which processes can share.
  process *owner;
  /// The timer ID (an `ITIMER_` constant or the result of `timer_create`) and the clock ID.
  int id, clock;
  /// The clock that `due` refers to: the machine's monotonic clock or a CPU-time counter.
  const int64_t *time;
  int64_t due, interval;
  bool follows_wall;
  /// The signal to send, or 0 for none. `tid` is the host ID of the target thread, or 0 for any thread.
  int signal;
  pid_t tid;
  union sigval value;
  /// The number of expirations since the last notification, and the overrun count of that notification.
  uint64_t expirations, overrun;
  /// The write end of the pipe that emulates a timerfd. The pipe holds one byte while `expirations` is nonzero.
  int pipe;
  inode *inode;
  struct timer *next;
} timer;

static timer *add_timer(vt_machine *machine, timer new) {
  new.due = NEVER;
  new.next = machine->timers;
  if (!new.time) new.time = &machine->monotonic;
  return machine->timers = memcpy(allocate(sizeof new), &new, sizeof new);
}

static timer **find_timer(thread *self, int kind, int id) {
  timer **link = &self->machine->timers;
  while (*link && ((*link)->owner != self->process || (int)(*link)->kind != kind || (*link)->id != id))
    link = &(*link)->next;
  return link;
}

static void remove_timer(timer **link) {
  timer *old = *link;
  *link = old->next;
  if (old->kind == DESCRIPTOR) {
    close(old->pipe);
    old->inode->timer = NULL;
  }
  free(old);
}

void remove_timers(vt_machine *machine, const process *owner, bool keeps_alarms) {
  for (timer **link = &machine->timers; *link;) {
    if ((*link)->owner == owner && !(keeps_alarms && (*link)->kind == ALARM)) {
      remove_timer(link);
    } else {
      link = &(*link)->next;
    }
  }
  if (owner && !keeps_alarms) remove_timers_on(machine, &owner->cpu_time);
}

void remove_timers_on(vt_machine *machine, const int64_t *clock) {
  // The timer keeps its ID but never fires again.
  for (timer *each = machine->timers; each; each = each->next) {
    if (each->time != clock) continue;
    each->time = &machine->monotonic;
    each->due = NEVER;
  }
}

static int64_t time_of(vt_machine *machine, const timer *timer) {
  return timer->time == &machine->monotonic ? current_time(machine) : *timer->time;
}

static struct itimerspec setting_of(vt_machine *machine, const timer *timer) {
  return (struct itimerspec){
    to_timespec(timer->interval),
    to_timespec(timer->due == NEVER ? 0 : MAX(timer->due - time_of(machine, timer), 1))};
}

/// Arms a timer to expire at `first` and then every `interval`. Disarms it if `first` is 0.
static void set_timer(thread *self, timer *timer, int64_t first, int64_t interval, bool is_absolute) {
  vt_machine *machine = self->machine;
  int64_t duration = is_absolute ? first - read_clock(self, timer->clock) : first;
  int64_t max_duration = NEVER / 4;
  bool is_real = timer->time == &machine->monotonic;
  timer->due = !first ? NEVER : time_of(machine, timer) + MAX(MIN(duration, max_duration), 0);
  // A program woken exactly at the deadline may find that its clock has not reached it yet.
  if (first && is_real && timer->kind == DESCRIPTOR) timer->due = deadline_after(machine, duration);
  timer->interval = MIN(interval, max_duration);
  timer->follows_wall = is_absolute && is_wall_clock(timer->clock);
  timer->expirations = 0;
}

/// Implements `timer_settime` and `timerfd_settime`.
static int64_t change_timer(thread *self, timer *timer, bool is_absolute, pointer new, pointer old) {
  struct itimerspec wanted, before = setting_of(self->machine, timer);
  if (!read_memory(self, new, &wanted, sizeof wanted)) return -EFAULT;
  int64_t first = from_timespec(wanted.it_value), interval = from_timespec(wanted.it_interval);
  if (first < 0 || interval < 0) return -EINVAL;
  set_timer(self, timer, first, interval, is_absolute);
  return old ? copy_out(self, old, &before, sizeof before) : 0;
}

// MARK: Alarms

static timer *alarm_of(thread *self, int which) {
  const int signals[] = {[ITIMER_REAL] = SIGALRM, [ITIMER_VIRTUAL] = SIGVTALRM, [ITIMER_PROF] = SIGPROF};
  const int64_t *time = which == ITIMER_REAL ? NULL : &self->process->cpu_time;
  return *find_timer(self, ALARM, which)
    ?: add_timer(
         self->machine,
         (timer){.kind = ALARM, .owner = self->process, .id = which, .time = time, .signal = signals[which]});
}

static int64_t copy_out_alarm(thread *self, struct itimerspec setting, pointer to) {
  int64_t left = from_timespec(setting.it_value);
  struct itimerval value = {to_timeval(from_timespec(setting.it_interval)), to_timeval(left ? MAX(left, 1000) : 0)};
  return copy_out(self, to, &value, sizeof value);
}

HANDLER(alarm, unsigned seconds) {
  timer *alarm = alarm_of(self, ITIMER_REAL);
  int64_t left = from_timespec(setting_of(machine, alarm).it_value);
  set_timer(self, alarm, seconds * SECOND, 0, false);
  return left ? MAX((left + SECOND / 2) / SECOND, 1) : 0;
}

HANDLER(getitimer, unsigned which, pointer to) {
  return which > ITIMER_PROF ? -EINVAL : copy_out_alarm(self, setting_of(machine, alarm_of(self, which)), to);
}

HANDLER(setitimer, unsigned which, pointer new, pointer old) {
  struct itimerval wanted = {0};
  if (new && !read_memory(self, new, &wanted, sizeof wanted)) return -EFAULT;
  int64_t first = from_timeval(wanted.it_value), interval = from_timeval(wanted.it_interval);
  if (which > ITIMER_PROF || first < 0 || interval < 0) return -EINVAL;
  struct itimerspec before = setting_of(machine, alarm_of(self, which));
  set_timer(self, alarm_of(self, which), first, first ? interval : 0, false);
  return old ? copy_out_alarm(self, before, old) : 0;
}

// MARK: POSIX timers

HANDLER(timer_create, int clock, pointer notification, pointer to) {
  int id = self->process->created_timers;
  struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGALRM, .sigev_value.sival_int = id};
  if (notification && !read_memory(self, notification, &event, sizeof event)) return -EFAULT;
  if (read_clock(self, clock) < 0) return -EINVAL;
  timer new = {
    .kind = POSIX,
    .owner = self->process,
    .id = id,
    .clock = clock,
    .time = cpu_clock(self, clock),
    .value = event.sigev_value};
  if (event.sigev_notify == SIGEV_THREAD_ID) {
    const thread *target = find_thread(machine, event._sigev_un._tid);
    if (!target || target->process != self->process) return -EINVAL;
    new.tid = target->tid;
  } else if ((unsigned)event.sigev_notify > SIGEV_THREAD) {
    return -EINVAL;
  }
  new.signal = event.sigev_notify == SIGEV_NONE ? 0 : event.sigev_signo;
  if (event.sigev_notify != SIGEV_NONE && (new.signal < 1 || new.signal > 64)) return -EINVAL;
  size_t count = 0;
  for (const timer *each = machine->timers; each; each = each->next) count++;
  if (count >= self->process->limits[RLIMIT_SIGPENDING].rlim_cur) return -EAGAIN;
  if (!write_memory(self, to, &id, sizeof id)) return -EFAULT;
  self->process->created_timers++;
  add_timer(machine, new);
  return 0;
}

HANDLER(timer_settime, int id, int flags, pointer new, pointer old) {
  timer *timer = *find_timer(self, POSIX, id);
  return timer && new ? change_timer(self, timer, flags & TIMER_ABSTIME, new, old) : -EINVAL;
}

HANDLER(timer_gettime, int id, pointer to) {
  const timer *timer = *find_timer(self, POSIX, id);
  if (!timer) return -EINVAL;
  struct itimerspec setting = setting_of(machine, timer);
  return copy_out(self, to, &setting, sizeof setting);
}

HANDLER(timer_getoverrun, int id) {
  const timer *timer = *find_timer(self, POSIX, id);
  return timer ? (int64_t)MIN(timer->overrun, INT_MAX) : -EINVAL;
}

HANDLER(timer_delete, int id) {
  timer **link = find_timer(self, POSIX, id);
  if (!*link) return -EINVAL;
  remove_timer(link);
  return 0;
}

// MARK: timerfd

static bool is_closed(const timer *timer) {
  return timer->kind == DESCRIPTOR && poll(&(struct pollfd){timer->pipe, 0, 0}, 1, 0) > 0;
}

HANDLER(timerfd_create, int clock, int flags) {
  bool is_known = clock == CLOCK_REALTIME || clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME;
  if (!is_known || flags & ~(TFD_CLOEXEC | TFD_NONBLOCK)) return -EINVAL;
  for (timer **link = &machine->timers; *link;) {
    if (is_closed(*link)) {
      remove_timer(link);
    } else {
      link = &(*link)->next;
    }
  }
  int ends[2];
  int64_t result = perform_as(self, SYS_pipe2, ARGUMENT_AREA, flags);
  if (result || !read_memory(self, ARGUMENT_AREA, ends, sizeof ends)) return result;
  open_file end = borrow_file(self, ends[1]);
  perform_as(self, SYS_close, ends[1]);
  if (end.error) return -ENOMEM;
  end.inode->timer =
    add_timer(machine, (timer){.kind = DESCRIPTOR, .clock = clock, .pipe = end.copy, .inode = end.inode});
  return ends[0];
}

static void take_byte(const open_file *file) {
  if (is_ready(file, POLLIN) && read(file->copy, &(char){0}, 1) != 1) vt_fail("reading a timer");
}

HANDLER(timerfd_settime, int descriptor, int flags, pointer new, pointer old) {
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error) return file.error;
  if (!file.inode->timer || flags & ~(TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET)) return -EINVAL;
  if (flags & TFD_TIMER_CANCEL_ON_SET) record_approximation(self, "TFD_TIMER_CANCEL_ON_SET has no effect.");
  int64_t result = change_timer(self, file.inode->timer, flags & TFD_TIMER_ABSTIME, new, old);
  if (!file.inode->timer->expirations) take_byte(&file);
  // The timer may have expired already.
  while (fire_timer(machine)) {
  }
  return result;
}

HANDLER(timerfd_gettime, int descriptor, pointer to) {
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error || !file.inode->timer) return file.error ?: -EINVAL;
  struct itimerspec setting = setting_of(machine, file.inode->timer);
  return copy_out(self, to, &setting, sizeof setting);
}

int64_t read_timer(thread *self, const open_file *file, const transfer *transfer) {
  timer *timer = file->inode->timer;
  uint64_t count = timer->expirations;
  if (transfer->writes || transfer->data->size < sizeof count) return -EINVAL;
  if (!count)
    return is_nonblocking(file) ? wait_for(self, CHANGE, NO_WAIT, -EAGAIN, 0) : wait_for_file(self, file, POLLIN);
  timer->expirations = 0;
  take_byte(file);
  return write_buffers(self, transfer->data, &count, sizeof count) ? (int64_t)sizeof count : -EFAULT;
}

// MARK: Firing

static void send_timer_signal(vt_machine *machine, timer *timer, uint64_t count) {
  pid_t pid = timer->owner->pid;
  timer->owner->has_signals = timer->owner->has_new_signal = true;
  if (timer->signal == SIGKILL) timer->owner->is_killed = true;
  if (timer->kind == ALARM) return (void)kill(pid, timer->signal);
  // A timer has at most one pending signal. Further expirations count as overruns.
  const char *set = timer->tid ? "SigPnd:" : "ShdPnd:";
  bool is_pending = timer->expirations && status_field(timer->tid ?: pid, set, 16) & SIGNAL_BIT(timer->signal);
  timer->expirations = count + (is_pending ? timer->expirations : 0);
  timer->overrun = timer->expirations - 1;
  if (is_pending) return;
  siginfo_t signal = {.si_signo = timer->signal, .si_code = SI_TIMER};
  signal.si_timerid = timer->id;
  signal.si_overrun = (int)MIN(timer->overrun, INT_MAX);
  signal.si_value = timer->value;
  if (timer->tid) {
    syscall(SYS_rt_tgsigqueueinfo, pid, timer->tid, timer->signal, &signal);
  } else {
    syscall(SYS_rt_sigqueueinfo, pid, timer->signal, &signal);
  }
}

bool fire_timer(vt_machine *machine) {
  // Enforce a minimum period, so that a program cannot prevent time from advancing.
  const int64_t min_period = 50000;
  timer **link = &machine->timers;
  while (*link && (*link)->due > *(*link)->time) link = &(*link)->next;
  timer *timer = *link;
  if (!timer) return false;
  uint64_t count = timer->interval ? 1 + (*timer->time - timer->due) / timer->interval : 1;
  timer->due =
    timer->interval ? MAX(timer->due + (int64_t)count * timer->interval, *timer->time + min_period) : NEVER;
  machine->changes++;
  if (timer->kind != DESCRIPTOR) {
    if (timer->signal) send_timer_signal(machine, timer, count);
  } else if (timer->expirations ? is_closed(timer) : vt_write_no_sigpipe(timer->pipe, "", 1) < 0) {
    remove_timer(link);
  } else {
    timer->expirations += count;
  }
  return true;
}

int64_t next_timer(const vt_machine *machine) {
  int64_t next = NEVER;
  for (const timer *each = machine->timers; each; each = each->next) {
    if (each->time == &machine->monotonic) next = MIN(next, each->due);
  }
  // A CPU-time timer keeps advancing while a thread of its process spins.
  for (size_t index = 0; index < machine->thread_count; index++) {
    const thread *spinning = machine->threads[index];
    for (const timer *each = machine->timers; each && spinning->waits == SPIN; each = each->next) {
      bool counts = each->time == &spinning->cpu_time || each->time == &spinning->process->cpu_time;
      if (counts && each->due != NEVER) next = MIN(next, machine->monotonic + each->due - *each->time);
    }
  }
  return next;
}

void shift_timers(vt_machine *machine, int64_t distance) {
  for (timer *each = machine->timers; each; each = each->next) {
    if (each->follows_wall && each->due != NEVER) each->due -= distance;
  }
}
#endif
