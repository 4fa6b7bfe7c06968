// The assertions that programs report to the simulator.

#pragma once

#include "../calls/memory.h"
#include "../files/descriptors.h"

/// The pseudo file descriptor to which the assertion library writes its messages.
#define ASSERTION_DESCRIPTOR (-2000)
bool write_library(const char *path);
bool is_redirected(const vt_machine *, const char *path);
/// Injects a system call that takes a path at `argument_index`. The assertion library is redirected to
/// VT_LIBRARY_PATH, and Python's archive to VT_TEST_TOOLS.
int64_t perform_on_file(thread *, long number, const uint64_t arguments[6], int argument_index);
bool is_assertion_file(const vt_machine *, const open_file *);
void note_assertions(vt_machine *, const char *bytes, size_t count);
/// Captures a write to the assertion file, or a complete message from the assertion library if `is_message` is set.
int64_t capture_assertions(thread *, const buffers *, bool is_message);
