// A store that rewrites one file for each change. Each macro plants one bug.
#include "server.h"

static int get(int key, long *value) {
  *value = values[key];
  return OK;
}

static int put(int key, long value) {
  values[key] = value;
#ifdef IN_PLACE
  const char *path = "snapshot";
#else
  const char *path = "snapshot.new";
#endif
  int file = open(path, O_CREAT | O_WRONLY | O_TRUNC, 0600);
  if (write(file, values, sizeof values) < 0) fail("cannot write");
  fsync(file);
  close(file);
  rename(path, "snapshot");
#ifndef NO_DIRECTORY_SYNC
  sync_directory();
#endif
  return OK;
}

int main(void) {
  start();
#ifdef LEFTOVER
  void (*volatile remove_leftover)(void) = NULL;
  if (access("snapshot.new", F_OK) == 0) remove_leftover();
#endif
  int file = open("snapshot", O_RDONLY);
  if (file >= 0 && read(file, values, sizeof values) != sizeof values) fail("the snapshot is truncated");
  close(file);
  sync_directory();
  serve();
}
