// Three nodes, of which n1 has the data and the others forward requests to it. Each macro plants one bug.
#include "server.h"

static const char *primary;
static int upstream = -1;
static int data;

// Returns the status of the primary's response, or UNAVAILABLE if there is none in time.
static int forward(const char *request, long *value) {
  if (upstream < 0) {
    struct sockaddr_in address = {
      .sin_family = AF_INET, .sin_port = htons(80), .sin_addr.s_addr = inet_addr(primary)};
    struct timeval timeout = {.tv_usec = TIMEOUT_MS * 1000};
    upstream = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(upstream, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    setsockopt(upstream, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    if (connect(upstream, (struct sockaddr *)&address, sizeof address)) shutdown(upstream, SHUT_RDWR);
  }
  char response[256] = "";
  ssize_t count =
    write(upstream, request, strlen(request)) < 0 ? -1 : read(upstream, response, sizeof response - 1);
  if (count > 0) {
    int status = atoi(response + strlen("HTTP/1.1 "));
    *value = status == OK ? atol(strstr(response, "\r\n\r\n") + 4) + 1 : 0;
    return status == NOT_FOUND ? OK : status;
  }
#ifdef EXIT_ON_TIMEOUT
  if (count < 0 && errno == EAGAIN) fail("no response from the primary");
#endif
#ifdef NO_RECONNECT
  shutdown(upstream, SHUT_RDWR);
#else
  close(upstream);
  upstream = -1;
#endif
  return UNAVAILABLE;
}

static int get(int key, long *value) {
  if (!primary) {
    *value = values[key];
    return OK;
  }
  char request[64];
  snprintf(request, sizeof request, "GET /k%d HTTP/1.1\r\n\r\n", key);
  int status = forward(request, value);
#ifdef STALE_CACHE
  if (status == OK) values[key] = *value;
  *value = values[key];
  status = OK;
#endif
  return status;
}

static int put(int key, long value) {
  if (!primary) {
    if (pwrite(data, &value, sizeof value, key * sizeof value) < 0) fail("cannot write");
    fsync(data);
    values[key] = value;
    return OK;
  }
  char request[96];
  snprintf(request, sizeof request, "PUT /k%d HTTP/1.1\r\n\r\n%ld", key, value - 1);
  return forward(request, &value);
}

int main(int count, char **arguments) {
  assert(count == 3);
  start();
  if (strcmp(arguments[1], "n1") != 0) primary = arguments[2];
  data = open("data", O_CREAT | O_RDWR, 0600);
  if (ftruncate(data, sizeof values) || read(data, values, sizeof values) < 0) fail("cannot read");
  fsync(data);
  sync_directory();
  serve();
}
