// The leader's side of log replication (sections 3.5 and 3.6). As in etcd, heartbeats are separate from appends.
// Each follower has one request in flight, which is sent again if a heartbeat response arrives first.
#include "raft.h"

typedef enum { NOTHING_PENDING, APPEND_PENDING, SNAPSHOT_PENDING } Pending;

typedef struct {
  Index next;
  Index match;
  Pending pending;
  uint32_t round;  // The latest heartbeat round that the follower has answered.
} Progress;

static Progress followers[MAX_NODES + 1];
static NodeSet responsive_nodes;
static uint32_t current_round;
static bool is_round_requested;
// Only the defect WALL_CLOCK_LEASE uses the lease. All versions maintain it, so that they read the same clocks.
static Milliseconds round_wall_time;
static Milliseconds lease_expiry;

Index propose(Entry entry) {
  entry.term = raft.term;
  log_append(&entry);
  store_entry(raft_log.last_index);
  return raft_log.last_index;
}

void start_replication(void) {
  for (int node = 1; node <= settings.nodes; node++) followers[node] = (Progress){.next = raft_log.last_index + 1};
  responsive_nodes = 0;
  lease_expiry = 0;
  propose((Entry){.kind = ENTRY_NO_OP});
}

// Returns a heartbeat round that starts after this call.
uint32_t request_round(void) {
  is_round_requested = true;
  return current_round + 1;
}

bool is_round_confirmed(uint32_t round) {
  NodeSet confirmations = only(settings.self);
  for (int node = 1; node <= settings.nodes; node++) {
    if (followers[node].round >= round) confirmations |= only(node);
  }
  return is_quorum(confirmations);
}

bool has_wall_clock_lease(void) { return wall_clock() < lease_expiry; }

bool has_committed_in_term(void) { return log_contains(raft.commit, raft.term); }

// Returns the nodes that have responded since the previous call.
NodeSet take_responsive_nodes(void) {
  NodeSet nodes = responsive_nodes | only(settings.self);
  responsive_nodes = 0;
  return nodes;
}

static void handle_acceptance(Progress *follower, const Message *response) {
  if (response->index <= follower->match) return;
  follower->match = response->index;
  follower->next = response->index + 1;
  follower->pending = NOTHING_PENDING;
}

static void handle_rejection(Progress *follower, const Message *response) {
  bool is_stale = response->index != follower->next - 1 || response->index <= follower->match;
  if (is_stale && !has_defect(STALE_REJECTION_OBEYED)) return;
  follower->next = min_index(response->hint + 1, response->index);
  if (!has_defect(STALE_REJECTION_OBEYED)) follower->next = max_index(follower->next, follower->match + 1);
  follower->pending = NOTHING_PENDING;
}

static void handle_heartbeat_response(Progress *follower, const Message *response) {
  if (response->round > follower->round) follower->round = response->round;
  if (is_round_confirmed(current_round)) lease_expiry = round_wall_time + settings.election_timeout;
  if (has_defect(SNAPSHOT_STAYS_PENDING) && follower->pending == SNAPSHOT_PENDING) return;
  follower->pending = NOTHING_PENDING;
}

void handle_response(const Message *response) {
  Progress *follower = &followers[response->from];
  responsive_nodes |= only(response->from);
  if (response->kind == APPEND_ACCEPTED) handle_acceptance(follower, response);
  if (response->kind == APPEND_REJECTED) handle_rejection(follower, response);
  if (response->kind == HEARTBEAT_RESPONSE) handle_heartbeat_response(follower, response);
}

static void send_heartbeat(int node) {
  Message heartbeat = {.kind = HEARTBEAT, .to = node, .term = raft.term, .round = current_round};
  // A heartbeat has no consistency check, so it may commit only entries that are known to match.
  heartbeat.commit = min_index(raft.commit, followers[node].match);
  if (has_defect(HEARTBEAT_COMMIT_UNLIMITED)) heartbeat.commit = raft.commit;
  send_now(&heartbeat);
}

static void start_round(void) {
  is_round_requested = false;
  current_round++;
  round_wall_time = wall_clock();
  for (int node = 1; node <= settings.nodes; node++) {
    if (node != settings.self) send_heartbeat(node);
  }
}

static void send_snapshot(int node) {
  followers[node].pending = SNAPSHOT_PENDING;
  send_now(&(Message){.kind = INSTALL_SNAPSHOT, .to = node, .term = raft.term, .snapshot = raft.snapshot});
}

static void send_entries(int node) {
  Index previous = followers[node].next - 1;
  Message request = {.kind = APPEND, .to = node, .term = raft.term, .index = previous, .commit = raft.commit};
  request.log_term = term_at(previous);
  request.count = min_index(raft_log.last_index - previous, settings.batch_size);
  for (uint32_t i = 0; i < request.count; i++) request.entries[i] = *entry_at(previous + 1 + i);
  followers[node].pending = APPEND_PENDING;
  send_now(&request);
}

void replicate(void) {
  for (int node = 1; node <= settings.nodes; node++) {
    const Progress *follower = &followers[node];
    if (node == settings.self || follower->pending != NOTHING_PENDING) continue;
    if (follower->next <= raft_log.base_index) {
      send_snapshot(node);
    } else if (follower->next <= raft_log.last_index) {
      send_entries(node);
    }
  }
  if (is_round_requested) start_round();
}

static bool is_on_quorum(Index index) {
  NodeSet replicas = only(settings.self);
  for (int node = 1; node <= settings.nodes; node++) {
    if (followers[node].match >= index) replicas |= only(node);
  }
  return is_quorum(replicas);
}

// The leader counts its own copy, so its log must be synced.
void advance_commit(void) {
  for (Index index = raft_log.last_index; index > raft.commit; index--) {
    // A later leader can overwrite an entry of an earlier term even if a quorum has it (section 3.6.2).
    if (term_at(index) != raft.term && !has_defect(FIGURE_8)) return;
    if (is_on_quorum(index)) raft.commit = index;
  }
}
