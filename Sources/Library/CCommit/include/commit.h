#ifndef FAULTLINE_COMMIT_H
#define FAULTLINE_COMMIT_H

/// The commit that the program was built from, with `.modified` behind it where the sources had been changed since;
/// empty where the build was not told.
const char *faultline_commit(void);

#endif
