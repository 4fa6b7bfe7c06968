// The page that the tracer maps into each program: its clock, and an area for injected arguments.

#pragma once

#include "../tracer.h"

/// Maps the clock page, which holds the virtual time, into a new program and redirects the program's vDSO functions
/// to that page.
void install_clock_page(thread *, pointer vdso);
/// Writes the current virtual time to the clock page of the thread's process. Called before the thread runs.
void update_clock_page(const thread *);
/// Advances the machine's clocks by the time that a process spent reading its clock page. Must be called before
/// that page is unmapped.
void collect_clock_reads(vt_machine *);
int64_t clock_lead(vt_machine *);
/// Advances the machine's clocks by the duration of one emulated clock read.
void count_clock_read(vt_machine *);
bool is_in_clock_page(pointer);
/// The address of a scratch area in each program for the arguments and results of injected system calls.
#define ARGUMENT_AREA (0x1ff000000000 + 1024)
#define ARGUMENT_AREA_SIZE 3072
/// Copies bytes to the program's `ARGUMENT_AREA` and returns its address.
pointer stage_argument(const thread *, const void *bytes, size_t count);
