// The files `log` and `snapshot`. The log is a sequence of checksummed records, and ends at the first invalid one.
// After any disk error the server exits, because the content of the file is then unknown.
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "raft.h"

static const uint32_t FNV_OFFSET_BASIS = 2166136261;
static const uint32_t FNV_PRIME = 16777619;

typedef enum { RECORD_BASE, RECORD_VOTE, RECORD_ENTRY, RECORD_TRUNCATION } RecordKind;

typedef struct {
  RecordKind kind;
  Index index;
  Term term;
  int voted_for;
  Entry entry;
  uint32_t checksum;
} Record;

static int directory;
static FILE *log_file;
static bool has_unsynced_records;

uint32_t checksum(uint32_t previous, const void *bytes, size_t size) {
  uint32_t hash = previous;
  for (size_t i = 0; i < size; i++) hash = (hash ^ ((const uint8_t *)bytes)[i]) * FNV_PRIME;
  return hash;
}

static uint32_t record_checksum(const Record *record) {
  return checksum(FNV_OFFSET_BASIS, record, offsetof(Record, checksum));
}

static void write_record(Record record) {
  record.checksum = record_checksum(&record);
  if (fwrite(&record, sizeof record, 1, log_file) != 1) fail("write log");
  has_unsynced_records = true;
}

void store_vote(void) { write_record((Record){.kind = RECORD_VOTE, .term = raft.term, .voted_for = raft.voted_for}); }

void store_entry(Index index) { write_record((Record){.kind = RECORD_ENTRY, .entry = *entry_at(index)}); }

void store_truncation(void) { write_record((Record){.kind = RECORD_TRUNCATION, .index = raft_log.last_index}); }

void sync_storage(void) {
  if (!has_unsynced_records) return;
  if (fflush(log_file) != 0) fail("write log");
  int result = fdatasync(fileno(log_file));
  if (has_defect(FAILED_SYNC_RETRIED) && result < 0) result = fdatasync(fileno(log_file));
  if (result < 0) fail("sync log");
  has_unsynced_records = false;
}

static void sync_directory(void) {
  if (fsync(directory) < 0) fail("sync directory");
}

static void replace_file(const char *temporary, const char *path) {
  if (rename(temporary, path) < 0) fail("rename");
  sync_directory();
}

static void rewrite_log(void) {
  if (log_file) fclose(log_file);
  log_file = fopen("log.tmp", "w");
  if (!log_file) fail("create log");
  write_record((Record){.kind = RECORD_BASE, .index = raft_log.base_index, .term = raft_log.base_term});
  store_vote();
  for (Index index = raft_log.base_index + 1; index <= raft_log.last_index; index++) store_entry(index);
  sync_storage();
  replace_file("log.tmp", "log");
}

static void write_snapshot(void) {
  int file = open("snapshot.tmp", O_WRONLY | O_CREAT | O_TRUNC, 0644);
  if (file < 0) fail("create snapshot");
  if (write(file, &raft.snapshot, sizeof(State)) != sizeof(State)) fail("write snapshot");
  if (fdatasync(file) < 0) fail("sync snapshot");
  close(file);
  replace_file("snapshot.tmp", "snapshot");
}

// Stores `raft.snapshot` and compacts the log.
void store_snapshot(void) {
  // The stored term must never be lower than the term of the stored snapshot.
  sync_storage();
  log_compact(raft.snapshot.index, raft.snapshot.term);
  if (has_defect(HOLE_AFTER_SNAPSHOT)) {
    rewrite_log();
    write_snapshot();
  } else {
    write_snapshot();
    rewrite_log();
  }
}

static FILE *open_if_present(const char *path) {
  FILE *file = fopen(path, "r");
  if (!file && errno != ENOENT) fail(path);
  return file;
}

static void read_snapshot(void) {
  for (int node = 1; node <= settings.nodes; node++) raft.snapshot.members |= only(node);
  raft.snapshot.checksum = FNV_OFFSET_BASIS;
  FILE *file = open_if_present("snapshot");
  if (!file) return;
  if (fread(&raft.snapshot, sizeof(State), 1, file) != 1) fail("read snapshot");
  fclose(file);
}

static void replay(const Record *record) {
  switch (record->kind) {
  case RECORD_BASE: log_compact(record->index, record->term); break;
  case RECORD_ENTRY: log_append(&record->entry); break;
  case RECORD_TRUNCATION: log_truncate(record->index); break;
  case RECORD_VOTE:
    raft.term = record->term;
    raft.voted_for = record->voted_for;
    break;
  }
}

static void read_log(void) {
  FILE *file = open_if_present("log");
  if (!file) return;
  Record record;
  while (fread(&record, sizeof record, 1, file) == 1 && record.checksum == record_checksum(&record)) replay(&record);
  if (ferror(file)) fail("read log");
  fclose(file);
}

void recover(void) {
  directory = open(".", O_RDONLY | O_DIRECTORY);
  if (directory < 0) fail("open directory");
  // The previous process may have crashed between a rename and its sync.
  sync_directory();
  read_snapshot();
  read_log();
  if (has_defect(HOLE_AFTER_SNAPSHOT) && raft_log.base_index > raft.snapshot.index) {
    raft.snapshot.index = raft_log.base_index;
    raft.snapshot.term = raft_log.base_term;
  }
  if (raft_log.base_index > raft.snapshot.index) {
    fputs("the log does not continue the snapshot\n", stderr);
    exit(EXIT_FAILURE);
  }
  log_compact(raft.snapshot.index, raft.snapshot.term);
  raft.state = raft.snapshot;
  raft.commit = raft.snapshot.index;
  raft.members = members_at(raft_log.last_index);
  // This removes a torn tail, and makes records durable that were only in the page cache.
  rewrite_log();
  printf("recovered the log up to index %u\n", raft_log.last_index);
}
