// Reads and writes.

#pragma once

#include "../calls/memory.h"
#include "descriptors.h"

/// The arguments of any call that reads or writes.
typedef struct {
  bool writes;
  /// The file offset, or -1 to use the file position.
  int64_t offset;
  /// Per-call flags such as `RWF_APPEND`.
  int file_flags;
  /// Whether the call requires a socket. The address and control fields apply only to such calls.
  bool is_message;
  int flags;
  /// A pointer to the peer address. For a receive call, `name_size_at` points to its `socklen_t`.
  pointer name, name_size_at;
  socklen_t name_size;
  /// The addresses of the call's `msghdr` and of its control messages. Each is 0 if absent.
  pointer header, control;
  size_t control_size;
  buffers *data;
} transfer;

// MARK: Standard input (transfers.c)

void pass_input(vt_program *);

// MARK: Emulated files in /proc (proc.c)

int64_t read_from_proc(thread *, const open_file *, const transfer *);
