// Access to the memory of traced programs, and their pseudorandom bytes.

#pragma once

#include "../tracer.h"

/// The buffers of a read or a write, in the memory of a thread.
typedef struct {
  size_t count, size;
  struct iovec parts[1024];
} buffers;

bool read_memory(const thread *, pointer, void *bytes, size_t count);
bool write_memory(const thread *, pointer, const void *bytes, size_t count);
/// Copies the output of a system call to the program's memory. Returns 0 or -EFAULT.
int64_t copy_out(const thread *, pointer, const void *bytes, size_t count);
/// Writes to the program's memory, including read-only pages.
bool patch_memory(const thread *, pointer, const void *bytes, size_t count);
/// Reads a string from the program into `path`, which must hold `PATH_MAX` bytes. Returns 0 or a negative `errno`.
int64_t read_path(const thread *, pointer, char *path);
void one_buffer(pointer, size_t size, buffers *);
/// Reads an array of `iovec`s. Returns 0 or a negative `errno`.
int64_t find_buffers(const thread *, pointer, uint64_t count, buffers *);
void skip_bytes(buffers *, size_t count);
bool read_buffers(const thread *, const buffers *, void *bytes, size_t count);
bool write_buffers(const thread *, const buffers *, const void *bytes, size_t count);
/// Identifies a byte in a mapped file or in shared memory. `device` is 0 for private memory.
typedef struct {
  uint64_t device, inode, offset;
} shared_location;
/// Resolves an address to its location in a shared mapping. Unless NULL, `file` receives the path of the mapped
/// file and must hold `PATH_MAX` bytes.
shared_location find_shared_location(const process *, pointer, char *file);
uint64_t next_random(vt_program *);
/// Fills the buffers with pseudorandom bytes. Returns the number of bytes written, or -EFAULT.
int64_t fill_randomly(thread *, buffers *);
