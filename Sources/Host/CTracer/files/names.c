// System calls that open, create, rename and remove files, or change their attributes. The kernel executes them.
// The tracer updates the virtual timestamps and reports the changes to the observer.

#include "../tracer.h"
#if IS_SUPPORTED
#include <linux/openat2.h>
#include <sys/time.h>
#include <utime.h>

int descriptor_prefix(const char *name, int *directory) {
  int length = 0;
  // A magic link in `/proc` is followed only at the start of a path, where programs use it to shorten long paths.
  if (!strncmp(name, "/proc/self/fd/", 14)) sscanf(name, "/proc/self/fd/%9d%n", directory, &length);
  if (!strncmp(name, "/dev/fd/", 8)) sscanf(name, "/dev/fd/%9d%n", directory, &length);
  if (!strncmp(name, "/proc/self/cwd/", 15)) {
    *directory = AT_FDCWD;
    length = 14;
  }
  return length;
}

int find_file(const thread *self, int directory, const char *name, bool follows_symlinks, struct stat *status) {
  char link[48], path[2 * PATH_MAX + 2];
  int length = descriptor_prefix(name, &directory);
  *path = 0;
  if (length || *name != '/') {
    snprintf(link, sizeof link, directory == AT_FDCWD ? "/proc/%d/cwd" : "/proc/%d/fd/%d", self->tid, directory);
    if (stat(link, status)) return -errno;
    if (!name[length]) return open(link, O_PATH | O_CLOEXEC);
    // The path of a deleted directory may have been reused.
    ssize_t size = status->st_nlink ? readlink(link, path, PATH_MAX) : -1;
    if (size < 0) return -ENOENT;
    strcpy(path + size, "/");
  }
  strcat(path, name + length);
  struct open_how how = {
    .flags = O_PATH | O_CLOEXEC | (follows_symlinks ? 0 : O_NOFOLLOW),
    .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
  int file;
  // Resolving a path with `..` fails with EAGAIN if any file on the host is renamed concurrently.
  do {
    file = (int)syscall(SYS_openat2, self->machine->root, path, &how, sizeof how);
  } while (file < 0 && errno == EAGAIN);
  if (file < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM)) vt_fail("looking up a file");
  if (file >= 0 && fstat(file, status)) vt_fail("fstat");
  return file < 0 ? -errno : file;
}

// MARK: Names

/// The arguments that identify a file in a system call. If `path` is 0, the descriptor in `directory` refers to the
/// file itself.
typedef struct {
  int directory;
  pointer path;
  bool follows_symlinks;
} file_name;

static file_name named(pointer path) { return (file_name){AT_FDCWD, path, false}; }
static file_name followed(pointer path) { return (file_name){AT_FDCWD, path, true}; }
static file_name named_in(int directory, pointer path) { return (file_name){directory, path, false}; }
static file_name with_flags(int directory, pointer path, int flags) {
  return (file_name){directory, path, !(flags & AT_SYMLINK_NOFOLLOW)};
}

/// Returns the inode of a file and fills in `status`. Returns NULL if the file does not exist.
static inode *look_up(thread *self, file_name file, struct stat *status) {
  char name[PATH_MAX] = "";
  if (file.path && read_path(self, file.path, name)) return NULL;
  SCOPED_DESCRIPTOR found = find_file(self, file.directory, name, file.follows_symlinks, status);
  return found < 0 ? NULL : find_inode(self->machine, status->st_dev, status->st_ino);
}

/// A directory entry.
typedef struct {
  /// The inodes of the parent directory and of the file. Each is NULL if it does not exist.
  inode *directory, *file;
  bool is_on_disk;
  /// The absolute path. `name` points to its last component.
  char path[2 * PATH_MAX];
  const char *name;
} entry;

static void find_entry_at(thread *self, int start, char *path, entry *found) {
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
  found->directory = find_inode(self->machine, directory.status.st_dev, directory.status.st_ino);
  found->is_on_disk = is_on_disk(self->machine, &directory);
  if (strcmp(path_of(copy, found->path), "/")) strcat(found->path, "/");
  found->name = strcpy(strchr(found->path, 0), name);
  struct stat status;
  if (!fstatat(copy, name, &status, AT_SYMLINK_NOFOLLOW))
    found->file = find_inode(self->machine, status.st_dev, status.st_ino);
}

static void find_entry(thread *self, file_name file, entry *found) {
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

/// Sets the timestamps of a newly created entry and reports it to the observer.
static void note_new_file(thread *self, const entry *new) {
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

// MARK: Attributes

static int64_t change_attributes(thread *self, file_name file) {
  vt_machine *machine = self->machine;
  struct stat status;
  int64_t result = perform(self);
  inode *changed = result ? NULL : look_up(self, file, &status);
  touch(machine, changed, CHANGED);
  if (changed && is_disk_device(machine, changed->device)) {
    report_change(machine, changed->device, (vt_change){VT_MODE_CHANGED, changed->number, .mode = status.st_mode});
  }
  return result;
}

static int64_t change_owner(thread *self, file_name file) {
  // The kernel rejects any other user with EINVAL, because the machine's user namespace maps only one.
  int64_t result = change_attributes(self, file);
  return result != -EINVAL ? result : self->machine->is_container ? 0 : -EPERM;
}

/// Sets the access and modification times of a file to `times`, or to the current time if `times` is NULL.
static int64_t set_times(thread *self, file_name file, const struct timespec times[2]) {
  int64_t result = perform(self);
  inode *inode = result ? NULL : look_up(self, file, &(struct stat){0});
  if (!inode || (times && times[0].tv_nsec == UTIME_OMIT && times[1].tv_nsec == UTIME_OMIT)) return result;
  touch(self->machine, inode, CHANGED);
  for (int index = 0; index < 2; index++) {
    int64_t *time = index ? &inode->modified : &inode->accessed, max_seconds = INT64_MAX / SECOND - 1;
    if (!times || times[index].tv_nsec == UTIME_NOW) {
      *time = self->machine->wall;
    } else if (times[index].tv_nsec != UTIME_OMIT) {
      *time = MAX(MIN(times[index].tv_sec, max_seconds), -max_seconds) * SECOND + times[index].tv_nsec;
    }
  }
  return 0;
}

static int64_t set_microseconds(thread *self, file_name file, pointer address) {
  struct timeval given[2];
  if (!address || !read_memory(self, address, given, sizeof given)) return set_times(self, file, NULL);
  if ((uint64_t)given[0].tv_usec >= 1000000 || (uint64_t)given[1].tv_usec >= 1000000) return -EINVAL;
  return set_times(
    self, file,
    (struct timespec[]){{given[0].tv_sec, given[0].tv_usec * 1000}, {given[1].tv_sec, given[1].tv_usec * 1000}});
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

HANDLER(chmod, pointer path) { return change_attributes(self, followed(path)); }
HANDLER(fchmod, int descriptor) { return change_attributes(self, named_in(descriptor, 0)); }
HANDLER(fchmodat, int directory, pointer path) { return change_attributes(self, with_flags(directory, path, 0)); }
HANDLER(chown, pointer path) { return change_owner(self, followed(path)); }
HANDLER(lchown, pointer path) { return change_owner(self, named(path)); }
HANDLER(fchown, int descriptor) { return change_owner(self, named_in(descriptor, 0)); }
HANDLER(fchownat, int directory, pointer path, int user, int group, int flags) {
  return change_owner(self, with_flags(directory, path, flags));
}
HANDLER(setxattr, pointer path) { return change_attributes(self, followed(path)); }
HANDLER(lsetxattr, pointer path) { return change_attributes(self, named(path)); }
HANDLER(fsetxattr, int descriptor) { return change_attributes(self, named_in(descriptor, 0)); }
HANDLER(removexattr, pointer path) { return change_attributes(self, followed(path)); }
HANDLER(lremovexattr, pointer path) { return change_attributes(self, named(path)); }
HANDLER(fremovexattr, int descriptor) { return change_attributes(self, named_in(descriptor, 0)); }

HANDLER(utimes, pointer path, pointer times) { return set_microseconds(self, followed(path), times); }
HANDLER(futimesat, int directory, pointer path, pointer times) {
  return set_microseconds(self, with_flags(directory, path, 0), times);
}

HANDLER(utime, pointer path, pointer times) {
  struct utimbuf given;
  if (!times || !read_memory(self, times, &given, sizeof given)) return set_times(self, followed(path), NULL);
  return set_times(self, followed(path), (struct timespec[]){{given.actime, 0}, {given.modtime, 0}});
}

HANDLER(utimensat, int directory, pointer path, pointer times, int flags) {
  struct timespec given[2];
  return set_times(
    self, with_flags(directory, path, flags),
    times && read_memory(self, times, given, sizeof given) ? given : NULL);
}

// MARK: Opening

static int64_t perform_open(thread *self, file_name file, int flags, mode_t mode) {
  return perform_as(self, SYS_openat, file.directory, file.path, (unsigned)flags, mode);
}

/// Whether a pipe has a writer, or has had one since `reader` was opened.
static bool has_writer(int reader) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC)) vt_fail("creating a pipe");
  bool is_found = tee(reader, ends[1], 1, SPLICE_F_NONBLOCK) || poll(&(struct pollfd){reader, POLLIN, 0}, 1, 0) > 0;
  close(ends[0]);
  close(ends[1]);
  return is_found;
}

static int reopen(int found, int access) {
  char link[32];
  snprintf(link, sizeof link, "/proc/self/fd/%d", found);
  return open(link, access | O_NONBLOCK | O_CLOEXEC);
}

/// Opens one end of a named pipe, waiting for the other end. The tracer keeps the pipe open on behalf of a waiting
/// reader.
static int64_t open_pipe(thread *self, file_name file, int flags, int found) {
  bool reads = (flags & O_ACCMODE) == O_RDONLY;
  if (reads && !self->files) {
    self->files = self->copies = allocate(sizeof *self->files);
    self->copies->fd = reopen(found, O_RDONLY);
    self->file_count = 1;
  }
  int64_t result = reads && self->copies->fd >= 0 && !has_writer(self->copies->fd)
    ? -ENXIO
    : perform_open(self, file, flags | O_NONBLOCK, 0);
  if (result == -ENXIO) return wait_for(self, CHANGE, NEVER, 0, -ERESTARTSYS);
  SCOPED_DESCRIPTOR copy = result < 0 ? -1 : copy_descriptor(self, (int)result);
  if (copy >= 0) fcntl(copy, F_SETFL, flags);
  // The writer may have closed already. `poll` reports a hangup only to a reader that has seen a writer.
  if (copy >= 0 && reads) close(reopen(found, O_WRONLY));
  return result;
}

/// Opens a named pipe without blocking, then yields so that a waiting writer opens its end before the reader
/// continues.
static int64_t open_pipe_nonblocking(thread *self) {
  int64_t result = perform(self);
  for (size_t index = 0; index < self->machine->thread_count; index++) {
    if (self->machine->threads[index]->waits == CHANGE) make_ready(self->machine->threads[index]);
  }
  return finish_and_yield(self, result);
}

static bool is_installed(const char *name) {
  return (!strncmp(name, "/usr/", 5) || !strncmp(name, "/lib/", 5)) && !strstr(name, "..");
}

/// Notifies the observer that a file is about to be created, so that the observer can inject a fault.
static int64_t begin_creation(thread *self, file_name file) {
  if (!(self->machine->interest.actions >> VT_AT_CREATE & 1)) return 0;
  entry new;
  find_entry(self, file, &new);
  return new.is_on_disk ? begin_action(self, VT_AT_CREATE, new.path, NULL) : 0;
}

/// Records a file that `open` created. Takes the path from the descriptor, because the program may have named a
/// symlink.
static void note_opened_file(thread *self, const open_file *opened, bool is_unnamed) {
  char path[PATH_MAX];
  entry new;
  if (!S_ISREG(opened->status.st_mode)) return;
  if (!is_unnamed) {
    find_entry_at(self, AT_FDCWD, path_of(opened->copy, path), &new);
    return note_new_file(self, &new);
  }
  touch(self->machine, opened->inode, ACCESSED | MODIFIED | CHANGED | BORN);
  if (is_on_disk(self->machine, opened)) {
    vt_change change = {VT_CREATED, opened->status.st_ino, .mode = opened->status.st_mode};
    report_change(self->machine, opened->status.st_dev, change);
  }
}

static int64_t open_file_for(thread *self, file_name file, int flags, mode_t mode) {
  vt_machine *machine = self->machine;
  char name[PATH_MAX];
  int64_t error = read_path(self, file.path, name);
  int64_t redirected = error ? NATIVE : open_bytecode(self, file.directory, name, flags, mode);
  if (redirected != NATIVE) return redirected;
  if (!error && is_library(machine, name)) {
    return perform_on_file(self, SYS_openat, (uint64_t[6]){file.directory, file.path, (unsigned)flags, mode}, 1);
  }
  if (error || flags & O_PATH || (!machine->is_container && is_installed(name))) return error ?: NATIVE;
  struct stat status;
  file.follows_symlinks = !(flags & O_NOFOLLOW);
  SCOPED_DESCRIPTOR found = find_file(self, file.directory, name, file.follows_symlinks, &status);
  if (found >= 0 && (flags & (O_CREAT | O_EXCL)) == (O_CREAT | O_EXCL)) return NATIVE;
  if (found >= 0 && S_ISFIFO(status.st_mode) && status.st_dev != machine->pipe_device) {
    if (is_host_pipe(machine, &status)) return -EACCES;
    return flags & O_NONBLOCK || (flags & O_ACCMODE) == O_RDWR ? open_pipe_nonblocking(self)
                                                               : open_pipe(self, file, flags, found);
  }
  // A terminal can generate signals.
  if (found >= 0 && status.st_dev == machine->terminal_device) machine->has_hidden_signals = true;
  bool creates = found < 0 && flags & O_CREAT, is_unnamed = (flags & O_TMPFILE) == O_TMPFILE;
  bool truncates = found >= 0 && flags & O_TRUNC && S_ISREG(status.st_mode);
  // The tracer does not follow magic links in `/proc`, so it may have missed an existing file.
  bool may_truncate = found == -ELOOP && flags & O_TRUNC;
  if (!creates && !is_unnamed && !truncates && !may_truncate && !(flags & O_DIRECT)) return NATIVE;
  const open_file old = {.copy = found, .status = status};
  error = creates ? begin_creation(self, file) : truncates ? begin_file_action(self, VT_AT_TRUNCATE, &old) : 0;
  if (error) return error;
  // Older kernels do not support O_DIRECT on tmpfs.
  if (flags & O_DIRECT) record_approximation(self, "O_DIRECT has no effect.");
  int64_t result = flags & O_DIRECT ? perform_open(self, file, flags & ~O_DIRECT, mode) : perform(self);
  if (result < 0) return result;
  SCOPED_FILE opened = borrow_file(self, (int)result);
  if (opened.error) return result;
  if (creates || is_unnamed) note_opened_file(self, &opened, is_unnamed);
  if ((truncates || may_truncate) && S_ISREG(opened.status.st_mode)) note_size(machine, &opened, 0);
  return result;
}

HANDLER(open, pointer path, int flags, mode_t mode) { return open_file_for(self, named(path), flags, mode); }
HANDLER(openat, int directory, pointer path, int flags, mode_t mode) {
  return open_file_for(self, named_in(directory, path), flags, mode);
}
HANDLER(creat, pointer path, mode_t mode) {
  return open_file_for(self, named(path), O_CREAT | O_WRONLY | O_TRUNC, mode);
}

HANDLER(openat2, int directory, pointer path, pointer how_at, size_t size) {
  struct open_how how;
  if (size < sizeof how || !read_memory(self, how_at, &how, sizeof how))
    return size < sizeof how ? -EINVAL : -EFAULT;
  // With this flag, the tracer and the kernel would resolve the path to different files.
  if (how.resolve & RESOLVE_IN_ROOT) return reject_call(self, ENOSYS, "openat2 with RESOLVE_IN_ROOT");
  return open_file_for(self, named_in(directory, path), (int)how.flags, (mode_t)how.mode);
}
#endif
