// Tasks that a machine's init process performs for the tracer.

#pragma once

#include "../tracer.h"

/// Makes the init process reap its terminated children, so that their CPU time is accounted to the tracer.
void reap_orphans(vt_machine *);
/// Returns the resident size of an isolated machine's System V shared memory segments, in bytes.
size_t measure_segments(vt_machine *);

/// A function that runs in the init process and may only make system calls. Returns -1 and sets `errno` on failure.
typedef int (*init_function)(const char *argument);
/// Calls a function in the init process, with all capabilities in the machine's namespaces. Propagates its result
/// and `errno`.
int call_in_init(vt_machine *, init_function, const char *argument);
/// Duplicates a file descriptor of the init process into the tracer. Returns -1 on failure.
int copy_from_init(const vt_machine *, int descriptor);

/// Sends a signal from the machine's init process, so that the sender identity that the receiver sees is the same
/// regardless of which user runs the simulator.
void signal_from_init(vt_machine *, const process *receiver, int signal);
