// A machine's network interfaces, and the ways in which programs query them.

#pragma once

#include "../buffer.h"

/// An IPv4 address of a network interface, in host byte order.
typedef struct {
  int interface;
  uint32_t ip;
  unsigned char prefix;
  char label[16];
} interface_address;
enum { LOOPBACK_INDEX = 1, ETHERNET_INDEX = 2 };

// MARK: Interfaces (interfaces.c)

typedef struct {
  const char *name;
  unsigned flags, mtu;
  unsigned short type;
  unsigned char address[6];
} interface;
/// Returns the network interface with the given index. Its `name` is NULL if there is none.
interface interface_at(const vt_machine *, int index);
/// Returns the index of the named network interface, or 0 if there is none.
int interface_named(const char *name);
void reset_addresses(vt_machine *);
/// Returns the machine's sockets as an array of `vt_socket_row`. The caller must free the buffer.
buffer list_sockets(vt_machine *);
/// Returns the virtual inode number of a socket, or 0 if no program has it open.
uint64_t inode_of_socket(vt_machine *, int number);
/// Generates the content of a file in `/proc/net`. Returns false if the file is not supported.
bool describe_network(const thread *, const char *name, const char *real_text, buffer *text);
/// The IP address reported as the default gateway. The gateway does not forward packets.
#define GATEWAY 0x0AFFFFFE

// MARK: Netlink (netlink.c)

int64_t bind_netlink(const thread *, virtual_socket *, uint32_t port, uint32_t groups);
/// Handles the netlink requests that a program sent and queues the responses.
void handle_netlink(thread *, virtual_socket *, const void *bytes, size_t count);
