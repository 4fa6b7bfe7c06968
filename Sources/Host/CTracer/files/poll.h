// Waiting for files, pipes and sockets.

#pragma once

#include "descriptors.h"

/// Returns the socket's receive or send timeout for `events`, or NEVER if it has none or the file is not a socket.
int64_t timeout_of(const open_file *, short events);
/// Blocks the thread until the file has one of `events` or its socket timeout expires.
int64_t wait_for_file(thread *, const open_file *, short events);
void free_poll_set(thread *);
bool has_ready_file(thread *);
