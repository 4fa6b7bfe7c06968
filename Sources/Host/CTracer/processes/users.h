// Emulated users, groups and capabilities.

#pragma once

#include "../tracer.h"

/// The user and group ID of programs on an isolated machine.
#define USER 1000

typedef struct {
  uint32_t real, effective, saved;
} id_set;

/// The emulated user and group IDs of a thread.
typedef struct {
  id_set user, group;
  uint32_t groups[16];
  int group_count;
  /// Whether the thread keeps root privileges when it changes its user (PR_SET_KEEPCAPS).
  bool keeps_privileges;
} credentials;

credentials credentials_of(uint32_t user, uint32_t group);
/// Handles the capability options of `prctl`.
int64_t change_capabilities(thread *, int option, unsigned long value);
/// Emulates `getsockopt` with SO_PEERCRED.
int64_t describe_peer(thread *, pointer to, pointer size_at);
