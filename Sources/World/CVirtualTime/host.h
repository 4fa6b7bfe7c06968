// The state of machines, and what the directories of this target offer each other. docs/internals/architecture.md describes the design.

#ifndef HOST_H
#define HOST_H

#define _GNU_SOURCE
#include "include/CVirtualTime.h"

#if defined(__linux__) && defined(__x86_64__)
#define IS_SUPPORTED 1
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/user.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define NEVER INT64_MAX
#define SECOND 1000000000LL
#define MILLISECOND 1000000LL
#define COUNT(array) (sizeof(array) / sizeof *(array))
#define SIGNAL_BIT(signal) (1ull << ((signal) - 1))
/// The user and group of the programs on an isolated machine.
#define USER 1000
/// `vt_program.most_looks` after new input.
#define MOST_LOOKS 1000
/// For how long a machine has been up when the run starts, and when its first program starts after a loss of power.
#define FIRST_UPTIME (1000 * SECOND)
#define BOOT_TIME (10 * SECOND)
/// The duration of one clock read. Runtimes such as .NET double a loop until it takes more than a microsecond.
#define READ_TIME 1024
/// A thread is preempted when clock reads have added up to this.
#define TIME_SLICE MILLISECOND
#define RELEASE "6.1.0"

/// An address in the memory of a program.
typedef uint64_t pointer;
typedef struct thread thread;
typedef struct process process;
typedef struct inode inode;

typedef struct {
  char *bytes;
  size_t count, capacity;
} buffer;

// MARK: System calls

/// A handler returns the result of its call, a negative `errno`, or one of the following.
/// The kernel carries out the call.
#define NATIVE INT64_MIN
/// The thread waits. Its handler runs again when the wait is over, unless `finish_call` ends the call.
#define WAITS (INT64_MIN + 1)
/// The handler has ended the call itself.
#define DONE (INT64_MIN + 2)
/// The thread no longer exists.
#define GONE (INT64_MIN + 3)
/// The kernel's error for an interrupted call that is made again if the signal's handler has SA_RESTART.
#define ERESTARTSYS 512

/// Defines the handler of a call. It gets the `machine`, the calling thread as `self`, and the call's arguments with these types.
#define HANDLER(name, ...)                                                                                  \
  static int64_t typed_##name(vt_machine *machine, thread *self __VA_OPT__(, ) __VA_ARGS__);                 \
  int64_t handle_##name(thread *self) {                                                                     \
    return typed_##name(self->machine, self SEVENTH(__VA_ARGS__ __VA_OPT__(, ) A6, A5, A4, A3, A2, A1, ));  \
  }                                                                                                         \
  static int64_t typed_##name(vt_machine *machine, thread *self __VA_OPT__(, ) __VA_ARGS__)
#define SEVENTH(first, second, third, fourth, fifth, sixth, seventh, ...) seventh
#define A1 , self->call.arguments[0]
#define A2 A1, self->call.arguments[1]
#define A3 A2, self->call.arguments[2]
#define A4 A3, self->call.arguments[3]
#define A5 A4, self->call.arguments[4]
#define A6 A5, self->call.arguments[5]

/// The system call at which a thread has stopped.
typedef struct {
  long number;
  uint64_t arguments[6];
  /// Whether the handler has yet to end it.
  bool is_pending;
  /// Whether the thread has waited in it, whether for time to pass because it had looked too often, and whether for a signal.
  bool has_waited, has_napped, is_interrupted;
  /// When it times out; 0 until `deadline` is asked. It moves with the wall clock if it is a reading of that.
  int64_t deadline;
  bool follows_wall;
  /// The number of the socket for which it has waited, plus one.
  int awaited_socket;
  /// How many bytes of a long transfer are done.
  uint64_t progress;
  /// Where the signals are that it blocks, and those that it waits for; 0 if it has none.
  pointer blocked_signals, awaited_signals;
  /// Whether the kernel has carried out a call in its place, whether with other registers, and with which result.
  bool is_performed, has_other_registers;
  int64_t kernel_result;
  /// Whether the observer has been told of the place before it, and whether it is owed the one after it.
  bool is_announced, has_place;
  vt_action action;
  /// For a call that starts a thread: its flags, and `thread.cleared` of the new one.
  uint64_t clone_flags;
  pointer clone_cleared;
} call;

/// One line of `calls/table.h`.
typedef struct {
  const char *name, *signature;
  enum { UNKNOWN, HARMLESS, EMULATED, EMULATED_IF_ISOLATED, EMULATED_IF_SHARED, EMULATED_IN_CONTAINER, REFUSED, DECLINED } kind;
  int64_t (*handle)(thread *);
  int error;
} call_entry;

// MARK: Threads and processes

/// What a thread waits for, besides its `due`.
typedef enum {
  READY,
  FUTEX,
  /// A signal.
  SLEEP,
  /// One of `files`.
  FILES,
  /// A change of `call.awaited_socket`.
  SOCKET,
  /// The end of a child process.
  CHILD,
  /// Anything that another thread or the network does. The handler then tries again.
  CHANGE,
  /// The same for a thread that spins on memory.
  SPIN,
  /// A child process that uses the same memory, until it runs a program of its own.
  SPAWN,
  /// Nothing. The thread has polled or computed for long, and has to see time pass.
  NAP,
  /// The library's caller, which decides when a file is durable.
  SYNC,
  /// The other threads of its process: the first thread of a process ends last.
  LAST,
} wait_kind;

/// Why the watchdog has stopped a thread.
typedef enum { NOTHING, COMPUTING, BLOCKED, TOO_LARGE } finding;

typedef struct {
  uint32_t real, effective, saved;
} id_set;

/// Who a thread seems to be; see users.c.
typedef struct {
  id_set user, group;
  uint32_t groups[16];
  int group_count;
  /// Whether it has asked to keep the rights of root when it becomes another user.
  bool keeps_rights;
} credentials;

/// Consecutive computations with clock reads in between; see computing.c.
typedef struct {
  /// `present` and `thread.busy_stops` during the current round.
  int64_t clock;
  uint64_t stops;
  /// Real processor times.
  int64_t start, length, previous_length;
  /// The number of earlier rounds, each longer than the one before, and the number of rounds that were given virtual time.
  unsigned rounds, charges;
  bool has_unseen_rounds, is_charged, is_paused;
} calibration;

struct thread {
  vt_machine *machine;
  process *process;
  credentials credentials;
  /// The real number, and that by which programs know the thread.
  pid_t tid, shown_tid;
  wait_kind waits;
  int64_t due;
  /// Threads that are equal otherwise take turns in this order.
  uint64_t order;
  /// As they were when `call` began.
  struct user_regs_struct registers;
  call call;
  long previous_call;
  /// The call in words, from its beginning until it is logged.
  char *logged_call;
  /// The signal that the thread gets when it goes on.
  int signal;
  /// A status of `waitpid` that came while the host expected another; 0 if there is none.
  int missed_stop;
  finding finding;
  int64_t processor_time;

  /// The two paths of its call's place, each with a zero byte.
  buffer place_paths;
  /// Whether the caller holds it.
  bool is_held;
  /// The address of the breakpoint at which it stands; 0 if there is none.
  pointer breakpoint;

  /// FUTEX
  pointer futex;
  uint32_t futex_bits, futex_value;
  bool is_futex_shared;
  /// The address that is cleared when the thread ends, and on which others may wait.
  pointer cleared;
  /// FILES: the thread's descriptors, and copies of them that belong to the host.
  struct pollfd *files, *copies;
  nfds_t file_count;
  /// The result of `signals_to_read` when the wait began.
  uint64_t polled_signals;
  /// CHANGE and SPIN: `vt_machine.changes` when the wait began.
  uint64_t seen_changes;
  /// SPIN: the number of instructions in its loop.
  int loop_length;
  /// SPAWN: the child. CHANGE: the shown number of the process that has the lock for which it waits.
  pid_t child, lock_holder;

  /// Since it last waited: the number of its stops.
  uint64_t busy_stops;
  /// Since its last system call: the stops that programs cannot notice, how often the watchdog has found it computing, and the
  /// real processor time of its process when that first happened.
  uint64_t silent_stops, computing_stops;
  int64_t computing_since;
  /// The monotonic clock at that moment.
  int64_t computing_began;
  calibration calibration;
  /// The number of the real processor to which it is bound, plus one.
  int processor;
};

/// The probes that were set in a process, and what is added to their addresses.
typedef struct {
  const vt_probe *all;
  size_t count;
  pointer base;
} probe_table;

struct process {
  vt_program *program;
  pid_t pid, shown_pid;
  /// A null pointer for the init process.
  process *parent;
  int pidfd;
  /// The machine's uptime at its start, the processor time of all its threads, and that of its children that have ended.
  int64_t started, processor_time, children_time;
  /// Whether a signal may be pending, and whether another process has sent it SIGKILL or SIGSTOP.
  bool has_signals, is_killed, is_stopped;
  /// Whether a signal for the whole process has been sent since one of its threads last had a turn.
  bool has_new_signal;
  /// The signals that it reads from a `signalfd`.
  uint64_t read_signals;
  struct rlimit limits[RLIM_NLIMITS];
  int nice, created_timers, exit_code;
  /// Those in its memory; see places.c.
  buffer breakpoints;
  probe_table probes;
  /// The goroutine that is or was held, until it goes on; 0 if there is none.
  pointer goroutine;
  bool holds_goroutine;
  /// Whether it runs a program in Go. Its monitor thread, whether that oversleeps, and how often it has to look before; see go.c.
  bool is_go, is_monitor_resting;
  thread *monitor;
  int owed_looks;
  process *next;
};

/// A process that has ended, and for which its parent may not have waited yet.
typedef struct {
  pid_t pid, shown_pid;
  int64_t processor_time;
} zombie;

struct vt_program {
  process *first;
  /// Standard input, output and error: the host's end of each pipe, and the bytes that were not taken yet.
  struct {
    int pipe;
    inode *inode;
    buffer pending;
  } streams[3];
  uint64_t random, shuffle, timestamps;
  bool shuffles_threads, is_covered;
  /// With random threads, one call in 2^this is delayed.
  int delay_bits;
  /// How often its threads may look for input in vain before time passes.
  int most_looks;
  vt_status status;
  /// The monotonic clock when the host last refused one of its calls.
  int64_t refused_at;
  /// The `vt_death`s that the caller has not taken yet.
  buffer deaths;
  vt_program *next;
};

// MARK: Files and sockets

/// A socket of another family than AF_UNIX. The program's descriptor is a Unix socket that carries no data; see readiness.c.
typedef struct {
  int number, family, type, protocol;
  /// The host's end of the Unix socket; -1 once it is closed.
  int end;
  /// The events that `poll` reports for the program's end, and the number of bytes that make it readable.
  int events, tokens;
  bool listens;
  inode *inode;
  /// The `socket_option`s that the program has set.
  buffer options;
  /// AF_NETLINK
  uint32_t port, groups;
} virtual_socket;

/// What the host knows about a file, a pipe or a socket.
struct inode {
  dev_t device;
  ino_t number;
  /// The number that programs see; 0 until one has asked.
  uint64_t shown_number;
  virtual_socket *socket;
  struct timer *timer;
  /// Receives what is written, if this is the standard output or error of a program.
  buffer *output;
  /// Whether it is a Unix socket whose messages may have timestamps.
  bool has_timestamps;
  /// Readings of the wall clock. They are not valid before `touch`.
  bool has_times;
  int64_t accessed, modified, changed, born;
  /// How often it has changed, and how many of these changes a sync has covered.
  uint64_t changes, synced_changes;
  /// The measurement of memory that has counted it last.
  uint64_t measured_tick;
};

/// The host's copy of a program's descriptor.
typedef struct {
  /// A negative `errno`, or NATIVE, if there is no copy.
  int64_t error;
  int copy;
  struct stat status;
  inode *inode;
} open_file;

/// The buffers of a read or a write, in the memory of a thread.
typedef struct {
  size_t count, size;
  struct iovec parts[1024];
} buffers;

/// The arguments of any call that reads or writes.
typedef struct {
  bool writes;
  /// -1 for the position of the descriptor.
  int64_t offset;
  /// `RWF_APPEND` and the like.
  int file_flags;
  /// Whether the call needs a socket. Only such a call has the following.
  bool is_message;
  int flags;
  /// The other side's address. A call that receives has a `socklen_t` at `name_size_at`.
  pointer name, name_size_at;
  socklen_t name_size;
  /// Where the `msghdr` is, and its control messages; 0 if the call has none.
  pointer header, control;
  size_t control_size;
  buffers *data;
} transfer;

/// A file that the library's caller is to make durable.
typedef struct pending_sync {
  uint64_t number;
  /// Whether the program is told of an error.
  bool may_fail;
  /// If the file is a directory: its inode, and its `changes` when the sync began.
  inode *directory;
  uint64_t changes;
  /// The thread that waits, or the context of an asynchronous request.
  void *owner;
  /// Gets the event, whose `res` is the result.
  void (*finish)(struct pending_sync *);
  struct io_event event;
  /// The host's copy of an `eventfd` that is told about the end; -1 if there is none.
  int notified;
  struct pending_sync *next;
} pending_sync;

/// An IPv4 address of a network interface, in the byte order of the processor.
typedef struct {
  int interface;
  uint32_t ip;
  unsigned char prefix;
  char label[16];
} interface_address;
enum { LOOPBACK_INDEX = 1, ETHERNET_INDEX = 2 };

// MARK: Machines

struct vt_machine {
  /// The process that starts programs, the memory that it shares with the host, and its root directory.
  pid_t init;
  struct launch *launch;
  int root;
  vt_program *programs;
  process *processes;
  thread **threads;
  size_t thread_count;
  /// Arrays of `thread *`, which `threads` points into, and of `zombie`.
  buffer thread_storage, zombies;
  struct timer *timers;
  pending_sync *syncs;
  struct aio_context *aio_contexts;
  /// The working directory, with a slash at its end.
  char *directory;
  /// Search trees of `tsearch`: of `inode`, of the names that directories have listed, and of the approximations that were met.
  void *inodes, *listed_names, *approximations;
  /// The listed names by their numbers, and the real cookies of inotify in the order in which programs have seen them.
  buffer names, cookies;
  /// The sorted entries of the directory that was listed last.
  struct {
    const inode *directory;
    struct dirent64 **entries;
    int count;
  } listing;
  uint64_t shown_inodes, shown_proc_inodes, bound_names, approximation_count, boots;
  bool is_disk_full, uses_inotify, logs_calls;
  /// Whether the kernel may send signals of which the host knows nothing, and `changes` when it has last looked for them.
  bool has_hidden_signals;
  uint64_t searched_changes;
  int64_t monotonic, wall;
  /// The reading of `monotonic` at which the uptime was 0; NEVER from a loss of power to the next turn.
  int64_t booted;
  /// Added to the wall clock and to the uptime. Machines differ in both, because programs seed their random numbers with the time,
  /// and servers that draw equal timeouts never elect a leader.
  int64_t wall_offset, uptime_offset;
  /// How far clock reads have moved the clocks ahead of `monotonic` and `wall`, and the lead at which the next reader is preempted.
  /// `clock_lead` brings the former up to date.
  int64_t lead, lead_limit;
  /// The only process whose clock page is current, and whether it has run since the host read that page.
  const process *clock_owner;
  bool has_uncollected_reads;
  /// The wall clock at the first turn, and at the first one after the last start of a program; 0 until then.
  int64_t first_wall, launch_wall;
  /// The processor time of all processes, including those that have ended.
  int64_t processor_time;
  /// The last number that a thread has got.
  pid_t last_shown_tid;
  uint64_t turns, sync_count;
  /// Grows whenever something happens for which a thread may wait.
  uint64_t changes;
  /// How often threads looked for input in vain since one of them waited.
  int looks;
  int patience;
  size_t most_threads, most_memory;
  vt_state state;
  vt_observer observer;
  vt_tracker tracker;
  vt_interest interest;
  /// Whether the observer has halted the machine, and at which thread. The thread stays until the next turn.
  bool is_halted;
  thread *halted;
  struct watch *watch;
  buffer lists[VT_LIST_COUNT];
  /// Room for `MOST_BYTES` on their way from one descriptor to another.
  char *scratch;

  // Only isolated machines have the following.
  vt_network network;
  void *context;
  uint32_t ip;
  /// Of `interface_address`.
  buffer addresses;
  bool is_container, has_cached_bytecode;
  /// The devices of the root and of `vt_settings.volume_store`, and arrays with those of the entries of three kinds.
  dev_t disk_device, volume_device;
  buffer temporary_devices, overlay_devices, shared_devices;
  /// The devices of pipes and sockets without a name, of `/proc` and of `/dev/pts`.
  dev_t pipe_device, socket_device, proc_device, terminal_device;
  /// `virtual_socket *` by number; null pointers for closed ones.
  buffer sockets;
  /// Accepts the host's end of each socket, and an `epoll` for these ends.
  int listener, hangups;
};

/// The most bytes that pass the host at once. This is more than the buffers of a socket hold.
#define MOST_BYTES (1 << 19)

#include "functions.h"
#endif
#endif
