// Options of virtual sockets. The tracer stores every option that a program sets, and forwards the relevant ones to
// the network.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../files/descriptors.h"
#include "../machine/machine.h"
#include "../processes/threads.h"
#include "../processes/users.h"
#include "../time/clocks.h"
#include "interfaces.h"
#include "sockets.h"
#include <linux/netlink.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

typedef struct {
  int level, name;
  size_t size;
  union {
    int number;
    struct linger linger;
    struct timeval time;
    struct group_req group;
    char bytes[sizeof(struct group_req)];
  };
} option;

// clang-format off
#define NUMBER(level, name, value) {level, name, sizeof(int), {value}}
static const option zero = NUMBER(0, 0, 0);
/// The Linux defaults of the socket options whose default is not the integer 0.
static const option defaults[] = {
  NUMBER(SOL_SOCKET, SO_SNDBUF, 262144), NUMBER(SOL_SOCKET, SO_RCVBUF, 262144), NUMBER(SOL_SOCKET, SO_RCVLOWAT, 1),
  {SOL_SOCKET, SO_LINGER, sizeof(struct linger), {0}}, {SOL_SOCKET, SO_BINDTODEVICE, 0, {0}},
  {SOL_SOCKET, SO_RCVTIMEO, sizeof(struct timeval), {0}}, {SOL_SOCKET, SO_SNDTIMEO, sizeof(struct timeval), {0}},
  NUMBER(IPPROTO_TCP, TCP_MAXSEG, 1448), {IPPROTO_TCP, TCP_INFO, sizeof(struct tcp_info), {0}},
  {IPPROTO_TCP, TCP_CONGESTION, 16, {.bytes = "cubic"}}, NUMBER(IPPROTO_IP, IP_TTL, 64), NUMBER(IPPROTO_IP, IP_MTU, 1500),
  NUMBER(IPPROTO_IP, IP_MULTICAST_TTL, 1), NUMBER(IPPROTO_IP, IP_MULTICAST_LOOP, 1), {IPPROTO_IP, IP_OPTIONS, 0, {0}},
  NUMBER(IPPROTO_IPV6, IPV6_UNICAST_HOPS, 64),
};
// clang-format on

static const option *find_option(const option *options, size_t count, int level, int name) {
  for (size_t index = 0; index < count; index++) {
    if (options[index].level == level && options[index].name == name) return &options[index];
  }
  return NULL;
}

static const option *value_of(const virtual_socket *socket, int level, int name) {
  return find_option(ELEMENTS(option, socket->options), ELEMENT_COUNT(option, socket->options), level, name)
    ?: find_option(defaults, COUNT(defaults), level, name) ?: &zero;
}

int socket_option(const virtual_socket *socket, int level, int name) {
  return value_of(socket, level, name)->number;
}
int64_t socket_timeout(const virtual_socket *socket, int name) {
  return MAX(from_timeval(value_of(socket, SOL_SOCKET, name)->time), 0);
}

void set_tcp_defaults(const vt_machine *machine, virtual_socket *socket) {
  const option keepalive[] = {
    NUMBER(IPPROTO_TCP, TCP_KEEPIDLE, machine->tcp.keepalive_time),
    NUMBER(IPPROTO_TCP, TCP_KEEPINTVL, machine->tcp.keepalive_interval),
    NUMBER(IPPROTO_TCP, TCP_KEEPCNT, machine->tcp.keepalive_probes),
  };
  append(&socket->options, keepalive, sizeof keepalive);
}

void pass_options(vt_machine *machine, const virtual_socket *socket) {
  struct linger linger = value_of(socket, SOL_SOCKET, SO_LINGER)->linger;
  vt_socket_options options = {
    .reuses_address = socket_option(socket, SOL_SOCKET, SO_REUSEADDR),
    .reuses_port = socket_option(socket, SOL_SOCKET, SO_REUSEPORT),
    .is_ipv6 = socket->family == AF_INET6,
    .is_ipv6_only = socket_option(socket, IPPROTO_IPV6, IPV6_V6ONLY),
    .resets_on_close = linger.l_onoff && !linger.l_linger,
    .keeps_alive = socket_option(socket, SOL_SOCKET, SO_KEEPALIVE),
    .may_broadcast = socket_option(socket, SOL_SOCKET, SO_BROADCAST),
    .loops_multicast = socket_option(socket, IPPROTO_IP, IP_MULTICAST_LOOP),
    .binds_any_address = socket_option(socket, IPPROTO_IP, IP_FREEBIND),
    .keep_idle = socket_option(socket, IPPROTO_TCP, TCP_KEEPIDLE),
    .keep_interval = socket_option(socket, IPPROTO_TCP, TCP_KEEPINTVL),
    .keep_count = socket_option(socket, IPPROTO_TCP, TCP_KEEPCNT),
    .user_timeout = socket_option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT),
    .retries = machine->tcp.retries,
  };
  call_network(machine, socket, VT_CONFIGURE, &(vt_socket_call){.options = options});
}

static bool is_timestamping(int name) { return name == SO_TIMESTAMPING_OLD || name == SO_TIMESTAMPING_NEW; }

static bool is_supported(const virtual_socket *socket, int level, int name) {
  if (name < 0 || name > 127) return false;
  switch (level) {
  case SOL_SOCKET: return name != SO_ZEROCOPY && !is_timestamping(name);
  case SOL_NETLINK: return socket->family == AF_NETLINK;
  case SOL_PACKET: return socket->family == AF_PACKET;
  case IPPROTO_IP: return socket->family == AF_INET || socket->family == AF_INET6;
  case IPPROTO_IPV6: return socket->family == AF_INET6;
  case IPPROTO_TCP: return socket->type == SOCK_STREAM && name != TCP_ULP;
  default: return false;
  }
}

typedef struct {
  int level, name;
  const char *label;
  enum { NO_SOCKETS, IP_DATAGRAMS, ALL_SOCKETS } works_on;
} known_option;

// clang-format off
#define WORKS(level, name) {level, name, #name, ALL_SOCKETS}
#define DATAGRAMS(level, name) {level, name, #name, IP_DATAGRAMS}
#define STORED(level, name) {level, name, #name, NO_SOCKETS}
/// The support level of each known socket option. An option that is not listed here is stored but has no effect,
/// and reports refer to it by its number.
static const known_option known_options[] = {
  WORKS(SOL_SOCKET, SO_REUSEADDR), WORKS(SOL_SOCKET, SO_REUSEPORT), WORKS(SOL_SOCKET, SO_KEEPALIVE),
  WORKS(SOL_SOCKET, SO_BROADCAST), WORKS(SOL_SOCKET, SO_LINGER), WORKS(SOL_SOCKET, SO_RCVTIMEO), WORKS(SOL_SOCKET, SO_SNDTIMEO),
  WORKS(SOL_SOCKET, SO_ERROR), WORKS(SOL_SOCKET, SO_TYPE), WORKS(SOL_SOCKET, SO_DOMAIN), WORKS(SOL_SOCKET, SO_PROTOCOL),
  WORKS(SOL_SOCKET, SO_ACCEPTCONN),
  WORKS(IPPROTO_TCP, TCP_NODELAY), WORKS(IPPROTO_TCP, TCP_KEEPIDLE), WORKS(IPPROTO_TCP, TCP_KEEPINTVL),
  WORKS(IPPROTO_TCP, TCP_KEEPCNT), WORKS(IPPROTO_TCP, TCP_USER_TIMEOUT),
  WORKS(IPPROTO_IP, IP_FREEBIND),
  WORKS(IPPROTO_IPV6, IPV6_V6ONLY),

  DATAGRAMS(SOL_SOCKET, SO_TIMESTAMP), DATAGRAMS(SOL_SOCKET, SO_TIMESTAMPNS),
  DATAGRAMS(IPPROTO_IP, IP_TTL), DATAGRAMS(IPPROTO_IP, IP_TOS), DATAGRAMS(IPPROTO_IP, IP_HDRINCL),
  DATAGRAMS(IPPROTO_IP, IP_MTU_DISCOVER), DATAGRAMS(IPPROTO_IP, IP_MULTICAST_TTL), DATAGRAMS(IPPROTO_IP, IP_MULTICAST_LOOP),
  DATAGRAMS(IPPROTO_IP, IP_PKTINFO), DATAGRAMS(IPPROTO_IP, IP_RECVTTL), DATAGRAMS(IPPROTO_IP, IP_RECVTOS),
  DATAGRAMS(IPPROTO_IPV6, IPV6_UNICAST_HOPS), DATAGRAMS(IPPROTO_IPV6, IPV6_TCLASS), DATAGRAMS(IPPROTO_IPV6, IPV6_RECVPKTINFO),
  DATAGRAMS(IPPROTO_IPV6, IPV6_RECVHOPLIMIT), DATAGRAMS(IPPROTO_IPV6, IPV6_RECVTCLASS),

  STORED(SOL_SOCKET, SO_SNDBUF), STORED(SOL_SOCKET, SO_RCVBUF), STORED(SOL_SOCKET, SO_RCVLOWAT),
  STORED(SOL_SOCKET, SO_ATTACH_FILTER), STORED(SOL_SOCKET, SO_BINDTODEVICE), STORED(SOL_SOCKET, SO_OOBINLINE),
  STORED(SOL_SOCKET, SO_DONTROUTE), STORED(SOL_SOCKET, SO_PRIORITY), STORED(SOL_SOCKET, SO_MARK),
  STORED(SOL_SOCKET, SO_PEEK_OFF), STORED(SOL_SOCKET, SO_RXQ_OVFL), STORED(SOL_SOCKET, SO_MAX_PACING_RATE),
  STORED(IPPROTO_TCP, TCP_CORK), STORED(IPPROTO_TCP, TCP_DEFER_ACCEPT), STORED(IPPROTO_TCP, TCP_SYNCNT),
  STORED(IPPROTO_TCP, TCP_NOTSENT_LOWAT), STORED(IPPROTO_TCP, TCP_MAXSEG), STORED(IPPROTO_TCP, TCP_QUICKACK),
  STORED(IPPROTO_TCP, TCP_CONGESTION), STORED(IPPROTO_TCP, TCP_FASTOPEN), STORED(IPPROTO_TCP, TCP_LINGER2),
  STORED(IPPROTO_TCP, TCP_WINDOW_CLAMP), STORED(IPPROTO_TCP, TCP_INQ), STORED(IPPROTO_TCP, TCP_MD5SIG),
  STORED(IPPROTO_IP, IP_RECVERR), STORED(IPPROTO_IP, IP_ADD_SOURCE_MEMBERSHIP), STORED(IPPROTO_IP, IP_MULTICAST_IF),
  STORED(IPPROTO_IP, IP_OPTIONS), STORED(IPPROTO_IP, IP_MINTTL), STORED(IPPROTO_IP, IP_RECVORIGDSTADDR),
  STORED(IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT),
  STORED(IPPROTO_IPV6, IPV6_JOIN_GROUP), STORED(IPPROTO_IPV6, IPV6_RECVERR),
};
// clang-format on

static const known_option *find_known(int level, int name) {
  for (size_t index = 0; index < COUNT(known_options); index++) {
    if (known_options[index].level == level && known_options[index].name == name) return &known_options[index];
  }
  return NULL;
}

/// Records a warning that a socket option has no effect, unless the simulation implements the option.
static void note_ignored(const thread *self, const virtual_socket *socket, const option *new) {
  const known_option *known = find_known(new->level, new->name);
  bool has_ip_datagrams = socket->type != SOCK_STREAM && (socket->family == AF_INET || socket->family == AF_INET6);
  if (!known) {
    record_approximation(self, "The socket option %d at level %d has no effect.", new->name, new->level);
  } else if (known->works_on == NO_SOCKETS) {
    record_approximation(self, "The socket option %s has no effect.", known->label);
  } else if (known->works_on == IP_DATAGRAMS && !has_ip_datagrams) {
    record_approximation(self, "The socket option %s has no effect except on datagrams.", known->label);
  }
  if (new->level == IPPROTO_TCP && new->name == TCP_NODELAY && !new->number) {
    record_approximation(self, "Turning TCP_NODELAY off has no effect.");
  }
  if (new->level == SOL_SOCKET && new->name == SO_LINGER && new->linger.l_onoff && new->linger.l_linger) {
    record_approximation(self, "SO_LINGER with a timeout does not make close block.");
  }
}

/// Joins or leaves a multicast or netlink group. Returns NATIVE for any other option.
static int64_t change_membership(vt_machine *machine, virtual_socket *socket, const option *new) {
  if (new->level == SOL_NETLINK && (new->name == NETLINK_ADD_MEMBERSHIP || new->name == NETLINK_DROP_MEMBERSHIP)) {
    uint32_t bit = new->number >= 1 && new->number <= 32 ? 1u << (new->number - 1) : 0;
    socket->groups = new->name == NETLINK_ADD_MEMBERSHIP ? socket->groups | bit : socket->groups & ~bit;
    return new->number < 1 ? -EINVAL : 0;
  }
  bool is_old = new->name == IP_ADD_MEMBERSHIP || new->name == IP_DROP_MEMBERSHIP;
  if (new->level != IPPROTO_IP || (!is_old && new->name != MCAST_JOIN_GROUP && new->name != MCAST_LEAVE_GROUP))
    return NATIVE;
  if (socket->type == SOCK_STREAM) return -EPROTO;
  if (new->size < (is_old ? sizeof(struct ip_mreq) : sizeof new->group)) return -EINVAL;
  uint32_t group =
    is_old ? (uint32_t)new->number : ((const struct sockaddr_in *)&new->group.gr_group)->sin_addr.s_addr;
  bool joins = new->name == IP_ADD_MEMBERSHIP || new->name == MCAST_JOIN_GROUP;
  return call_network(
    machine, socket, joins ? VT_JOIN_GROUP : VT_LEAVE_GROUP, &(vt_socket_call){.ip = ntohl(group)});
}

/// Validates an option value as Linux does. Returns 0 or an `errno`.
static int check_value(const option *new) {
  // Most IP-level options accept a single byte.
  if (new->level == IPPROTO_IP) {
    return new->name == IP_TTL && (new->number < -1 || !new->number || new->number > 255) ? EINVAL : 0;
  }
  bool is_general = new->level == SOL_SOCKET,
       is_timeout = is_general && (new->name == SO_RCVTIMEO || new->name == SO_SNDTIMEO);
  if (is_general && new->name == SO_BINDTODEVICE)
    return new->size && *new->bytes && !interface_named(new->bytes) ? ENODEV : 0;
  if (new->size < (is_timeout ? sizeof new->time : is_general && new->name == SO_LINGER ? sizeof new->linger : sizeof(int))) {
    return EINVAL;
  }
  if (is_timeout && (new->time.tv_usec < 0 || new->time.tv_usec >= 1000000)) return EDOM;
  if (is_general && (new->name == SO_TYPE || new->name == SO_ERROR || new->name == SO_ACCEPTCONN))
    return ENOPROTOOPT;
  bool is_keepalive = new->level == IPPROTO_TCP && new->name >= TCP_KEEPIDLE && new->name <= TCP_KEEPCNT;
  return is_keepalive && (new->number < 1 || new->number > 32767) ? EINVAL : 0;
}

static int64_t reject_option(const thread *self, int level, int name) {
  record_approximation(self, "The socket option %d at level %d fails with ENOPROTOOPT.", name, level);
  return -ENOPROTOOPT;
}

/// Passes a Unix socket option to the kernel, with special handling for options that would expose the host or block
/// a thread in the kernel.
static int64_t set_unix_option(const thread *self, const open_file *file, int name) {
  if (is_timestamping(name)) return reject_option(self, SOL_SOCKET, name);
  if (is_timestamp(name)) file->inode->has_timestamps = true;
  if (name == SO_PASSCRED && self->machine->is_container) {
    record_approximation(self, "SO_PASSCRED reports user and group ID %d for every sender.", USER);
  }
  if (name == SO_PEEK_OFF)
    record_approximation(self, "With SO_PEEK_OFF, a thread cannot wait for data beyond the offset.");
  if (name != SO_RCVLOWAT) return NATIVE;
  record_approximation(self, "The socket option SO_RCVLOWAT has no effect.");
  return 0;
}

HANDLER(setsockopt, int descriptor, int level, int name, pointer value, int size) {
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error) return file.error;
  virtual_socket *socket = file.inode->socket;
  if (!socket)
    return S_ISSOCK(file.status.st_mode) && level == SOL_SOCKET ? set_unix_option(self, &file, name) : NATIVE;
  option new = {level, name, MIN((size_t)size, sizeof new.bytes), {.bytes = ""}};
  if (size < 0) return -EINVAL;
  if (!is_supported(socket, level, name)) return reject_option(self, level, name);
  if (!read_memory(self, value, new.bytes, new.size)) return -EFAULT;
  int64_t result = change_membership(machine, socket, &new);
  if (result != NATIVE || check_value(&new)) return result != NATIVE ? result : -check_value(&new);
  if (level == SOL_SOCKET && (name == SO_SNDBUFFORCE || name == SO_RCVBUFFORCE)) {
    new.name = name == SO_SNDBUFFORCE ? SO_SNDBUF : SO_RCVBUF;
  }
  if (level == SOL_SOCKET && (new.name == SO_SNDBUF || new.name == SO_RCVBUF)) {
    new.number = 2 * (int)MIN((unsigned)new.number, 1 << 29);
  }
  if (new.size && new.size < sizeof(int)) new.size = sizeof(int);
  note_ignored(self, socket, &new);
  option *old = (option *)find_option(
    ELEMENTS(option, socket->options), ELEMENT_COUNT(option, socket->options), level, new.name);
  *(old ?: (option *)extend(&socket->options, sizeof new)) = new;
  pass_options(machine, socket);
  return 0;
}

HANDLER(getsockopt, int descriptor, int level, int name, pointer to, pointer size_at) {
  SCOPED_FILE file = borrow_file(self, descriptor);
  bool is_peer_credentials = machine->is_container && level == SOL_SOCKET && name == SO_PEERCRED;
  if (is_peer_credentials && !file.error && !file.inode->socket) return describe_peer(self, to, size_at);
  if (file.error || !file.inode->socket) return file.error ?: NATIVE;
  const virtual_socket *socket = file.inode->socket;
  option found = *value_of(socket, level, name);
  int capacity;
  if (!read_memory(self, size_at, &capacity, sizeof capacity)) return -EFAULT;
  if (capacity < 0 || !is_supported(socket, level, name)) return capacity < 0 ? -EINVAL : -EOPNOTSUPP;
  if (value_of(socket, level, name) == &zero && !find_known(level, name)) {
    record_approximation(self, "The socket option %d at level %d is read as 0.", name, level);
  }
  switch (level == SOL_SOCKET ? name : 0) {
  case SO_ERROR: found.number = (int)-call_network(machine, socket, VT_TAKE_ERROR, NULL); break;
  case SO_TYPE: found.number = socket->type; break;
  case SO_DOMAIN: found.number = socket->family; break;
  case SO_PROTOCOL: found.number = socket->protocol; break;
  case SO_ACCEPTCONN: found.number = socket->listens; break;
  }
  if (level == IPPROTO_TCP && name == TCP_INFO) {
    record_approximation(self, "TCP_INFO reports only the connection state.");
    int open = socket->events & POLLRDHUP ? TCP_CLOSE_WAIT : TCP_ESTABLISHED;
    found.number = socket->listens                           ? TCP_LISTEN
      : call_network(machine, socket, VT_PEER_ADDRESS, NULL) ? TCP_CLOSE
                                                             : open;
  }
  update_events(machine, &file);
  socklen_t size = (socklen_t)MIN((size_t)capacity, found.size);
  return copy_out(self, to, found.bytes, size) ?: copy_out(self, size_at, &size, sizeof size);
}
#endif
