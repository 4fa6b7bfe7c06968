// Sending and receiving on virtual sockets, with control messages (cmsg(3), ip(7), and RFC 3542 for IPv6).

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../files/descriptors.h"
#include "../files/transfers.h"
#include "../machine/machine.h"
#include "../machine/triggers.h"
#include "../processes/threads.h"
#include "../time/clocks.h"
#include "interfaces.h"
#include "sockets.h"
#include <netinet/if_ether.h>
#include <netinet/in.h>
#include <netinet/ip.h>

/// The maximum size of the control messages in one call: the Linux default for `net.core.optmem_max`.
#define MAX_CONTROL_BYTES 20480

// MARK: Sending

static int64_t apply_control(thread *self, const struct cmsghdr *header, vt_socket_call *call) {
  size_t size = header->cmsg_len - CMSG_LEN(0);
  int number = 0, level = header->cmsg_level, type = header->cmsg_type;
  memcpy(&number, CMSG_DATA(header), MIN(size, sizeof number));
  bool is_ip = level == IPPROTO_IP, is_ipv6 = level == IPPROTO_IPV6;
  if ((is_ip && type == IP_TTL) || (is_ipv6 && type == IPV6_HOPLIMIT)) {
    if (size != sizeof number || number < (is_ip ? 1 : -1) || number > 255) return -EINVAL;
    if (number >= 0) call->time_to_live = (uint8_t)number;
  } else if ((is_ip && type == IP_TOS) || (is_ipv6 && type == IPV6_TCLASS)) {
    if ((size != sizeof number && !(is_ip && size == 1)) || number < (is_ip ? 0 : -1) || number > 255)
      return -EINVAL;
    if (number >= 0) call->type_of_service = (uint8_t)number;
  } else if (is_ip && type == IP_PKTINFO) {
    if (size != sizeof(struct in_pktinfo)) return -EINVAL;
    call->local_ip = ntohl(((const struct in_pktinfo *)CMSG_DATA(header))->ipi_spec_dst.s_addr);
  } else if (is_ipv6 && type == IPV6_PKTINFO) {
    if (size < sizeof(struct in6_pktinfo)) return -EINVAL;
    call->local_ip = ntohl(((const struct in6_pktinfo *)CMSG_DATA(header))->ipi6_addr.s6_addr32[3]);
  } else if (
    is_ip || is_ipv6 || level == IPPROTO_UDP
    || (level == SOL_SOCKET && type != SCM_RIGHTS && type != SCM_CREDENTIALS)) {
    record_approximation(self, "Sending control message %d at level %d fails with EINVAL.", type, level);
    return -EINVAL;
  }
  return 0;
}

static int64_t read_control(thread *self, const transfer *transfer, vt_socket_call *call) {
  _Alignas(struct cmsghdr) char bytes[MAX_CONTROL_BYTES];
  if (transfer->control_size > sizeof bytes) return -ENOBUFS;
  if (!read_memory(self, transfer->control, bytes, transfer->control_size)) return -EFAULT;
  for (size_t at = 0; at + sizeof(struct cmsghdr) <= transfer->control_size;) {
    const struct cmsghdr *header = (const void *)(bytes + at);
    if (header->cmsg_len < sizeof *header || header->cmsg_len > transfer->control_size - at) return -EINVAL;
    int64_t error = apply_control(self, header, call);
    if (error) return error;
    at += CMSG_ALIGN(header->cmsg_len);
  }
  return 0;
}

static void announce_address(vt_machine *machine, const virtual_socket *socket, const char *frame, size_t size) {
  struct ether_arp message;
  size_t start = socket->type == SOCK_RAW ? sizeof(struct ether_header) : 0;
  if (size < start + sizeof message) return;
  memcpy(&message, frame + start, sizeof message);
  uint32_t ip;
  memcpy(&ip, message.arp_spa, sizeof ip);
  bool is_gratuitous =
    message.arp_pro == htons(ETHERTYPE_IP) && !memcmp(message.arp_spa, message.arp_tpa, sizeof ip);
  if (is_gratuitous) call_network(machine, NULL, VT_ANNOUNCE_ADDRESS, &(vt_socket_call){.ip = ntohl(ip)});
}

/// Sends a datagram whose IP header the program supplied (IP_HDRINCL). Preserves the source address, TTL and TOS.
static int64_t send_with_header(vt_machine *machine, const virtual_socket *socket, vt_socket_call *call) {
  const struct iphdr *header = call->bytes;
  if (call->count < sizeof *header || header->ihl < 5 || header->ihl * 4u > call->count) return -EINVAL;
  size_t size = header->ihl * 4;
  call->local_ip = ntohl(header->saddr);
  call->time_to_live = header->ttl;
  call->type_of_service = header->tos;
  call->bytes = (char *)call->bytes + size;
  call->count -= size;
  int64_t result = call_network(machine, socket, VT_SEND, call);
  return result < 0 ? result : result + (int64_t)size;
}

/// Whether a UDP datagram exceeds the MTU on a socket that forbids fragmentation.
static bool is_too_long(const vt_machine *machine, const virtual_socket *socket, uint32_t to, size_t size) {
  int discovery = socket_option(socket, IPPROTO_IP, IP_MTU_DISCOVER);
  const size_t headers = 28;
  bool is_local = to >> 24 == 127 || to <= VT_IPV6_LOOPBACK || to == machine->ip;
  return socket->type == SOCK_DGRAM && (discovery == IP_PMTUDISC_DO || discovery == IP_PMTUDISC_PROBE)
    && size + headers > interface_at(machine, is_local ? LOOPBACK_INDEX : ETHERNET_INDEX).mtu;
}

static int64_t send_datagram(
  thread *self, const virtual_socket *socket, const transfer *transfer, vt_socket_call *call) {
  int64_t error = transfer->name && transfer->name_size
    ? read_address(self, socket, transfer->name, transfer->name_size, call)
    : 0;
  if (error) return error;
  // A local receiver may have closed its socket during this `vt_run`.
  close_sockets(self->machine);
  vt_socket_call peer = *call;
  if (!call->has_address) call_network(self->machine, socket, VT_PEER_ADDRESS, &peer);
  bool is_ipv6 = peer.ip <= VT_IPV6_OTHER && socket->family == AF_INET6;
  int time_to_live = is_ipv6 ? socket_option(socket, IPPROTO_IPV6, IPV6_UNICAST_HOPS)
                             : socket_option(socket, IPPROTO_IP, IN_MULTICAST(peer.ip) ? IP_MULTICAST_TTL : IP_TTL);
  call->time_to_live = time_to_live < 0 ? 64 : (uint8_t)time_to_live;
  call->type_of_service = (uint8_t)(is_ipv6 ? MAX(socket_option(socket, IPPROTO_IPV6, IPV6_TCLASS), 0)
                                            : socket_option(socket, IPPROTO_IP, IP_TOS));
  error = transfer->control_size ? read_control(self, transfer, call) : 0;
  if (error) return error;
  if (is_too_long(self->machine, socket, peer.ip, call->count)) return -EMSGSIZE;
  bool has_header = socket->type == SOCK_RAW && socket_option(socket, IPPROTO_IP, IP_HDRINCL);
  return has_header ? send_with_header(self->machine, socket, call)
                    : call_network(self->machine, socket, VT_SEND, call);
}

static int64_t send_message(thread *self, virtual_socket *socket, const transfer *transfer, vt_socket_call *call) {
  if (!read_buffers(self, transfer->data, call->bytes, call->count)) return -EFAULT;
  if (socket->family == AF_NETLINK) handle_netlink(self, socket, call->bytes, call->count);
  if (socket->family == AF_PACKET) announce_address(self->machine, socket, call->bytes, call->count);
  if (socket->family == AF_NETLINK || socket->family == AF_PACKET) return call->count;
  if (socket->type != SOCK_STREAM) return send_datagram(self, socket, transfer, call);
  int64_t result = call_network(self->machine, socket, VT_SEND, call);
  if (result == -EPIPE && !self->call.progress && !(transfer->flags & MSG_NOSIGNAL)) {
    syscall(SYS_tgkill, self->process->pid, self->tid, SIGPIPE);
  }
  return result;
}

// MARK: Receiving

/// The control messages of a datagram. As on Linux, they are truncated to the program's buffer size.
typedef struct {
  const virtual_socket *socket;
  size_t capacity;
  buffer bytes;
  bool is_truncated;
} control;

/// Appends a control message if the program enabled the corresponding socket option.
static void add_control(control *control, int level, int option, int type, const void *data, size_t size) {
  if (!socket_option(control->socket, level, option)) return;
  size_t capacity = control->capacity - control->bytes.count, space = MIN(CMSG_SPACE(size), capacity);
  control->is_truncated |= capacity < CMSG_LEN(size);
  if (capacity < sizeof(struct cmsghdr)) return;
  struct cmsghdr *header = memset(extend(&control->bytes, space), 0, space);
  *header = (struct cmsghdr){.cmsg_len = MIN(CMSG_LEN(size), capacity), .cmsg_level = level, .cmsg_type = type};
  memcpy(CMSG_DATA(header), data, header->cmsg_len - CMSG_LEN(0));
}

static void note_timestamp(const thread *self) {
  self->machine->state.reads_wall = true;
  record_approximation(self, "The timestamp of a datagram is the time at which it is read.");
}

static bool has_nanoseconds(int option) { return option == SO_TIMESTAMPNS_OLD || option == SO_TIMESTAMPNS_NEW; }
bool is_timestamp(int option) {
  return option == SO_TIMESTAMP_OLD || option == SO_TIMESTAMP_NEW || has_nanoseconds(option);
}

void replace_timestamp(const thread *self, const transfer *transfer) {
  struct msghdr message;
  struct cmsghdr first;
  if (!read_memory(self, transfer->header, &message, sizeof message) || message.msg_controllen < sizeof first)
    return;
  // Linux puts the timestamp before credentials and descriptors.
  if (!read_memory(self, transfer->control, &first, sizeof first)) return;
  if (first.cmsg_level != SOL_SOCKET || !is_timestamp(first.cmsg_type)) return;
  struct timespec time = to_timespec(read_clock(self, CLOCK_REALTIME));
  if (!has_nanoseconds(first.cmsg_type)) time.tv_nsec /= 1000;
  write_memory(self, transfer->control + CMSG_LEN(0), &time, MIN(first.cmsg_len - CMSG_LEN(0), sizeof time));
  note_timestamp(self);
}

static void describe_datagram(thread *self, const vt_socket_call *call, control *control) {
  const virtual_socket *socket = control->socket;
  int64_t now = read_clock(self, CLOCK_REALTIME);
  struct timeval microseconds = to_timeval(now);
  struct timespec nanoseconds = to_timespec(now);
  add_control(control, SOL_SOCKET, SO_TIMESTAMP, SCM_TIMESTAMP, &microseconds, sizeof microseconds);
  add_control(control, SOL_SOCKET, SO_TIMESTAMPNS, SCM_TIMESTAMPNS, &nanoseconds, sizeof nanoseconds);
  if (control->bytes.count) note_timestamp(self);
  bool is_ipv6 = call->local_ip == VT_IPV6_LOOPBACK;
  int interface = is_ipv6 || call->local_ip >> 24 == 127 ? LOOPBACK_INDEX : ETHERNET_INDEX;
  int time_to_live = call->time_to_live, type_of_service = call->type_of_service;
  struct in6_pktinfo ipv6 = {.ipi6_ifindex = interface};
  to_ipv6(call->local_ip, &ipv6.ipi6_addr);
  if (socket->family == AF_INET6)
    add_control(control, IPPROTO_IPV6, IPV6_RECVPKTINFO, IPV6_PKTINFO, &ipv6, sizeof ipv6);
  if (is_ipv6) {
    add_control(control, IPPROTO_IPV6, IPV6_RECVHOPLIMIT, IPV6_HOPLIMIT, &time_to_live, sizeof(int));
    add_control(control, IPPROTO_IPV6, IPV6_RECVTCLASS, IPV6_TCLASS, &type_of_service, sizeof(int));
    return;
  }
  bool is_to_group = IN_MULTICAST(call->local_ip) || (call->local_ip & 0xFFFFFF) == 0xFFFFFF;
  struct in_pktinfo ipv4 = {
    interface, {htonl(is_to_group ? self->machine->ip : call->local_ip)}, {htonl(call->local_ip)}};
  add_control(control, IPPROTO_IP, IP_PKTINFO, IP_PKTINFO, &ipv4, sizeof ipv4);
  add_control(control, IPPROTO_IP, IP_RECVTTL, IP_TTL, &time_to_live, sizeof(int));
  add_control(control, IPPROTO_IP, IP_RECVTOS, IP_TOS, &call->type_of_service, 1);
}

static struct iphdr header_of(const virtual_socket *socket, const vt_socket_call *call, size_t size) {
  struct iphdr header = {
    .version = 4,
    .ihl = 5,
    .tos = call->type_of_service,
    .tot_len = htons((uint16_t)size),
    .ttl = call->time_to_live,
    .protocol = (uint8_t)socket->protocol,
    .saddr = htonl(call->ip),
    .daddr = htonl(call->local_ip),
  };
  // RFC 1071
  uint16_t words[sizeof header / 2];
  memcpy(words, &header, sizeof header);
  uint32_t sum = 0;
  for (size_t index = 0; index < COUNT(words); index++) sum += words[index];
  sum = (sum & 0xFFFF) + (sum >> 16);
  header.check = (uint16_t)~(sum + (sum >> 16));
  return header;
}

static int64_t receive_message(
  thread *self, virtual_socket *socket, const transfer *transfer, vt_socket_call *call) {
  char *bytes = call->bytes;
  size_t capacity = call->count,
         header_size = socket->type == SOCK_RAW && socket->family == AF_INET ? sizeof(struct iphdr) : 0;
  call->bytes = bytes + header_size;
  call->count = MIN(capacity, SCRATCH_SIZE - header_size);
  // The returned datagram size can exceed the buffer size.
  int64_t size = call_network(self->machine, socket, transfer->flags & MSG_PEEK ? VT_PEEK : VT_RECEIVE, call);
  if (size < 0) return size;
  size += header_size;
  if (header_size) *(struct iphdr *)bytes = header_of(socket, call, size);
  size_t count = MIN((size_t)size, capacity);
  bool discards = transfer->flags & MSG_TRUNC && socket->type == SOCK_STREAM;
  if (!discards && !write_buffers(self, transfer->data, bytes, count)) return -EFAULT;
  if (transfer->name) write_address(self, socket, call, transfer->name, transfer->name_size_at);
  if (transfer->header) {
    control control = {.socket = socket, .capacity = transfer->control ? transfer->control_size : 0};
    if (call->local_ip) describe_datagram(self, call, &control);
    if (control.bytes.count) write_memory(self, transfer->control, control.bytes.bytes, control.bytes.count);
    uint64_t size_and_flags[2] = {
      control.bytes.count, (count < (size_t)size ? MSG_TRUNC : 0) | (control.is_truncated ? MSG_CTRUNC : 0)};
    write_memory(
      self, transfer->header + offsetof(struct msghdr, msg_controllen), size_and_flags,
      sizeof(size_t) + sizeof(int));
    free(control.bytes.bytes);
  }
  return transfer->flags & MSG_TRUNC ? size : (int64_t)count;
}

// MARK: Entry point

int64_t transfer_on_socket(thread *self, const open_file *file, const transfer *transfer) {
  virtual_socket *socket = file->inode->socket;
  uint64_t *progress = &self->call.progress;
  // No errors are ever queued.
  if (transfer->flags & MSG_ERRQUEUE && !transfer->writes) return -EAGAIN;
  if (transfer->flags & (MSG_OOB | MSG_FASTOPEN)) {
    return reject_call(self, EOPNOTSUPP, "Sending or receiving with MSG_OOB or MSG_FASTOPEN");
  }
  if (transfer->writes && socket->family != AF_NETLINK && begin_action(self, VT_AT_SEND, NULL, NULL)) return WAITS;
  bool wants_all = socket->type == SOCK_STREAM
    && (transfer->writes || (transfer->flags & (MSG_WAITALL | MSG_PEEK)) == MSG_WAITALL);
  skip_bytes(transfer->data, *progress);
  while (true) {
    vt_socket_call call = {.bytes = self->machine->scratch, .count = MIN(transfer->data->size, SCRATCH_SIZE)};
    int64_t result = (transfer->writes ? send_message : receive_message)(self, socket, transfer, &call);
    bool is_partial = result > 0 && wants_all && (size_t)result < transfer->data->size;
    bool may_wait = (is_partial || result == -EAGAIN) && !(transfer->flags & MSG_DONTWAIT) && !is_nonblocking(file);
    if (!is_partial || !may_wait) {
      result = finish_or_wait(self, file, result, transfer->writes ? SO_SNDTIMEO : SO_RCVTIMEO, may_wait);
      return result != WAITS && *progress ? (int64_t)*progress + MAX(result, 0) : result;
    }
    *progress += result;
    skip_bytes(transfer->data, result);
  }
}
#endif
