// Describes threads to the simulator.

#pragma once

#include "../tracer.h"

/// Reports a crash to the observer if the fatal signal indicates a bug, such as SIGSEGV or SIGABRT.
void report_crash(const thread *, int signal);
