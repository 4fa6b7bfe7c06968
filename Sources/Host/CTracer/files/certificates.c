// Finds certificates that are newer than the date of a run, because many programs only report a failed connection.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../machine/machine.h"
#include "certificates.h"
#include "descriptors.h"

/// A larger file is data or a trust store, most of whose certificates a program never uses.
#define MAX_FILE_SIZE (64 << 10)
#define PEM_HEADER "BEGIN CERTIFICATE-----"
#define UTC_TIME 0x17
#define GENERALIZED_TIME 0x18

/// Appends the DER encoding of each PEM certificate in `text`.
static void decode_pem(const char *text, buffer *der) {
  static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  while ((text = strstr(text, PEM_HEADER))) {
    unsigned bits = 0, count = 0;
    for (text += strlen(PEM_HEADER); *text && *text != '-'; text++) {
      const char *digit = strchr(digits, *text);
      if (!digit) continue;
      bits = bits << 6 | (unsigned)(digit - digits);
      count += 6;
      if (count >= 8) append(der, &(char){(char)(bits >> count % 8)}, 1);
      count %= 8;
    }
  }
}

/// Returns the latest `notBefore` in DER data that ends with NUL, or 0. It is the first of two adjacent times, and
/// a UTCTime until 2049 (RFC 5280, section 4.1.2.5).
static time_t latest_start(const char *der, size_t size) {
  time_t latest = 0;
  for (const char *tag = der; (tag = memchr(tag, UTC_TIME, der + size - tag)); tag++) {
    struct tm date = {0};
    const char *next = tag[1] == strlen("YYMMDDhhmmssZ") ? strptime(tag + 2, "%y%m%d%H%M%SZ", &date) : NULL;
    if (next && (*next == UTC_TIME || *next == GENERALIZED_TIME)) latest = MAX(latest, timegm(&date));
  }
  return latest;
}

void note_certificates(vt_machine *machine, int found, const struct stat *status) {
  if (!S_ISREG(status->st_mode) || !status->st_size || status->st_size > MAX_FILE_SIZE) return;
  inode *file = find_inode(machine, status->st_dev, status->st_ino);
  // A certificate that was issued during the run has the run's date.
  if (file->changes || file->is_searched_for_certificates) return;
  file->is_searched_for_certificates = true;
  char content[MAX_FILE_SIZE + 1], path[PATH_MAX];
  SCOPED_DESCRIPTOR copy = reopen(found, O_RDONLY);
  ssize_t size = read(copy, content, MAX_FILE_SIZE);
  if (size <= 0) return;
  content[size] = 0;
  SCOPED_BUFFER der = {0};
  decode_pem(content, &der);
  append(&der, content, size + 1);
  time_t start = latest_start(der.bytes, der.count);
  if (start <= machine->wall / SECOND) return;
  print(&machine->lists[VT_FUTURE_CERTIFICATES], "%ld %s%c", start, path_of(found, path), 0);
}
#endif
