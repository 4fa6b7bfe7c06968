// Requests to a store that takes inline commands on port 6379 and responds as Redis does.
#pragma once

#include <stdbool.h>

enum { TEXT_SIZE = 256 };

typedef enum { SUCCEEDED, FAILED, UNKNOWN } Outcome;

typedef struct {
  Outcome outcome;
  bool is_null;
  char text[TEXT_SIZE];  // The result or the error.
} Response;

// Sends a command to a host, given by its address or by its name in /etc/hosts, and follows redirects.
Response call(const char *host, const char *command);
