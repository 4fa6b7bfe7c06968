// System information, resource limits and resource usage.

#pragma once

#include "../tracer.h"

/// The kernel release that programs see.
#define RELEASE "6.1.0"

extern const struct rlimit initial_limits[RLIM_NLIMITS];
/// Applies a resource limit to a real process, capped by the host's hard limit. PID 0 means the calling process.
void apply_limit(pid_t, int resource, struct rlimit);
struct rusage usage_of(int64_t cpu_time);
