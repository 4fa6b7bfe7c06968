// A thread that computes without end, or that waits in the kernel in a call that the host does not know, would hold up the
// whole simulation. One thread of the host's process looks after all running programs and stops such threads.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/// The looks in a second.
#define TICKS 10

struct watch {
  /// The running thread; 0 if there is none.
  _Atomic pid_t tid;
  _Atomic pid_t pid;
  /// Counts how often a thread began to run.
  _Atomic uint64_t beat;
  /// The beat in which the watchdog has stopped the thread.
  _Atomic uint64_t stopped;
  _Atomic bool was_waiting;
  // Only used by the watchdog.
  uint64_t seen;
  int64_t processor_time;
  int waiting_ticks, most_waiting_ticks;
  struct watch *next;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct watch *watches;

_Atomic bool are_runs_abandoned;

void vt_abandon_runs(void) { are_runs_abandoned = true; }

/// The processor time of a process, so that a busy machine changes nothing.
static int64_t processor_time(pid_t pid) {
  struct timespec time = {0};
  clockid_t clock;
  if (clock_getcpuclockid(pid, &clock) || clock_gettime(clock, &time)) return 0;
  return time.tv_sec * SECOND + time.tv_nsec;
}

/// Whether a thread sleeps in the kernel.
static bool is_waiting(pid_t pid, pid_t tid) {
  char path[64], text[512];
  snprintf(path, sizeof path, "/proc/%d/task/%d/stat", pid, tid);
  int file = open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  ssize_t count = read(file, text, sizeof text - 1);
  close(file);
  text[count > 0 ? count : 0] = 0;
  const char *state = strrchr(text, ')');
  return state && (state[2] == 'S' || state[2] == 'D');
}

static void look_at(struct watch *watch) {
  pid_t pid = watch->pid, tid = watch->tid;
  uint64_t beat = watch->beat;
  if (tid && are_runs_abandoned) syscall(SYS_tgkill, pid, tid, SIGSTOP);
  if (beat != watch->seen || !tid) {
    watch->seen = beat;
    watch->processor_time = processor_time(pid);
    watch->waiting_ticks = 0;
    return;
  }
  watch->waiting_ticks = is_waiting(pid, tid) ? watch->waiting_ticks + 1 : 0;
  if (watch->waiting_ticks < watch->most_waiting_ticks && processor_time(pid) - watch->processor_time < SECOND) return;
  watch->was_waiting = watch->waiting_ticks >= watch->most_waiting_ticks;
  watch->stopped = beat;
  // If the thread has stopped meanwhile, the signal reaches it later. The host then ignores it.
  syscall(SYS_tgkill, pid, tid, SIGSTOP);
  watch->processor_time = processor_time(pid);
  watch->waiting_ticks = 0;
}

static void *look_after_programs(void *unused) {
  (void)unused;
  while (true) {
    usleep(1000000 / TICKS);
    pthread_mutex_lock(&lock);
    for (struct watch *watch = watches; watch; watch = watch->next) look_at(watch);
    pthread_mutex_unlock(&lock);
  }
  return NULL;
}

void start_watching(vt_machine *machine, int patience) {
  static bool is_started;
  machine->watch = calloc(1, sizeof *machine->watch);
  machine->watch->most_waiting_ticks = patience * TICKS;
  pthread_mutex_lock(&lock);
  machine->watch->next = watches;
  watches = machine->watch;
  if (!is_started) {
    pthread_t watchdog;
    is_started = !pthread_create(&watchdog, NULL, look_after_programs, NULL);
    if (is_started) pthread_detach(watchdog);
  }
  pthread_mutex_unlock(&lock);
}

void stop_watching(vt_machine *machine) {
  pthread_mutex_lock(&lock);
  for (struct watch **link = &watches; *link; link = &(*link)->next) {
    if (*link != machine->watch) continue;
    *link = machine->watch->next;
    break;
  }
  pthread_mutex_unlock(&lock);
  free(machine->watch);
}

void begin_watch(vt_machine *machine, const thread *thread) {
  machine->watch->pid = thread->process->pid;
  machine->watch->beat++;
  machine->watch->tid = thread->tid;
}

void end_watch(vt_machine *machine) { machine->watch->tid = 0; }

bool has_stopped_thread(const vt_machine *machine) { return machine->watch->stopped == machine->watch->beat; }

bool was_waiting(const vt_machine *machine) { return machine->watch->was_waiting; }
#endif
