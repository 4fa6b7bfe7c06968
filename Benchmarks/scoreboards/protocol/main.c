// The event loop, the transport between peers, and the report of the node's values.
// Usage: raft NUMBER ADDRESS,ADDRESS,...
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>

#include "raft.h"

// Each received message causes at most one response, or one request to each peer. A timer can add the latter too.
enum { INBOX_SIZE = 16, OUTBOX_SIZE = (INBOX_SIZE + 1) * MAX_NODES, LINE_SIZE = 256 };

Raft raft;
static int peer_socket;
static Message outbox[OUTBOX_SIZE];
static int outbox_count;

void fail(const char *operation) {
  perror(operation);
  exit(EXIT_FAILURE);
}

static Milliseconds read_clock(clockid_t clock) {
  struct timespec time;
  clock_gettime(clock, &time);
  return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

Milliseconds wall_clock(void) { return read_clock(CLOCK_REALTIME); }

static size_t message_size(const Message *message) {
  size_t payload = message->kind == INSTALL_SNAPSHOT ? sizeof(State) : message->count * sizeof(Entry);
  return offsetof(Message, entries) + payload;
}

// Errors are ignored, because the protocol tolerates lost messages.
void send_now(Message *message) {
  struct sockaddr_in address = {
    .sin_family = AF_INET, .sin_port = htons(PEER_PORT), .sin_addr = settings.addresses[message->to]};
  message->from = settings.self;
  sendto(peer_socket, message, message_size(message), 0, (struct sockaddr *)&address, sizeof address);
}

static bool waits_for_sync(const Message *message) {
  if (has_defect(VOTE_BEFORE_SYNC) && message->kind == VOTE_GRANTED) return false;
  if (has_defect(ANSWER_BEFORE_SYNC) && message->kind == APPEND_ACCEPTED) return false;
  return true;
}

void send_after_sync(const Message *message) {
  outbox[outbox_count] = *message;
  if (waits_for_sync(message)) {
    outbox_count++;
  } else {
    send_now(&outbox[outbox_count]);
  }
}

static void flush_outbox(void) {
  for (int i = 0; i < outbox_count; i++) send_now(&outbox[i]);
  outbox_count = 0;
}

static void listen_for_peers(void) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PEER_PORT)};
  peer_socket = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
  if (bind(peer_socket, (struct sockaddr *)&address, sizeof address) < 0) fail("bind");
}

static void receive_messages(void) {
  static Message inbox[INBOX_SIZE];
  struct iovec buffers[INBOX_SIZE];
  struct mmsghdr headers[INBOX_SIZE];
  for (int i = 0; i < INBOX_SIZE; i++) {
    buffers[i] = (struct iovec){.iov_base = &inbox[i], .iov_len = sizeof(Message)};
    headers[i] = (struct mmsghdr){.msg_hdr = {.msg_iov = &buffers[i], .msg_iovlen = 1}};
  }
  int count = recvmmsg(peer_socket, headers, INBOX_SIZE, MSG_DONTWAIT, NULL);
  for (int i = 0; i < count; i++) {
    if (headers[i].msg_len == message_size(&inbox[i])) handle_message(&inbox[i]);
  }
}

// Returns a string such as "1,2,3", which is valid until the next call.
const char *format_members(void) {
  static char string[2 * MAX_NODES];
  int length = 0;
  for (int node = 1; node <= settings.nodes; node++) {
    if (is_member(node)) length += sprintf(string + length, length ? ",%d" : "%d", node);
  }
  return string;
}

static void report_values(void) {
  static const char *const role_names[] = {
    [FOLLOWER] = "follower", [PRE_CANDIDATE] = "candidate", [CANDIDATE] = "candidate", [LEADER] = "leader"};
  static char previous[LINE_SIZE];
  char line[LINE_SIZE];
  snprintf(
    line, sizeof line,
    "{\"values\": {\"term\": %u, \"role\": \"%s\", \"commit\": %u, \"applied\": %u, \"checksum\": \"%08x\", "
    "\"snapshot\": %u, \"last_index\": %u, \"members\": \"%s\"}}",
    raft.term, role_names[raft.role], raft.commit, raft.state.index, raft.state.checksum, raft.snapshot.index,
    raft_log.last_index, format_members());
  if (strcmp(line, previous) == 0) return;
  strcpy(previous, line);
  puts(line);
}

static void handle_input(void) {
  struct pollfd watched[MAX_CONNECTIONS + 2] = {{.fd = peer_socket, .events = POLLIN}};
  int count = 1 + watch_clients(&watched[1]);
  // The time of the previous turn saves a system call. After a slow sync, a timer is late by that sync's duration.
  Milliseconds timeout = next_deadline() - raft.now;
  poll(watched, count, timeout > 0 ? timeout : 0);
  raft.now = read_clock(CLOCK_MONOTONIC);
  if (watched[0].revents) receive_messages();
  serve_clients(&watched[1]);
}

static void run_turn(void) {
  handle_input();
  bool has_timer_expired = raft.now >= next_deadline();
  if (has_timer_expired) handle_timers();

  // The leader writes to its disk in parallel with its followers (section 10.2.1).
  if (raft.role == LEADER) replicate();
  bool postpones_sync = has_defect(LEADER_COUNTS_UNSYNCED) && raft.role == LEADER && !has_timer_expired;
  if (!postpones_sync) sync_storage();

  if (raft.role == LEADER) advance_commit();
  apply_committed();
  finish_reads();
  bool is_removed = !is_member(settings.self) && members_index(raft_log.last_index) <= raft.commit;
  if (raft.role == LEADER && is_removed) become_follower(raft.term, NOBODY);
  report_values();
  flush_outbox();
}

int main(int count, char **arguments) {
  setvbuf(stdout, NULL, _IOLBF, 0);
  read_settings(count, arguments);
  unsigned seed;
  if (getrandom(&seed, sizeof seed, 0) < 0) fail("getrandom");
  srandom(seed);

  recover();
  listen_for_peers();
  listen_for_clients();
  raft.now = read_clock(CLOCK_MONOTONIC);
  start_as_follower();
  report_values();
  while (true) run_turn();
}
