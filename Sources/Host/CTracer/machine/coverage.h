// Function coverage.

#pragma once

#include "../tracer.h"

/// The coverage probes installed in a process, and the load bias of their addresses.
typedef struct {
  const vt_probe *all;
  size_t count;
  pointer base;
} probe_table;

/// Installs the observer's coverage probes in the executable. `base` is its load bias.
void set_probes(thread *, int descriptor, pointer base);
/// Handles SIGTRAP from a coverage probe. Returns false if the signal has another cause.
bool reaches_probe(thread *);
