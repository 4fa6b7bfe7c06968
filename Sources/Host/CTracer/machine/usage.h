// Measures the real CPU time of a machine. The measurements never affect its programs.

#pragma once

#include "../tracer.h"

/// Returns the usage that a program's work counts toward.
vt_usage *usage_of_program(vt_machine *, const vt_program *);
/// Charges the tracer thread's CPU time from now on to `usage`, or to nothing if `usage` is NULL.
void charge_tracer_to(vt_machine *, vt_usage *usage);
/// Adds the CPU time of a process that is about to be reaped.
void charge_ended_process(vt_machine *, const process *);
