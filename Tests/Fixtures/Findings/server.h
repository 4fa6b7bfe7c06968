// What the stores in this directory share: an HTTP frame, and changes that must not affect a finding.
#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#ifndef TIMEOUT_MS
#define TIMEOUT_MS 200
#endif

enum { KEYS = 64, MAX_CONNECTIONS = 64, OK = 200, NOT_FOUND = 404, UNAVAILABLE = 503 };

// Each store defines these. They return an HTTP status. A value of 0 means that the key does not exist.
static int get(int key, long *value);
static int put(int key, long value);

static long values[KEYS];

static void fail(const char *message) {
  fprintf(stderr, "%s\n", message);
  exit(1);
}

static void start(void) {
  signal(SIGPIPE, SIG_IGN);
  setvbuf(stdout, NULL, _IOLBF, 0);
#ifdef EXTRA_RANDOM
  unsigned char jitter;
  if (getrandom(&jitter, 1, 0) == 1) usleep(jitter * 100);
#endif
#ifdef LOG_LINES
  printf("starting as process %d\n", getpid());
#endif
}

// Returns 0 while the request is incomplete.
static int respond(int connection, const char *request) {
  const char *body = strstr(request, "\r\n\r\n");
  int is_put = request[0] == 'P';
  if (!body || (is_put && !body[4])) return 0;
  int key = atoi(strstr(request, " /k") + 3) % KEYS;
  long value = 0;
  // Clients may write 0, so stored values are offset by one.
  int status = is_put ? put(key, atol(body + 4) + 1) : get(key, &value);
#ifdef LOG_LINES
  printf("%s of key %d has status %d\n", is_put ? "write" : "read", key, status);
  FILE *log = fopen("requests.log", "a");
  fprintf(log, "%d %d\n", key, status);
  fclose(log);
#endif
  char text[32] = "";
  if (!is_put && status == OK && value == 0) status = NOT_FOUND;
  if (!is_put && status == OK) snprintf(text, sizeof text, "%ld", value - 1);
  dprintf(connection, "HTTP/1.1 %d -\r\nContent-Length: %zu\r\n\r\n%s", status, strlen(text), text);
  return 1;
}

static void serve(void) {
  static char requests[MAX_CONNECTIONS][512];
  struct pollfd watched[MAX_CONNECTIONS];
  for (int i = 0; i < MAX_CONNECTIONS; i++) watched[i] = (struct pollfd){.fd = -1, .events = POLLIN};
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
  int listener = watched[0].fd = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
  if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 64)) fail("cannot listen");
  for (int oldest = 0;;) {
    poll(watched, MAX_CONNECTIONS, TIMEOUT_MS);
    for (int i = 1; i < MAX_CONNECTIONS; i++) {
      if (!watched[i].revents) continue;
      size_t length = strlen(requests[i]);
      ssize_t count = read(watched[i].fd, requests[i] + length, sizeof requests[i] - length - 1);
      if (count > 0) requests[i][length + count] = 0;
      if (count > 0 && respond(watched[i].fd, requests[i])) requests[i][0] = 0;
      if (count > 0) continue;
      close(watched[i].fd);
      watched[i].fd = -1;
    }
    if (!watched[0].revents) continue;
    int slot = 1;
    while (slot < MAX_CONNECTIONS && watched[slot].fd >= 0) slot++;
    if (slot == MAX_CONNECTIONS) {
      slot = 1 + oldest++ % (MAX_CONNECTIONS - 1);
      close(watched[slot].fd);
    }
    watched[slot].fd = accept(listener, NULL, NULL);
    requests[slot][0] = 0;
  }
}

static void sync_directory(void) {
  int directory = open(".", O_RDONLY);
  fsync(directory);
  close(directory);
}
