// Simulated sockets.

#pragma once

#include "../buffer.h"
#include "../files/descriptors.h"
#include "../files/transfers.h"

/// A simulated socket of any family except AF_UNIX. The program's descriptor is a placeholder Unix socket; see
/// readiness.c.
struct virtual_socket {
  int number, family, type, protocol;
  /// The tracer's end of the Unix socket, or -1 after it is closed.
  int end;
  /// The events that `poll` reports for the program's descriptor.
  int events;
  /// The number of dummy bytes queued on the program's descriptor to make it readable.
  int tokens;
  bool listens;
  inode *inode;
  /// The socket options that the program set; see options.c.
  buffer options;
  /// The port ID and multicast groups of an AF_NETLINK socket.
  uint32_t port, groups;
};

// MARK: Operations and addresses (sockets.c)

/// Forwards a socket operation to the simulated network. The socket and the call may be NULL.
int64_t call_network(vt_machine *, const virtual_socket *, vt_operation, vt_socket_call *);
/// Reads a socket address from the program into the call. Returns 0 or a negative `errno`.
int64_t read_address(const thread *, const virtual_socket *, pointer, socklen_t size, vt_socket_call *);
int64_t write_address(const thread *, const virtual_socket *, const vt_socket_call *, pointer to, pointer size_at);
/// Writes the 16-byte IPv6 form of a simulated network address.
void to_ipv6(uint32_t ip, void *bytes);
/// Completes a socket operation, or blocks the thread if the socket is not ready. `timeout` is SO_RCVTIMEO or
/// SO_SNDTIMEO.
int64_t finish_or_wait(thread *, const open_file *, int64_t result, int timeout, bool may_wait);

// MARK: Sending and receiving (messages.c)

/// Whether a SOL_SOCKET option enables timestamps. Also applies to control message types, which use the same
/// numbers.
bool is_timestamp(int option);
/// Replaces the host's timestamp with virtual time in a message just received on a Unix socket.
void replace_timestamp(const thread *, const transfer *);
int64_t transfer_on_socket(thread *, const open_file *, const transfer *);

// MARK: Options (options.c)

int socket_option(const virtual_socket *, int level, int name);
int64_t socket_timeout(const virtual_socket *, int name);
void pass_options(vt_machine *, const virtual_socket *);
/// Gives a new TCP socket the options that the machine's sysctls determine.
void set_tcp_defaults(const vt_machine *, virtual_socket *);

// MARK: Descriptors (readiness.c)

/// The address of the `vt_machine.listener` socket, in Linux's abstract Unix socket namespace.
#define LISTENER {AF_UNIX, "\0faultline"}
/// Returns the socket with the given number, or NULL if it is closed or not yet accepted.
virtual_socket *find_socket(const vt_machine *, int number);
/// Replaces the thread's current system call with one that creates a file descriptor for a simulated socket.
/// Returns the descriptor.
int64_t add_socket(thread *, virtual_socket, int flags);
/// Updates the socket's descriptor so that `poll` reports its current events.
void update_events(vt_machine *, const open_file *);
/// Notifies the network of sockets whose last descriptor was closed.
void close_sockets(vt_machine *);
void free_socket(vt_machine *, virtual_socket *);
