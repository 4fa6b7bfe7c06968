#include "commit.h"

#define TEXT_OF(name) #name
#define TEXT(name) TEXT_OF(name)

const char *faultline_commit(void) {
#ifdef FAULTLINE_COMMIT
  return TEXT(FAULTLINE_COMMIT);
#else
  return "";
#endif
}
