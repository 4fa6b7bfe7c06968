// A store with a write-ahead log. Each macro plants one bug.
#include "server.h"

struct record {
  long key, value, check;
};

static int journal;

static int get(int key, long *value) {
  *value = values[key];
  return OK;
}

static int put(int key, long value) {
  struct record record = {key, value, ~(key + value)};
  const char *bytes = (const char *)&record;
  if (write(journal, bytes, sizeof record.key) < 0) fail("cannot write the key");
  if (write(journal, bytes + sizeof record.key, sizeof record - sizeof record.key) < 0)
    fail("cannot write the value");
#ifndef NO_SYNC
  fsync(journal);
#endif
  values[key] = value;
  return OK;
}

static void recover(void) {
  struct record record;
  off_t end = 0;
  for (ssize_t count; (count = read(journal, &record, sizeof record)) > 0; end += count) {
#ifdef TORN_RECORD
    assert(count == sizeof record);
#endif
    if (count != sizeof record || record.check != ~(record.key + record.value)) break;
    values[record.key] = record.value;
#ifdef WRONG_OFFSET
    if (record.key == 1) values[1] += 1000000;
#endif
  }
  if (ftruncate(journal, end)) fail("cannot truncate");
  // A record that survived a crash without its sync is about to be served.
  fsync(journal);
}

int main(void) {
  start();
#ifdef STALE_LOCK
  if (unlink("lock") == 0) fail("another instance holds the lock");
  close(open("lock", O_CREAT | O_WRONLY, 0600));
#endif
  journal = open("journal", O_CREAT | O_RDWR | O_APPEND, 0600);
  sync_directory();
  recover();
  if (lseek(journal, 0, SEEK_END) > 0) {
#ifdef SLOW_RESTART
    sleep(20);
#endif
#ifdef HUNG_RESTART
    pause();
#endif
  }
  serve();
}
