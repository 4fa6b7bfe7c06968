// The log in memory. Callers store their changes through storage.c.
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "raft.h"

enum { INITIAL_CAPACITY = 64 };

Log raft_log;

const Entry *entry_at(Index index) {
  assert(index > raft_log.base_index && index <= raft_log.last_index);
  return &raft_log.entries[index - raft_log.base_index - 1];
}

Term term_at(Index index) { return index == raft_log.base_index ? raft_log.base_term : entry_at(index)->term; }

static bool has_term_at(Index index) { return index >= raft_log.base_index && index <= raft_log.last_index; }

bool log_contains(Index index, Term term) { return has_term_at(index) && term_at(index) == term; }

// Returns the index of the last membership entry up to `limit`, or 0 if the log has none.
Index members_index(Index limit) {
  for (Index index = min_index(limit, raft_log.last_index); index > raft_log.base_index; index--) {
    if (entry_at(index)->kind == ENTRY_MEMBERS) return index;
  }
  return 0;
}

NodeSet members_at(Index index) {
  Index found = members_index(index);
  return found ? entry_at(found)->members : raft.snapshot.members;
}

void log_append(const Entry *entry) {
  size_t count = raft_log.last_index - raft_log.base_index;
  if (count == raft_log.capacity) {
    raft_log.capacity = count ? 2 * count : INITIAL_CAPACITY;
    raft_log.entries = realloc(raft_log.entries, raft_log.capacity * sizeof(Entry));
    if (!raft_log.entries) fail("realloc");
  }
  raft_log.entries[count] = *entry;
  raft_log.last_index++;
  if (entry->kind == ENTRY_MEMBERS) raft.members = entry->members;
}

void log_truncate(Index last_kept) {
  bool drops_members = members_index(raft_log.last_index) > last_kept;
  raft_log.last_index = last_kept;
  if (!drops_members) return;
  raft.members = members_at(last_kept);
  if (has_defect(WRONG_MEMBERS_RESTORED)) raft.members = raft.snapshot.members;
}

// Drops the entries that a snapshot covers. Later entries are kept only if the log agrees with the snapshot.
void log_compact(Index index, Term term) {
  if (has_defect(CONFLICT_SURVIVES_SNAPSHOT) && has_term_at(index)) term = term_at(index);
  if (!log_contains(index, term)) raft_log.last_index = index;
  size_t kept = raft_log.last_index - index;
  if (kept > 0) memmove(raft_log.entries, entry_at(index + 1), kept * sizeof(Entry));
  raft_log.base_index = index;
  raft_log.base_term = term;
}
