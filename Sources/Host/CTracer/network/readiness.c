// File descriptors for virtual sockets. The tracer emulates all reads and writes, but `poll`, `epoll`, `dup`,
// `fork` and `close` need a real descriptor. The program therefore gets one end of a connected Unix socket, and the
// tracer uses the other end to mirror the events of the simulated socket:
//
//   POLLIN     The tracer wrote a byte. Each arrival adds one, which wakes an edge-triggered `epoll`.
//   POLLOUT    The send buffer of the program's end is not full.
//   POLLRDHUP  The tracer shut down its end for writing.
//   POLLHUP    The tracer closed its end.
//   POLLERR    The tracer closed its end with unread data. One unread byte is always kept for this purpose.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../processes/threads.h"
#include "sockets.h"
#include <sys/epoll.h>
#include <sys/un.h>

/// The SO_SNDBUF value of the program's placeholder Unix socket. A Unix socket is writable while at most half of
/// this size is in use.
#define SEND_BUFFER 4096
#define MAX_TOKENS 64

virtual_socket *find_socket(const vt_machine *machine, int number) {
  return (size_t)number < ELEMENT_COUNT(void *, machine->sockets)
    ? ELEMENTS(virtual_socket *, machine->sockets)[number]
    : NULL;
}

static void put(int descriptor, size_t count) {
  static const char zeros[SEND_BUFFER];
  send(descriptor, zeros, count, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void take(int descriptor, size_t count) {
  char bytes[SEND_BUFFER + 2];
  if (count) recv(descriptor, bytes, count, MSG_DONTWAIT);
}

static void close_end(vt_machine *machine, virtual_socket *socket) {
  if (socket->end < 0) return;
  epoll_ctl(machine->hangups, EPOLL_CTL_DEL, socket->end, NULL);
  close(socket->end);
  socket->end = -1;
}

static void add_events(vt_machine *machine, virtual_socket *socket, int events) {
  if (socket->end < 0) return;
  int new = events & ~socket->events;
  socket->events |= events;
  if (new & POLLOUT) take(socket->end, SEND_BUFFER + 1);
  if (events & POLLIN && socket->tokens < MAX_TOKENS && !(events & POLLRDHUP)) {
    put(socket->end, 1);
    socket->tokens++;
  }
  if (new & POLLRDHUP) shutdown(socket->end, SHUT_WR);
  if (!(new & POLLHUP)) return;
  if (!(events & POLLERR)) take(socket->end, SEND_BUFFER + 2);
  close_end(machine, socket);
}

/// Wakes the threads blocked on the socket. Returns the number of a system call that is still pending on the
/// socket, or -1 if there is none.
static long wake_threads(vt_machine *machine, const virtual_socket *socket) {
  long call = -1;
  for (size_t index = 0; index < machine->thread_count; index++) {
    thread *each = machine->threads[index];
    if (!each->call.is_pending || each->call.awaited_socket != socket->number + 1) continue;
    call = each->call.number;
    if (each->waits == SOCKET) make_ready(each);
  }
  return call;
}

void update_events(vt_machine *machine, const open_file *file) {
  virtual_socket *socket = file->inode->socket;
  int copy = file->copy;
  int events = (int)call_network(machine, socket, VT_POLL, NULL), gone = socket->events & ~events, error;
  if (gone & POLLERR) getsockopt(copy, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
  if (gone & POLLOUT) {
    put(copy, SEND_BUFFER);
    put(copy, 1);
  }
  int kept = events & POLLIN && socket->tokens;
  take(copy, (size_t)(socket->tokens - kept));
  socket->tokens = kept;
  socket->events &= events;
  if (events == socket->events) return;
  add_events(machine, socket, events);
  wake_threads(machine, socket);
}

void vt_wake_socket(vt_machine *machine, int number) {
  virtual_socket *socket = find_socket(machine, number);
  if (!socket) return;
  machine->changes++;
  for (vt_program *program = machine->programs; program; program = program->next) program->max_polls = MAX_POLLS;
  // A hangup cannot be undone. A thread blocked in `connect` consumes the error itself, and may then retry.
  if (wake_threads(machine, socket) != SYS_connect)
    add_events(machine, socket, (int)call_network(machine, socket, VT_POLL, NULL));
}

// MARK: Opening and closing

static void keep(vt_machine *machine, virtual_socket socket) {
  while (ELEMENT_COUNT(void *, machine->sockets) <= (size_t)socket.number)
    append(&machine->sockets, &(void *){NULL}, sizeof(void *));
  socket.inode->socket = memcpy(allocate(sizeof socket), &socket, sizeof socket);
  ELEMENTS(virtual_socket *, machine->sockets)[socket.number] = socket.inode->socket;
}

int64_t add_socket(thread *self, virtual_socket socket, int flags) {
  vt_machine *machine = self->machine;
  int64_t descriptor =
    perform_as(self, SYS_socket, AF_UNIX, SOCK_STREAM | (flags & (SOCK_NONBLOCK | SOCK_CLOEXEC)), 0);
  SCOPED_FILE file = borrow_file(self, descriptor < 0 ? -1 : (int)descriptor);
  if (file.error) {
    call_network(machine, &socket, VT_CLOSE, NULL);
    free(socket.options.bytes);
    return descriptor;
  }
  struct sockaddr_un address = LISTENER;
  bool is_connected = !connect(file.copy, (struct sockaddr *)&address, sizeof address)
    && (socket.end = accept4(machine->listener, NULL, NULL, SOCK_CLOEXEC)) >= 0
    && !epoll_ctl(machine->hangups, EPOLL_CTL_ADD, socket.end, &(struct epoll_event){.data.fd = socket.number});
  if (!is_connected) vt_fail("creating a socket descriptor");
  setsockopt(file.copy, SOL_SOCKET, SO_SNDBUF, &(int){SEND_BUFFER}, sizeof(int));
  put(file.copy, 1);
  socket.events = POLLOUT;
  socket.inode = file.inode;
  keep(machine, socket);
  update_events(machine, &file);
  return descriptor;
}

void free_socket(vt_machine *machine, virtual_socket *socket) {
  close_end(machine, socket);
  socket->inode->socket = ELEMENTS(virtual_socket *, machine->sockets)[socket->number] = NULL;
  free(socket->options.bytes);
  free(socket);
}

static int compare_numbers(const void *left, const void *right) { return *(const int *)left - *(const int *)right; }

void close_sockets(vt_machine *machine) {
  struct epoll_event events[64];
  buffer closed = {0};
  for (int count; machine->network && (count = epoll_wait(machine->hangups, events, COUNT(events), 0)) > 0;) {
    for (int index = 0; index < count; index++) {
      *(int *)extend(&closed, sizeof(int)) = events[index].data.fd;
      close_end(machine, find_socket(machine, events[index].data.fd));
    }
  }
  if (!closed.count) return;
  // The order in which an exiting process closes its descriptors depends on the kernel.
  int *numbers = (int *)closed.bytes;
  qsort(numbers, closed.count / sizeof(int), sizeof(int), compare_numbers);
  for (size_t index = 0; index < closed.count / sizeof(int); index++) {
    call_network(machine, find_socket(machine, numbers[index]), VT_CLOSE, NULL);
    free_socket(machine, find_socket(machine, numbers[index]));
  }
  free(numbers);
}
#endif
