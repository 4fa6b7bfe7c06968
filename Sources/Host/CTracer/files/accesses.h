// Reports the paths that programs use.

#pragma once

#include "../tracer.h"

bool accesses_files(long call);
/// Reports the file paths used by the thread's current system call to the machine's access tracker.
void report_accesses(const thread *);
