// Designs that append to a log, and answer from memory.

#include "store.h"

typedef struct {
  int number, key, padding[300], value, check;
} record;

static struct {
  /// That of the last record.
  int number;
  int values[KEYS];
} state;
static int file;
static off_t end;

static int check_of(const record *record) { return (record->value * 31 + record->key) * 7 + record->number; }
static int get_from_memory(int key) { return state.values[key]; }

/// Applies the records of the file, and removes what follows the last whole one.
static void replay(void) {
  record next;
  for (end = 0; pread(file, &next, sizeof next, end) == sizeof next; end += sizeof next) {
    if (!has("log-without-checksums") && (!next.number || next.check != check_of(&next))) break;
    if (next.number <= state.number && !has("old-records-replayed")) continue;
    state.number = next.number;
    state.values[next.key] = next.value;
  }
  if (has("torn-tail-kept")) end = lseek(file, 0, SEEK_END);
  CHECK(!ftruncate(file, end) && !fsync(file));
}

static void append(const request *request) {
  record new = {.number = ++state.number, .key = request->key, .value = request->value};
  new.check = check_of(&new);
  write_at(file, &new, sizeof new, end);
  CHECK(!fdatasync(file));
  end += sizeof new;
  state.values[request->key] = request->value;
}

// MARK: Snapshots

static void load_snapshot(void) {
  int snapshot = open("snapshot", O_RDONLY);
  if (snapshot >= 0) CHECK(read(snapshot, &state, sizeof state) == sizeof state);
  file = open_durably("log", 0);
  replay();
}

static void put_and_compact(request *request) {
  append(request);
  if (state.number % 8) return;
  if (has("log-cleared-before-snapshot")) CHECK(!ftruncate(file, 0));
  replace_file("snapshot", "new", &state, sizeof state);
  // The log is used again from its start, so it keeps old records behind the new ones.
  end = 0;
}

const design log_with_snapshots = {
  "log-cleared-before-snapshot old-records-replayed", load_snapshot, get_from_memory, put_and_compact};

// MARK: Segments

static int segment;

static void replay_segments(void) {
  for (;; segment++) {
    file = open_durably(name_of("log", segment), 0);
    replay();
    if (access(name_of("log", segment + 1), F_OK)) return;
    close(file);
  }
}

static void put_and_rotate(request *request) {
  if (end >= 32 * (off_t)sizeof(record)) {
    close(file);
    file = open(name_of("log", ++segment), O_RDWR | O_CREAT, 0600);
    end = 0;
    if (!has("new-segment-not-synced")) sync_folder(".");
  }
  append(request);
}

const design segments = {
  "log-without-checksums torn-tail-kept new-segment-not-synced", replay_segments, get_from_memory, put_and_rotate};
