// A long-running client for the operations get, put and delete of the `register` workload.
// See docs/reference/client-protocol.md.
#include <stdio.h>
#include <string.h>

#include "call.h"

enum { FIELD_SIZE = 64, OPERATION_SIZE = 1024 };

// Copies a string or a number from a flat JSON object. A missing field becomes an empty string.
static void read_field(const char *object, const char *name, char value[FIELD_SIZE]) {
  char label[FIELD_SIZE];
  snprintf(label, sizeof label, "\"%s\":", name);
  const char *start = strstr(object, label);
  start = start ? start + strlen(label) : "";
  start += strspn(start, " \"");
  snprintf(value, FIELD_SIZE, "%.*s", (int)strcspn(start, "\",}"), start);
}

static void print_error(const char *type, char *error) {
  for (char *special = strpbrk(error, "\"\\"); special; special = strpbrk(special, "\"\\")) *special = '\'';
  printf("{\"type\": \"%s\", \"error\": \"%s\"}\n", type, error);
}

static bool is_integer(const char *string) { return string[0] && !string[strspn(string, "-0123456789")]; }

static void print_outcome(Response response, bool is_read) {
  if (response.outcome != SUCCEEDED) {
    print_error(response.outcome == FAILED ? "fail" : "info", response.text);
  } else if (!is_read) {
    puts("{\"type\": \"ok\"}");
  } else if (response.is_null || is_integer(response.text)) {
    printf("{\"type\": \"ok\", \"value\": %s}\n", response.is_null ? "null" : response.text);
  } else {
    print_error("malformed", response.text);
  }
}

static void perform(const char *operation) {
  char function[FIELD_SIZE], key[FIELD_SIZE], value[FIELD_SIZE], server[FIELD_SIZE];
  read_field(operation, "f", function);
  read_field(operation, "key", key);
  read_field(operation, "value", value);
  read_field(operation, "server", server);

  char command[TEXT_SIZE];
  bool is_read = strcmp(function, "get") == 0;
  if (is_read) {
    snprintf(command, sizeof command, "GET %s", key);
  } else if (strcmp(function, "put") == 0) {
    snprintf(command, sizeof command, "SET %s %s", key, value);
  } else if (strcmp(function, "delete") == 0) {
    snprintf(command, sizeof command, "DEL %s", key);
  } else {
    print_outcome((Response){.outcome = FAILED, .text = "unsupported operation"}, false);
    return;
  }
  print_outcome(call(server, command), is_read);
}

int main(void) {
  setvbuf(stdout, NULL, _IOLBF, 0);
  char operation[OPERATION_SIZE];
  while (fgets(operation, sizeof operation, stdin)) perform(operation);
}
