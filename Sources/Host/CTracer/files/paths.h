// The paths that programs pass to system calls.

#pragma once

#include "../tracer.h"

/// The arguments that identify a file in a system call. If `path` is 0, the descriptor in `directory` refers to the
/// file itself.
typedef struct {
  int directory;
  pointer path;
  bool follows_symlinks;
} file_name;

static inline file_name named(pointer path) { return (file_name){AT_FDCWD, path, false}; }
static inline file_name followed(pointer path) { return (file_name){AT_FDCWD, path, true}; }
static inline file_name named_in(int directory, pointer path) { return (file_name){directory, path, false}; }
static inline file_name with_flags(int directory, pointer path, int flags) {
  return (file_name){directory, path, !(flags & AT_SYMLINK_NOFOLLOW)};
}

/// Parses a path prefix that refers to an open directory, such as `/proc/self/fd/3`, and stores the descriptor in
/// `directory`. Returns the length of the prefix, or 0 if there is none.
int descriptor_prefix(const char *name, int *directory);
/// Resolves a path as the thread would, relative to its descriptor `directory` or AT_FDCWD. Returns an O_PATH
/// descriptor in the tracer, or a negative `errno`.
int find_file(const thread *, int directory, const char *name, bool follows_symlinks, struct stat *);
