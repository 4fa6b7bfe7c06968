// Emulates the network interfaces `lo` and `eth0` for `ioctl` and `/proc/net`.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../files/descriptors.h"
#include "../files/status.h"
#include "../machine/machine.h"
#include "../processes/threads.h"
#include "../processes/users.h"
#include "interfaces.h"
#include "sockets.h"
#include <linux/sockios.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>

/// IFF_LOWER_UP, which the C library does not declare.
#define HAS_CARRIER 0x10000

interface interface_at(const vt_machine *machine, int index) {
  const unsigned up = IFF_UP | IFF_RUNNING | HAS_CARRIER;
  if (index == LOOPBACK_INDEX) return (interface){"lo", up | IFF_LOOPBACK, 65536, ARPHRD_LOOPBACK, {0}};
  if (index != ETHERNET_INDEX) return (interface){0};
  interface ethernet = {"eth0", up | IFF_BROADCAST | IFF_MULTICAST, 1500, ARPHRD_ETHER, {2}};
  memcpy(ethernet.address + 2, &(uint32_t){htonl(machine->ip)}, 4);
  return ethernet;
}

int interface_named(const char *name) {
  // A label such as `eth0:1` names an address of the interface.
  return !strncmp(name, "lo", 3)                              ? LOOPBACK_INDEX
    : !strncmp(name, "eth0", 5) || !strncmp(name, "eth0:", 5) ? ETHERNET_INDEX
                                                              : 0;
}

void reset_addresses(vt_machine *machine) {
  const interface_address own[] = {
    {LOOPBACK_INDEX, INADDR_LOOPBACK, 8, "lo"}, {ETHERNET_INDEX, machine->ip, 8, "eth0"}};
  machine->addresses.count = 0;
  append(&machine->addresses, own, sizeof own);
}

buffer list_sockets(vt_machine *machine) {
  buffer rows = {0};
  close_sockets(machine);
  for (size_t capacity = 64, count = capacity; count == capacity; rows.count = count * sizeof(vt_socket_row)) {
    capacity *= 4;
    rows.count = 0;
    count = call_network(
      machine, NULL, VT_LIST_SOCKETS,
      &(vt_socket_call){.bytes = extend(&rows, capacity * sizeof(vt_socket_row)), .count = capacity});
  }
  return rows;
}

// MARK: ioctl

static void set_address(struct ifreq *request, uint32_t ip) {
  memcpy(
    &request->ifr_addr, &(struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {htonl(ip)}},
    sizeof request->ifr_addr);
}

static int64_t list_addresses(thread *self, pointer argument) {
  struct ifconf list;
  if (!read_memory(self, argument, &list, sizeof list)) return -EFAULT;
  int size = 0;
  for (size_t position = 0; position < ELEMENT_COUNT(interface_address, self->machine->addresses);
       position++, size += sizeof(struct ifreq)) {
    const interface_address *each = &ELEMENTS(interface_address, self->machine->addresses)[position];
    struct ifreq entry = {0};
    memcpy(entry.ifr_name, each->label, sizeof entry.ifr_name);
    set_address(&entry, each->ip);
    if (list.ifc_buf && size + (int)sizeof entry > list.ifc_len) break;
    if (list.ifc_buf && !write_memory(self, (pointer)list.ifc_buf + size, &entry, sizeof entry)) return -EFAULT;
  }
  return copy_out(self, argument, &size, sizeof size);
}

static int64_t describe_interface(thread *self, unsigned command, pointer argument) {
  const buffer *addresses = &self->machine->addresses;
  struct ifreq request;
  if (!read_memory(self, argument, &request, sizeof request)) return -EFAULT;
  request.ifr_name[IFNAMSIZ - 1] = 0;
  int index = command == SIOCGIFNAME ? request.ifr_ifindex : interface_named(request.ifr_name);
  interface found = interface_at(self->machine, index);
  if (!found.name) return -ENODEV;
  interface_address address = {0};
  for (size_t position = ELEMENT_COUNT(interface_address, *addresses); position-- > 0;) {
    if (!strcmp(ELEMENTS(interface_address, *addresses)[position].label, request.ifr_name)) {
      address = ELEMENTS(interface_address, *addresses)[position];
    }
  }
  uint32_t host_bits = (uint32_t)(0xFFFFFFFFull >> address.prefix);
  switch (command) {
  case SIOCGIFNAME: strncpy(request.ifr_name, found.name, IFNAMSIZ); break;
  case SIOCGIFINDEX: request.ifr_ifindex = index; break;
  case SIOCGIFFLAGS: request.ifr_flags = (short)found.flags; break;
  case SIOCGIFMTU: request.ifr_mtu = found.mtu; break;
  case SIOCGIFMETRIC: request.ifr_metric = 0; break;
  case SIOCGIFTXQLEN: request.ifr_qlen = 1000; break;
  case SIOCGIFMAP: memset(&request.ifr_map, 0, sizeof request.ifr_map); break;
  case SIOCGIFADDR:
  case SIOCGIFDSTADDR: set_address(&request, address.ip); break;
  case SIOCGIFNETMASK: set_address(&request, ~host_bits); break;
  case SIOCGIFBRDADDR: set_address(&request, index == ETHERNET_INDEX ? address.ip | host_bits : 0); break;
  case SIOCGIFHWADDR:
    request.ifr_hwaddr = (struct sockaddr){.sa_family = found.type};
    memcpy(request.ifr_hwaddr.sa_data, found.address, sizeof found.address);
    break;
  default:
    record_approximation(self, "The ioctl %#x on a network interface fails with EOPNOTSUPP.", command);
    return -EOPNOTSUPP;
  }
  return copy_out(self, argument, &request, sizeof request);
}

HANDLER(ioctl, int descriptor, unsigned command, pointer argument) {
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error || !S_ISSOCK(file.status.st_mode)) return file.error ?: NATIVE;
  const virtual_socket *socket = file.inode->socket;
  if (command == SIOCINQ || command == SIOCOUTQ || command == SIOCOUTQNSD) {
    if (!socket) return NATIVE;
    int count = (int)call_network(machine, socket, command == SIOCINQ ? VT_COUNT_UNREAD : VT_COUNT_UNSENT, NULL);
    return socket->listens ? -EINVAL : copy_out(self, argument, &count, sizeof count);
  }
  // Commands below SIOCADDRT apply to the socket itself.
  return command < SIOCADDRT ? NATIVE
    : command == SIOCGIFCONF ? list_addresses(self, argument)
                             : describe_interface(self, command, argument);
}

// MARK: /proc/net

uint64_t inode_of_socket(vt_machine *machine, int number) {
  const virtual_socket *socket = find_socket(machine, number);
  return socket ? virtual_inode(machine, socket->inode->device, socket->inode->number) : 0;
}

static void print_address(buffer *text, bool is_ipv6, uint32_t ip, uint16_t port) {
  uint32_t words[4] = {htonl(ip)};
  if (is_ipv6) to_ipv6(ip, words);
  for (int position = 0; position < (is_ipv6 ? 4 : 1); position++) print(text, "%08X", words[position]);
  print(text, ":%04X ", port);
}

static void describe_sockets(vt_machine *machine, int protocol, bool is_ipv6, buffer *text) {
  SCOPED_BUFFER rows = list_sockets(machine);
  print(
    text, is_ipv6 ? "  sl  local_address%25sremote_address%24s" : "  sl  local_address rem_address   %s%s", "", "");
  print(text, "st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n");
  for (size_t position = 0, line = 0; position < ELEMENT_COUNT(vt_socket_row, rows); position++) {
    const vt_socket_row *row = &ELEMENTS(vt_socket_row, rows)[position];
    if (row->protocol != protocol || row->is_ipv6 != is_ipv6) continue;
    print(text, "%4zu: ", line++);
    print_address(text, is_ipv6, row->ip, row->port);
    print_address(text, is_ipv6, row->peer_ip, row->peer_port);
    const int listening = 10;
    print(
      text, "%02X %08X:%08X 00:00000000 00000000", row->state, row->state == listening ? 0 : row->unsent,
      row->unread);
    print(text, " %5d        0 %lu 1 0000000000000000 100 0 0 10 0\n", USER, inode_of_socket(machine, row->socket));
  }
}

typedef struct {
  char path[112];
  unsigned flags, type;
  ino_t number;
} unix_socket;

static int compare_paths(const void *left, const void *right) { return strcmp(left, right); }

/// Generates `/proc/net/unix`. Lists only named listening and datagram sockets, because others have no
/// deterministic order.
static void describe_unix_sockets(const thread *self, const char *real, buffer *text) {
  SCOPED_BUFFER found = {0};
  for (const char *line = strchr(real, '\n'), *end; line && (end = strchr(++line, '\n')); line = end) {
    unix_socket each;
    char fields[256] = "";
    memcpy(fields, line, MIN((size_t)(end - line), sizeof fields - 1));
    if (sscanf(fields, "%*s %*s %*s %x %x %*s %lu %111[^\n]", &each.flags, &each.type, &each.number, each.path) < 4)
      continue;
    if ((each.flags || each.type == SOCK_DGRAM) && strncmp(each.path, "@faultline@", 11))
      append(&found, &each, sizeof each);
  }
  if (found.count) qsort(found.bytes, ELEMENT_COUNT(unix_socket, found), sizeof(unix_socket), compare_paths);
  print(text, "Num       RefCount Protocol Flags    Type St Inode Path\n");
  for (size_t position = 0; position < ELEMENT_COUNT(unix_socket, found); position++) {
    const unix_socket *each = &ELEMENTS(unix_socket, found)[position];
    uint64_t number = virtual_inode(self->machine, self->machine->socket_device, each->number);
    print(
      text, "0000000000000000: 00000002 00000000 %08X %04X 01 %5lu %s\n", each->flags, each->type, number,
      each->path);
  }
  record_approximation(self, "Unix socket listings include only named listening and datagram sockets.");
}

bool describe_network(const thread *self, const char *name, const char *real_text, buffer *text) {
  if (!strcmp(name, "tcp") || !strcmp(name, "tcp6") || !strcmp(name, "udp") || !strcmp(name, "udp6")) {
    describe_sockets(self->machine, *name == 't' ? IPPROTO_TCP : IPPROTO_UDP, name[3], text);
  } else if (!strcmp(name, "unix")) {
    describe_unix_sockets(self, real_text, text);
  } else if (!strcmp(name, "if_inet6")) {
    print(text, "%032x 01 80 10 80       lo\n", 1);
  } else if (!strcmp(name, "route")) {
    print(text, "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n");
    print(text, "eth0\t00000000\t%08X\t0003\t0\t0\t0\t00000000\t0\t0\t0\n", htonl(GATEWAY));
    print(text, "eth0\t0000000A\t00000000\t0001\t0\t0\t0\t000000FF\t0\t0\t0\n");
  } else if (!strcmp(name, "dev")) {
    print(text, "Inter-|   Receive                                                |  Transmit\n");
    print(
      text,
      " face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed\n");
    for (int index = LOOPBACK_INDEX; index <= ETHERNET_INDEX; index++) {
      print(text, "%6s: 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n", interface_at(self->machine, index).name);
    }
    record_approximation(self, "Network interface counters are always 0.");
  } else {
    return false;
  }
  return true;
}
#endif
