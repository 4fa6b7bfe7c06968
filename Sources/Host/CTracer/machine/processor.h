// The CPU settings that the tracer shares with the traced threads, so that switching between them is fast.

#pragma once

#include "../tracer.h"

// MARK: Pinning (processor.c)

/// Pins the tracer and the thread that is about to run to the same CPU.
void share_processor(thread *);
void release_processor(void);

// MARK: Trapped instructions (traps.c)

/// Makes `rdtsc` and `cpuid` trap in the calling thread until `allow_rdtsc` or `allow_cpuid` is called.
void share_traps(void);
void allow_rdtsc(void);
void allow_cpuid(void);
