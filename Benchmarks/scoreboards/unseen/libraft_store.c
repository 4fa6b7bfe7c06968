// A key-value store on Canonical's libraft. Reads go through the log. See client.py for the protocol.
// Usage: store ID ADDRESS..., with one address for each node.

#include <raft.h>
#include <raft/uv.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#define KEYS 64
#define SETTING(name) atoi(getenv(name))

struct command {
  long verb, key, value;
};

// A connection has at most one request in progress, and is not read until that has finished.
struct link {
  uv_tcp_t tcp;
  struct raft_apply apply;
  struct raft_change change;
  struct raft_transfer transfer;
  char line[100];
};

static struct {
  char values[KEYS][24];
  unsigned checksum;
} store;
static struct raft raft;
static char **addresses;
static const char *const roles[] = {"unavailable", "follower", "candidate", "leader"};

static int apply(struct raft_fsm *fsm, const struct raft_buffer *buffer, void **result) {
  struct command *command = buffer->base;
  store.checksum = store.checksum * 1000003 + command->verb + command->key * 131 + command->value * 8191;
  if (command->verb == 'p') sprintf(store.values[command->key], "%ld", command->value);
  if (command->verb == 'd') store.values[command->key][0] = 0;
  *result = command->verb == 'g' ? store.values[command->key] : "";
  return 0;
}

static struct raft_buffer copy(const void *bytes, size_t size) {
  return (struct raft_buffer){memcpy(raft_malloc(size), bytes, size), size};
}

static int snapshot(struct raft_fsm *fsm, struct raft_buffer **buffers, unsigned *count) {
  *count = 1;
  *buffers = raft_malloc(sizeof **buffers);
  **buffers = copy(&store, sizeof store);
  return 0;
}

static int restore(struct raft_fsm *fsm, struct raft_buffer *buffer) {
  memcpy(&store, buffer->base, sizeof store);
  raft_free(buffer->base);
  puts("restored a snapshot");
  return 0;
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer);

static void allocate(uv_handle_t *handle, size_t size, uv_buf_t *buffer) {
  struct link *link = (struct link *)handle;
  *buffer = uv_buf_init(link->line, sizeof link->line - 1);
}

static void respond(struct link *link, const char *status, const char *value) {
  uv_buf_t buffer = uv_buf_init(link->line, sprintf(link->line, "%s %s\n", status, value));
  uv_try_write((uv_stream_t *)link, &buffer, 1);
  uv_read_start((uv_stream_t *)link, allocate, on_read);
}

static void on_applied(struct raft_apply *request, int error, void *result) {
  respond(request->data, error ? "unknown" : "ok", error ? "" : result);
}

static void on_changed(struct raft_change *request, int error) {
  respond(request->data, error ? "unknown" : "ok", "");
}

static void on_transferred(struct raft_transfer *request) { respond(request->data, "ok", ""); }

// Starts a request. `key` is the number of a key, or of a node for the administrative verbs.
static int start(struct link *link, const char *verb, long key, long value) {
  if (!strcmp(verb, "transfer")) return raft_transfer(&raft, &link->transfer, 0, on_transferred);
  if (!strcmp(verb, "remove")) return raft_remove(&raft, &link->change, key, on_changed);
  if (!strcmp(verb, "add")) return raft_add(&raft, &link->change, key, addresses[key], on_changed);
  if (!strcmp(verb, "voter")) return raft_assign(&raft, &link->change, key, RAFT_VOTER, on_changed);
  if (!strcmp(verb, "standby")) return raft_assign(&raft, &link->change, key, RAFT_STANDBY, on_changed);
  struct raft_buffer buffer = copy(&(struct command){verb[0], key % KEYS, value}, sizeof(struct command));
  return raft_apply(&raft, &link->apply, &buffer, 1, on_applied);
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer) {
  struct link *link = (struct link *)stream;
  char verb[16];
  long key, value;
  if (size < 0) uv_close((uv_handle_t *)link, (uv_close_cb)free);
  if (size <= 0) return;
  link->line[size] = 0;
  if (sscanf(link->line, "%15s %*c%ld %ld", verb, &key, &value) != 3) return;
  uv_read_stop(stream);
  int error = start(link, verb, key, value);
  // A membership change that is already in effect counts as a success, so that actions can be retried.
  if (error == RAFT_BADID || error == RAFT_BADROLE || error == RAFT_DUPLICATEID) respond(link, "ok", "");
  else if (error) respond(link, error == RAFT_NOTLEADER ? "rejected" : "unknown", "");
}

static void on_connection(uv_stream_t *listener, int error) {
  struct link *link = calloc(1, sizeof *link);
  link->apply.data = link->change.data = link->transfer.data = link;
  uv_tcp_init(listener->loop, &link->tcp);
  if (!uv_accept(listener, (uv_stream_t *)link)) uv_read_start((uv_stream_t *)link, allocate, on_read);
}

static void report(uv_prepare_t *handle) {
  static char reported[200];
  static int role;
  char line[200];
  if (raft.state == RAFT_UNAVAILABLE) puts("fatal error: libraft shut down"), exit(1);
  if (role != raft.state) printf("became %s\n", roles[role = raft.state]);
  sprintf(
    line, "{\"values\": {\"term\": %llu, \"role\": \"%s\", \"commit\": %llu, \"applied\": %llu, \"checksum\": %u}}",
    raft.current_term, roles[role], raft.commit_index, raft.last_applied, store.checksum);
  if (strcmp(line, reported)) puts(strcpy(reported, line));
}

// The library has neither symbols nor assertions, so its state is what tells crashes apart.
static void on_crash(int number) {
  bool has_leader = raft.state == RAFT_FOLLOWER && raft.follower_state.current_leader.id;
  printf(
    "fatal error: segmentation fault as %s %s a leader, with %u members\n", roles[raft.state],
    has_leader ? "with" : "without", raft.configuration.n);
  signal(number, SIG_DFL);
}

int main(int count, char **arguments) {
  static struct raft_uv_transport transport;
  static struct raft_io io;
  static struct raft_fsm fsm = {.version = 1, .apply = apply, .snapshot = snapshot, .restore = restore};
  uv_loop_t *loop = uv_default_loop();
  int id = atoi(arguments[1]);
  unsigned seed;
  addresses = arguments + 1;
  setlinebuf(stdout);
  signal(SIGPIPE, SIG_IGN);
  signal(SIGSEGV, on_crash);

  raft_uv_tcp_init(&transport, loop);
  raft_uv_init(&io, loop, "/data", &transport);
  raft_uv_set_segment_size(&io, 64 * 1024);
  raft_uv_set_connect_retry_delay(&io, 200);
  if (raft_init(&raft, &io, &fsm, id, addresses[id])) return printf("fatal error: %s\n", raft_errmsg(&raft)), 1;
  getrandom(&seed, sizeof seed, 0);
  srandom(seed);
  raft_set_election_timeout(&raft, SETTING("ELECTION_MS"));
  raft_set_heartbeat_timeout(&raft, SETTING("ELECTION_MS") / 5);
  raft_set_install_snapshot_timeout(&raft, 2000);
  raft_set_snapshot_threshold(&raft, SETTING("SNAPSHOT_EVERY"));
  raft_set_snapshot_trailing(&raft, SETTING("TRAILING"));
  raft_set_pre_vote(&raft, SETTING("PRE_VOTE"));

  struct raft_configuration members;
  raft_configuration_init(&members);
  for (int each = 1; each < count - 1; each++) raft_configuration_add(&members, each, addresses[each], RAFT_VOTER);
  int error = raft_bootstrap(&raft, &members);
  if ((error && error != RAFT_CANTBOOTSTRAP) || raft_start(&raft))
    return printf("fatal error: cannot start: %s\n", raft_errmsg(&raft)), 1;

  uv_tcp_t listener;
  uv_prepare_t reporter;
  struct sockaddr_in address;
  uv_ip4_addr("0.0.0.0", 7000, &address);
  uv_tcp_init(loop, &listener);
  uv_tcp_bind(&listener, (struct sockaddr *)&address, 0);
  uv_listen((uv_stream_t *)&listener, 64, on_connection);
  uv_prepare_init(loop, &reporter);
  uv_prepare_start(&reporter, report);
  return uv_run(loop, UV_RUN_DEFAULT);
}
