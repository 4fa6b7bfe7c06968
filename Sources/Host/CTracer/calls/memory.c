// Access to the memory of traced programs.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../processes/threads.h"
#include "handlers.h"
#include "memory.h"
#include <sys/random.h>
#include <sys/sysmacros.h>

/// The maximum number of bytes that Linux transfers in one system call.
#define MAX_TRANSFER_SIZE 0x7FFFF000

// MARK: Program memory

bool read_memory(const thread *self, pointer address, void *bytes, size_t count) {
  struct iovec local = {bytes, count}, remote = {(void *)address, count};
  return process_vm_readv(self->tid, &local, 1, &remote, 1, 0) == (ssize_t)count;
}

bool write_memory(const thread *self, pointer address, const void *bytes, size_t count) {
  struct iovec local = {(void *)bytes, count}, remote = {(void *)address, count};
  return process_vm_writev(self->tid, &local, 1, &remote, 1, 0) == (ssize_t)count;
}

int64_t copy_out(const thread *self, pointer address, const void *bytes, size_t count) {
  return write_memory(self, address, bytes, count) ? 0 : -EFAULT;
}

bool patch_memory(const thread *self, pointer address, const void *bytes, size_t count) {
  // Only ptrace can write to read-only pages. It writes whole words.
  for (pointer start = address & ~7ul; start < address + count; start += 8) {
    long word = ptrace(PTRACE_PEEKDATA, self->tid, start, 0);
    pointer from = MAX(start, address), until = MIN(start + 8, address + count);
    memcpy((char *)&word + (from - start), (const char *)bytes + (from - address), until - from);
    if (ptrace(PTRACE_POKEDATA, self->tid, start, word)) return false;
  }
  return true;
}

int64_t read_path(const thread *self, pointer address, char *path) {
  // The page after the string may be unmapped.
  for (size_t done = 0; done < PATH_MAX;) {
    size_t count = MIN(MIN(PAGE_SIZE - (address + done) % PAGE_SIZE, 256), PATH_MAX - done);
    if (!read_memory(self, address + done, path + done, count)) return -EFAULT;
    if (memchr(path + done, 0, count)) return 0;
    done += count;
  }
  return -ENAMETOOLONG;
}

void one_buffer(pointer address, size_t size, buffers *found) {
  found->count = 1;
  found->size = MIN(size, MAX_TRANSFER_SIZE);
  found->parts[0] = (struct iovec){(void *)address, found->size};
}

int64_t find_buffers(const thread *self, pointer address, uint64_t count, buffers *found) {
  found->count = count;
  found->size = 0;
  if (count > COUNT(found->parts)) return -EINVAL;
  if (!read_memory(self, address, found->parts, count * sizeof *found->parts)) return -EFAULT;
  for (size_t index = 0; index < count; index++) {
    if ((ssize_t)found->parts[index].iov_len < 0) return -EINVAL;
    found->parts[index].iov_len = MIN(found->parts[index].iov_len, MAX_TRANSFER_SIZE - found->size);
    found->size += found->parts[index].iov_len;
  }
  return 0;
}

void skip_bytes(buffers *buffers, size_t count) {
  for (size_t index = 0; count && index < buffers->count; index++) {
    struct iovec *part = &buffers->parts[index];
    size_t skipped = count < part->iov_len ? count : part->iov_len;
    *part = (struct iovec){(void *)((pointer)part->iov_base + skipped), part->iov_len - skipped};
    buffers->size -= skipped;
    count -= skipped;
  }
}

/// Copies the `iovec`s that cover the first `count` bytes to `parts`, and returns the number of `iovec`s copied.
/// Truncating the list keeps the kernel from mapping unused pages.
static size_t first_parts(const buffers *buffers, size_t count, struct iovec *parts) {
  size_t index = 0;
  for (; count && index < buffers->count; index++) {
    parts[index] = buffers->parts[index];
    if (parts[index].iov_len > count) parts[index].iov_len = count;
    count -= parts[index].iov_len;
  }
  return index;
}

bool read_buffers(const thread *self, const buffers *buffers, void *bytes, size_t count) {
  struct iovec local = {bytes, count}, remote[COUNT(buffers->parts)];
  return process_vm_readv(self->tid, &local, 1, remote, first_parts(buffers, count, remote), 0) == (ssize_t)count;
}

bool write_buffers(const thread *self, const buffers *buffers, const void *bytes, size_t count) {
  struct iovec local = {(void *)bytes, count}, remote[COUNT(buffers->parts)];
  return process_vm_writev(self->tid, &local, 1, remote, first_parts(buffers, count, remote), 0) == (ssize_t)count;
}

shared_location find_shared_location(const process *process, pointer address, char *file) {
  char path[32], access[5];
  snprintf(path, sizeof path, "/proc/%d/maps", process->pid);
  FILE *maps = fopen(path, "re");
  shared_location found = {0};
  if (!maps) return found;
  uint64_t from, until, offset, inode;
  unsigned high, low;
  while (fscanf(maps, "%lx-%lx %4s %lx %x:%x %lu", &from, &until, access, &offset, &high, &low, &inode) == 7) {
    char rest[PATH_MAX] = "";
    if (!fgets(rest, sizeof rest, maps)) break;
    *strchrnul(rest, '\n') = 0;
    if (address >= until) continue;
    if (address >= from && access[3] == 's')
      found = (shared_location){makedev(high, low), inode, offset + address - from};
    if (file) strcpy(file, rest + strspn(rest, " "));
    break;
  }
  fclose(maps);
  return found;
}

// MARK: Random numbers

/// Returns the program's next pseudorandom number (SplitMix64).
uint64_t next_random(vt_program *program) {
  uint64_t value = program->random += 0x9E3779B97F4A7C15;
  value = (value ^ value >> 30) * 0xBF58476D1CE4E5B9;
  value = (value ^ value >> 27) * 0x94D049BB133111EB;
  return value ^ value >> 31;
}

int64_t fill_randomly(thread *self, buffers *destination) {
  size_t done = 0;
  while (destination->size) {
    uint64_t random[512];
    size_t count = MIN(destination->size, sizeof random);
    for (size_t index = 0; index * 8 < count; index++) random[index] = next_random(self->process->program);
    if (!write_buffers(self, destination, random, count)) return done ? (int64_t)done : -EFAULT;
    skip_bytes(destination, count);
    done += count;
  }
  return done;
}

HANDLER(getrandom, pointer bytes, size_t count, unsigned flags) {
  const unsigned insecure = 4, exclusive = GRND_RANDOM | insecure;
  if (flags & ~(GRND_NONBLOCK | exclusive) || (flags & exclusive) == exclusive) return -EINVAL;
  buffers destination;
  one_buffer(bytes, count, &destination);
  return fill_randomly(self, &destination);
}
#endif
