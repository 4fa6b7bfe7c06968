// store DEFECT [twin]: the part that all designs share.

#include "store.h"

#include <arpa/inet.h>
#include <signal.h>

static const design *const designs[] = {
  &replaced_files, &folders, &files_in_place, &pages, &mapped_page, &heap, &two_sectors, &undo_journal,
  &log_with_snapshots, &segments, &narrow_locks, NULL};
static const design *chosen;
static const char *chosen_defect = "";
pthread_mutex_t store_lock = PTHREAD_MUTEX_INITIALIZER;

bool has(const char *defect) { return !strcmp(defect, chosen_defect); }

void fail(const char *what) {
  fprintf(stderr, "fatal: %s\n", what);
  exit(1);
}

// MARK: Files

const char *name_of(const char *prefix, int number) {
  static _Thread_local char name[32];
  snprintf(name, sizeof name, "%s%d", prefix, number);
  return name;
}

void sync_folder(const char *name) {
  int folder = open(name, O_RDONLY);
  CHECK(!fsync(folder));
  close(folder);
}

int open_durably(const char *name, int flags) {
  int file = open(name, O_RDWR | O_CREAT | flags, 0600);
  CHECK(file >= 0);
  sync_folder(".");
  return file;
}

void write_at(int file, const void *bytes, size_t count, off_t offset) {
  for (ssize_t done = 0; count; count -= done, offset += done, bytes = (const char *)bytes + done) {
    done = pwrite(file, bytes, count, offset);
    CHECK(done > 0);
    if (has("short-write-ignored")) return;
  }
}

void write_number(int file, int number, off_t offset) {
  // A disk writes a sector as a whole, but a short write takes only half of the bytes.
  write_at(file, (int[]){number, 0}, 2 * sizeof number, offset);
}

int number_at(int file, off_t offset) {
  int number;
  return pread(file, &number, sizeof number, offset) == sizeof number ? number : 0;
}

int number_in(const char *name) {
  int file = open(name, O_RDONLY);
  if (file < 0) return 0;
  int number = number_at(file, 0);
  close(file);
  return number;
}

void replace_file(const char *name, const char *temporary, const void *bytes, size_t count) {
  int file = open(has("truncate-then-write") ? name : temporary, O_WRONLY | O_CREAT | O_TRUNC, 0600);
  write_at(file, bytes, count, 0);
  if (!has("rename-before-sync")) CHECK(!fsync(file));
  if (has("remove-then-rename")) unlink(name);
  if (!has("truncate-then-write")) CHECK(!rename(temporary, name));
  if (has("rename-before-sync")) CHECK(!fsync(file));
  if (!has("rename-not-synced")) sync_folder(".");
  close(file);
}

// MARK: Requests

void answer(request *request, int value) {
  if (request->socket >= 0) dprintf(request->socket, "%d\n", value);
  request->socket = -1;
}

void carry_out(request *request) {
  if (request->kind == 'R') return answer(request, chosen->get(request->key));
  bool writes = request->kind == 'W' || chosen->get(request->key) == request->expected;
  if (writes) chosen->put(request);
  answer(request, writes);
}

static void handle_alone(request *request) {
  pthread_mutex_lock(&store_lock);
  carry_out(request);
  pthread_mutex_unlock(&store_lock);
}

static void *serve(void *connection) {
  FILE *input = connection;
  for (request next; fscanf(input, " %c %d %d %d", &next.kind, &next.key, &next.value, &next.expected) == 4;) {
    next.socket = fileno(input);
    (chosen->handle ?: handle_alone)(&next);
  }
  fclose(input);
  return NULL;
}

int main(int count, char **arguments) {
  for (const design *const *each = designs; *each; each++) {
    if (count == 1) puts((*each)->defects);
    if (count > 1 && strstr((*each)->defects, arguments[1])) chosen = *each;
  }
  if (!chosen) return count > 1;
  if (count == 2 || strcmp(arguments[2], "twin")) chosen_defect = arguments[1];
  signal(SIGPIPE, SIG_IGN);
  // What a killed process has left in the page cache must be durable before a client sees it.
  if (!has("no-sync-at-start")) sync();
  if (chosen->recover) chosen->recover();

  int listener = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
  struct sockaddr_in address = {AF_INET, htons(7000), {inet_addr(getenv("IP") ?: "127.0.0.1")}};
  CHECK(!bind(listener, (struct sockaddr *)&address, sizeof address) && !listen(listener, 16));
  for (pthread_t thread;;) {
    CHECK(!pthread_create(&thread, NULL, serve, fdopen(accept(listener, NULL, NULL), "r")));
    pthread_detach(thread);
  }
}
