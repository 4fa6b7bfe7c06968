// windows DEFECT [twin]: a busy program with one defect that needs a fault in a narrow window. It aborts when it notices the harm.
//
//   file      It rewrites a small file in place, once for every 50 writes to its log.
//   recovery  It does that only while it recovers from a crash in the middle of a batch.
//   line      It checks a lease, says so, and uses it 2 ms later without a further check.
//   function  Two threads change a counter without a lock, and without a system call in between.
//   guidance  A table overflows after five short pauses without a longer one. It reports how full the table is.

#include <assert.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static const char *defect;
static bool is_twin;

static bool has(const char *name) { return !strcmp(defect, name); }

static long milliseconds(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void save_settings(void) {
  int file = creat(is_twin ? "settings.new" : "settings", 0600);
  write(file, "x", 1);
  if (is_twin) fsync(file);
  close(file);
  if (is_twin) rename("settings.new", "settings");
}

static void recover(void) {
  struct stat status;
  assert(stat("settings", &status) || status.st_size == 1);
  if (!unlink("batch")) save_settings();
}

static void use_lease(void) {
  long checked = milliseconds();
  puts("the lease is still valid");
  usleep(2000);
  bool is_valid = milliseconds() - checked < 300;
  if (is_twin && !is_valid) return;
  assert(is_valid);
}

static int counter;
static void store_counter(int value) { assert(++counter == value); }

static void *count(void *unused) {
  static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
  while (!usleep(50000)) {
    if (is_twin) pthread_mutex_lock(&lock);
    store_counter(counter + 1);
    if (is_twin) pthread_mutex_unlock(&lock);
  }
  return unused;
}

static void note_pause(long length) {
  static int used;
  if (length < 25) return;
  used = length > 100 || (is_twin && used == 4) ? 0 : used + 1;
  printf("{\"antithesis_guidance\": {\"id\": \"table\", \"maximize\": true, \"guidance_data\": {\"left\": %d, \"right\": 5}}}\n", used);
  assert(used < 5);
}

int main(int argument_count, char **arguments) {
  defect = arguments[1];
  is_twin = argument_count > 2;
  setvbuf(stdout, NULL, _IOLBF, 0);
  recover();
  for (int number = 0; number < 2 && has("function"); number++) pthread_create(&(pthread_t){0}, NULL, count, NULL);
  int log = open("log", O_WRONLY | O_CREAT | O_APPEND, 0600);
  for (int round = 1;; round++) {
    long start = milliseconds();
    usleep(20000);
    if (has("guidance")) note_pause(milliseconds() - start);
    bool is_rare = round % 50 == 0;
    if (is_rare && has("file")) save_settings();
    if (is_rare && has("line")) use_lease();
    if (is_rare && has("recovery")) close(creat("batch", 0600));
    write(log, "x", 1);
    if (is_rare) unlink("batch");
    sync();
  }
}
