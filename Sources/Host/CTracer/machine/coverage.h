// Function coverage.

#pragma once

#include "../tracer.h"

enum { MAX_PROBED_FILES = 8 };

/// The coverage probes installed in one file of a process, and the load bias of their addresses.
typedef struct {
  const vt_probe *all;
  size_t count;
  pointer base;
} probe_table;

typedef struct {
  probe_table files[MAX_PROBED_FILES];
  size_t count;
  /// Whether the executable is probed, and so are its libraries. Those of an interpreter are not.
  bool covers_libraries;
} probe_tables;

/// Installs the observer's coverage probes in the executable. `base` is its load bias.
void set_probes(thread *, int descriptor, pointer base);
/// Does the same for the mapping of a shared library, if `size` bytes from `offset` contain the library's code.
void set_library_probes(thread *, int descriptor, pointer start, uint64_t offset, size_t size);
/// Handles SIGTRAP from a coverage probe. Returns false if the signal has another cause.
bool reaches_probe(thread *);
