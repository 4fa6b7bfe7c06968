// client NUMBER ADDRESS: reads and changes the registers of a store, and prints its history.

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

enum { KEYS = 4 };

static int connect_to(const char *host) {
  struct sockaddr_in address = {AF_INET, htons(7000), {inet_addr(host)}};
  for (;; usleep(2000)) {
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    // A server that has lost power does not close its connections.
    struct timeval patience = {0, getenv("PATIENT") ? 500000 : 20000};
    setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    setsockopt(connection, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    if (!connect(connection, (struct sockaddr *)&address, sizeof address)) return connection;
    close(connection);
  }
}

/// It is valid until the next call.
static const char *json(int value) {
  static char text[16];
  snprintf(text, sizeof text, value ? "%d" : "null", value);
  return text;
}

static void invoke(char kind, int key, int value, int expected) {
  printf("{\"type\":\"invoke\",\"key\":\"k%d\",", key);
  if (kind == 'R') puts("\"f\":\"read\"}");
  if (kind == 'W') printf("\"f\":\"write\",\"value\":%d}\n", value);
  if (kind == 'C') printf("\"f\":\"cas\",\"value\":[%s,%d]}\n", json(expected), value);
}

int main(int count, char **arguments) {
  unsigned seed;
  if (count != 3 || getrandom(&seed, sizeof seed, 0) < 0) return 1;
  srand(seed);
  setvbuf(stdout, NULL, _IOLBF, 0);
  signal(SIGPIPE, SIG_IGN);
  int connection = -1, seen[KEYS] = {0}, unread = 0;
  for (int value = atoi(arguments[1]) * 1000000 + 1;; value++) {
    if (connection < 0) {
      connection = connect_to(arguments[2]);
      // A write would hide what a crash has done.
      unread = KEYS;
    }
    if (!unread) usleep(rand() % (getenv("PATIENT") ? 40000 : 6000));
    int key = unread ? unread - 1 : rand() % KEYS;
    char kind = unread ? 'R' : "RRWC"[rand() % 4], line[16] = "";
    unread -= unread > 0;
    invoke(kind, key, value, seen[key]);
    dprintf(connection, "%c %d %d %d\n", kind, key, value, seen[key]);
    // A connection can break in the middle of a response.
    if (read(connection, line, sizeof line - 1) <= 0 || !strchr(line, '\n')) {
      puts("{\"type\":\"info\"}");
      close(connection);
      connection = -1;
    } else if (kind == 'R') {
      seen[key] = atoi(line);
      printf("{\"type\":\"ok\",\"value\":%s}\n", json(seen[key]));
    } else {
      if (atoi(line)) seen[key] = value;
      printf("{\"type\":\"%s\"}\n", atoi(line) ? "ok" : "fail");
    }
  }
}
