// CPU pinning. The tracer and the traced threads run alternately, which takes a third less time if they share one
// CPU.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../processes/threads.h"
#include "processor.h"
#include <sched.h>

/// The length of one CPU pinning cycle, measured in ptrace stops. The tracer is pinned to a CPU for all but
/// FREE_STOPS stops of each cycle. During those stops, the kernel can migrate it off a busy CPU.
#define PERIOD 4096
#define FREE_STOPS 8

static _Thread_local struct {
  cpu_set_t allowed;
  bool is_bound;
  /// The one-based index of the CPU to which the tracer is pinned.
  int processor;
  unsigned stops;
} tracer;

static void bind_to_processor(pid_t tid) {
  cpu_set_t one;
  CPU_ZERO(&one);
  CPU_SET((size_t)tracer.processor - 1, &one);
  sched_setaffinity(tid, sizeof one, &one);
}

void release_processor(void) {
  if (tracer.is_bound) sched_setaffinity(0, sizeof tracer.allowed, &tracer.allowed);
  tracer.is_bound = false;
}

void share_processor(thread *self) {
  if (tracer.stops++ % PERIOD < FREE_STOPS) return release_processor();
  if (!tracer.is_bound) {
    tracer.processor = sched_getcpu() + 1;
    tracer.is_bound = tracer.processor && !sched_getaffinity(0, sizeof tracer.allowed, &tracer.allowed);
    if (!tracer.is_bound) return;
    bind_to_processor(0);
  }
  if (self->processor != tracer.processor) bind_to_processor(self->tid);
  self->processor = tracer.processor;
}
#endif
