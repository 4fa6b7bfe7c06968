#include "call.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PORT = 6379, MAX_SERVERS = 32, MAX_REDIRECTS = 2 };

typedef struct {
  char host[TEXT_SIZE];
  FILE *stream;
} Server;

// After these errors, the command has had no effect.
static const char *const definite_errors[] = {"MOVED", "NOLEADER", "REJECTED", "LOADING"};

static Server servers[MAX_SERVERS];

// A static executable cannot rely on getaddrinfo, which loads shared libraries.
static bool resolve(const char *host, struct in_addr *address) {
  if (inet_aton(host, address)) return true;
  FILE *hosts = fopen("/etc/hosts", "r");
  if (!hosts) return false;
  bool is_found = false;
  char line[TEXT_SIZE];
  while (!is_found && fgets(line, sizeof line, hosts)) {
    const char *first = strtok(line, " \t\n");
    if (!first || !inet_aton(first, address)) continue;
    for (const char *name = strtok(NULL, " \t\n"); name; name = strtok(NULL, " \t\n")) {
      if (strcmp(name, host) == 0) is_found = true;
    }
  }
  fclose(hosts);
  return is_found;
}

static FILE *connect_to(const char *host) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PORT)};
  if (!resolve(host, &address.sin_addr)) return NULL;
  int connection = socket(AF_INET, SOCK_STREAM, 0);
  if (connect(connection, (struct sockaddr *)&address, sizeof address) == 0) return fdopen(connection, "r");
  close(connection);
  return NULL;
}

static Server *find_server(const char *host) {
  for (Server *server = servers; server < servers + MAX_SERVERS; server++) {
    if (!server->host[0]) snprintf(server->host, sizeof server->host, "%s", host);
    if (strcmp(server->host, host) == 0) return server;
  }
  return NULL;
}

static bool read_line(FILE *stream, char *line) {
  if (!fgets(line, TEXT_SIZE, stream) || !strchr(line, '\n')) return false;
  line[strcspn(line, "\r\n")] = '\0';
  return true;
}

static Outcome classify_error(const char *error) {
  for (size_t i = 0; i < sizeof definite_errors / sizeof *definite_errors; i++) {
    if (strncmp(error, definite_errors[i], strlen(definite_errors[i])) == 0) return FAILED;
  }
  return UNKNOWN;
}

static bool read_response(FILE *stream, Response *response) {
  char line[TEXT_SIZE];
  if (!read_line(stream, line) || !line[0]) return false;
  strcpy(response->text, line + 1);
  response->outcome = line[0] == '-' ? classify_error(response->text) : SUCCEEDED;
  response->is_null = strcmp(line, "$-1") == 0;
  if (line[0] == '$' && !response->is_null) return read_line(stream, response->text);
  return true;
}

static Response call_once(const char *host, const char *command) {
  Server *server = find_server(host);
  if (server && !server->stream) server->stream = connect_to(host);
  if (!server || !server->stream) return (Response){.outcome = FAILED, .text = "no connection"};

  char line[2 * TEXT_SIZE];
  int length = snprintf(line, sizeof line, "%s\r\n", command);
  bool is_sent = send(fileno(server->stream), line, length, MSG_NOSIGNAL) == length;
  Response response;
  if (is_sent && read_response(server->stream, &response)) return response;
  fclose(server->stream);
  server->stream = NULL;
  return (Response){.outcome = is_sent ? UNKNOWN : FAILED, .text = "connection lost"};
}

Response call(const char *host, const char *command) {
  Response response = call_once(host, command);
  for (int redirects = 0; redirects < MAX_REDIRECTS && response.outcome == FAILED; redirects++) {
    char leader[TEXT_SIZE];
    if (sscanf(response.text, "MOVED %*d %[^:]", leader) != 1) break;
    response = call_once(leader, command);
  }
  return response;
}
