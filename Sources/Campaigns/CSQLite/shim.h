#pragma once
#include <sqlite3.h>

// Swift does not see SQLITE_TRANSIENT, which tells SQLite to copy the text.
static inline int faultline_bind_text(sqlite3_stmt *statement, int place, const char *text, sqlite3_uint64 count) {
  return sqlite3_bind_text64(statement, place, text, count, SQLITE_TRANSIENT, SQLITE_UTF8);
}
