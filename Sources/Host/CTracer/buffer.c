// Memory allocation in the tracer.

#include "tracer.h"
#if IS_SUPPORTED
#include "buffer.h"
#include <stdarg.h>

void *allocate(size_t size) {
  void *memory = calloc(1, size ? size : 1);
  if (!memory) vt_fail("allocating memory");
  return memory;
}

void *extend(buffer *buffer, size_t count) {
  buffer->count += count;
  if (buffer->count >= buffer->capacity) {
    buffer->capacity = 2 * buffer->count + 64;
    buffer->bytes = realloc(buffer->bytes, buffer->capacity);
    if (!buffer->bytes) vt_fail("allocating memory");
  }
  return buffer->bytes + buffer->count - count;
}

void append(buffer *buffer, const void *bytes, size_t count) {
  if (count) memcpy(extend(buffer, count), bytes, count);
}

void remove_bytes(buffer *buffer, size_t offset, size_t count) {
  ASSERT(offset + count <= buffer->count);
  buffer->count -= count;
  if (count) memmove(buffer->bytes + offset, buffer->bytes + offset + count, buffer->count - offset);
}

void print(buffer *buffer, const char *format, ...) {
  va_list arguments;
  va_start(arguments, format);
  int length = vsnprintf(NULL, 0, format, arguments);
  va_end(arguments);
  va_start(arguments, format);
  // `extend` reserves one extra byte for the terminator.
  vsnprintf(extend(buffer, length), length + 1, format, arguments);
  va_end(arguments);
}
#endif
