// System calls that create, link, rename and remove directory entries. The kernel executes them. The tracer updates
// the virtual timestamps and reports the changes to the observer.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../machine/isolation.h"
#include "../machine/triggers.h"
#include "../processes/threads.h"
#include "bytecode.h"
#include "descriptors.h"
#include "disk.h"
#include "names.h"
#include "paths.h"
#include "status.h"

void find_entry_at(thread *self, int start, char *path, entry *found) {
  size_t length = strlen(path);
  while (length > 1 && path[length - 1] == '/') path[--length] = 0;
  while (length && path[length - 1] != '/') length--;
  char name[PATH_MAX];
  strcpy(name, path + length);
  path[length] = 0;
  open_file directory = {0};
  SCOPED_DESCRIPTOR copy = directory.copy = find_file(self, start, path, true, &directory.status);
  *found = (entry){.name = ""};
  if (copy == -ELOOP || (copy < 0 && !strncmp(path, "/proc/", 6))) {
    record_approximation(
      self, "A power loss may undo a directory change made through a /proc symlink, even after a sync.");
  }
  if (copy < 0) return;
  claim_file(self->machine, copy, &directory.status);
  found->directory = find_inode(self->machine, directory.status.st_dev, directory.status.st_ino);
  found->is_on_disk = is_on_disk(self->machine, &directory);
  if (strcmp(path_of(copy, found->path), "/")) strcat(found->path, "/");
  found->name = strcpy(strchr(found->path, 0), name);
  struct stat status;
  if (!fstatat(copy, name, &status, AT_SYMLINK_NOFOLLOW))
    found->file = find_inode(self->machine, status.st_dev, status.st_ino);
}

void find_entry(thread *self, file_name file, entry *found) {
  char path[PATH_MAX];
  if (read_path(self, file.path, path)) *path = 0;
  find_entry_at(self, file.directory, path, found);
}

static vt_name name_of(const entry *entry) {
  return (vt_name){entry->directory ? entry->directory->number : 0, entry->name};
}

static void touch_entry(vt_machine *machine, const entry *entry) {
  touch(machine, entry->file, CHANGED);
  touch(machine, entry->directory, MODIFIED | CHANGED);
}

void note_new_file(thread *self, const entry *new) {
  char target[PATH_MAX];
  struct stat status;
  SCOPED_DESCRIPTOR file = new->directory ? find_file(self, AT_FDCWD, new->path, false, &status) : -1;
  if (file < 0) return;
  touch_entry(self->machine, new);
  touch(
    self->machine, find_inode(self->machine, status.st_dev, status.st_ino), ACCESSED | MODIFIED | CHANGED | BORN);
  ssize_t length = S_ISLNK(status.st_mode) ? readlinkat(file, "", target, sizeof target) : 0;
  vt_change change = {VT_CREATED,      status.st_ino,          name_of(new), .mode = status.st_mode,
                      .bytes = target, .count = MAX(length, 0)};
  if (new->is_on_disk) report_change(self->machine, status.st_dev, change);
}

/// Executes a system call that creates a directory entry. The call can trigger a fault unless the entry already
/// exists.
static int64_t perform_creation(thread *self, const entry *new) {
  return (new->is_on_disk && !new->file ? begin_action(self, VT_AT_CREATE, new->path, NULL) : 0) ?: perform(self);
}

static int64_t create(thread *self, file_name file) {
  entry new;
  find_entry(self, file, &new);
  int64_t result = perform_creation(self, &new);
  if (!result) note_new_file(self, &new);
  // Report success so that Python writes its bytecode, which `open_bytecode` redirects.
  return result == -EROFS && is_bytecode_directory(new.name) ? 0 : result;
}

static int64_t add_link(thread *self, file_name file) {
  entry new;
  find_entry(self, file, &new);
  int64_t result = perform_creation(self, &new);
  if (result) return result;
  find_entry(self, file, &new);
  touch_entry(self->machine, &new);
  if (!new.is_on_disk || !new.file) return 0;
  report_change(self->machine, new.file->device, (vt_change){VT_LINKED, new.file->number, name_of(&new)});
  return 0;
}

static int64_t remove_name(thread *self, file_name file) {
  entry old;
  find_entry(self, file, &old);
  int64_t result =
    (old.is_on_disk && old.file ? begin_action(self, VT_AT_REMOVE, old.path, NULL) : 0) ?: perform(self);
  if (result) return result;
  touch_entry(self->machine, &old);
  if (old.is_on_disk)
    report_change(self->machine, old.directory->device, (vt_change){VT_REMOVED, .name = name_of(&old)});
  return 0;
}

static int64_t change_name(thread *self, file_name from, file_name to, bool exchanges) {
  int64_t redirected = exchanges ? NATIVE : rename_bytecode(self, from.directory, from.path, to.directory, to.path);
  if (redirected != NATIVE) return redirected;
  entry old, new;
  find_entry(self, from, &old);
  find_entry(self, to, &new);
  bool is_on_disk = old.is_on_disk || new.is_on_disk;
  int64_t result =
    (is_on_disk && old.file ? begin_action(self, VT_AT_RENAME, old.path, new.path) : 0) ?: perform(self);
  if (result == -EXDEV)
    record_approximation(self, "Renaming a directory of the project or image fails with EXDEV.");
  if (result) return result;
  touch_entry(self->machine, &old);
  touch_entry(self->machine, &new);
  vt_change change = {exchanges ? VT_EXCHANGED : VT_RENAMED, .name = name_of(&old), .other_name = name_of(&new)};
  if (is_on_disk) report_change(self->machine, (old.directory ?: new.directory)->device, change);
  return 0;
}

void note_bound_socket(thread *self, pointer path) {
  entry new;
  find_entry(self, named(path), &new);
  note_new_file(self, &new);
}

HANDLER(mkdir, pointer path) { return create(self, named(path)); }
HANDLER(mkdirat, int directory, pointer path) { return create(self, named_in(directory, path)); }
HANDLER(mknod, pointer path) { return create(self, named(path)); }
HANDLER(mknodat, int directory, pointer path) { return create(self, named_in(directory, path)); }
HANDLER(symlink, pointer target, pointer path) { return create(self, named(path)); }
HANDLER(symlinkat, pointer target, int directory, pointer path) { return create(self, named_in(directory, path)); }

HANDLER(unlink, pointer path) { return remove_name(self, named(path)); }
HANDLER(rmdir, pointer path) { return remove_name(self, named(path)); }
HANDLER(unlinkat, int directory, pointer path) { return remove_name(self, named_in(directory, path)); }
HANDLER(link, pointer old, pointer new) { return add_link(self, named(new)); }
HANDLER(linkat, int old_directory, pointer old, int new_directory, pointer new) {
  return add_link(self, named_in(new_directory, new));
}
HANDLER(rename, pointer old, pointer new) { return change_name(self, named(old), named(new), false); }

HANDLER(renameat, int old_directory, pointer old, int new_directory, pointer new) {
  return change_name(self, named_in(old_directory, old), named_in(new_directory, new), false);
}

HANDLER(renameat2, int old_directory, pointer old, int new_directory, pointer new, unsigned flags) {
  return change_name(self, named_in(old_directory, old), named_in(new_directory, new), flags & RENAME_EXCHANGE);
}
#endif
