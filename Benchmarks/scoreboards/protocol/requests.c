// Client connections. A client sends one line and waits for the response, which has the format of Redis.
//
//   GET key, SET key value, DEL key   Reads use ReadIndex (section 6.4).
//   ADD node, REMOVE node             Promote a learner, or demote a member (section 4.1).
//   MEMBERS                           This node's view of the members. Any node answers.
//
// The errors MOVED, NOLEADER and REJECTED mean that the request had no effect. After UNKNOWN, it may have one.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raft.h"

enum { LINE_SIZE = 128 };

typedef enum { CLOSED, IDLE, READING, WRITING } Phase;

typedef struct {
  Phase phase;
  int socket;
  Milliseconds last_used;
  char input[LINE_SIZE];
  size_t input_length;
  char key[STRING_SIZE];  // While reading.
  uint32_t round;  // While reading.
  Index index;  // While writing.
} Connection;

static int listener;
static Connection connections[MAX_CONNECTIONS];
static Connection *const connections_end = connections + MAX_CONNECTIONS;

void listen_for_clients(void) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(CLIENT_PORT)};
  int enabled = 1;
  listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof enabled);
  if (bind(listener, (struct sockaddr *)&address, sizeof address) < 0) fail("bind");
  if (listen(listener, MAX_CONNECTIONS) < 0) fail("listen");
}

static void disconnect(Connection *connection) {
  close(connection->socket);
  connection->phase = CLOSED;
}

static void respond(Connection *connection, const char *response) {
  char line[LINE_SIZE];
  int length = snprintf(line, sizeof line, "%s\r\n", response);
  connection->phase = IDLE;
  if (send(connection->socket, line, length, MSG_NOSIGNAL) != length) disconnect(connection);
}

static void respond_with_string(Connection *connection, const char *string) {
  char response[LINE_SIZE] = "$-1";
  if (string) snprintf(response, sizeof response, "$%zu\r\n%s", strlen(string), string);
  respond(connection, response);
}

static void redirect(Connection *connection) {
  char response[LINE_SIZE] = "-NOLEADER";
  if (raft.leader != NOBODY) {
    snprintf(response, sizeof response, "-MOVED 0 %s:%d", inet_ntoa(settings.addresses[raft.leader]), CLIENT_PORT);
  }
  respond(connection, response);
}

// Only heartbeats that are sent after a read arrives show that no other leader has committed newer entries.
static uint32_t round_for_read(void) {
  if (has_defect(WALL_CLOCK_LEASE) && has_wall_clock_lease()) return 0;
  if (has_defect(READ_INHERITS_CONFIRMATION)) {
    for (const Connection *other = connections; other < connections_end; other++) {
      if (other->phase == READING) return other->round;
    }
  }
  return request_round();
}

static void start_read(Connection *connection, const char *key) {
  strcpy(connection->key, key);
  connection->round = round_for_read();
  connection->phase = READING;
}

// All committed entries must have been applied.
void finish_reads(void) {
  // Until it commits an entry, a new leader does not know which of the earlier ones are committed.
  if (!has_committed_in_term() && !has_defect(READ_BEFORE_FIRST_COMMIT)) return;
  for (Connection *connection = connections; connection < connections_end; connection++) {
    if (connection->phase != READING || !is_round_confirmed(connection->round)) continue;
    respond_with_string(connection, find_value(connection->key));
  }
}

static void start_write(Connection *connection, Entry entry) {
  connection->index = propose(entry);
  connection->phase = WRITING;
}

void finish_write(Index index, const char *response) {
  for (Connection *connection = connections; connection < connections_end; connection++) {
    if (connection->phase == WRITING && connection->index == index) respond(connection, response);
  }
}

void abandon_requests(void) {
  for (Connection *connection = connections; connection < connections_end; connection++) {
    if (connection->phase == READING) redirect(connection);
    if (connection->phase == WRITING) respond(connection, "-UNKNOWN leadership lost");
  }
}

static bool may_change_members(void) {
  // An earlier leader may have started another change, which only a commit in this term rules out.
  if (!has_committed_in_term() && !has_defect(CHANGE_BEFORE_FIRST_COMMIT)) return false;
  return members_index(raft_log.last_index) <= raft.commit || has_defect(OVERLAPPING_CHANGES);
}

static void change_members(Connection *connection, int node, bool adds) {
  if (node < 1 || node > settings.nodes) {
    respond(connection, "-REJECTED unknown node");
    return;
  }
  NodeSet members = adds ? raft.members | only(node) : raft.members & ~only(node);
  if (members == 0 || members == raft.members) {
    respond(connection, "-REJECTED invalid change");
  } else if (!may_change_members()) {
    respond(connection, "-REJECTED another change may be in progress");
  } else {
    start_write(connection, (Entry){.kind = ENTRY_MEMBERS, .members = members});
    printf("changing the members to %s\n", format_members());
  }
}

static void handle_request(Connection *connection) {
  char command[LINE_SIZE] = "";
  char key[LINE_SIZE] = "";
  char value[LINE_SIZE] = "";
  int words = sscanf(connection->input, "%s %s %s", command, key, value);
  if (strlen(key) >= STRING_SIZE || strlen(value) >= STRING_SIZE) {
    respond(connection, "-REJECTED argument too long");
    return;
  }
  Pair pair = {0};
  strcpy(pair.key, key);
  strcpy(pair.value, value);

  if (words == 1 && strcmp(command, "MEMBERS") == 0) {
    respond_with_string(connection, format_members());
  } else if (raft.role != LEADER) {
    redirect(connection);
  } else if (words == 2 && strcmp(command, "GET") == 0) {
    start_read(connection, key);
  } else if (words == 3 && strcmp(command, "SET") == 0) {
    start_write(connection, (Entry){.kind = ENTRY_SET, .pair = pair});
  } else if (words == 2 && strcmp(command, "DEL") == 0) {
    start_write(connection, (Entry){.kind = ENTRY_DELETE, .pair = pair});
  } else if (words == 2 && strcmp(command, "ADD") == 0) {
    change_members(connection, atoi(key), true);
  } else if (words == 2 && strcmp(command, "REMOVE") == 0) {
    change_members(connection, atoi(key), false);
  } else {
    respond(connection, "-REJECTED unknown command");
  }
}

static void receive_request(Connection *connection) {
  size_t space = LINE_SIZE - 1 - connection->input_length;
  ssize_t length = recv(connection->socket, connection->input + connection->input_length, space, 0);
  if (length <= 0 || connection->phase != IDLE) {
    disconnect(connection);
    return;
  }
  connection->last_used = raft.now;
  connection->input_length += length;
  connection->input[connection->input_length] = '\0';
  if (!strchr(connection->input, '\n')) return;
  connection->input_length = 0;
  handle_request(connection);
}

// Closes the least recently used connection if necessary, because a client that loses power never closes its own.
static Connection *free_connection(void) {
  Connection *oldest = connections;
  for (Connection *connection = connections; connection < connections_end; connection++) {
    if (connection->phase == CLOSED) return connection;
    if (connection->last_used < oldest->last_used) oldest = connection;
  }
  disconnect(oldest);
  return oldest;
}

static void accept_client(void) {
  int accepted = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
  if (accepted >= 0) *free_connection() = (Connection){.phase = IDLE, .socket = accepted, .last_used = raft.now};
}

// Fills in the listener and then the connections up to the last open one. Returns their number.
int watch_clients(struct pollfd *watched) {
  int count = 1;
  watched[0] = (struct pollfd){.fd = listener, .events = POLLIN};
  for (int i = 0; i < MAX_CONNECTIONS; i++) {
    bool is_open = connections[i].phase != CLOSED;
    watched[1 + i] = (struct pollfd){.fd = is_open ? connections[i].socket : -1, .events = POLLIN};
    if (is_open) count = i + 2;
  }
  return count;
}

void serve_clients(const struct pollfd *watched) {
  for (int i = 0; i < MAX_CONNECTIONS; i++) {
    if (watched[1 + i].revents && connections[i].phase != CLOSED) receive_request(&connections[i]);
  }
  if (watched[0].revents) accept_client();
}
