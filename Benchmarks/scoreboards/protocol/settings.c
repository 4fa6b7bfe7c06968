// Reads the command line and these environment variables:
//
//   DEFECT                A name from bugs.yaml, or `none`.
//   ELECTION_TIMEOUT_MS   The minimum election timeout. The maximum is twice as long.
//   HEARTBEAT_MS          The interval between heartbeats.
//   BATCH_SIZE            The maximum number of entries in an append request.
//   SNAPSHOT_THRESHOLD    The number of applied entries between snapshots.
//   PRE_VOTE              1 or 0.
//   CHECK_QUORUM          1 or 0.
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "raft.h"

static const char *const defect_names[DEFECT_COUNT] = {
  [NO_DEFECT] = "none",
  [VOTE_BEFORE_SYNC] = "D01-vote-before-sync",
  [STALE_VOTE_COUNTED] = "D02-stale-vote-counted",
  [COMPACTED_LOG_TERM_ZERO] = "D04-compacted-log-term-zero",
  [STALE_LEADER_OBEYED] = "D06-stale-leader-obeyed",
  [VANISHED_LEADER_KEPT] = "D10-vanished-leader-kept",
  [VOTES_TWICE] = "votes-twice",
  [LONGEST_LOG_WINS] = "longest-log-wins",
  [COMMIT_ASSIGNED] = "D13-commit-assigned",
  [STALE_REJECTION_OBEYED] = "D14-stale-rejection-obeyed",
  [OWN_LAST_INDEX_ACCEPTED] = "D15-own-last-index-accepted",
  [ROLLBACK_TO_COMMIT] = "D16-rollback-to-commit",
  [HEARTBEAT_COMMIT_UNLIMITED] = "D20-heartbeat-commit-unlimited",
  [FIGURE_8] = "figure-8",
  [PREVIOUS_TERM_UNCHECKED] = "previous-term-unchecked",
  [ANSWER_BEFORE_SYNC] = "D22-answer-before-sync",
  [LEADER_COUNTS_UNSYNCED] = "D25-leader-counts-unsynced",
  [FAILED_SYNC_RETRIED] = "D27-failed-sync-retried",
  [SNAPSHOT_SETS_TERM] = "D29-snapshot-sets-term",
  [CONFLICT_SURVIVES_SNAPSHOT] = "D30-conflict-survives-snapshot",
  [HOLE_AFTER_SNAPSHOT] = "D31-hole-after-snapshot",
  [SNAPSHOT_STAYS_PENDING] = "D32-snapshot-stays-pending",
  [OLD_SNAPSHOT_INSTALLED] = "D34-old-snapshot-installed",
  [CHANGE_BEFORE_FIRST_COMMIT] = "D35-change-before-first-commit",
  [OVERLAPPING_CHANGES] = "D36-overlapping-changes",
  [WRONG_MEMBERS_RESTORED] = "D38-wrong-members-restored",
  [UNCOMMITTED_MEMBERS_IGNORED] = "D39-uncommitted-members-ignored",
  [LEARNER_REFUSES_VOTE] = "D43-learner-refuses-vote",
  [READ_INHERITS_CONFIRMATION] = "D44-read-inherits-confirmation",
  [WALL_CLOCK_LEASE] = "D45-wall-clock-lease",
  [READ_BEFORE_FIRST_COMMIT] = "read-before-first-commit",
};

Settings settings;
static Defect selected_defect;

bool has_defect(Defect defect) { return defect == selected_defect; }

static _Noreturn void reject(const char *name, const char *value) {
  fprintf(stderr, "invalid %s: %s\n", name, value);
  exit(EX_USAGE);
}

static Defect read_defect(void) {
  const char *name = getenv("DEFECT");
  if (!name) return NO_DEFECT;
  for (Defect defect = NO_DEFECT; defect < DEFECT_COUNT; defect++) {
    if (strcmp(name, defect_names[defect]) == 0) return defect;
  }
  reject("DEFECT", name);
}

static long read_number(const char *name, long fallback, long minimum, long maximum) {
  const char *string = getenv(name);
  if (!string) return fallback;
  char *end;
  long number = strtol(string, &end, 10);
  if (end == string || *end || number < minimum || number > maximum) reject(name, string);
  return number;
}

void read_settings(int count, char **arguments) {
  if (count != 3) reject("arguments", "expected NUMBER ADDRESS,ADDRESS,...");
  for (char *address = strtok(arguments[2], ","); address; address = strtok(NULL, ",")) {
    settings.nodes++;
    if (settings.nodes > MAX_NODES) reject("number of nodes", "too many");
    if (!inet_aton(address, &settings.addresses[settings.nodes])) reject("address", address);
  }
  settings.self = atoi(arguments[1]);
  if (settings.self < 1 || settings.self > settings.nodes) reject("node number", arguments[1]);

  selected_defect = read_defect();
  settings.election_timeout = read_number("ELECTION_TIMEOUT_MS", 300, 20, 60000);
  settings.heartbeat_interval =
    read_number("HEARTBEAT_MS", settings.election_timeout / 3, 1, settings.election_timeout / 2);
  settings.batch_size = read_number("BATCH_SIZE", 2, 1, MAX_BATCH);
  settings.snapshot_threshold = read_number("SNAPSHOT_THRESHOLD", 20, 1, 1000000);
  settings.pre_vote = read_number("PRE_VOTE", true, false, true);
  settings.check_quorum = read_number("CHECK_QUORUM", true, false, true);
}
