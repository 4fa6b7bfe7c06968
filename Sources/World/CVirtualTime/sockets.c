// Calls on TCP and UDP sockets. The host reads their arguments, passes them to the caller's network, and lets the thread wait if
// the socket blocks. It knows nothing about connections or packets.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/// The most bytes that pass in one call. This is more than the buffers of a socket hold.
#define MOST_BYTES (1 << 19)

int64_t ask_network(vt_machine *machine, const inet_socket *socket, vt_operation operation, vt_socket_call *call) {
  vt_socket_call plain = {0};
  if (!call) call = &plain;
  call->operation = operation;
  call->socket = socket->number;
  return machine->network(machine->context, call);
}

// MARK: Addresses

typedef union {
  struct sockaddr_in6 v6;
  struct sockaddr_in v4;
} inet_address;

static int64_t read_address(const thread *thread, uint64_t from, socklen_t size, vt_socket_call *call) {
  inet_address address = {0};
  if (!read_memory(thread, from, &address, MIN(size, sizeof address))) return -EFAULT;
  const struct in6_addr *ip = &address.v6.sin6_addr;
  switch (address.v4.sin_family) {
  case AF_UNSPEC: return 0;
  case AF_INET: call->ip = ntohl(address.v4.sin_addr.s_addr); break;
  case AF_INET6:
    call->ip = IN6_IS_ADDR_V4MAPPED(ip) || IN6_IS_ADDR_UNSPECIFIED(ip) ? ntohl(ip->s6_addr32[3])
      : IN6_IS_ADDR_LOOPBACK(ip) ? VT_IPV6_LOOPBACK : VT_IPV6_OTHER;
    break;
  default: return -EAFNOSUPPORT;
  }
  call->has_address = true;
  call->port = ntohs(address.v4.sin_port);
  return size < sizeof address.v4 ? -EINVAL : 0;
}

/// `size_at` is the address of a `socklen_t` that has the room, and receives the size.
static void write_address(
  const thread *thread, const inet_socket *socket, const vt_socket_call *call, uint64_t to, uint64_t size_at
) {
  socklen_t room, size = socket->family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
  if (!to || !read_memory(thread, size_at, &room, sizeof room)) return;
  inet_address address = {{.sin6_family = (sa_family_t)socket->family, .sin6_port = htons(call->port)}};
  if (socket->family == AF_INET) {
    address.v4.sin_addr.s_addr = htonl(call->ip);
  } else {
    address.v6.sin6_addr.s6_addr32[2] = call->ip > VT_IPV6_LOOPBACK ? htonl(0xFFFF) : 0;
    address.v6.sin6_addr.s6_addr32[3] = htonl(call->ip);
  }
  if (!call->has_address) size = 0;
  write_memory(thread, to, &address, MIN(room, size));
  write_memory(thread, size_at, &size, sizeof size);
}

// MARK: New sockets

bool handle_new_socket(vt_machine *machine, thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  inet_socket socket = {.family = (int)registers->rdi, .type = registers->rsi & 0xF};
  if (socket.family == AF_UNIX || socket.family == AF_NETLINK) return true;
  bool is_inet = socket.family == AF_INET || socket.family == AF_INET6;
  int protocol = socket.type == SOCK_STREAM ? IPPROTO_TCP : socket.type == SOCK_DGRAM ? IPPROTO_UDP : 0;
  if (!is_inet || !protocol || ((int)registers->rdx && (int)registers->rdx != protocol)) {
    note_refusal(machine, thread);
    return answer(thread, is_inet ? -EPROTONOSUPPORT : -EAFNOSUPPORT);
  }
  socket.number = (int)ask_network(machine, &socket, protocol == IPPROTO_TCP ? VT_OPEN_STREAM : VT_OPEN_DATAGRAM, NULL);
  pass_options(machine, &socket);
  return answer(thread, add_socket(machine, thread, socket, (int)registers->rsi));
}

static int64_t accept_connection(vt_machine *machine, thread *thread, const inet_socket *listener) {
  const struct user_regs_struct *registers = &thread->registers;
  vt_socket_call call = {0};
  inet_socket socket = {.family = listener->family, .type = SOCK_STREAM};
  socket.number = (int)ask_network(machine, listener, VT_ACCEPT, &call);
  if (socket.number < 0) return socket.number;
  inherit_options(&socket, listener);
  write_address(thread, listener, &call, registers->rsi, registers->rdx);
  return add_socket(machine, thread, socket, registers->orig_rax == SYS_accept4 ? (int)registers->r10 : 0);
}

// MARK: Sending and receiving

/// The arguments of any call that sends or receives.
typedef struct {
  buffers data;
  /// Where the address is. `size` is its size if the call sends, and otherwise where its size is.
  uint64_t address, size;
  /// Where the `msghdr` is; 0 if the call has none.
  uint64_t header;
} message;

static bool read_message(const thread *thread, bool sends, uint64_t header_at, message *message) {
  const struct user_regs_struct *registers = &thread->registers;
  uint64_t call = registers->orig_rax;
  message->header = header_at;
  if (!header_at) {
    message->address = call == SYS_sendto || call == SYS_recvfrom ? registers->r8 : 0;
    message->size = registers->r9;
    return find_buffers(thread, registers->rsi, registers->rdx, call == SYS_readv || call == SYS_writev, &message->data);
  }
  struct msghdr header;
  if (!read_memory(thread, header_at, &header, sizeof header)) return false;
  message->address = (uint64_t)header.msg_name;
  message->size = sends ? header.msg_namelen : header_at + offsetof(struct msghdr, msg_namelen);
  return find_buffers(thread, (uint64_t)header.msg_iov, header.msg_iovlen, true, &message->data);
}

static int64_t send_bytes(vt_machine *machine, thread *thread, const inet_socket *socket, vt_socket_call *call) {
  int64_t result = ask_network(machine, socket, VT_SEND, call);
  if (result == -EPIPE && socket->type == SOCK_STREAM && !thread->progress && !(message_flags(thread) & MSG_NOSIGNAL)) {
    syscall(SYS_tgkill, thread->process->pid, thread->tid, SIGPIPE);
  }
  return result;
}

static int64_t send_message(
  vt_machine *machine, thread *thread, const inet_socket *socket, message *message, vt_socket_call *call
) {
  int64_t error = message->address && message->size ? read_address(thread, message->address, (socklen_t)message->size, call) : 0;
  if (error) return error;
  return read_buffers(thread, &message->data, call->bytes, call->count) ? send_bytes(machine, thread, socket, call) : -EFAULT;
}

static int64_t receive_message(
  vt_machine *machine, thread *thread, const inet_socket *socket, message *message, vt_socket_call *call
) {
  int flags = message_flags(thread);
  // The size of a datagram can be more than there is room for.
  int64_t size = ask_network(machine, socket, flags & MSG_PEEK ? VT_PEEK : VT_RECEIVE, call);
  if (size < 0) return size;
  size_t count = MIN((size_t)size, call->count);
  bool discards = flags & MSG_TRUNC && socket->type == SOCK_STREAM;
  if (!discards && !write_buffers(thread, &message->data, call->bytes, count)) return -EFAULT;
  write_address(thread, socket, call, message->address, message->size);
  if (message->header) {
    uint64_t control_and_flags[2] = {0, count < (size_t)size ? MSG_TRUNC : 0};
    write_memory(thread, message->header + offsetof(struct msghdr, msg_controllen), control_and_flags, 12);
  }
  return flags & MSG_TRUNC ? size : (int64_t)count;
}

static void *scratch(vt_machine *machine) {
  return machine->scratch ? machine->scratch : (machine->scratch = malloc(MOST_BYTES));
}

/// Sends or receives one message. A call that has to transfer all bytes gets EAGAIN until it has, and counts its progress.
static int64_t transfer(vt_machine *machine, thread *thread, const open_file *file, bool sends, uint64_t header_at) {
  const inet_socket *socket = file->inode->socket;
  int flags = message_flags(thread);
  if (flags & (MSG_OOB | MSG_FASTOPEN | MSG_ERRQUEUE)) return -EOPNOTSUPP;
  message message;
  if (!read_message(thread, sends, header_at, &message)) return -EFAULT;
  bool wants_all = socket->type == SOCK_STREAM && (sends || (flags & MSG_WAITALL && !(flags & MSG_PEEK)));
  skip_bytes(&message.data, thread->progress);
  while (true) {
    vt_socket_call call = {.bytes = scratch(machine), .count = MIN(message.data.size, MOST_BYTES)};
    int64_t result = (sends ? send_message : receive_message)(machine, thread, socket, &message, &call);
    if (result <= 0 || !wants_all || (size_t)result == message.data.size || !may_wait(thread, file)) return result;
    thread->progress += (uint64_t)result;
    skip_bytes(&message.data, (size_t)result);
  }
}

/// `sendmmsg` and `recvmmsg`. They wait for the first message only.
static int64_t transfer_several(vt_machine *machine, thread *thread, const open_file *file, bool sends) {
  if (file->inode->socket->type != SOCK_DGRAM) return -ENOSYS;
  unsigned done = 0;
  for (uint64_t at = thread->registers.rsi; done < (unsigned)thread->registers.rdx; done++, at += sizeof(struct mmsghdr)) {
    int result = (int)transfer(machine, thread, file, sends, at);
    if (result < 0) return done ? (int)done : result;
    write_memory(thread, at + offsetof(struct mmsghdr, msg_len), &result, sizeof result);
  }
  return done;
}

static int64_t send_file(vt_machine *machine, thread *thread, const inet_socket *socket) {
  const struct user_regs_struct *registers = &thread->registers;
  int source = copy_descriptor(thread, (int)registers->rsi);
  off_t offset = lseek(source, 0, SEEK_CUR);
  if (registers->rdx) read_memory(thread, registers->rdx, &offset, sizeof offset);
  int64_t result = pread(source, scratch(machine), MIN(registers->r10, MOST_BYTES), offset);
  if (result < 0) result = -EINVAL;
  if (result > 0) {
    result = send_bytes(machine, thread, socket, &(vt_socket_call){.bytes = scratch(machine), .count = (size_t)result});
  }
  offset += MAX(result, 0);
  if (registers->rdx) {
    write_memory(thread, registers->rdx, &offset, sizeof offset);
  } else {
    lseek(source, offset, SEEK_SET);
  }
  close(source);
  return result;
}

// MARK: All calls

static bool handle_control(vt_machine *machine, thread *thread, const inet_socket *socket) {
  unsigned request = (unsigned)thread->registers.rsi;
  uint64_t argument = thread->registers.rdx;
  struct ifreq interface;
  switch (request) {
  case SIOCINQ:
  case SIOCOUTQ: {
    int count = request == SIOCINQ ? (int)ask_network(machine, socket, VT_COUNT_UNREAD, NULL) : 0;
    return answer(thread, write_memory(thread, argument, &count, sizeof count) ? 0 : -EFAULT);
  }
  case SIOCGIFADDR:
  case SIOCGIFBRDADDR:
  case SIOCGIFDSTADDR:
  case SIOCGIFNETMASK:
    if (!read_memory(thread, argument, &interface, sizeof interface)) return answer(thread, -EFAULT);
    if (ioctl(machine->interfaces, request, &interface)) return answer(thread, -errno);
    write_memory(thread, argument, &interface, sizeof interface);
    return answer(thread, 0);
  // The others mean the same for a Unix socket.
  default: return true;
  }
}

/// Carries out a call without waiting. If the call can wait, `timeout` receives the option that limits this.
static int64_t attempt(vt_machine *machine, thread *thread, const open_file *file, int *timeout) {
  const struct user_regs_struct *registers = &thread->registers;
  inet_socket *socket = file->inode->socket;
  uint64_t number = registers->orig_rax;
  vt_socket_call call = {.count = (unsigned)registers->rsi};
  int64_t result;
  *timeout = SO_RCVTIMEO;
  switch (number) {
  case SYS_read:
  case SYS_readv:
  case SYS_recvfrom: return transfer(machine, thread, file, false, 0);
  case SYS_recvmsg: return transfer(machine, thread, file, false, registers->rsi);
  case SYS_recvmmsg: return transfer_several(machine, thread, file, false);
  case SYS_accept:
  case SYS_accept4: return accept_connection(machine, thread, socket);
  }
  *timeout = SO_SNDTIMEO;
  switch (number) {
  case SYS_write:
  case SYS_writev:
  case SYS_sendto: return transfer(machine, thread, file, true, 0);
  case SYS_sendmsg: return transfer(machine, thread, file, true, registers->rsi);
  case SYS_sendmmsg: return transfer_several(machine, thread, file, true);
  case SYS_sendfile: return send_file(machine, thread, socket);
  case SYS_bind:
  case SYS_connect:
    // The port may have become free in this turn.
    close_sockets(machine);
    result = read_address(thread, registers->rsi, (socklen_t)registers->rdx, &call);
    return result ? result : ask_network(machine, socket, number == SYS_bind ? VT_BIND : VT_CONNECT, &call);
  case SYS_listen:
    close_sockets(machine);
    result = ask_network(machine, socket, VT_LISTEN, &call);
    socket->listens = !result;
    return result;
  case SYS_shutdown: return call.count > SHUT_RDWR ? -EINVAL : ask_network(machine, socket, VT_SHUTDOWN, &call);
  case SYS_getsockname:
  case SYS_getpeername:
    result = ask_network(machine, socket, number == SYS_getsockname ? VT_LOCAL_ADDRESS : VT_PEER_ADDRESS, &call);
    if (!result) write_address(thread, socket, &call, registers->rsi, registers->rdx);
    return result;
  case SYS_setsockopt: return set_option(machine, thread, socket);
  case SYS_getsockopt: return get_option(machine, thread, socket);
  default: return -EINVAL;
  }
}

bool handle_socket(vt_machine *machine, thread *thread, const open_file *file) {
  inet_socket *socket = file->inode->socket;
  if (thread->registers.orig_rax == SYS_ioctl) return handle_control(machine, thread, socket);
  int timeout;
  int64_t result = attempt(machine, thread, file, &timeout);
  show_events(machine, socket, file->copy);
  if (result == -EAGAIN || result == -EINPROGRESS || result == -EALREADY) {
    if (!may_wait(thread, file)) {
      if (result != -EINPROGRESS && looks_too_often(machine, thread, 2)) return false;
    } else {
      if (!thread->socket_due) thread->socket_due = socket_deadline(machine, socket, timeout);
      if (thread->socket_due > machine->monotonic) {
        thread->socket = socket->number;
        block(machine, thread, SOCKET, thread->socket_due);
        return false;
      }
      if (result == -EALREADY) result = -EINPROGRESS;
    }
  }
  return answer(thread, thread->progress ? (int64_t)thread->progress + MAX(result, 0) : result);
}
#endif
