// A small store of four registers, in many designs. Each design has one classic defect, and a correct twin.
//
// A client sends `KIND KEY VALUE EXPECTED` on a line, where KIND is R (read), W (write) or C (compare and set). The answer is the
// value, or whether the write has happened. 0 stands for no value.

#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { KEYS = 4, PAGE = 4096 };

typedef struct {
  char kind;
  int key, value, expected;
  /// The client's connection; -1 once it has its answer.
  int socket;
} request;

typedef struct {
  /// The names of its defects, separated by spaces.
  const char *defects;
  void (*recover)(void);
  int (*get)(int key);
  void (*put)(request *);
  /// By default, one request is handled at a time.
  void (*handle)(request *);
} design;

extern const design replaced_files, folders, files_in_place, pages, mapped_page, heap, two_sectors, undo_journal;
extern const design log_with_snapshots, segments, narrow_locks;
extern pthread_mutex_t store_lock;

/// Whether the store is to have this defect.
bool has(const char *defect);
/// Ends the process if a call has failed.
#define CHECK(succeeded) ((succeeded) ? (void)0 : fail(#succeeded))
_Noreturn void fail(const char *what);

void answer(request *, int value);
/// Reads, compares, writes and answers, without a lock.
void carry_out(request *);

/// `PREFIX` followed by the number. It is valid until the thread's next call.
const char *name_of(const char *prefix, int number);
/// Creates the file if it is missing, and makes its name durable.
int open_durably(const char *name, int flags);
void write_at(int file, const void *bytes, size_t count, off_t offset);
/// Changes a number atomically. It needs room for two.
void write_number(int file, int number, off_t offset);
/// 0 if the file is too short.
int number_at(int file, off_t offset);
/// 0 if the file is missing or too short.
int number_in(const char *name);
void sync_folder(const char *name);
void replace_file(const char *name, const char *temporary, const void *bytes, size_t count);
