// A Raft key-value server with planted defects. Section numbers refer to Ongaro's dissertation,
// "Consensus: Bridging Theory and Practice" (2014).
//
// Every node receives the log. The `members` are the nodes that vote, and the others are learners.
#pragma once

#include <netinet/in.h>
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "defects.h"

enum {
  NOBODY = 0,  // Nodes are numbered from 1.
  MAX_NODES = 7,
  MAX_BATCH = 32,
  MAX_KEYS = 64,
  MAX_CONNECTIONS = 32,
  STRING_SIZE = 16,
  CLIENT_PORT = 6379,
  PEER_PORT = 7000,
};

typedef uint32_t Term;
typedef uint32_t Index;
typedef uint32_t NodeSet;  // Bit n stands for node n.
typedef int64_t Milliseconds;

typedef enum { ENTRY_NO_OP, ENTRY_SET, ENTRY_DELETE, ENTRY_MEMBERS } EntryKind;

typedef struct {
  char key[STRING_SIZE];
  char value[STRING_SIZE];
} Pair;

typedef struct {
  Term term;
  EntryKind kind;
  NodeSet members;
  Pair pair;
} Entry;

// The result of applying the log up to `index`. A snapshot is a copy of it, and fits in one datagram.
typedef struct {
  Index index;
  Term term;
  NodeSet members;
  uint32_t checksum;
  Pair pairs[MAX_KEYS];
} State;

typedef enum {
  PRE_VOTE_REQUEST,
  PRE_VOTE_GRANTED,
  VOTE_REQUEST,
  VOTE_GRANTED,
  APPEND,
  APPEND_ACCEPTED,
  APPEND_REJECTED,
  INSTALL_SNAPSHOT,
  HEARTBEAT,
  HEARTBEAT_RESPONSE,
  STALE_TERM,  // The response to any request from an earlier term.
} MessageKind;

typedef struct {
  MessageKind kind;
  int from;
  int to;
  Term term;
  Index index;  // The candidate's last entry, the entry before `entries`, or the accepted or rejected entry.
  Term log_term;  // The term of the entry at `index`.
  Index commit;
  Index hint;  // In a rejection: the last entry that may match.
  uint32_t round;  // Pairs a heartbeat with its responses.
  uint32_t count;
  union {
    Entry entries[MAX_BATCH];
    State snapshot;
  };
} Message;

typedef enum { FOLLOWER, PRE_CANDIDATE, CANDIDATE, LEADER } Role;

typedef struct {
  int self;
  int nodes;
  struct in_addr addresses[MAX_NODES + 1];
  Milliseconds election_timeout;
  Milliseconds heartbeat_interval;
  uint32_t batch_size;
  uint32_t snapshot_threshold;
  bool pre_vote;
  bool check_quorum;
} Settings;

typedef struct {
  Term term;
  int voted_for;
  Role role;
  int leader;
  Index commit;
  NodeSet members;  // From the latest membership entry in the log, committed or not (section 4.1).
  State state;
  State snapshot;
  Milliseconds now;  // The monotonic time at the start of this turn of the event loop.
} Raft;

// The entries after `base_index`. Earlier ones have been compacted.
typedef struct {
  Index base_index;
  Term base_term;
  Index last_index;
  Entry *entries;
  size_t capacity;
} Log;

extern Settings settings;
extern Raft raft;
extern Log raft_log;

static inline Index min_index(Index a, Index b) { return a < b ? a : b; }
static inline Index max_index(Index a, Index b) { return a > b ? a : b; }
static inline NodeSet only(int node) { return 1u << node; }
static inline bool is_member(int node) { return raft.members & only(node); }
static inline bool is_quorum(NodeSet nodes) {
  return 2 * __builtin_popcount(nodes & raft.members) > __builtin_popcount(raft.members);
}

// main.c
_Noreturn void fail(const char *operation);
Milliseconds wall_clock(void);
const char *format_members(void);
void send_now(Message *message);
void send_after_sync(const Message *message);

// settings.c
void read_settings(int count, char **arguments);

// log.c
const Entry *entry_at(Index index);
Term term_at(Index index);
bool log_contains(Index index, Term term);
Index members_index(Index limit);
NodeSet members_at(Index index);
void log_append(const Entry *entry);
void log_truncate(Index last_kept);
void log_compact(Index index, Term term);

// storage.c
uint32_t checksum(uint32_t previous, const void *bytes, size_t size);
void store_vote(void);
void store_entry(Index index);
void store_truncation(void);
void store_snapshot(void);
void sync_storage(void);
void recover(void);

// state.c
const char *find_value(const char *key);
void apply_committed(void);
void handle_install_snapshot(const Message *message);

// election.c
void start_as_follower(void);
void become_follower(Term term, int leader);
void handle_message(const Message *message);
Milliseconds next_deadline(void);
void handle_timers(void);

// follower.c
void accept_up_to(const Message *request, Index index);
void handle_append(const Message *message);
void handle_heartbeat(const Message *message);

// leader.c
void start_replication(void);
Index propose(Entry entry);
uint32_t request_round(void);
bool is_round_confirmed(uint32_t round);
bool has_wall_clock_lease(void);
bool has_committed_in_term(void);
NodeSet take_responsive_nodes(void);
void handle_response(const Message *message);
void replicate(void);
void advance_commit(void);

// requests.c
void listen_for_clients(void);
int watch_clients(struct pollfd *watched);
void serve_clients(const struct pollfd *watched);
void finish_write(Index index, const char *response);
void finish_reads(void);
void abandon_requests(void);
