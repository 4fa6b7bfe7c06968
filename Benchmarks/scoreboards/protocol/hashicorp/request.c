// Sends one request to the store on this machine, such as `request ADD 10.0.0.2`. Fails if the store rejects it.
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { CLIENT_PORT = 6379 };

int main(int count, char **arguments) {
  struct sockaddr_in store = {.sin_family = AF_INET, .sin_port = htons(CLIENT_PORT)};
  store.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  int connection = socket(AF_INET, SOCK_STREAM, 0);
  if (count < 2 || connect(connection, (struct sockaddr *)&store, sizeof store)) return EXIT_FAILURE;
  dprintf(connection, "%s %s\n", arguments[1], count > 2 ? arguments[2] : "");
  char response[256] = "";
  if (read(connection, response, sizeof response - 1) <= 0) return EXIT_FAILURE;
  fputs(response, stdout);
  return response[0] == '-' ? EXIT_FAILURE : EXIT_SUCCESS;
}
