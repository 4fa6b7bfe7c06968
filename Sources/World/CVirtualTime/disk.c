// Writes to files. The kernel carries them out. The host notes which bytes change, and lets its caller decide when they are
// durable.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <unistd.h>

static bool is_in_folder(const vt_machine *machine, const thread *thread, const open_file *file) {
  if (machine->network) return file->status.st_dev == machine->disk_device;
  char path[256];
  return has_path(thread, (int)thread->registers.rdi, machine->folder, path);
}

/// Notes that these bytes are about to change. Returns false if the disk has no room for them.
static bool note_change(vt_machine *machine, const thread *thread, const open_file *file, int64_t from, int64_t until) {
  if (machine->is_disk_full && until > file->status.st_size && is_in_folder(machine, thread, file)) {
    machine->state.lacks_space = true;
    return false;
  }
  if (!machine->state.writes_files) machine->state.writes_files = is_in_folder(machine, thread, file);
  file->inode->modified = machine->wall;
  // A gap before them is filled with zeros.
  file->inode->changed_from = MIN(file->inode->changed_from, MIN(from, file->status.st_size));
  file->inode->changed_until = MAX(file->inode->changed_until, until);
  return true;
}

bool write_to_file(vt_machine *machine, thread *thread, const open_file *file, size_t count) {
  int flags = fcntl(file->copy, F_GETFL);
  bool has_offset = thread->registers.orig_rax == SYS_pwrite64 || thread->registers.orig_rax == SYS_pwritev;
  int64_t offset = has_offset ? (int64_t)thread->registers.r10 : lseek(file->copy, 0, SEEK_CUR);
  if (flags & O_APPEND) offset = file->status.st_size;
  if (offset < 0) return true;
  if (!note_change(machine, thread, file, offset, offset + (int64_t)count)) return answer(thread, -ENOSPC);
  if (!(flags & O_DSYNC)) return true;
  // Each write to this file is also a sync.
  int64_t result = perform(machine, thread);
  return result < 0 ? true : wait_for_sync(machine, thread, file, result);
}

bool resize_file(vt_machine *machine, thread *thread, const open_file *file) {
  const struct user_regs_struct *registers = &thread->registers;
  bool allocates = registers->orig_rax == SYS_fallocate;
  int64_t from = (int64_t)(allocates ? registers->rdx : registers->rsi), until = from + (allocates ? (int64_t)registers->r10 : 0);
  if (!S_ISREG(file->status.st_mode) || from < 0) return true;
  if (!note_change(machine, thread, file, from, until)) return answer(thread, -ENOSPC);
  if (!allocates || registers->rsi & ~(uint64_t)FALLOC_FL_KEEP_SIZE) return true;
  // Servers reserve hundreds of megabytes for their logs. A hole reads the same, and needs no memory.
  bool grows = !registers->rsi && until > file->status.st_size;
  return answer(thread, grows && ftruncate(file->copy, until) ? -errno : 0);
}

bool handle_mapping(vt_machine *machine, thread *thread) {
  open_file file;
  if (thread->registers.r10 & MAP_ANONYMOUS || !borrow(machine, thread, (int)thread->registers.r8, &file)) return true;
  // The mapping can be made writable later.
  if (fcntl(file.copy, F_GETFL) & O_RDWR) file.inode->is_mapped = true;
  close(file.copy);
  return true;
}

bool sync_mapping(vt_machine *machine, thread *thread) {
  if (!(thread->registers.rdx & MS_SYNC)) return true;
  shared_place place = find_shared_place(thread->process, thread->registers.rdi);
  if (!place.device || (machine->network && place.device != machine->disk_device)) return true;
  wait_for_sync(machine, thread, NULL, 0);
  thread->sync.inode = place.inode;
  return false;
}

static void note_unknown_change(const void *node, VISIT visit, int depth) {
  inode *file = *(inode *const *)node;
  file->changed_from = 0;
  file->changed_until = INT64_MAX;
}

/// The call names its file by a path, which the host does not resolve. The next sync of any file compares all of its bytes.
bool note_truncation(vt_machine *machine, thread *thread) {
  twalk(machine->inodes, note_unknown_change);
  return true;
}

bool wait_for_sync(vt_machine *machine, thread *thread, const open_file *file, int64_t result) {
  if (file && (!S_ISREG(file->status.st_mode) || !is_in_folder(machine, thread, file))) return answer(thread, result);
  thread->sync = (vt_sync){.number = ++machine->syncs, .changed_until = INT64_MAX};
  if (file) {
    // Another thread may close the program's descriptor before the caller has read the file.
    thread->synced_copy = fcntl(file->copy, F_DUPFD_CLOEXEC, 3);
    snprintf(thread->sync.path, sizeof thread->sync.path, "/proc/self/fd/%d", thread->synced_copy);
    thread->sync.inode = file->status.st_ino;
  }
  thread->synced_inode = file ? file->inode : NULL;
  thread->sync_result = result;
  thread->is_sync_told = false;
  block(machine, thread, SYNC, NEVER);
  return false;
}

bool vt_next_sync(vt_machine *machine, vt_sync *sync) {
  for (size_t place = 0; place < machine->thread_count; place++) {
    thread *thread = machine->threads[place];
    if (thread->waits != SYNC || thread->is_sync_told) continue;
    thread->is_sync_told = true;
    *sync = thread->sync;
    inode *inode = thread->synced_inode;
    if (!inode || inode->is_mapped) return true;
    sync->changed_from = inode->changed_from;
    sync->changed_until = inode->changed_until;
    inode->changed_from = INT64_MAX;
    inode->changed_until = 0;
    return true;
  }
  return false;
}

void vt_finish_sync(vt_machine *machine, uint64_t number, bool succeeded) {
  for (size_t place = 0; place < machine->thread_count; place++) {
    thread *thread = machine->threads[place];
    if (thread->waits != SYNC || thread->sync.number != number) continue;
    answer(thread, succeeded ? thread->sync_result : machine->is_disk_full ? -ENOSPC : -EIO);
    make_ready(machine, thread);
    return;
  }
}

void vt_set_disk_full(vt_machine *machine, bool is_full) { machine->is_disk_full = is_full; }
#endif
