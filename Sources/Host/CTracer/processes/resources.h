// System information, resource limits and resource usage.

#pragma once

#include "../tracer.h"

/// The kernel release that programs see.
#define RELEASE "6.1.0"

extern const struct rlimit initial_limits[RLIM_NLIMITS];
/// Applies a resource limit to a real process, capped by the host's hard limit. PID 0 means the calling process.
void apply_limit(pid_t, int resource, struct rlimit);
/// Returns the mask of the CPUs on which a thread may run. NULL stands for the init process or a zombie.
uint64_t affinity_of(const vt_machine *, const thread *);
struct rusage usage_of(int64_t cpu_time);
