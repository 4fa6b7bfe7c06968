// Requests a membership change through the server on this machine.
//
//   admin add NODE, admin remove NODE   Add or remove that node.
//   admin grow NODE,NODE,...            Add a random learner among these nodes.
//   admin shrink NODE,NODE,...          Remove a random member among these nodes.
//
// A rejected or unanswered request is normal during faults, so only a usage error has a nonzero exit code.
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/time.h>
#include <sysexits.h>
#include <unistd.h>

#include "call.h"

enum { MAX_NODES = 7, TIMEOUT_MICROSECONDS = 200000 };

static const char *const LOCAL_SERVER = "127.0.0.1";

static void give_up(int signal_number) {
  (void)signal_number;
  _exit(EXIT_SUCCESS);
}

// Returns a random member or learner from a list such as "1,2,3". Returns 0 if there is none.
static int choose_node(bool wants_member, const char *nodes) {
  Response members = call(LOCAL_SERVER, "MEMBERS");
  if (members.outcome != SUCCEEDED) return 0;
  int choices[MAX_NODES];
  unsigned count = 0;
  for (int node = 1; node <= MAX_NODES; node++) {
    bool is_member = strchr(members.text, '0' + node);
    if (is_member == wants_member && strchr(nodes, '0' + node)) choices[count++] = node;
  }
  unsigned random_number;
  if (count == 0 || getrandom(&random_number, sizeof random_number, 0) < 0) return 0;
  return choices[random_number % count];
}

static int request_change(const char *verb, int node) {
  if (node == 0) return EXIT_SUCCESS;
  char command[TEXT_SIZE];
  snprintf(command, sizeof command, "%s %d", verb, node);
  printf("%s: %s\n", command, call(LOCAL_SERVER, command).text);
  return EXIT_SUCCESS;
}

int main(int count, char **arguments) {
  signal(SIGALRM, give_up);
  setitimer(ITIMER_REAL, &(struct itimerval){.it_value.tv_usec = TIMEOUT_MICROSECONDS}, NULL);
  if (count == 3) {
    const char *action = arguments[1];
    const char *nodes = arguments[2];
    if (strcmp(action, "add") == 0) return request_change("ADD", atoi(nodes));
    if (strcmp(action, "remove") == 0) return request_change("REMOVE", atoi(nodes));
    if (strcmp(action, "grow") == 0) return request_change("ADD", choose_node(false, nodes));
    if (strcmp(action, "shrink") == 0) return request_change("REMOVE", choose_node(true, nodes));
  }
  fputs("usage: admin add NODE | remove NODE | grow NODES | shrink NODES\n", stderr);
  return EX_USAGE;
}
