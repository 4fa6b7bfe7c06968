// The tracer's duplicates of file descriptors, and its records of inodes.

#pragma once

#include "../buffer.h"

/// The tracer's state for a file, pipe or socket.
struct inode {
  dev_t device;
  ino_t number;
  /// The inode number that programs see, or 0 until first requested.
  uint64_t virtual_number;
  virtual_socket *socket;
  struct timer *timer;
  /// The buffer that captures writes if this inode is a program's standard output or error.
  buffer *output;
  /// Whether the inode is a Unix socket whose messages may carry timestamps.
  bool has_timestamps;
  bool is_searched_for_certificates;
  /// Whether `touch` initialized the wall-clock timestamps below.
  bool has_times;
  int64_t accessed, modified, changed, born;
  /// The number of changes to the inode, and how many of them were synced.
  uint64_t changes, synced_changes;
  /// The watchdog tick of the last memory measurement that counted this inode.
  uint64_t measured_tick;
};

/// The tracer's duplicate of a program's file descriptor.
typedef struct {
  /// The value for the system call handler to return if the file descriptor could not be duplicated: a negative
  /// `errno` or NATIVE. It is 0 on success.
  int64_t error;
  int copy;
  struct stat status;
  inode *inode;
} open_file;

/// Duplicates a file descriptor of the thread into the tracer. Returns -1 if it is not open.
int copy_descriptor(const thread *, int descriptor);
inode *find_inode(vt_machine *, dev_t, ino_t);
open_file borrow_file(const thread *, int descriptor);
/// Reads the `/proc/self/fd` symlink of a tracer descriptor into `path`, which must hold `PATH_MAX` bytes. Returns
/// `path`.
char *path_of(int copy, char *path);
/// Opens the file of a tracer descriptor again, without blocking.
int reopen(int copy, int access);
bool is_nonblocking(const open_file *);
bool is_ready(const open_file *, short events);
/// Executes a call with O_NONBLOCK temporarily set on the file. The program cannot observe this, because no other
/// thread runs.
int64_t perform_nonblocking(thread *, const open_file *, long number, const uint64_t arguments[6]);

// Variables declared with the SCOPED_ macros are closed at the end of their scope.
static inline void close_descriptor(const int *descriptor) {
  if (*descriptor >= 0) close(*descriptor);
}
static inline void close_file(const open_file *file) { close_descriptor(&file->copy); }
#define SCOPED_DESCRIPTOR __attribute__((cleanup(close_descriptor))) int
#define SCOPED_FILE __attribute__((cleanup(close_file))) const open_file
