// Designs that overwrite the pages of one file.

#include "store.h"

#include <sys/mman.h>

static int file;

static void open_pages(void) { file = open_durably("pages", 0); }
static int get_page(int key) { return number_at(file, key * PAGE); }

// See Rebello and others, "Can Applications Recover from fsync Failures?", USENIX ATC 2020.
static void put_page(request *request) {
  write_number(file, request->value, request->key * PAGE);
  while (fsync(file) && !has("failed-sync-ignored")) CHECK(has("failed-sync-repeated"));
}

const design pages = {"failed-sync-ignored failed-sync-repeated", open_pages, get_page, put_page};

// MARK: A mapped file

static int *mapping;

static void map_page(void) {
  open_pages();
  CHECK(!ftruncate(file, PAGE) && !fsync(file));
  mapping = mmap(NULL, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
}

static int get_mapped(int key) { return mapping[key]; }

static void put_mapped(request *request) {
  mapping[request->key] = request->value;
  CHECK(!msync(mapping, PAGE, has("mapping-not-synced") ? MS_ASYNC : MS_SYNC));
}

const design mapped_page = {"mapping-not-synced", map_page, get_mapped, put_mapped};

// MARK: Pointers to values

static int get_by_pointer(int key) {
  int page = number_at(file, key * 2 * sizeof(int));
  return page ? number_at(file, page * PAGE) : 0;
}

static void put_by_pointer(request *request) {
  int page = lseek(file, 0, SEEK_END) / PAGE + 1;
  write_number(file, request->value, page * PAGE);
  if (!has("pointer-before-data")) CHECK(!fsync(file));
  write_number(file, page, request->key * 2 * sizeof(int));
  CHECK(!fsync(file));
}

const design heap = {"pointer-before-data", open_pages, get_by_pointer, put_by_pointer};

// MARK: Values that need two sectors

/// A value is the sum of the first and the last number.
typedef struct {
  int first, padding[200], last;
} wide_value;

static wide_value widen(int value) { return (wide_value){.first = value * 3, .last = value * -2}; }

static int get_wide(int key) {
  wide_value value = {0};
  int file = open(name_of("k", key), O_RDONLY);
  if (file >= 0) CHECK(read(file, &value, sizeof value) >= 0 && !close(file));
  return value.first + value.last;
}

static void put_wide(request *request) {
  wide_value value = widen(request->value);
  const char *name = name_of("k", request->key);
  int file = has("torn-overwrite") ? open(name, O_WRONLY) : -1;
  if (file < 0) return replace_file(name, "new", &value, sizeof value);
  write_at(file, &value, sizeof value, 0);
  CHECK(!fsync(file) && !close(file));
}

const design two_sectors = {"torn-overwrite", .get = get_wide, .put = put_wide};

// MARK: A journal with the old value

typedef struct {
  int key, value, check;
} undo_record;

static int check_of(undo_record record) { return record.value * 31 + record.key + 1; }

static int get_journaled(int key) {
  return number_at(file, key * PAGE) + number_at(file, key * PAGE + offsetof(wide_value, last));
}

static void overwrite(int key, int number) {
  wide_value value = widen(number);
  write_at(file, &value, sizeof value, key * PAGE);
  CHECK(!fsync(file) && !unlink("journal"));
  if (!has("journal-removal-not-synced")) sync_folder(".");
}

static void roll_back(void) {
  open_pages();
  undo_record record;
  int journal = open("journal", O_RDONLY);
  bool is_whole = journal >= 0 && read(journal, &record, sizeof record) == sizeof record && record.check == check_of(record);
  if (is_whole) overwrite(record.key, record.value);
}

static void put_journaled(request *request) {
  undo_record record = {request->key, get_journaled(request->key)};
  record.check = check_of(record);
  int journal = open("journal", O_WRONLY | O_CREAT | O_TRUNC, 0600);
  write_at(journal, &record, sizeof record, 0);
  CHECK(!fsync(journal) && !close(journal));
  if (!has("journal-name-not-synced")) sync_folder(".");
  overwrite(request->key, request->value);
}

const design undo_journal = {"journal-name-not-synced journal-removal-not-synced", roll_back, get_journaled, put_journaled};
