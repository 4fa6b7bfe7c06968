// The options of TCP and UDP sockets. The host keeps all that a program sets, and tells the network those that it acts on.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>

struct socket_option {
  int level, name;
  size_t size;
  union {
    int number;
    struct linger linger;
    struct timeval time;
    char bytes[sizeof(struct tcp_info)];
  };
};

/// The defaults of Linux that are not the integer 0.
static const struct socket_option defaults[] = {
  {SOL_SOCKET, SO_SNDBUF, sizeof(int), {262144}},  {SOL_SOCKET, SO_RCVBUF, sizeof(int), {262144}},
  {SOL_SOCKET, SO_RCVLOWAT, sizeof(int), {1}},     {SOL_SOCKET, SO_LINGER, sizeof(struct linger), {0}},
  {SOL_SOCKET, SO_RCVTIMEO, sizeof(struct timeval), {0}}, {SOL_SOCKET, SO_SNDTIMEO, sizeof(struct timeval), {0}},
  {IPPROTO_TCP, TCP_KEEPIDLE, sizeof(int), {7200}}, {IPPROTO_TCP, TCP_KEEPINTVL, sizeof(int), {75}},
  {IPPROTO_TCP, TCP_KEEPCNT, sizeof(int), {9}},    {IPPROTO_TCP, TCP_MAXSEG, sizeof(int), {1448}},
  {IPPROTO_TCP, TCP_INFO, sizeof(struct tcp_info), {0}},
  {IPPROTO_IP, IP_TTL, sizeof(int), {64}},         {IPPROTO_IP, IP_OPTIONS, 0, {0}},
};

static struct socket_option option(const inet_socket *socket, int level, int name) {
  for (size_t place = 0; place < socket->option_count + COUNT(defaults); place++) {
    bool is_set = place < socket->option_count;
    const struct socket_option *each = is_set ? &socket->options[place] : &defaults[place - socket->option_count];
    if (each->level == level && each->name == name) return *each;
  }
  return (struct socket_option){level, name, sizeof(int), {0}};
}

void pass_options(vt_machine *machine, const inet_socket *socket) {
  struct linger linger = option(socket, SOL_SOCKET, SO_LINGER).linger;
  vt_socket_options options = {
    .reuses_address = option(socket, SOL_SOCKET, SO_REUSEADDR).number,
    .reuses_port = option(socket, SOL_SOCKET, SO_REUSEPORT).number,
    .is_ipv6 = socket->family == AF_INET6,
    .is_ipv6_only = option(socket, IPPROTO_IPV6, IPV6_V6ONLY).number,
    .resets_on_close = linger.l_onoff && !linger.l_linger,
    .keeps_alive = option(socket, SOL_SOCKET, SO_KEEPALIVE).number,
    .keep_idle = option(socket, IPPROTO_TCP, TCP_KEEPIDLE).number,
    .keep_interval = option(socket, IPPROTO_TCP, TCP_KEEPINTVL).number,
    .keep_count = option(socket, IPPROTO_TCP, TCP_KEEPCNT).number,
    .user_timeout = option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT).number,
  };
  ask_network(machine, socket, VT_CONFIGURE, &(vt_socket_call){.options = options});
}

static bool is_supported(const inet_socket *socket, int level, int name) {
  switch (level) {
  case SOL_SOCKET: return name != SO_ZEROCOPY;
  case IPPROTO_IP: return true;
  case IPPROTO_IPV6: return socket->family == AF_INET6;
  case IPPROTO_TCP: return socket->type == SOCK_STREAM && name != TCP_ULP && name != TCP_FASTOPEN_CONNECT;
  default: return false;
  }
}

int64_t set_option(vt_machine *machine, thread *thread, inet_socket *socket) {
  const struct user_regs_struct *registers = &thread->registers;
  struct socket_option new = {
    (int)registers->rsi, (int)registers->rdx, MIN((socklen_t)registers->r8, sizeof new.bytes), {.bytes = ""}};
  if (!is_supported(socket, new.level, new.name)) return -ENOPROTOOPT;
  if (!read_memory(thread, registers->r10, new.bytes, new.size)) return -EFAULT;
  bool is_keepalive = new.level == IPPROTO_TCP && new.name >= TCP_KEEPIDLE && new.name <= TCP_KEEPCNT;
  if (is_keepalive && (new.number < 1 || new.number > 32767)) return -EINVAL;
  if (new.level == SOL_SOCKET && (new.name == SO_SNDBUF || new.name == SO_RCVBUF)) new.number = 2 * MIN(new.number, 1 << 29);
  size_t place = 0;
  while (place < socket->option_count && (socket->options[place].level != new.level || socket->options[place].name != new.name)) {
    place++;
  }
  if (place == socket->option_count) socket->options = realloc(socket->options, ++socket->option_count * sizeof new);
  socket->options[place] = new;
  pass_options(machine, socket);
  return 0;
}

int64_t get_option(vt_machine *machine, thread *thread, inet_socket *socket) {
  const struct user_regs_struct *registers = &thread->registers;
  struct socket_option found = option(socket, (int)registers->rsi, (int)registers->rdx);
  if (!is_supported(socket, found.level, found.name)) return -EOPNOTSUPP;
  switch (found.level == SOL_SOCKET ? found.name : 0) {
  case SO_ERROR: found.number = (int)-ask_network(machine, socket, VT_TAKE_ERROR, NULL); break;
  case SO_TYPE: found.number = socket->type; break;
  case SO_DOMAIN: found.number = socket->family; break;
  case SO_PROTOCOL: found.number = socket->type == SOCK_STREAM ? IPPROTO_TCP : IPPROTO_UDP; break;
  case SO_ACCEPTCONN: found.number = socket->listens; break;
  }
  if (found.level == IPPROTO_TCP && found.name == TCP_INFO) {
    // Only the state is known.
    int open = socket->events & POLLRDHUP ? TCP_CLOSE_WAIT : TCP_ESTABLISHED;
    found.number = socket->listens ? TCP_LISTEN : ask_network(machine, socket, VT_PEER_ADDRESS, NULL) ? TCP_CLOSE : open;
  }
  socklen_t size;
  if (!read_memory(thread, registers->r8, &size, sizeof size)) return -EFAULT;
  size = (socklen_t)MIN(size, found.size);
  write_memory(thread, registers->r8, &size, sizeof size);
  return write_memory(thread, registers->r10, found.bytes, size) ? 0 : -EFAULT;
}

void inherit_options(inet_socket *socket, const inet_socket *listener) {
  size_t size = listener->option_count * sizeof *listener->options;
  socket->options = size ? memcpy(malloc(size), listener->options, size) : NULL;
  socket->option_count = listener->option_count;
}

int64_t socket_deadline(const vt_machine *machine, const inet_socket *socket, int name) {
  return timeout_moment(machine, option(socket, SOL_SOCKET, name).time);
}
#endif
