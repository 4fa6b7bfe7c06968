// Designs with a file for each key. Most defects follow section 4.4 of Pillai and others, "All File Systems Are Not Created Equal",
// OSDI 2014.

#include "store.h"

static int get_file(int key) { return number_in(name_of("k", key)); }

static void put_by_rename(request *request) {
  replace_file(name_of("k", request->key), "new", &request->value, sizeof(int));
}

const design replaced_files = {
  "truncate-then-write rename-before-sync remove-then-rename rename-not-synced short-write-ignored",
  .get = get_file, .put = put_by_rename};

// MARK: A folder for each key

static int get_from_folder(int key) { return number_in(name_of("keys/k", key)); }

static void put_into_folder(request *request) {
  if (!mkdir("keys", 0700) && !has("new-folder-not-synced")) sync_folder(".");
  int file = open("keys/new", O_WRONLY | O_CREAT | O_TRUNC, 0600);
  write_at(file, &request->value, sizeof(int), 0);
  CHECK(!fsync(file) && !close(file) && !rename("keys/new", name_of("keys/k", request->key)));
  sync_folder(has("wrong-folder-synced") ? "." : "keys");
}

const design folders = {"new-folder-not-synced wrong-folder-synced", .get = get_from_folder, .put = put_into_folder};

// MARK: Writes in place

static int files[KEYS];

static void open_files(void) {
  for (int key = 0; key < KEYS; key++) files[key] = open(name_of("k", key), O_RDWR | O_CREAT, 0600);
  sync_folder(".");
}

static void put_in_place(request *request) {
  int file = files[request->key];
  write_number(file, request->value, 0);
  if (has("answer-before-sync")) answer(request, true);
  CHECK(!(has("range-instead-of-sync") ? sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WRITE) : fdatasync(file)));
}

const design files_in_place = {
  "answer-before-sync range-instead-of-sync no-sync-at-start", open_files, get_file, put_in_place};

// MARK: Locks that cover less than a request

static pthread_mutex_t key_locks[KEYS];
/// 0 if the value is not cached.
static _Atomic int cache[KEYS];

static int get_through_cache(int key) {
  int value = cache[key] ?: get_file(key);
  if (has("cache-filled-without-lock")) cache[key] = value;
  return value;
}

static void put_beside_others(request *request) {
  char temporary[32];
  strcpy(temporary, name_of("new", has("shared-temporary-file") ? 0 : request->key));
  replace_file(name_of("k", request->key), temporary, &request->value, sizeof(int));
  cache[request->key] = 0;
}

static void handle_by_key(request *request) {
  bool is_read = request->kind == 'R';
  bool fills_cache = is_read && has("cache-filled-without-lock");
  if (fills_cache || (is_read && has("read-before-durable"))) return carry_out(request);
  if (request->kind == 'C' && has("compare-without-lock")) {
    if (get_file(request->key) != request->expected) return answer(request, false);
    request->kind = 'W';
  }
  pthread_mutex_lock(&key_locks[request->key]);
  carry_out(request);
  pthread_mutex_unlock(&key_locks[request->key]);
}

const design narrow_locks = {
  "compare-without-lock shared-temporary-file cache-filled-without-lock read-before-durable",
  .get = get_through_cache, .put = put_beside_others, .handle = handle_by_key};
