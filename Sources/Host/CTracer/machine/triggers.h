// Trigger points, at which the observer can halt the machine or fail a call.

#pragma once

#include "../files/descriptors.h"

/// Notifies the observer that the thread is about to perform an action that can trigger a fault. Each path is
/// absolute or NULL.
///
/// Returns WAITS if the machine halts, a negative `errno` if the call must fail, SHORT for a short write, or 0 if
/// the call proceeds normally.
int64_t begin_action(thread *, vt_action, const char *path, const char *other_path);
#define SHORT 1
/// Calls `begin_action` for an open file. Does nothing and returns 0 if the file is not on the simulated disk.
int64_t begin_file_action(thread *, vt_action, const open_file *);
/// Notifies the observer that the action reported by `begin_action` is complete. Does nothing if no action was
/// reported.
void end_action(thread *);
void note_output(thread *, const char *bytes, size_t count);
/// Sets breakpoints on the observed functions in a mapped region of a file. The region begins at file offset
/// `offset` and is mapped at address `start`. If `size` is 0, the region is the whole executable, and `start` is
/// its load bias.
void set_breakpoints(thread *, int descriptor, pointer start, uint64_t offset, size_t size);
/// Handles SIGTRAP from a breakpoint, which may block the thread. Returns false if the signal has another cause.
bool reaches_breakpoint(thread *);
/// Executes the instruction at the thread's breakpoint.
void leave_breakpoint(thread *);
#define TRAP 0xCC
void write_code(const thread *, pointer, unsigned char byte);
