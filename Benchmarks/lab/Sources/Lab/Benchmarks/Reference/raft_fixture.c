// Runs five servers in the in-process fixture of canonical/raft (Debian's libraft-dev 0.15).
//
//     raft_fixture 0 SECONDS           an idle cluster with a heartbeat every 100 ms
//     raft_fixture IN_FLIGHT COMMANDS  commands of 64 bytes
//
// Prints the CPU nanoseconds per simulated second or per command, and the number of commands that the leader
// applied.

#include <raft.h>
#include <raft/fixture.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { SERVERS = 5, COMMAND_BYTES = 64 };
static struct raft_fixture cluster;
static struct raft_fsm machines[SERVERS];
static long applied[SERVERS];

static void require(int error) {
  if (!error) return;
  fprintf(stderr, "raft_fixture: %s\n", raft_strerror(error));
  exit(1);
}

static int apply(struct raft_fsm *machine, const struct raft_buffer *command, void **result) {
  *(long *)machine->data += 1;
  *result = NULL;
  return 0;
}

static int save(struct raft_fsm *machine, struct raft_buffer **parts, unsigned *count) {
  *count = 1;
  *parts = raft_malloc(sizeof **parts);
  **parts = (struct raft_buffer){memcpy(raft_malloc(sizeof(long)), machine->data, sizeof(long)), sizeof(long)};
  return 0;
}

static int restore(struct raft_fsm *machine, struct raft_buffer *snapshot) {
  memcpy(machine->data, snapshot->base, sizeof(long));
  raft_free(snapshot->base);
  return 0;
}

static void start(void) {
  require(raft_fixture_initialize(&cluster));
  for (int server = 0; server < SERVERS; server++) {
    machines[server] = (struct raft_fsm){
      .version = 1, .data = &applied[server], .apply = apply, .snapshot = save, .restore = restore};
    require(raft_fixture_grow(&cluster, &machines[server]));
    struct raft *raft = raft_fixture_get(&cluster, server);
    raft_set_heartbeat_timeout(raft, 100);
    // The fixture is faster with short logs.
    raft_set_snapshot_threshold(raft, 256);
    raft_set_snapshot_trailing(raft, 64);
  }
  struct raft_configuration members;
  require(raft_fixture_configuration(&cluster, SERVERS, &members));
  require(raft_fixture_bootstrap(&cluster, &members));
  require(raft_fixture_start(&cluster));
  raft_fixture_elect(&cluster, 0);
}

static void commit(long commands, long in_flight) {
  struct raft_apply *requests = calloc(in_flight, sizeof *requests);
  for (long sent = 0; applied[0] < commands; raft_fixture_step(&cluster)) {
    for (; sent < commands && sent - applied[0] < in_flight; sent++) {
      struct raft_buffer command = {raft_calloc(1, COMMAND_BYTES), COMMAND_BYTES};
      require(raft_apply(raft_fixture_get(&cluster, 0), &requests[sent % in_flight], &command, 1, NULL));
    }
  }
}

static void idle(long seconds) {
  raft_time end = raft_fixture_time(&cluster) + seconds * 1000;
  while (raft_fixture_time(&cluster) < end) raft_fixture_step(&cluster);
}

int main(int argc, char **argv) {
  if (argc != 3) return 64;
  long in_flight = atol(argv[1]), amount = atol(argv[2]);
  start();
  clock_t before = clock();
  in_flight ? commit(amount, in_flight) : idle(amount);
  printf("%f %ld\n", 1e9 * (clock() - before) / CLOCKS_PER_SEC / amount, applied[0]);
}
