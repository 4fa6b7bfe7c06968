// Python bytecode caching (PEP 3147). Bytecode is stored next to its source file, and is valid only while the
// source has the recorded modification time. A machine hides the timestamps of host files and mounts them
// read-only, so without this support Python would recompile every module on every start.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/dispatch.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../machine/machine.h"
#include "../processes/threads.h"
#include "../time/page.h"
#include "bytecode.h"
#include "descriptors.h"
#include "paths.h"
#include "status.h"
#include <sys/statvfs.h>

#define DIRECTORY "__pycache__"

typedef char cache_path[sizeof VT_BYTECODE_CACHE + NAME_MAX + 24];

static bool has_suffix(const char *text, const char *suffix) {
  return strlen(text) >= strlen(suffix) && !strcmp(text + strlen(text) - strlen(suffix), suffix);
}

bool is_compiled_source(const thread *self, int directory, const char *path) {
  if (!has_suffix(path, ".py")) return false;
  char sibling[PATH_MAX];
  if (snprintf(sibling, sizeof sibling, "%.*s" DIRECTORY, (int)(basename(path) - path), path) >= PATH_MAX)
    return false;
  SCOPED_DESCRIPTOR found = find_file(self, directory, sibling, true, &(struct stat){0});
  return found >= 0;
}

/// Writes the cache location for `path` to `cached`. Returns false unless `path` is bytecode in a read-only
/// directory.
static bool find_cache_path(const thread *self, int directory, const char *path, cache_path cached) {
  const char *name = basename(path);
  if (!self->machine->network || !strstr(name, ".pyc") || strlen(name) > NAME_MAX) return false;
  char sources[PATH_MAX];
  snprintf(sources, sizeof sources, "%.*s", (int)(name - path), path);
  if (!has_suffix(sources, DIRECTORY "/")) return false;
  sources[strlen(sources) - strlen(DIRECTORY "/")] = 0;
  struct stat status;
  struct statvfs mount;
  SCOPED_DESCRIPTOR found = find_file(self, directory, sources, true, &status);
  if (found < 0 || fstatvfs(found, &mount) || !(mount.f_flag & ST_RDONLY)) return false;
  sprintf(cached, VT_BYTECODE_CACHE "/%lu-%s", virtual_inode(self->machine, status.st_dev, status.st_ino), name);
  return true;
}

int64_t open_bytecode(thread *self, int directory, const char *path, int flags, mode_t mode) {
  cache_path cached;
  if (!(flags & O_CREAT) && !self->machine->has_cached_bytecode) return NATIVE;
  if (!find_cache_path(self, directory, path, cached)) return NATIVE;
  SCOPED_DESCRIPTOR found = find_file(self, AT_FDCWD, cached, false, &(struct stat){0});
  if (found < 0 && !(flags & O_CREAT)) return NATIVE;
  self->machine->has_cached_bytecode = true;
  return perform_as(
    self, SYS_open, stage_argument(self, cached, strlen(cached) + 1), (unsigned)flags | O_NOFOLLOW, mode);
}

int64_t rename_bytecode(thread *self, int old_directory, pointer old, int new_directory, pointer new) {
  char path[PATH_MAX];
  cache_path cached[2] = {0};
  if (!self->machine->has_cached_bytecode) return NATIVE;
  if (read_path(self, old, path) || !find_cache_path(self, old_directory, path, cached[0])) return NATIVE;
  if (read_path(self, new, path) || !find_cache_path(self, new_directory, path, cached[1])) return NATIVE;
  pointer both = stage_argument(self, cached, sizeof cached);
  return perform_as(self, SYS_rename, both, both + sizeof *cached);
}

bool is_bytecode_directory(const char *name) { return !strcmp(name, DIRECTORY); }
#endif
