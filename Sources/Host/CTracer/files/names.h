// Looking up directory entries, and recording new ones.

#pragma once

#include "paths.h"

/// A directory entry.
typedef struct {
  /// The inodes of the parent directory and of the file. Each is NULL if it does not exist.
  inode *directory, *file;
  bool is_on_disk;
  /// The absolute path. `name` points to its last component.
  char path[2 * PATH_MAX];
  const char *name;
} entry;

/// Looks up the entry for `path`, relative to the thread's descriptor `start` or AT_FDCWD. Modifies `path`.
void find_entry_at(thread *, int start, char *path, entry *found);
void find_entry(thread *, file_name, entry *found);
/// Sets the timestamps of a newly created entry and reports it to the observer.
void note_new_file(thread *, const entry *);
/// Records the file that was created by binding a Unix socket to `path`.
void note_bound_socket(thread *, pointer path);
