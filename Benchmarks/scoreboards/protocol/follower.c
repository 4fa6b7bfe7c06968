// The follower's side of log replication (section 3.5).
#include "raft.h"

void accept_up_to(const Message *request, Index index) {
  send_after_sync(&(Message){.kind = APPEND_ACCEPTED, .to = request->from, .term = request->term, .index = index});
}

static void truncate_after(Index index) {
  log_truncate(index);
  store_truncation();
}

// Skips the whole term of a conflicting entry, so that the leader needs one attempt per term.
static Index last_possible_match(Index rejected) {
  if (rejected > raft_log.last_index) return raft_log.last_index;
  Index index = rejected;
  while (index > max_index(raft.commit, raft_log.base_index) && term_at(index) == term_at(rejected)) index--;
  return index;
}

static void reject_append(const Message *request) {
  bool is_conflict = request->index <= raft_log.last_index;
  if (has_defect(ROLLBACK_TO_COMMIT) && is_conflict && raft.commit < request->index) truncate_after(raft.commit);
  Message response = {.kind = APPEND_REJECTED, .to = request->from, .term = request->term, .index = request->index};
  response.hint = last_possible_match(request->index);
  send_after_sync(&response);
}

static bool has_previous_entry(const Message *request) {
  if (has_defect(PREVIOUS_TERM_UNCHECKED)) return request->index <= raft_log.last_index;
  return log_contains(request->index, request->log_term);
}

// Only a conflict truncates the log, because a late request may repeat entries that already have successors.
static void merge_entry(Index index, const Entry *entry) {
  if (log_contains(index, entry->term)) return;
  if (index <= raft_log.last_index) truncate_after(index - 1);
  log_append(entry);
  store_entry(index);
}

void handle_append(const Message *request) {
  if (request->index < raft_log.base_index) {
    accept_up_to(request, raft.commit);
    return;
  }
  if (!has_previous_entry(request)) {
    reject_append(request);
    return;
  }
  for (uint32_t i = 0; i < request->count; i++) merge_entry(request->index + 1 + i, &request->entries[i]);

  // Entries after those in the request may be from another leader.
  Index matched = request->index + request->count;
  Index commit = min_index(request->commit, matched);
  if (commit > raft.commit || has_defect(COMMIT_ASSIGNED)) raft.commit = commit;
  accept_up_to(request, has_defect(OWN_LAST_INDEX_ACCEPTED) ? raft_log.last_index : matched);
}

void handle_heartbeat(const Message *request) {
  raft.commit = max_index(raft.commit, min_index(request->commit, raft_log.last_index));
  send_after_sync(
    &(Message){.kind = HEARTBEAT_RESPONSE, .to = request->from, .term = request->term, .round = request->round});
}
