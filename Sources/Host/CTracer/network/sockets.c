// Socket system calls. The tracer reads their arguments, forwards them to the simulated network, and blocks the
// thread if necessary. It does not model connections or packets. The kernel handles Unix sockets.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../files/names.h"
#include "../files/poll.h"
#include "../machine/isolation.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../processes/threads.h"
#include "../time/page.h"
#include "interfaces.h"
#include "sockets.h"
#include <linux/if_packet.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <sys/un.h>

/// The latency of the loopback interface (`NetworkStack.loopbackTime`), plus a microsecond.
#define LOOPBACK_TIME 11000

int64_t call_network(
  vt_machine *machine, const virtual_socket *socket, vt_operation operation, vt_socket_call *call) {
  vt_socket_call plain = {0};
  if (!call) call = &plain;
  call->operation = operation;
  call->socket = socket ? socket->number : -1;
  // Linux delivers loopback packets before the call returns. Pausing all threads while they travel has that effect.
  int hops = operation == VT_CONNECT ? 3 : operation == VT_SEND || operation == VT_SHUTDOWN;
  if (hops && machine->programs->is_contended) machine->paused_until = machine->monotonic + hops * LOOPBACK_TIME;
  return machine->network(machine->context, call);
}

int64_t finish_or_wait(thread *self, const open_file *file, int64_t result, int timeout, bool may_wait) {
  const virtual_socket *socket = file->inode->socket;
  update_events(self->machine, file);
  if (result != -EAGAIN && result != -EALREADY && (result != -EINPROGRESS || !may_wait)) return result;
  int64_t due = may_wait ? deadline(self, socket_timeout(socket, timeout) ?: NEVER) : NO_WAIT;
  self->call.awaited_socket = socket->number + 1;
  return wait_for(
    self, SOCKET, due, may_wait && result == -EALREADY ? -EINPROGRESS : result,
    due == NEVER ? -ERESTARTSYS : -EINTR);
}

// MARK: Addresses

typedef union {
  struct sockaddr_in6 v6;
  struct sockaddr_in v4;
  struct sockaddr_nl netlink;
  struct sockaddr_ll packet;
} any_address;

static bool is_inet(const virtual_socket *socket) {
  return socket->family == AF_INET || socket->family == AF_INET6;
}

void to_ipv6(uint32_t ip, void *bytes) {
  const uint32_t words[4] = {0, 0, ip > VT_IPV6_LOOPBACK ? htonl(0xFFFF) : 0, htonl(ip)};
  memcpy(bytes, words, sizeof words);
}

int64_t read_address(
  const thread *self, const virtual_socket *socket, pointer from, socklen_t size, vt_socket_call *call) {
  any_address address = {0};
  if (size < sizeof(sa_family_t) || size > sizeof(struct sockaddr_storage)) return -EINVAL;
  if (!read_memory(self, from, &address, MIN(size, sizeof address))) return -EFAULT;
  const struct in6_addr *ip = &address.v6.sin6_addr;
  if (address.v4.sin_family == AF_UNSPEC) return 0;
  if (address.v4.sin_family == AF_INET) {
    if (size < sizeof address.v4) return -EINVAL;
    call->ip = ntohl(address.v4.sin_addr.s_addr);
  } else if (address.v4.sin_family == AF_INET6 && socket->family == AF_INET6) {
    if (size < offsetof(struct sockaddr_in6, sin6_scope_id)) return -EINVAL;
    call->ip = IN6_IS_ADDR_V4MAPPED(ip) || IN6_IS_ADDR_UNSPECIFIED(ip) ? ntohl(ip->s6_addr32[3])
      : IN6_IS_ADDR_LOOPBACK(ip)                                       ? VT_IPV6_LOOPBACK
                                                                       : VT_IPV6_OTHER;
    if (call->ip == VT_IPV6_OTHER) record_approximation(self, "The only supported IPv6 address is ::1.");
  } else {
    return -EAFNOSUPPORT;
  }
  call->has_address = true;
  call->port = ntohs(address.v4.sin_port);
  return 0;
}

/// Copies a socket address to the program. The `socklen_t` at `size_at` holds the buffer size and receives the
/// address size.
static int64_t write_name(const thread *self, const void *name, socklen_t size, pointer to, pointer size_at) {
  int capacity;
  if (!read_memory(self, size_at, &capacity, sizeof capacity)) return -EFAULT;
  return capacity < 0 ? -EINVAL : copy_out(self, to, name, MIN((socklen_t)capacity, size)) ?: copy_out(self, size_at, &size, sizeof size);
}

int64_t write_address(
  const thread *self, const virtual_socket *socket, const vt_socket_call *call, pointer to, pointer size_at) {
  any_address address = {{.sin6_family = (sa_family_t)socket->family}};
  // The peer of a netlink socket is always the kernel, whose address is 0.
  if (!is_inet(socket)) return write_name(self, &address, sizeof address.netlink, to, size_at);
  address.v4.sin_port = socket->type == SOCK_RAW ? 0 : htons(call->port);
  if (socket->family == AF_INET) {
    address.v4.sin_addr.s_addr = htonl(call->ip);
  } else {
    to_ipv6(call->ip, &address.v6.sin6_addr);
  }
  return write_name(
    self, &address,
    !call->has_address            ? 0
      : socket->family == AF_INET ? sizeof address.v4
                                  : sizeof address.v6,
    to, size_at);
}

// MARK: New sockets

/// Validates a socket's family, type and protocol, and replaces protocol 0 with the default. Returns 0 or an
/// `errno`.
static int check_kind(virtual_socket *socket) {
  bool is_datagram = socket->type == SOCK_DGRAM, is_raw = socket->type == SOCK_RAW;
  if (socket->family == AF_PACKET) return is_datagram || is_raw ? 0 : ESOCKTNOSUPPORT;
  if (socket->family == AF_NETLINK) {
    if (!is_datagram && !is_raw) return ESOCKTNOSUPPORT;
    return socket->protocol == NETLINK_ROUTE || socket->protocol == NETLINK_SOCK_DIAG ? 0 : EPROTONOSUPPORT;
  }
  if (!is_inet(socket)) return EAFNOSUPPORT;
  if (is_raw) {
    return socket->family == AF_INET && socket->protocol > IPPROTO_ICMP && socket->protocol < IPPROTO_RAW
      ? 0
      : EPROTONOSUPPORT;
  }
  if (!is_datagram && socket->type != SOCK_STREAM) return ESOCKTNOSUPPORT;
  int default_protocol = is_datagram ? IPPROTO_UDP : IPPROTO_TCP;
  if (!socket->protocol) socket->protocol = default_protocol;
  return socket->protocol == default_protocol || (is_datagram && socket->protocol == IPPROTO_UDPLITE)
    ? 0
    : EPROTONOSUPPORT;
}

HANDLER(socket, int family, int type_and_flags, int protocol) {
  virtual_socket socket = {.family = family, .type = type_and_flags & 0xF, .protocol = protocol};
  if (family == AF_UNIX) return NATIVE;
  if (type_and_flags & ~(0xF | SOCK_NONBLOCK | SOCK_CLOEXEC)) return -EINVAL;
  int error = check_kind(&socket);
  if (error) {
    char what[80];
    snprintf(
      what, sizeof what, "Creating a socket (family %d, type %d, protocol %d)", family, socket.type, protocol);
    return reject_call(self, error, what);
  }
  if (family == AF_PACKET)
    record_approximation(self, "A packet socket receives nothing, and sends only gratuitous ARP.");
  if (socket.type == SOCK_DGRAM && is_inet(&socket) && protocol == IPPROTO_UDPLITE)
    record_approximation(self, "UDP-Lite is treated as UDP.");
  vt_operation operation = socket.type == SOCK_STREAM ? VT_OPEN_STREAM
    : socket.type == SOCK_RAW && is_inet(&socket)     ? VT_OPEN_RAW
                                                      : VT_OPEN_DATAGRAM;
  socket.number = (int)call_network(machine, NULL, operation, &(vt_socket_call){.port = (uint16_t)protocol});
  if (socket.type == SOCK_STREAM) set_tcp_defaults(machine, &socket);
  pass_options(machine, &socket);
  return add_socket(self, socket, type_and_flags);
}

HANDLER(accept4, int descriptor, pointer peer, pointer size, int flags) {
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error || flags & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) return file.error ?: -EINVAL;
  const virtual_socket *listener = file.inode->socket;
  if (!listener) {
    int listens = 0;
    getsockopt(file.copy, SOL_SOCKET, SO_ACCEPTCONN, &listens, &(socklen_t){sizeof listens});
    if (!listens || is_ready(&file, POLLIN)) return NATIVE;
    return is_nonblocking(&file) ? wait_for(self, CHANGE, NO_WAIT, -EAGAIN, 0) : wait_for_file(self, &file, POLLIN);
  }
  vt_socket_call call = {0};
  virtual_socket socket = {.family = listener->family, .type = SOCK_STREAM, .protocol = IPPROTO_TCP};
  int64_t result = socket.number = (int)call_network(machine, listener, VT_ACCEPT, &call);
  if (result >= 0) {
    append(&socket.options, listener->options.bytes, listener->options.count);
    if (peer) write_address(self, listener, &call, peer, size);
    result = add_socket(self, socket, flags);
  }
  return finish_or_wait(self, &file, result, SO_RCVTIMEO, result == -EAGAIN && !is_nonblocking(&file));
}

HANDLER(accept, int descriptor, pointer peer, pointer size) {
  return typed_accept4(machine, self, descriptor, peer, size, 0);
}

// MARK: Binding and connecting

static int64_t bind_unix_socket(thread *self, int descriptor, pointer name, socklen_t size) {
  struct sockaddr_un address = {0};
  if (size > sizeof address || !read_memory(self, name, &address, size) || address.sun_family != AF_UNIX)
    return NATIVE;
  if (size > sizeof(sa_family_t)) {
    int64_t result = perform(self);
    if (!result && *address.sun_path)
      note_bound_socket(self, stage_argument(self, address.sun_path, sizeof address.sun_path));
    return result;
  }
  // The kernel would choose five hexadecimal digits at random.
  int64_t result;
  do {
    sprintf(address.sun_path + 1, "%05lx", ++self->machine->bound_names & 0xFFFFF);
    result = perform_as(self, SYS_bind, descriptor, stage_argument(self, &address, sizeof address), size + 6);
  } while (result == -EADDRINUSE);
  // A socket that is already bound keeps its address.
  return result == -EINVAL ? 0 : result;
}

HANDLER(bind, int descriptor, pointer name, socklen_t size) {
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error) return file.error;
  virtual_socket *socket = file.inode->socket;
  if (!socket) return bind_unix_socket(self, descriptor, name, size);
  if (socket->family == AF_PACKET) return 0;
  if (socket->family == AF_NETLINK) {
    struct sockaddr_nl address;
    if (
      size < sizeof address || !read_memory(self, name, &address, sizeof address)
      || address.nl_family != AF_NETLINK) {
      return -EINVAL;
    }
    return bind_netlink(self, socket, address.nl_pid, address.nl_groups);
  }
  vt_socket_call call = {0};
  // The port may have been released during this `vt_run`.
  close_sockets(machine);
  return read_address(self, socket, name, size, &call) ?: call_network(machine, socket, VT_BIND, &call);
}

HANDLER(listen, int descriptor, unsigned backlog) {
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error || !file.inode->socket) return file.error ?: NATIVE;
  close_sockets(machine);
  int64_t result = call_network(machine, file.inode->socket, VT_LISTEN, &(vt_socket_call){.count = backlog});
  if (!result) file.inode->socket->listens = true;
  return finish_or_wait(self, &file, result, 0, false);
}

static int64_t connect_unix_socket(thread *self, const open_file *file, pointer name, socklen_t size) {
  int family = 0;
  getsockopt(file->copy, SOL_SOCKET, SO_DOMAIN, &family, &(socklen_t){sizeof family});
  int64_t error = family == AF_UNIX ? check_destination(self, name, size) : 0;
  if (error || family != AF_UNIX || is_nonblocking(file)) return error ?: NATIVE;
  // The listener's queue may be full.
  int64_t result = perform_nonblocking(self, file, SYS_connect, self->call.arguments);
  return result == -EAGAIN ? wait_for_file(self, file, POLLOUT) : result;
}

HANDLER(connect, int descriptor, pointer name, socklen_t size) {
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error) return file.error;
  const virtual_socket *socket = file.inode->socket;
  if (!socket) return connect_unix_socket(self, &file, name, size);
  if (!is_inet(socket)) return socket->family == AF_NETLINK ? 0 : -EOPNOTSUPP;
  vt_socket_call call = {0};
  close_sockets(machine);
  int64_t result =
    read_address(self, socket, name, size, &call) ?: call_network(machine, socket, VT_CONNECT, &call);
  return finish_or_wait(self, &file, result, SO_SNDTIMEO, !is_nonblocking(&file));
}

HANDLER(shutdown, int descriptor, unsigned how) {
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error || !file.inode->socket) return file.error ?: NATIVE;
  if (how > SHUT_RDWR) return -EINVAL;
  return finish_or_wait(
    self, &file, call_network(machine, file.inode->socket, VT_SHUTDOWN, &(vt_socket_call){.count = how}), 0, false);
}

static int64_t copy_out_address(thread *self, int descriptor, vt_operation operation, pointer to, pointer size) {
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error || !file.inode->socket) return file.error ?: NATIVE;
  const virtual_socket *socket = file.inode->socket;
  vt_socket_call call = {0};
  if (is_inet(socket)) {
    return call_network(self->machine, socket, operation, &call) ?: write_address(self, socket, &call, to, size);
  }
  struct sockaddr_nl own = {
    .nl_family = (sa_family_t)socket->family, .nl_pid = socket->port, .nl_groups = socket->groups};
  return operation == VT_LOCAL_ADDRESS ? write_name(self, &own, sizeof own, to, size)
                                       : write_address(self, socket, &call, to, size);
}

HANDLER(getsockname, int descriptor, pointer to, pointer size) {
  return copy_out_address(self, descriptor, VT_LOCAL_ADDRESS, to, size);
}
HANDLER(getpeername, int descriptor, pointer to, pointer size) {
  return copy_out_address(self, descriptor, VT_PEER_ADDRESS, to, size);
}
#endif
