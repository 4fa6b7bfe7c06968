// Does one thing for each line of standard input, whose first word names it, and answers with a line.
#define _GNU_SOURCE
#include <cpuid.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/signalfd.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static volatile int alarms;
static volatile int flag;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static char order[64];

static void count_alarm(int signal) { alarms += signal == SIGALRM; }

static void *take_turn(void *name) {
  for (int turn = 0; turn < 4; turn++) {
    pthread_mutex_lock(&lock);
    strcat(order, name);
    pthread_mutex_unlock(&lock);
    sched_yield();
  }
  return NULL;
}

static void *set_flag(void *unused) {
  usleep(5000);
  flag = 1;
  return unused;
}

static void *sleep_long(void *unused) {
  sleep(3600);
  return unused;
}

static void *run_echo(void *unused) {
  execl("/bin/sh", "sh", "-c", "echo replaced", NULL);
  return unused;
}

static void write_file(const char *text, int is_durable) {
  int file = open("file", O_WRONLY | O_CREAT | O_APPEND, 0644);
  if (write(file, text, strlen(text)) < 0) exit(1);
  if (is_durable && fsync(file)) printf("failed ");
  close(file);
}

int main(void) {
  char line[256];
  setvbuf(stdout, NULL, _IOLBF, 0);
  while (fgets(line, sizeof line, stdin)) {
    char *word = strtok(line, "\n");
    struct timespec time;
    if (!strcmp(word, "clock")) {
      clock_gettime(CLOCK_MONOTONIC, &time);
      printf("%ld.%09ld", time.tv_sec, time.tv_nsec);
      clock_gettime(CLOCK_REALTIME, &time);
      printf(" %ld\n", time.tv_sec);
    } else if (!strcmp(word, "sleep")) {
      usleep(250000);
      printf("awake\n");
    } else if (!strcmp(word, "random")) {
      unsigned long value;
      if (getrandom(&value, sizeof value, 0) < 0) return 1;
      printf("%lx %d\n", value, getpid());
    } else if (!strcmp(word, "threads")) {
      pthread_t threads[3];
      order[0] = 0;
      for (int place = 0; place < 3; place++) pthread_create(&threads[place], NULL, take_turn, (char *[]){"a", "b", "c"}[place]);
      for (int place = 0; place < 3; place++) pthread_join(threads[place], NULL);
      printf("%s\n", order);
    } else if (!strcmp(word, "alarm")) {
      signal(SIGALRM, count_alarm);
      struct itimerval interval = {{0, 100000}, {0, 100000}};
      setitimer(ITIMER_REAL, &interval, NULL);
      while (alarms < 3) pause();
      printf("%d alarms\n", alarms);
    } else if (!strcmp(word, "child")) {
      pid_t child = fork();
      if (!child) {
        usleep(100000);
        _exit(7);
      }
      int status;
      waitpid(child, &status, 0);
      printf("child ended with %d\n", WEXITSTATUS(status));
    } else if (!strcmp(word, "command")) {
      fflush(stdout);
      if (system("sleep 1; echo done")) return 1;
    } else if (!strcmp(word, "replace")) {
      pthread_t other, thread;
      pthread_create(&other, NULL, set_flag, NULL);
      pthread_create(&thread, NULL, run_echo, NULL);
      pause();
    } else if (!strcmp(word, "write")) {
      write_file("written ", 0);
      printf("written\n");
    } else if (!strcmp(word, "sync")) {
      write_file("synced ", 1);
      printf("synced\n");
    } else if (!strcmp(word, "read")) {
      char content[256] = "";
      FILE *file = fopen("file", "r");
      if (file && !fgets(content, sizeof content, file)) content[0] = 0;
      if (file) fclose(file);
      printf("[%s]\n", content);
    } else if (!strcmp(word, "sync all")) {
      write_file("all ", 0);
      sync();
      printf("synced\n");
    } else if (!strcmp(word, "rest")) {
      // Signals interrupt this sleep, and it goes on for the rest of the time.
      struct timespec rest = {1, 0};
      while (nanosleep(&rest, &rest)) {}
      printf("rested\n");
    } else if (!strcmp(word, "pending")) {
      sigset_t set;
      sigemptyset(&set);
      sigaddset(&set, SIGUSR1);
      sigprocmask(SIG_BLOCK, &set, NULL);
      raise(SIGUSR1);
      int signal = 0;
      sigwait(&set, &signal);
      printf("signal %d\n", signal);
    } else if (!strcmp(word, "timerfd")) {
      int timer = timerfd_create(CLOCK_MONOTONIC, 0);
      unsigned long count;
      timerfd_settime(timer, 0, &(struct itimerspec){{0, 100000000}, {0, 100000000}}, NULL);
      usleep(350000);
      if (read(timer, &count, sizeof count) > 0) printf("%lu expirations\n", count);
    } else if (!strcmp(word, "signalfd")) {
      sigset_t set;
      sigemptyset(&set);
      sigaddset(&set, SIGALRM);
      sigprocmask(SIG_BLOCK, &set, NULL);
      int signals = signalfd(-1, &set, 0), poll = epoll_create1(0);
      struct epoll_event event = {.events = EPOLLIN};
      struct signalfd_siginfo found;
      epoll_ctl(poll, EPOLL_CTL_ADD, signals, &event);
      alarm(1);
      if (epoll_wait(poll, &event, 1, 5000) == 1 && read(signals, &found, sizeof found) > 0) printf("signal %d\n", found.ssi_signo);
    } else if (!strcmp(word, "close")) {
      close(0);
      printf("closed\n");
      pause();
    } else if (!strcmp(word, "look")) {
      // Looks at the clock until 20 ms have passed.
      struct timespec start;
      clock_gettime(CLOCK_MONOTONIC, &start);
      do clock_gettime(CLOCK_MONOTONIC, &time);
      while ((time.tv_sec - start.tv_sec) * 1000 + (time.tv_nsec - start.tv_nsec) / 1000000 < 20);
      printf("looked\n");
    } else if (!strcmp(word, "spin")) {
      // Waits for a thread without telling the system.
      pthread_t thread;
      pthread_create(&thread, NULL, set_flag, NULL);
      while (!flag) {}
      printf("flag is set\n");
    } else if (!strcmp(word, "count")) {
      // The same in a loop that changes something.
      pthread_t thread;
      pthread_create(&thread, NULL, set_flag, NULL);
      for (long rounds = 0; !flag; rounds++) __asm__ volatile("" : "+r"(rounds));
      printf("flag is set\n");
    } else if (!strcmp(word, "statistics")) {
      // The loop never reads its counter.
      static long rounds;
      pthread_t thread;
      pthread_create(&thread, NULL, set_flag, NULL);
      while (!flag) __asm__ volatile("addq $3, %0" : "+m"(rounds) : : "cc");
      printf("%ld\n", rounds);
    } else if (!strcmp(word, "bounded")) {
      // The counter is in no register either, but it ends the loop.
      static long rounds;
      __asm__ volatile("1: incq %0; cmpq $300000000, %0; jne 1b" : "+m"(rounds) : : "cc");
      printf("%ld\n", rounds);
    } else if (!strcmp(word, "rdrand")) {
      unsigned long value;
      __asm__ volatile("1: rdrand %0; jnc 1b" : "=r"(value) : : "cc");
      printf("%lx\n", value);
    } else if (!strcmp(word, "cpuid")) {
      unsigned a, b, c, d;
      __cpuid(1, a, b, c, d);
      printf("processor %u, %s\n", b >> 24, c & bit_RDRND ? "rdrand" : "no rdrand");
    } else if (!strcmp(word, "sleeper")) {
      pthread_t thread;
      pthread_create(&thread, NULL, sleep_long, NULL);
      printf("started\n");
    } else if (!strcmp(word, "compute")) {
      for (long rounds = 0;; rounds++) __asm__ volatile("" : "+r"(rounds));
    } else if (!strcmp(word, "lock")) {
      // A file lock that the same program holds by another descriptor.
      int first = open("lock", O_RDWR | O_CREAT, 0644), second = open("lock", O_RDWR);
      flock(first, LOCK_EX);
      flock(second, LOCK_EX);
    } else if (!strcmp(word, "crash")) {
      fprintf(stderr, "about to crash\n");
      *(volatile int *)0 = 1;
    } else if (!strcmp(word, "exit")) {
      return 3;
    }
  }
  return 0;
}
