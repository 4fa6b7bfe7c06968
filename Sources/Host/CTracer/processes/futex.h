// The wait queues of futexes.

#pragma once

#include "../tracer.h"

int wake_futex(vt_machine *, const process *, pointer, int count, uint32_t bits, bool is_shared);
/// Wakes the threads that wait for a robust mutex whose owner just exited.
void wake_for_dead_owners(vt_machine *);
