// The host and the threads of its programs take turns, which takes a third less time if they share one processor.

#include "../host.h"
#if IS_SUPPORTED
#include <sched.h>

/// The host is free for a few of this many stops, in which the kernel can move it away from a busy processor.
#define PERIOD 4096
#define FREE_STOPS 8

static _Thread_local struct {
  cpu_set_t allowed;
  bool is_bound;
  /// The number of the processor plus one.
  int processor;
  unsigned stops;
} host;

static void bind_to_processor(pid_t tid) {
  cpu_set_t one;
  CPU_ZERO(&one);
  CPU_SET((size_t)host.processor - 1, &one);
  sched_setaffinity(tid, sizeof one, &one);
}

void release_processor(void) {
  if (host.is_bound) sched_setaffinity(0, sizeof host.allowed, &host.allowed);
  host.is_bound = false;
}

void share_processor(thread *self) {
  if (host.stops++ % PERIOD < FREE_STOPS) return release_processor();
  if (!host.is_bound) {
    host.processor = sched_getcpu() + 1;
    host.is_bound = host.processor && !sched_getaffinity(0, sizeof host.allowed, &host.allowed);
    if (!host.is_bound) return;
    bind_to_processor(0);
  }
  if (self->processor != host.processor) bind_to_processor(self->tid);
  self->processor = host.processor;
}
#endif
