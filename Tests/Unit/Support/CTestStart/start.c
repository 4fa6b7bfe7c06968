#include "include/start.h"

// Swift Testing has no code that runs before all tests.
__attribute__((constructor)) static void start(void) { faultline_tests_start(); }
