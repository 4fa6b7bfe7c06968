// System information, resource limits and resource usage. The real values differ between runs, and servers send
// them to each other, so the tracer reports a machine with `vt_settings.cpus` CPUs and 8 GiB of memory.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../machine/machine.h"
#include "../time/clocks.h"
#include "resources.h"
#include "threads.h"
#include <sys/mman.h>
#include <sys/sysinfo.h>
#include <sys/times.h>
#include <sys/utsname.h>

#define TICK (SECOND / 100)

// MARK: Limits

#define UNLIMITED {RLIM_INFINITY, RLIM_INFINITY}
const struct rlimit initial_limits[RLIM_NLIMITS] = {
  [RLIMIT_CPU] = UNLIMITED,
  [RLIMIT_FSIZE] = UNLIMITED,
  [RLIMIT_DATA] = UNLIMITED,
  [RLIMIT_STACK] = {8 << 20, RLIM_INFINITY},
  [RLIMIT_CORE] = {0, RLIM_INFINITY},
  [RLIMIT_RSS] = UNLIMITED,
  [RLIMIT_NPROC] = {65536, 65536},
  [RLIMIT_NOFILE] = {65536, 65536},
  [RLIMIT_MEMLOCK] = UNLIMITED,
  [RLIMIT_AS] = UNLIMITED,
  [RLIMIT_LOCKS] = UNLIMITED,
  [RLIMIT_SIGPENDING] = {65536, 65536},
  [RLIMIT_MSGQUEUE] = {819200, 819200},
  [RLIMIT_RTTIME] = UNLIMITED,
};

/// Whether the tracer reports this resource limit to programs without enforcing it. This applies to limits that the
/// kernel would measure against real time or against all of the host user's processes.
static bool is_unenforced(int resource) {
  return resource == RLIMIT_CPU || resource == RLIMIT_RTTIME || resource == RLIMIT_NPROC;
}

void apply_limit(pid_t pid, int resource, struct rlimit limit) {
  struct rlimit real;
  if (prlimit(pid, resource, NULL, &real)) return;
  real.rlim_cur = resource == RLIMIT_CORE ? 0
    : is_unenforced(resource)             ? real.rlim_max
                                          : MIN(limit.rlim_cur, real.rlim_max);
  prlimit(pid, resource, &real, NULL);
}

static int64_t change_limit(thread *self, pid_t pid, unsigned resource, pointer new, pointer old) {
  const thread *target = pid ? find_thread(self->machine, pid) : self;
  struct rlimit wanted;
  if (new && !read_memory(self, new, &wanted, sizeof wanted)) return -EFAULT;
  if (!target) return -ESRCH;
  if (resource >= RLIM_NLIMITS || (new && wanted.rlim_cur > wanted.rlim_max)) return -EINVAL;
  const struct rlimit before = target->process->limits[resource];
  if (new) {
    if (wanted.rlim_max > before.rlim_max) return -EPERM;
    if (is_unenforced(resource) && wanted.rlim_cur < before.rlim_cur) {
      record_approximation(self, "CPU time and process count limits set by a program have no effect.");
    }
    target->process->limits[resource] = wanted;
    apply_limit(target->tid, resource, wanted);
  }
  return old ? copy_out(self, old, &before, sizeof before) : 0;
}

HANDLER(getrlimit, unsigned resource, pointer limit) {
  return limit ? change_limit(self, 0, resource, 0, limit) : -EFAULT;
}
HANDLER(setrlimit, unsigned resource, pointer limit) {
  return limit ? change_limit(self, 0, resource, limit, 0) : -EFAULT;
}
HANDLER(prlimit64, pid_t pid, unsigned resource, pointer new, pointer old) {
  return change_limit(self, pid, resource, new, old);
}

// MARK: CPU

struct rusage usage_of(int64_t cpu_time) {
  return (struct rusage){.ru_utime = to_timeval(cpu_time), .ru_maxrss = 65536};
}

HANDLER(getrusage, int who, pointer usage) {
  if (who != RUSAGE_SELF && who != RUSAGE_CHILDREN && who != RUSAGE_THREAD) return -EINVAL;
  const process *process = self->process;
  struct rusage used = usage_of(
    who == RUSAGE_SELF       ? process->cpu_time
      : who == RUSAGE_THREAD ? self->cpu_time
                             : process->children_time);
  return copy_out(self, usage, &used, sizeof used);
}

HANDLER(times, pointer to) {
  struct tms times = {
    .tms_utime = self->process->cpu_time / TICK, .tms_cutime = self->process->children_time / TICK};
  return (to ? copy_out(self, to, &times, sizeof times) : 0) ?: read_clock(self, CLOCK_MONOTONIC) / TICK;
}

HANDLER(getcpu, pointer processor, pointer node) {
  const unsigned first = 0;
  return (processor ? copy_out(self, processor, &first, sizeof first) : 0)
    ?: node ? copy_out(self, node, &first, sizeof first)
            : 0;
}

static bool exists(const thread *self, pid_t pid) { return !pid || pid == 1 || find_thread(self->machine, pid); }

uint64_t affinity_of(const vt_machine *machine, const thread *target) {
  uint64_t all = UINT64_MAX >> (VT_MAX_CPUS - machine->cpus);
  return target ? all & ~target->excluded_cpus : all;
}

HANDLER(sched_getaffinity, pid_t pid, unsigned size, pointer mask) {
  const uint64_t processors = affinity_of(machine, pid ? find_thread(machine, pid) : self);
  if (!size || size % sizeof processors) return -EINVAL;
  return !exists(self, pid) ? -ESRCH : copy_out(self, mask, &processors, sizeof processors) ?: (int64_t)sizeof processors;
}

HANDLER(sched_setaffinity, pid_t pid, unsigned size, pointer mask) {
  uint64_t processors = 0;
  if (size && !read_memory(self, mask, &processors, MIN(size, sizeof processors))) return -EFAULT;
  if (!exists(self, pid)) return -ESRCH;
  if (!(processors & affinity_of(machine, NULL))) return -EINVAL;
  if (!(processors & 1)) record_approximation(self, "getcpu returns 0 even if a thread is pinned to other CPUs.");
  thread *target = pid ? find_thread(machine, pid) : self;
  if (target) target->excluded_cpus = ~processors;
  return 0;
}

HANDLER(sched_rr_get_interval, pid_t pid, pointer to) {
  const struct timespec slice = to_timespec(4 * MILLISECOND);
  return pid < 0 ? -EINVAL : !exists(self, pid) ? -ESRCH : copy_out(self, to, &slice, sizeof slice);
}

/// Returns the target of `getpriority` or `setpriority`. A process group or user is treated as the calling process.
static process *process_with_priority(thread *self, int kind, pid_t pid) {
  const thread *target = kind == PRIO_PROCESS && pid ? find_thread(self->machine, pid) : self;
  return target ? target->process : NULL;
}

HANDLER(getpriority, unsigned kind, pid_t pid) {
  const process *target = process_with_priority(self, kind, pid);
  return kind > PRIO_USER ? -EINVAL : target ? 20 - target->nice : -ESRCH;
}

HANDLER(setpriority, unsigned kind, pid_t pid, int nice) {
  process *target = process_with_priority(self, kind, pid);
  if (kind > PRIO_USER || !target) return target ? -EINVAL : -ESRCH;
  if (nice < target->nice) return -EACCES;
  target->nice = MIN(nice, 19);
  record_approximation(self, "setpriority applies to the whole process and does not affect scheduling.");
  return 0;
}

// MARK: Memory

// A machine has no swap space, so all memory is effectively locked.
HANDLER(mlock) { return 0; }
HANDLER(mlock2, pointer start, size_t size, int flags) { return flags & ~MLOCK_ONFAULT ? -EINVAL : 0; }
HANDLER(mlockall, int flags) {
  return flags & (MCL_CURRENT | MCL_FUTURE) && !(flags & ~(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT)) ? 0 : -EINVAL;
}

HANDLER(mincore, pointer start, size_t size, pointer pages) {
  int64_t result = perform(self);
  if (result) return result;
  record_approximation(self, "mincore reports every page as resident.");
  size_t count = howmany(size, PAGE_SIZE);
  memset(machine->scratch, 1, MIN(count, SCRATCH_SIZE));
  for (size_t done = 0; done < count; done += SCRATCH_SIZE) {
    write_memory(self, pages + done, machine->scratch, MIN(count - done, SCRATCH_SIZE));
  }
  return 0;
}

// MARK: System information

HANDLER(sysinfo, pointer to) {
  struct sysinfo information;
  // Also zero the structure's padding.
  memset(&information, 0, sizeof information);
  information.uptime = read_clock(self, CLOCK_MONOTONIC) / SECOND;
  information.totalram = 8ul << 30;
  information.freeram = 4ul << 30;
  information.procs = machine->thread_count + 1;
  information.mem_unit = 1;
  return copy_out(self, to, &information, sizeof information);
}

HANDLER(uname, pointer to) {
  struct utsname names;
  int64_t result = perform(self);
  if (result || !read_memory(self, to, &names, sizeof names)) return result;
  strncpy(names.release, RELEASE, sizeof names.release);
  strncpy(names.version, "#1 SMP", sizeof names.version);
  strncpy(names.domainname, "(none)", sizeof names.domainname);
  return copy_out(self, to, &names, sizeof names);
}
#endif
