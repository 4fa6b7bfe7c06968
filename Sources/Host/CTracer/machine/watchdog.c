// A thread that computes forever, blocks in the kernel or exhausts memory would stall the whole simulation. A
// single watchdog thread in the tracer monitors all running programs and stops such threads.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../processes/threads.h"
#include "../time/clocks.h"
#include "init.h"
#include "isolation.h"
#include "machine.h"
#include "watchdog.h"
#include <dirent.h>
#include <pthread.h>
#include <stdatomic.h>

/// The number of watchdog checks per second.
#define TICKS 40
/// The bit in `watch.turn` that indicates that the watchdog signaled the thread.
#define STOPPED 1

struct watch {
  const vt_machine *machine;
  /// A unique even number that identifies the running thread's time slice, or 0 if no thread is running. The
  /// watchdog sets the STOPPED bit before it sends a signal.
  _Atomic uint64_t turn;
  _Atomic pid_t pid, tid;
  // Accessed only by the tracer thread.
  uint64_t last_turn, measured_tick;
  // Protected by `lock`.
  watchdog_result watchdog_result;
  uint64_t seen_turn;
  int64_t cpu_time;
  int waiting_ticks;
  struct watch *next;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct watch *watches;
static _Atomic uint64_t ticks;

_Atomic bool are_runs_abandoned;

void vt_abandon_runs(void) { are_runs_abandoned = true; }

int64_t real_cpu_time(pid_t pid) {
  struct timespec time = {0};
  clockid_t clock;
  return clock_getcpuclockid(pid, &clock) || clock_gettime(clock, &time) ? 0 : from_timespec(time);
}

// MARK: Memory

/// Returns a process's resident anonymous and shared memory in bytes, given the content of its `status` file.
static size_t resident_memory(const char *status) {
  return (find_field(status, "RssAnon:", 10) + find_field(status, "RssShmem:", 10)) << 10;
}

/// Returns the size in bytes of a process's open `memfd_create` files, excluding files already counted in this
/// measurement.
static size_t measure_unnamed_files(vt_machine *machine, const process *process) {
  char path[32];
  size_t size = 0;
  snprintf(path, sizeof path, "/proc/%d/fd", process->pid);
  DIR *directory = opendir(path);
  if (!directory) return 0;
  for (struct dirent *entry; (entry = readdir(directory));) {
    struct stat status;
    if (
      fstatat(dirfd(directory), entry->d_name, &status, 0) || status.st_nlink
      || is_own_device(machine, status.st_dev))
      continue;
    inode *file = find_inode(machine, status.st_dev, status.st_ino);
    if (file->measured_tick != machine->watch->measured_tick) size += status.st_blocks * 512;
    file->measured_tick = machine->watch->measured_tick;
  }
  closedir(directory);
  return size;
}

bool uses_too_much_memory(vt_machine *machine) {
  if (ticks - machine->watch->measured_tick < TICKS / 2) return false;
  machine->watch->measured_tick = ticks;
  char text[4096];
  // Segments and unnamed files count even if no process has mapped them.
  size_t resident = 0, private = 0, shared = 0, objects = machine->network ? measure_segments(machine) : 0;
  for (const process *each = machine->processes; each; each = each->next) {
    read_proc_file(each->pid, "status", text, sizeof text);
    resident += resident_memory(text);
    objects += measure_unnamed_files(machine, each);
  }
  if (resident + objects <= machine->max_memory) return false;
  // This measurement is slower, but counts each shared page only once.
  for (const process *each = machine->processes; each; each = each->next) {
    read_proc_file(each->pid, "smaps_rollup", text, sizeof text);
    private += find_field(text, "Pss_Anon:", 10) << 10;
    shared += find_field(text, "Pss_Shmem:", 10) << 10;
  }
  return private + MAX(shared, objects) > machine->max_memory;
}

// MARK: Watchdog thread

static watchdog_result examine(struct watch *watch, pid_t pid, pid_t tid) {
  char status[4096];
  read_proc_file(tid, "status", status, sizeof status);
  if (resident_memory(status) > watch->machine->max_memory) return TOO_LARGE;
  watch->waiting_ticks = strstr(status, "State:\tS") || strstr(status, "State:\tD") ? watch->waiting_ticks + 1 : 0;
  if (watch->waiting_ticks >= watch->machine->hang_timeout * TICKS) return BLOCKED;
  // Use CPU time, so that the result does not depend on the host's load.
  bool has_computed = real_cpu_time(pid) - watch->cpu_time >= SECOND / TICKS / 2;
  return has_computed || are_runs_abandoned ? COMPUTING : NOTHING;
}

static void check_watch(struct watch *watch) {
  uint64_t turn = watch->turn;
  pid_t pid = watch->pid, tid = watch->tid;
  if (!turn) return;
  if ((turn & ~STOPPED) != watch->seen_turn) {
    watch->seen_turn = turn & ~STOPPED;
    watch->cpu_time = real_cpu_time(pid);
    watch->waiting_ticks = 0;
    watch->watchdog_result = NOTHING;
    return;
  }
  watchdog_result found = examine(watch, pid, tid);
  if (found <= watch->watchdog_result || !atomic_compare_exchange_strong(&watch->turn, &turn, turn | STOPPED))
    return;
  watch->watchdog_result = found;
  // Only SIGKILL interrupts some calls, such as populating a huge mapping.
  syscall(SYS_tgkill, pid, tid, found == COMPUTING ? SIGSTOP : SIGKILL);
}

static void *run_watchdog(void *unused) {
  while (true) {
    usleep(1000000 / TICKS);
    ticks++;
    pthread_mutex_lock(&lock);
    for (struct watch *watch = watches; watch; watch = watch->next) check_watch(watch);
    pthread_mutex_unlock(&lock);
  }
}

// MARK: Tracer thread

void start_watching(vt_machine *machine) {
  static bool is_started;
  machine->watch = allocate(sizeof *machine->watch);
  machine->watch->machine = machine;
  pthread_mutex_lock(&lock);
  machine->watch->next = watches;
  watches = machine->watch;
  pthread_t watchdog;
  if (!is_started && (errno = pthread_create(&watchdog, NULL, run_watchdog, NULL))) vt_fail("starting a thread");
  is_started = true;
  pthread_mutex_unlock(&lock);
}

void stop_watching(vt_machine *machine) {
  pthread_mutex_lock(&lock);
  struct watch **link = &watches;
  while (*link != machine->watch) link = &(*link)->next;
  *link = machine->watch->next;
  pthread_mutex_unlock(&lock);
  free(machine->watch);
}

void begin_watch(const thread *self) {
  struct watch *watch = self->machine->watch;
  watch->pid = self->process->pid;
  watch->tid = self->tid;
  watch->turn = watch->last_turn += 2;
}

watchdog_result end_watch(const thread *self) {
  struct watch *watch = self->machine->watch;
  if (!(atomic_exchange(&watch->turn, 0) & STOPPED)) return NOTHING;
  // The watchdog holds the lock until its signal is sent.
  pthread_mutex_lock(&lock);
  watchdog_result found = watch->watchdog_result;
  pthread_mutex_unlock(&lock);
  return found;
}
#endif
