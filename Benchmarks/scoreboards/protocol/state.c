// The key-value state machine and its snapshots (chapter 5).
#include <stdio.h>
#include <string.h>

#include "raft.h"

// An empty key finds an unused pair.
static Pair *find_pair(const char *key) {
  for (int i = 0; i < MAX_KEYS; i++) {
    if (strcmp(raft.state.pairs[i].key, key) == 0) return &raft.state.pairs[i];
  }
  return NULL;
}

const char *find_value(const char *key) {
  const Pair *pair = find_pair(key);
  return pair ? pair->value : NULL;
}

static const char *set_pair(const Pair *new_pair) {
  Pair *pair = find_pair(new_pair->key);
  if (!pair) pair = find_pair("");
  if (!pair) return "-REJECTED too many keys";
  *pair = *new_pair;
  return "+OK";
}

static const char *delete_pair(const char *key) {
  Pair *pair = find_pair(key);
  if (!pair) return ":0";
  *pair = (Pair){0};
  return ":1";
}

// Returns the response for the client.
static const char *apply(const Entry *entry) {
  raft.state.index++;
  raft.state.term = entry->term;
  raft.state.checksum = checksum(raft.state.checksum, entry, sizeof *entry);
  switch (entry->kind) {
  case ENTRY_SET: return set_pair(&entry->pair);
  case ENTRY_DELETE: return delete_pair(entry->pair.key);
  case ENTRY_MEMBERS: raft.state.members = entry->members; break;
  case ENTRY_NO_OP: break;
  }
  return "+OK";
}

static void take_snapshot(void) {
  raft.snapshot = raft.state;
  store_snapshot();
  printf("took a snapshot at index %u\n", raft.snapshot.index);
}

void apply_committed(void) {
  while (raft.state.index < min_index(raft.commit, raft_log.last_index)) {
    const char *response = apply(entry_at(raft.state.index + 1));
    finish_write(raft.state.index, response);
  }
  if (raft.state.index >= raft.snapshot.index + settings.snapshot_threshold) take_snapshot();
}

static void install_snapshot(const State *snapshot) {
  raft.snapshot = *snapshot;
  raft.state = *snapshot;
  raft.commit = snapshot->index;
  if (has_defect(SNAPSHOT_SETS_TERM)) raft.term = snapshot->term;
  store_snapshot();
  raft.members = members_at(raft_log.last_index);
  printf("installed a snapshot at index %u\n", snapshot->index);
}

void handle_install_snapshot(const Message *message) {
  bool is_newer = message->snapshot.index > raft.commit;
  if (is_newer || has_defect(OLD_SNAPSHOT_INSTALLED)) install_snapshot(&message->snapshot);
  accept_up_to(message, raft.commit);
}
