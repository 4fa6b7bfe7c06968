// Netlink emulation: links, addresses and routes (rtnetlink(7)), and socket listings (sock_diag(7)). Programs may
// add and remove addresses.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/log.h"
#include "../machine/machine.h"
#include "../processes/threads.h"
#include "../processes/users.h"
#include "interfaces.h"
#include "sockets.h"
#include <netinet/in.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>

/// The datagram size in bytes above which the rest of a response goes into a new datagram. Datagrams are kept small
/// because some programs read them into a one-page buffer.
#define DATAGRAM_FLUSH_SIZE 3072
#define MAX_ADDRESSES 1024

/// A netlink response that is being built for one socket.
typedef struct {
  vt_machine *machine;
  const virtual_socket *socket;
  /// The request header, whose sequence number and port ID are copied into each response message.
  struct nlmsghdr request;
  bool is_dump;
  buffer bytes;
  /// The offset of the last message in `bytes`.
  size_t start;
} reply;

// MARK: Messages

static void deliver(reply *reply) {
  if (!reply->bytes.count) return;
  call_network(
    reply->machine, reply->socket, VT_DELIVER,
    &(vt_socket_call){.bytes = reply->bytes.bytes, .count = reply->bytes.count});
  reply->bytes.count = 0;
}

static void add_bytes(reply *reply, const void *bytes, size_t size) {
  memcpy(memset(extend(&reply->bytes, NLMSG_ALIGN(size)), 0, NLMSG_ALIGN(size)), bytes, size);
  ((struct nlmsghdr *)(reply->bytes.bytes + reply->start))->nlmsg_len =
    (uint32_t)(reply->bytes.count - reply->start);
}

static void add_message(reply *reply, int type, const void *body, size_t size) {
  if (reply->bytes.count > DATAGRAM_FLUSH_SIZE) deliver(reply);
  reply->start = reply->bytes.count;
  struct nlmsghdr header = {
    0, (uint16_t)type, reply->is_dump ? NLM_F_MULTI : 0, reply->request.nlmsg_seq, reply->request.nlmsg_pid};
  add_bytes(reply, &header, sizeof header);
  add_bytes(reply, body, size);
}

static void add_attribute(reply *reply, int type, const void *value, size_t size) {
  add_bytes(reply, &(struct rtattr){(unsigned short)RTA_LENGTH(size), (unsigned short)type}, sizeof(struct rtattr));
  add_bytes(reply, value, size);
}

static void add_number(reply *reply, int type, uint32_t number) {
  add_attribute(reply, type, &number, sizeof number);
}
static void add_text(reply *reply, int type, const char *text) {
  add_attribute(reply, type, text, strlen(text) + 1);
}

/// Copies the request attribute `type` to `value`. Attributes start after `body_size` bytes of body. Returns false
/// if it is absent.
static bool find_attribute(
  const struct nlmsghdr *request, size_t body_size, int type, void *value, size_t capacity) {
  int rest = (int)request->nlmsg_len - (int)NLMSG_SPACE(body_size);
  for (const struct rtattr *each = (const void *)((const char *)request + NLMSG_SPACE(body_size));
       RTA_OK(each, rest); each = RTA_NEXT(each, rest)) {
    if (each->rta_type != type) continue;
    memcpy(value, RTA_DATA(each), MIN(RTA_PAYLOAD(each), capacity));
    return true;
  }
  return false;
}

/// Copies the body of a request and pads it with zeros, because old programs send shorter bodies.
static void read_body(const struct nlmsghdr *request, void *body, size_t size) {
  memcpy(memset(body, 0, size), NLMSG_DATA(request), MIN(request->nlmsg_len - NLMSG_HDRLEN, size));
}

// MARK: Links, addresses and routes

static void add_link(reply *reply, int index) {
  interface link = interface_at(reply->machine, index);
  bool is_loopback = index == LOOPBACK_INDEX;
  const unsigned char unknown = 0, up = 6;
  add_message(
    reply, RTM_NEWLINK, &(struct ifinfomsg){.ifi_type = link.type, .ifi_index = index, .ifi_flags = link.flags},
    sizeof(struct ifinfomsg));
  add_text(reply, IFLA_IFNAME, link.name);
  add_number(reply, IFLA_TXQLEN, 1000);
  add_attribute(reply, IFLA_OPERSTATE, is_loopback ? &unknown : &up, 1);
  add_attribute(reply, IFLA_LINKMODE, &unknown, 1);
  add_number(reply, IFLA_MTU, link.mtu);
  add_number(reply, IFLA_GROUP, 0);
  add_text(reply, IFLA_QDISC, "noqueue");
  add_attribute(reply, IFLA_ADDRESS, link.address, sizeof link.address);
  add_attribute(
    reply, IFLA_BROADCAST, is_loopback ? (const void *)link.address : "\xFF\xFF\xFF\xFF\xFF\xFF",
    sizeof link.address);
}

static int get_links(reply *reply, const struct nlmsghdr *request) {
  struct ifinfomsg body;
  char name[16] = "";
  read_body(request, &body, sizeof body);
  int index = body.ifi_index
    ?: find_attribute(request, sizeof body, IFLA_IFNAME, name, sizeof name - 1) ? interface_named(name)
                                                                                : 0;
  for (int each = LOOPBACK_INDEX; each <= ETHERNET_INDEX; each++) {
    if (reply->is_dump || each == index) add_link(reply, each);
  }
  return reply->bytes.count ? 0 : ENODEV;
}

static void add_address(reply *reply, int type, const interface_address *address) {
  const uint32_t own = reply->machine->ip;
  bool is_secondary = address->ip != own && address->prefix == 8 && address->ip >> 24 == own >> 24;
  struct ifaddrmsg body = {
    AF_INET, address->prefix, IFA_F_PERMANENT | (is_secondary ? IFA_F_SECONDARY : 0),
    address->ip >> 24 == 127 ? RT_SCOPE_HOST : RT_SCOPE_UNIVERSE, address->interface};
  add_message(reply, type, &body, sizeof body);
  add_number(reply, IFA_ADDRESS, htonl(address->ip));
  add_number(reply, IFA_LOCAL, htonl(address->ip));
  if (address->ip == own) add_number(reply, IFA_BROADCAST, htonl(own | 0xFFFFFF));
  add_text(reply, IFA_LABEL, address->label);
  add_attribute(reply, IFA_CACHEINFO, &(struct ifa_cacheinfo){~0u, ~0u, 0, 0}, sizeof(struct ifa_cacheinfo));
}

static int get_addresses(reply *reply, int family) {
  for (size_t position = 0;
       family != AF_INET6 && position < ELEMENT_COUNT(interface_address, reply->machine->addresses); position++) {
    add_address(reply, RTM_NEWADDR, &ELEMENTS(interface_address, reply->machine->addresses)[position]);
  }
  if (family == AF_INET) return 0;
  add_message(
    reply, RTM_NEWADDR, &(struct ifaddrmsg){AF_INET6, 128, IFA_F_PERMANENT, RT_SCOPE_HOST, LOOPBACK_INDEX},
    sizeof(struct ifaddrmsg));
  add_attribute(reply, IFA_ADDRESS, &in6addr_loopback, sizeof in6addr_loopback);
  return 0;
}

/// Notifies the sockets that subscribed to address changes.
static void notify(const reply *cause, int type, const interface_address *address) {
  vt_machine *machine = cause->machine;
  for (size_t number = 0; number < ELEMENT_COUNT(void *, machine->sockets); number++) {
    reply notice = {machine, find_socket(machine, (int)number), cause->request};
    if (!notice.socket || notice.socket->protocol != NETLINK_ROUTE || !(notice.socket->groups & RTMGRP_IPV4_IFADDR))
      continue;
    add_address(&notice, type, address);
    deliver(&notice);
    free(notice.bytes.bytes);
  }
}

static int change_address(reply *reply, const struct nlmsghdr *request) {
  buffer *addresses = &reply->machine->addresses;
  struct ifaddrmsg body;
  uint32_t ip = 0;
  read_body(request, &body, sizeof body);
  const char *name = interface_at(reply->machine, body.ifa_index).name;
  if (body.ifa_family != AF_INET || !name) return name ? EOPNOTSUPP : ENODEV;
  if (body.ifa_prefixlen > 32 || !find_attribute(request, sizeof body, IFA_LOCAL, &ip, sizeof ip)) return EINVAL;
  interface_address address = {body.ifa_index, ntohl(ip), body.ifa_prefixlen, ""};
  if (!find_attribute(request, sizeof body, IFA_LABEL, address.label, sizeof address.label - 1))
    strcpy(address.label, name);
  size_t count = ELEMENT_COUNT(interface_address, *addresses), position = 0;
  while (position < count && ELEMENTS(interface_address, *addresses)[position].ip != address.ip) position++;
  bool adds = request->nlmsg_type == RTM_NEWADDR;
  if (adds) {
    if (position < count) return request->nlmsg_flags & NLM_F_REPLACE ? 0 : EEXIST;
    if (count == MAX_ADDRESSES) return ENOBUFS;
    append(addresses, &address, sizeof address);
  } else {
    // The loopback and primary addresses come first and cannot be removed.
    if (position == count || position < 2) return position == count ? EADDRNOTAVAIL : EOPNOTSUPP;
    address = ELEMENTS(interface_address, *addresses)[position];
    remove_bytes(addresses, position * sizeof address, sizeof address);
  }
  call_network(
    reply->machine, NULL, adds ? VT_ADD_ADDRESS : VT_REMOVE_ADDRESS, &(vt_socket_call){.ip = address.ip});
  notify(reply, request->nlmsg_type, &address);
  return 0;
}

static void add_route(reply *reply, uint32_t target, unsigned char prefix) {
  bool is_local = target == reply->machine->ip || target >> 24 == 127, is_on_link = target >> 24 == 10 || is_local;
  struct rtmsg body = {
    .rtm_family = AF_INET,
    .rtm_dst_len = prefix,
    .rtm_table = RT_TABLE_MAIN,
    .rtm_protocol = prefix == 8 ? RTPROT_KERNEL : RTPROT_BOOT,
    .rtm_scope = prefix == 8 ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE,
    .rtm_type = is_local ? RTN_LOCAL : RTN_UNICAST,
  };
  add_message(reply, RTM_NEWROUTE, &body, sizeof body);
  add_number(reply, RTA_TABLE, RT_TABLE_MAIN);
  if (prefix) add_number(reply, RTA_DST, htonl(target));
  if (prefix) add_number(reply, RTA_PREFSRC, htonl(is_local ? target : reply->machine->ip));
  if (!is_on_link) add_number(reply, RTA_GATEWAY, htonl(GATEWAY));
  add_number(reply, RTA_OIF, is_local ? LOOPBACK_INDEX : ETHERNET_INDEX);
}

static int get_routes(reply *reply, const struct nlmsghdr *request, int family) {
  uint32_t target = 0;
  if (family == AF_INET6) return reply->is_dump ? 0 : ENETUNREACH;
  if (reply->is_dump) {
    add_route(reply, 0, 0);
    add_route(reply, 10u << 24, 8);
  } else {
    find_attribute(request, sizeof(struct rtmsg), RTA_DST, &target, sizeof target);
    add_route(reply, ntohl(target), 32);
  }
  return 0;
}

// MARK: Sockets

static int get_sockets(reply *reply, const struct nlmsghdr *request) {
  struct inet_diag_req_v2 wanted;
  read_body(request, &wanted, sizeof wanted);
  // `ss` falls back to `/proc/net/unix`.
  if (wanted.sdiag_family == AF_UNIX || !reply->is_dump) return ENOENT;
  SCOPED_BUFFER rows = list_sockets(reply->machine);
  for (size_t position = 0; position < ELEMENT_COUNT(vt_socket_row, rows); position++) {
    const vt_socket_row *row = &ELEMENTS(vt_socket_row, rows)[position];
    bool is_wanted =
      (row->is_ipv6 ? AF_INET6 : AF_INET) == wanted.sdiag_family && row->protocol == wanted.sdiag_protocol;
    if (!is_wanted || !(wanted.idiag_states >> row->state & 1)) continue;
    struct inet_diag_msg body = {
      .idiag_family = wanted.sdiag_family,
      .idiag_state = (uint8_t)row->state,
      .idiag_rqueue = row->unread,
      .idiag_wqueue = row->unsent,
      .idiag_uid = USER,
      .idiag_inode = (uint32_t)inode_of_socket(reply->machine, row->socket),
      .id =
        {htons(row->port), htons(row->peer_port), {htonl(row->ip)}, {htonl(row->peer_ip)}, 0, {row->socket + 1}},
    };
    if (row->is_ipv6) to_ipv6(row->ip, body.id.idiag_src);
    if (row->is_ipv6) to_ipv6(row->peer_ip, body.id.idiag_dst);
    add_message(reply, SOCK_DIAG_BY_FAMILY, &body, sizeof body);
  }
  return 0;
}

// MARK: Requests

static bool has_port(const vt_machine *machine, int protocol, uint32_t port) {
  for (size_t number = 0; number < ELEMENT_COUNT(void *, machine->sockets); number++) {
    const virtual_socket *each = find_socket(machine, (int)number);
    if (each && each->family == AF_NETLINK && each->protocol == protocol && each->port == port) return true;
  }
  return false;
}

int64_t bind_netlink(const thread *self, virtual_socket *socket, uint32_t port, uint32_t groups) {
  close_sockets(self->machine);
  if (socket->port && port && port != socket->port) return -EINVAL;
  if (!socket->port && port && has_port(self->machine, socket->protocol, port)) return -EADDRINUSE;
  if (!port)
    port = has_port(self->machine, socket->protocol, self->process->virtual_pid) ? -4096 - socket->number
                                                                                 : self->process->virtual_pid;
  if (!socket->port) socket->port = port;
  socket->groups = groups;
  return 0;
}

/// Handles one netlink request. Returns 0 or an `errno`.
static int handle_request(reply *reply, const struct nlmsghdr *request) {
  unsigned char family;
  read_body(request, &family, 1);
  if (reply->socket->protocol == NETLINK_SOCK_DIAG) {
    return request->nlmsg_type == SOCK_DIAG_BY_FAMILY ? get_sockets(reply, request) : EOPNOTSUPP;
  }
  switch (request->nlmsg_type) {
  case RTM_GETLINK: return get_links(reply, request);
  case RTM_GETADDR: return reply->is_dump ? get_addresses(reply, family) : EOPNOTSUPP;
  case RTM_GETROUTE: return get_routes(reply, request, family);
  case RTM_NEWADDR:
  case RTM_DELADDR: return change_address(reply, request);
  // Other tables, such as neighbors and rules, are empty.
  default: return reply->is_dump ? 0 : EOPNOTSUPP;
  }
}

void handle_netlink(thread *self, virtual_socket *socket, const void *bytes, size_t count) {
  if (!socket->port) bind_netlink(self, socket, 0, socket->groups);
  int rest = (int)count;
  for (const struct nlmsghdr *request = bytes; NLMSG_OK(request, rest); request = NLMSG_NEXT(request, rest)) {
    if (!(request->nlmsg_flags & NLM_F_REQUEST) || request->nlmsg_type < NLMSG_MIN_TYPE) continue;
    // The NLM_F_DUMP bits have a different meaning in a create request.
    bool is_query = socket->protocol == NETLINK_SOCK_DIAG || request->nlmsg_type % 4 == RTM_GETLINK % 4;
    reply reply = {self->machine, socket, *request, is_query && request->nlmsg_flags & NLM_F_DUMP};
    reply.request.nlmsg_pid = socket->port;
    struct nlmsgerr end = {-handle_request(&reply, request), *request};
    deliver(&reply);
    if (end.error == -EOPNOTSUPP)
      record_approximation(self, "The netlink request %d fails with EOPNOTSUPP.", request->nlmsg_type);
    if (reply.is_dump && !end.error) {
      add_message(&reply, NLMSG_DONE, &end.error, sizeof end.error);
    } else if (end.error || request->nlmsg_flags & NLM_F_ACK) {
      reply.is_dump = false;
      add_message(&reply, NLMSG_ERROR, &end, sizeof end);
    }
    deliver(&reply);
    free(reply.bytes.bytes);
  }
}
#endif
