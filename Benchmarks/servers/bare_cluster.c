// The upper bound of a live cluster's throughput: the system calls of three nodes and a client, without any other
// work.
//
// The client sends 64 records. The leader forwards them to two followers, all three append and sync them, and the
// leader responds when it and one follower have done so. The program prints the rate of these rounds in % of the
// rate of one file's syncs. It writes to the current directory.
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { batch_size = 64 * 183, seconds = 3 };

// The two ends of each connection.
static int client[2], followers[2][2];

static long check(long result) {
  if (result < 0) err(1, "a system call has failed");
  return result;
}

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static void connect_pair(int ends[2]) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  socklen_t size = sizeof address;
  int listener = check(socket(AF_INET, SOCK_STREAM, 0)), on = 1;
  check(bind(listener, (struct sockaddr *)&address, size));
  check(listen(listener, 1));
  check(getsockname(listener, (struct sockaddr *)&address, &size));
  ends[0] = check(socket(AF_INET, SOCK_STREAM, 0));
  check(connect(ends[0], (struct sockaddr *)&address, size));
  ends[1] = check(accept(listener, NULL, NULL));
  for (int end = 0; end < 2; end++) check(setsockopt(ends[end], IPPROTO_TCP, TCP_NODELAY, &on, sizeof on));
}

static int open_log(void) {
  char name[] = "log-XXXXXX";
  int log = check(mkstemp(name));
  check(unlink(name));
  return log;
}

static void append(int log, const char *batch) {
  check(write(log, batch, batch_size));
  check(fdatasync(log));
}

_Noreturn static void *follow(void *ends) {
  int leader = ((int *)ends)[1], log = open_log();
  for (char batch[batch_size];;) {
    check(recv(leader, batch, batch_size, MSG_WAITALL));
    append(log, batch);
    check(write(leader, batch, 1));
  }
}

_Noreturn static void *lead(void *unused) {
  int log = open_log();
  char batch[batch_size];
  long stored[2] = {0, 0};
  for (long round = 1;; round++) {
    check(recv(client[1], batch, batch_size, MSG_WAITALL));
    for (int peer = 0; peer < 2; peer++) check(write(followers[peer][0], batch, batch_size));
    append(log, batch);
    while (stored[0] < round && stored[1] < round) {
      struct pollfd peers[2] = {{followers[0][0], POLLIN}, {followers[1][0], POLLIN}};
      check(poll(peers, 2, -1));
      for (int peer = 0; peer < 2; peer++)
        if (peers[peer].revents) stored[peer] += check(read(peers[peer].fd, batch, batch_size));
    }
    check(write(client[1], batch, 1));
  }
}

int main(void) {
  static char batch[batch_size];
  long syncs = 0, rounds = 0;
  int log = open_log();
  for (double end = now() + seconds; now() < end; syncs++) append(log, batch);

  pthread_t thread;
  for (int peer = 0; peer < 2; peer++) {
    connect_pair(followers[peer]);
    pthread_create(&thread, NULL, follow, followers[peer]);
  }
  connect_pair(client);
  pthread_create(&thread, NULL, lead, NULL);
  for (double end = now() + seconds; now() < end; rounds++) {
    check(write(client[0], batch, batch_size));
    check(read(client[0], batch, 1));
  }
  printf("%.1f\n", 100.0 * rounds / syncs);
}
