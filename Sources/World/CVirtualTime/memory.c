#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>

bool read_memory(const thread *thread, uint64_t address, void *bytes, size_t count) {
  struct iovec here = {bytes, count}, there = {(void *)address, count};
  return process_vm_readv(thread->tid, &here, 1, &there, 1, 0) == (ssize_t)count;
}

bool write_memory(const thread *thread, uint64_t address, const void *bytes, size_t count) {
  struct iovec here = {(void *)bytes, count}, there = {(void *)address, count};
  if (process_vm_writev(thread->tid, &here, 1, &there, 1, 0) == (ssize_t)count) return true;
  // Only ptrace can write to read-only pages. It writes whole words.
  for (size_t done = 0; done < count; done += sizeof(long)) {
    long word = ptrace(PTRACE_PEEKDATA, thread->tid, address + done, 0);
    memcpy(&word, (const char *)bytes + done, count - done < sizeof word ? count - done : sizeof word);
    if (ptrace(PTRACE_POKEDATA, thread->tid, address + done, word)) return false;
  }
  return true;
}

bool find_buffers(const thread *thread, uint64_t address, uint64_t count, bool is_vector, buffers *found) {
  found->parts[0] = (struct iovec){(void *)address, count};
  found->count = is_vector ? count : 1;
  found->size = 0;
  if (found->count > COUNT(found->parts)) return false;
  if (is_vector && !read_memory(thread, address, found->parts, count * sizeof *found->parts)) return false;
  for (size_t place = 0; place < found->count; place++) {
    // Linux transfers at most 2 GiB in one call.
    if (found->parts[place].iov_len > INT32_MAX - found->size) found->parts[place].iov_len = INT32_MAX - found->size;
    found->size += found->parts[place].iov_len;
  }
  return true;
}

void skip_bytes(buffers *buffers, size_t count) {
  for (size_t place = 0; count && place < buffers->count; place++) {
    struct iovec *part = &buffers->parts[place];
    size_t skipped = count < part->iov_len ? count : part->iov_len;
    *part = (struct iovec){(char *)part->iov_base + skipped, part->iov_len - skipped};
    buffers->size -= skipped;
    count -= skipped;
  }
}

/// Copies the first parts of the buffers that have `count` bytes together. The kernel would map all pages of longer ones.
static size_t first_parts(const buffers *buffers, size_t count, struct iovec *parts) {
  size_t place = 0;
  for (; count && place < buffers->count; place++) {
    parts[place] = buffers->parts[place];
    if (parts[place].iov_len > count) parts[place].iov_len = count;
    count -= parts[place].iov_len;
  }
  return place;
}

bool read_buffers(const thread *thread, const buffers *buffers, void *bytes, size_t count) {
  struct iovec here = {bytes, count}, there[COUNT(buffers->parts)];
  return process_vm_readv(thread->tid, &here, 1, there, first_parts(buffers, count, there), 0) == (ssize_t)count;
}

bool write_buffers(const thread *thread, const buffers *buffers, const void *bytes, size_t count) {
  struct iovec here = {(void *)bytes, count}, there[COUNT(buffers->parts)];
  return process_vm_writev(thread->tid, &here, 1, there, first_parts(buffers, count, there), 0) == (ssize_t)count;
}

shared_place find_shared_place(const process *process, uint64_t address) {
  char path[32], access[5];
  snprintf(path, sizeof path, "/proc/%d/maps", process->pid);
  FILE *maps = fopen(path, "re");
  shared_place found = {0};
  if (!maps) return found;
  uint64_t from, until, offset, inode;
  unsigned high, low;
  while (fscanf(maps, "%lx-%lx %4s %lx %x:%x %lu%*[^\n]", &from, &until, access, &offset, &high, &low, &inode) == 7) {
    if (address >= until) continue;
    if (address >= from && access[3] == 's') found = (shared_place){makedev(high, low), inode, offset + address - from};
    break;
  }
  fclose(maps);
  return found;
}

char *extend(buffer *buffer, size_t count) {
  buffer->count += count;
  if (buffer->count >= buffer->capacity) {
    buffer->capacity = 2 * buffer->count + 64;
    buffer->bytes = realloc(buffer->bytes, buffer->capacity);
  }
  return buffer->bytes + buffer->count - count;
}

bool answer_randomly(thread *thread, uint64_t address, size_t count) {
  uint64_t random[512];
  if (count > sizeof random) count = sizeof random;
  for (size_t place = 0; place * 8 < count; place++) random[place] = next_random(thread->process->program);
  write_memory(thread, address, random, count);
  return answer(thread, (int64_t)count);
}

/// SplitMix64.
uint64_t next_random(vt_program *program) {
  uint64_t value = program->random += 0x9E3779B97F4A7C15;
  value = (value ^ value >> 30) * 0xBF58476D1CE4E5B9;
  value = (value ^ value >> 27) * 0x94D049BB133111EB;
  return value ^ value >> 31;
}
#endif
