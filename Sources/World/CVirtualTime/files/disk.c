// Writes to files. The kernel carries them out. The host notes which bytes change, and lets its caller decide when they are
// durable.

#include "../host.h"
#if IS_SUPPORTED
#include <sys/mman.h>

static bool is_on_disk(const vt_machine *machine, const open_file *file) {
  if (machine->network) return file->status.st_dev == machine->disk_device;
  char path[PATH_MAX];
  return !strncmp(path_of(file->copy, path), machine->folder, strlen(machine->folder));
}

static bool is_writable(const open_file *file) { return (fcntl(file->copy, F_GETFL) & O_ACCMODE) != O_RDONLY; }

// MARK: Changes

int64_t note_change(thread *self, const open_file *file, int64_t from, int64_t until) {
  vt_machine *machine = self->machine;
  if (machine->is_disk_full && until > file->status.st_size && is_on_disk(machine, file)) {
    machine->state.lacks_space = true;
    return -ENOSPC;
  }
  if (!machine->state.writes_files) machine->state.writes_files = is_on_disk(machine, file);
  touch(machine, file->inode, MODIFIED | CHANGED);
  // A gap before them is filled with zeros.
  file->inode->changed_from = MIN(file->inode->changed_from, MIN(from, file->status.st_size));
  file->inode->changed_until = MAX(file->inode->changed_until, until);
  return 0;
}

/// The same for a write.
static int64_t note_write(thread *self, const open_file *file, int64_t offset, size_t count, int flags) {
  if (offset < 0) offset = lseek(file->copy, 0, SEEK_CUR);
  if (flags & O_APPEND) offset = file->status.st_size;
  // The kernel rejects the call, or it changes nothing.
  if ((flags & O_ACCMODE) == O_RDONLY || offset < 0 || !count || offset > INT64_MAX - (int64_t)count) return 0;
  // A file from `memfd_create` is memory that no measurement of processes finds.
  if (
    (size_t)file->status.st_blocks * 512 > self->machine->most_memory && !file->status.st_nlink
    && !is_on_disk(self->machine, file)) {
    self->finding = TOO_LARGE;
    return -ENOMEM;
  }
  return note_change(self, file, offset, offset + count);
}

bool syncs_writes(const open_file *file, int file_flags) {
  return file_flags & (RWF_DSYNC | RWF_SYNC) || fcntl(file->copy, F_GETFL) & O_DSYNC;
}

int64_t write_to_file(thread *self, const open_file *file, const transfer *transfer) {
  int flags = fcntl(file->copy, F_GETFL) | (transfer->file_flags & RWF_APPEND ? O_APPEND : 0);
  int64_t error = note_write(self, file, transfer->offset, transfer->data->size, flags);
  if (error || !(flags & O_DSYNC || transfer->file_flags & (RWF_DSYNC | RWF_SYNC))) return error ?: NATIVE;
  int64_t result = perform(self);
  return result < 0 ? result : wait_for_sync(self, file, result);
}

int64_t write_for(thread *self, const open_file *file, const void *bytes, size_t count, int64_t offset) {
  int64_t error = note_write(self, file, offset, count, fcntl(file->copy, F_GETFL));
  if (error) return error;
  int64_t result = offset < 0 ? write(file->copy, bytes, count) : pwrite(file->copy, bytes, count, offset);
  return result < 0 ? -errno : result;
}

HANDLER(ftruncate, int descriptor, off_t size) {
  SCOPED_FILE file = borrow(self, descriptor);
  if (file.error || size < 0 || !S_ISREG(file.status.st_mode) || !is_writable(&file)) return NATIVE;
  return note_change(self, &file, size, size) ?: NATIVE;
}

HANDLER(truncate, pointer path, off_t size) {
  char name[PATH_MAX];
  open_file file = {0};
  SCOPED_DESCRIPTOR found = file.copy = read_path(self, path, name) ? -1 : find_file(self, AT_FDCWD, name, true, &file.status);
  if (found < 0 || size < 0 || !S_ISREG(file.status.st_mode)) return NATIVE;
  file.inode = find_inode(machine, file.status.st_dev, file.status.st_ino);
  return note_change(self, &file, size, size) ?: NATIVE;
}

HANDLER(fallocate, int descriptor, int mode, off_t offset, off_t size) {
  SCOPED_FILE file = borrow(self, descriptor);
  if (file.error || offset < 0 || size <= 0 || offset > INT64_MAX - size || !S_ISREG(file.status.st_mode) || !is_writable(&file)) {
    return NATIVE;
  }
  int64_t error = note_change(self, &file, offset, offset + size);
  if (error || mode & ~FALLOC_FL_KEEP_SIZE) return error ?: NATIVE;
  // Servers reserve hundreds of megabytes for their logs. A hole reads the same, and needs no memory.
  return !mode && offset + size > file.status.st_size ? perform_as(self, SYS_ftruncate, descriptor, offset + size) : 0;
}

HANDLER(mmap, pointer address, size_t size, int protection, int flags, int descriptor, off_t offset) {
  if (protection & PROT_EXEC && flags & (MAP_ANONYMOUS | MAP_SHARED)) note_generated_code(self);
  if (flags & MAP_ANONYMOUS) return NATIVE;
  SCOPED_FILE file = borrow(self, descriptor);
  if (file.error) return NATIVE;
  if (flags & MAP_SHARED) {
    // The mapping can be made writable later.
    if (is_writable(&file)) file.inode->is_mapped = true;
    if (protection & PROT_WRITE && is_on_disk(machine, &file)) {
      note_approximation(self, "Writes to a mapped file do not change its times before msync.");
    }
    return NATIVE;
  }
  if (!has_random_instructions(self, &file)) return NATIVE;
  int64_t start = perform(self);
  if (start > 0) patch_mapping(self, &file, start, offset, size);
  return start;
}

// MARK: Syncs

pending_sync *request_sync(vt_machine *machine, const open_file *file, void *owner, void (*finish)(pending_sync *)) {
  if (file && (!S_ISREG(file->status.st_mode) || !is_on_disk(machine, file))) return NULL;
  pending_sync **link = &machine->syncs, *new = allocate(sizeof *new);
  *new = (pending_sync){
    {.number = ++machine->sync_count, .changed_until = INT64_MAX}, .copy = -1, .owner = owner, .finish = finish, .notified = -1};
  if (file) {
    // Another thread may close the program's descriptor before the caller has read the file.
    new->copy = fcntl(file->copy, F_DUPFD_CLOEXEC, 3);
    if (new->copy < 0) vt_fail("copying the descriptor of a program");
    new->inode = file->inode;
    new->sync.inode = file->status.st_ino;
    snprintf(new->sync.path, sizeof new->sync.path, "/proc/self/fd/%d", new->copy);
  }
  while (*link) link = &(*link)->next;
  return *link = new;
}

static void remove_sync(pending_sync **link) {
  pending_sync *old = *link;
  *link = old->next;
  close_descriptor(&old->copy);
  close_descriptor(&old->notified);
  free(old);
}

void cancel_syncs(vt_machine *machine, const void *owner) {
  for (pending_sync **link = &machine->syncs; *link;) {
    if ((*link)->owner == owner) {
      remove_sync(link);
    } else {
      link = &(*link)->next;
    }
  }
}

static void end_wait(pending_sync *sync) {
  finish_call(sync->owner, sync->event.res);
  make_ready(sync->owner);
}

static int64_t await(thread *self, pending_sync *sync, int64_t result) {
  if (!sync) return result;
  sync->event.res = result;
  block(self, SYNC, NEVER);
  return WAITS;
}

int64_t wait_for_sync(thread *self, const open_file *file, int64_t result) {
  return await(self, request_sync(self->machine, file, self, end_wait), result);
}

static int64_t sync_file(thread *self, int descriptor) {
  SCOPED_FILE file = borrow(self, descriptor);
  if (file.error) return file.error;
  if (S_ISDIR(file.status.st_mode)) {
    note_approximation(self, "The names of files are durable at once, so the sync of a folder does nothing.");
  }
  return S_ISREG(file.status.st_mode) || S_ISDIR(file.status.st_mode) ? wait_for_sync(self, &file, 0) : -EINVAL;
}

HANDLER(fsync, int descriptor) { return sync_file(self, descriptor); }
HANDLER(fdatasync, int descriptor) { return sync_file(self, descriptor); }
HANDLER(sync) { return wait_for_sync(self, NULL, 0); }

HANDLER(syncfs, int descriptor) {
  SCOPED_FILE file = borrow(self, descriptor);
  return file.error ?: wait_for_sync(self, NULL, 0);
}

HANDLER(msync, pointer address, size_t size, int flags) {
  if (!(flags & MS_SYNC) || flags & ~(MS_SYNC | MS_INVALIDATE) || address % PAGE_SIZE) return NATIVE;
  shared_place place = find_shared_place(self->process, address);
  if (!place.device || (machine->network && place.device != machine->disk_device)) return NATIVE;
  touch(machine, find_inode(machine, place.device, place.inode), MODIFIED | CHANGED);
  pending_sync *sync = request_sync(machine, NULL, self, end_wait);
  sync->sync.inode = place.inode;
  return await(self, sync, 0);
}

bool vt_next_sync(vt_machine *machine, vt_sync *sync) {
  pending_sync *next = machine->syncs;
  while (next && next->is_told) next = next->next;
  if (!next) return false;
  next->is_told = true;
  *sync = next->sync;
  inode *inode = next->inode;
  if (!inode || inode->is_mapped) return true;
  sync->changed_from = inode->changed_from;
  sync->changed_until = inode->changed_until;
  inode->changed_from = INT64_MAX;
  inode->changed_until = 0;
  return true;
}

void vt_finish_sync(vt_machine *machine, uint64_t number, bool succeeded) {
  pending_sync **link = &machine->syncs;
  while (*link && (*link)->sync.number != number) link = &(*link)->next;
  if (!*link) return;
  if (!succeeded) (*link)->event.res = machine->is_disk_full ? -ENOSPC : -EIO;
  (*link)->finish(*link);
  remove_sync(link);
  machine->changes++;
}

void vt_set_disk_full(vt_machine *machine, bool is_full) { machine->is_disk_full = is_full; }
#endif
