// Memory allocation in the tracer, and growable buffers.

#pragma once

#include "tracer.h"

typedef struct {
  char *bytes;
  size_t count, capacity;
} buffer;

/// Allocates zeroed memory.
void *allocate(size_t size);
/// Grows a buffer by `count` bytes and returns a pointer to the new bytes.
void *extend(buffer *, size_t count);
void append(buffer *, const void *bytes, size_t count);
void remove_bytes(buffer *, size_t offset, size_t count);
/// Appends formatted text, followed by a NUL terminator that is not included in the buffer's count.
__attribute__((format(printf, 2, 3))) void print(buffer *, const char *format, ...);
#define ELEMENTS(type, buffer) ((type *)(buffer).bytes)
#define ELEMENT_COUNT(type, buffer) ((buffer).count / sizeof(type))

static inline void free_buffer(const buffer *old) { free(old->bytes); }
/// Declares a buffer that is freed at the end of its scope.
#define SCOPED_BUFFER __attribute__((cleanup(free_buffer))) buffer
