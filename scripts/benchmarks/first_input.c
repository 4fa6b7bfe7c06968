// Measures how much of a server's start a fork server could skip. Prints the CPU time that a native process has
// used when it first reads a clock, random bytes or its process ID, and when it first listens. Then ends the
// process.
//
//     cc -shared -fPIC -o first_input.so first_input.c
//     LD_PRELOAD=./first_input.so redis-server

#define _GNU_SOURCE
#include <stdio.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const char *first_input;
static double first_input_time;

static double cpu_milliseconds(void) {
  struct timespec time;
  syscall(SYS_clock_gettime, CLOCK_PROCESS_CPUTIME_ID, &time);
  return time.tv_sec * 1e3 + time.tv_nsec / 1e6;
}

static void note(const char *input) {
  if (first_input) return;
  first_input = input;
  first_input_time = cpu_milliseconds();
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  note("clock_gettime");
  return (int)syscall(SYS_clock_gettime, clock, time);
}

int gettimeofday(struct timeval *time, void *zone) {
  note("gettimeofday");
  return (int)syscall(SYS_gettimeofday, time, zone);
}

ssize_t getrandom(void *bytes, size_t count, unsigned flags) {
  note("getrandom");
  return syscall(SYS_getrandom, bytes, count, flags);
}

pid_t getpid(void) {
  note("getpid");
  return (pid_t)syscall(SYS_getpid);
}

int listen(int socket, int backlog) {
  fprintf(stderr, "%s after %.1f ms, listen after %.1f ms\n", first_input, first_input_time, cpu_milliseconds());
  _exit(0);
}
