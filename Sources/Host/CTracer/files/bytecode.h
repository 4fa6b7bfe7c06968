// Python bytecode caching.

#pragma once

#include "../tracer.h"

/// Whether the file is Python source with a `__pycache__` directory next to it.
bool is_compiled_source(const thread *, int directory, const char *path);
bool is_bytecode_directory(const char *name);
/// Redirects an open or rename of Python bytecode to VT_BYTECODE_CACHE. Returns NATIVE for any other file.
int64_t open_bytecode(thread *, int directory, const char *path, int flags, mode_t);
int64_t rename_bytecode(thread *, int old_directory, pointer old, int new_directory, pointer new);
