#ifndef FAULTLINE_COMMIT_H
#define FAULTLINE_COMMIT_H

/// Returns the commit from which the program was built, with the suffix `.modified` if there were uncommitted
/// changes. Returns an empty string if no commit was specified at build time.
const char *faultline_commit(void);

#endif
