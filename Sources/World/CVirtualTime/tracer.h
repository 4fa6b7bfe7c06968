// Internal types of the tracer, which controls programs through ptrace. "The simulator" is the caller of this
// library, and "the host" is the real machine. docs/internals/architecture.md describes the design.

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
/// The user and group ID of programs on an isolated machine.
#define USER 1000
/// The value to which new input resets `vt_program.max_polls`.
#define MAX_POLLS 1000
/// A machine's uptime at the start of a run (FIRST_UPTIME), and when its first program starts after a power loss
/// (BOOT_TIME).
#define FIRST_UPTIME (1000 * SECOND)
#define BOOT_TIME (10 * SECOND)
/// The virtual duration of one clock read, in nanoseconds. Runtimes such as .NET double a loop until it takes over
/// a microsecond.
#define READ_TIME 1024
/// The accumulated duration of clock reads after which a thread is preempted.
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

// A handler returns the result of its call, a negative `errno`, or one of the following values.
/// Handler result: the kernel executes the call.
#define NATIVE INT64_MIN
/// Handler result: the thread is blocked. The handler runs again when it wakes, unless `finish_call` completes the
/// call.
#define WAITS (INT64_MIN + 1)
/// Handler result: the handler completed the call itself.
#define DONE (INT64_MIN + 2)
/// Handler result: the thread no longer exists.
#define GONE (INT64_MIN + 3)
/// The kernel-internal error for an interrupted call that is restarted if the signal handler has SA_RESTART.
#define ERESTARTSYS 512

/// Defines a system call handler. The body receives `machine`, the calling thread as `self`, and the declared
/// arguments.
#define HANDLER(name, ...)                                                                                 \
  static int64_t typed_##name(vt_machine *machine, thread *self __VA_OPT__(, ) __VA_ARGS__);               \
  int64_t handle_##name(thread *self) {                                                                    \
    return typed_##name(self->machine, self SEVENTH(__VA_ARGS__ __VA_OPT__(, ) A6, A5, A4, A3, A2, A1, )); \
  }                                                                                                        \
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
  /// Whether the handler has not completed the call yet.
  bool is_pending;
  /// Whether the thread blocked in this call, was throttled for polling too often, and was interrupted by a signal.
  bool has_waited, was_throttled, is_interrupted;
  /// The time at which the call times out, or 0 until computed. If `follows_wall` is set, wall-clock jumps shift
  /// it.
  int64_t deadline;
  bool follows_wall;
  /// The number of the socket that the call waited for, plus one.
  int awaited_socket;
  /// The number of bytes transferred so far in a multi-part transfer.
  uint64_t progress;
  /// The addresses of the signal sets that the call blocks and waits for, or 0 if it has none.
  pointer blocked_signals, awaited_signals;
  /// Whether the kernel executed this call or a replacement, and whether the registers were modified for that.
  bool is_performed, has_other_registers;
  int64_t kernel_result;
  /// Whether the trigger point before the call was reported, and whether the one after it must still be reported.
  bool is_announced, has_trigger_point;
  vt_action action;
  /// The flags of a `clone` call. `clone_clear_tid` becomes the new thread's `clear_child_tid`.
  uint64_t clone_flags;
  pointer clone_clear_tid;
} call;

/// An entry of the system call table in `calls/table.h`.
typedef struct {
  const char *name, *signature;
  enum {
    UNKNOWN,
    HARMLESS,
    EMULATED,
    EMULATED_IF_ISOLATED,
    EMULATED_IF_SHARED,
    EMULATED_IN_CONTAINER,
    REJECTED,
    OPTIONAL
  } kind;
  int64_t (*handle)(thread *);
  int error;
} call_entry;

// MARK: Threads and processes

/// The event that a thread waits for, in addition to its deadline.
typedef enum {
  READY,
  FUTEX,
  /// Waiting for a signal.
  SLEEP,
  /// Waiting for one of the descriptors in `files` to become ready.
  FILES,
  /// Waiting for an event on `call.awaited_socket`.
  SOCKET,
  /// Waiting for a child process to exit.
  CHILD,
  /// Waiting for any activity of another thread or the network. The handler then retries the call.
  CHANGE,
  /// Like CHANGE, but for a thread that spins on memory.
  SPIN,
  /// Waiting for a `vfork` child to call `exec` or exit.
  SPAWN,
  /// Waiting only for the deadline, so that virtual time advances while a thread polls or computes.
  DELAY,
  /// Waiting for the simulator to complete a sync.
  SYNC,
  /// Waiting for the other threads of the process to exit, because the main thread must exit last.
  LAST,
} wait_kind;

/// The reason why the watchdog stopped a thread.
typedef enum { NOTHING, COMPUTING, BLOCKED, TOO_LARGE } watchdog_result;

typedef struct {
  uint32_t real, effective, saved;
} id_set;

/// The emulated user and group IDs of a thread; see users.c.
typedef struct {
  id_set user, group;
  uint32_t groups[16];
  int group_count;
  /// Whether the thread keeps root privileges when it changes its user (PR_SET_KEEPCAPS).
  bool keeps_privileges;
} credentials;

/// State for detecting a calibration loop: rounds of computation separated by clock reads; see computing.c.
typedef struct {
  /// The value of `current_time` during the current round. `stops` is the matching value of `thread.busy_stops`.
  int64_t clock;
  uint64_t stops;
  /// The start and length of the current round, and the length of the previous round, in real CPU time.
  int64_t start, length, previous_length;
  /// The number of earlier rounds of increasing length, and the number of rounds that were charged virtual time.
  unsigned rounds, charges;
  bool has_unseen_rounds, is_charged, is_paused;
} calibration;

struct thread {
  vt_machine *machine;
  process *process;
  credentials credentials;
  /// The thread ID on the host, and the thread ID that programs see.
  pid_t tid, virtual_tid;
  wait_kind waits;
  int64_t due;
  /// A sequence number that breaks scheduling ties between threads.
  uint64_t order;
  /// The registers at the start of `call`.
  struct user_regs_struct registers;
  call call;
  long previous_call;
  /// The formatted description of the current call, kept until its result is logged.
  char *logged_call;
  /// The signal to deliver when the thread resumes.
  int signal;
  /// An unexpected `waitpid` status that the tracer must still handle, or 0 if there is none.
  int missed_stop;
  watchdog_result watchdog_result;
  int64_t cpu_time;

  /// The two NUL-terminated paths of the current call's trigger point.
  buffer trigger_paths;
  /// Whether the thread is suspended by `vt_hold`.
  bool is_held;
  /// The address of the breakpoint at which the thread is stopped, or 0 if there is none.
  pointer breakpoint;

  /// The address of the futex during a FUTEX wait.
  pointer futex;
  uint32_t futex_bits, futex_value;
  bool is_futex_shared;
  /// The futex address that is cleared when the thread exits (CLONE_CHILD_CLEARTID).
  pointer clear_child_tid;
  /// The poll set during a FILES wait: the thread's descriptors, and the tracer's duplicates of them.
  struct pollfd *files, *copies;
  nfds_t file_count;
  /// The result of `signals_to_read` when the wait began.
  uint64_t polled_signals;
  /// The value of `vt_machine.changes` at the start of a CHANGE or SPIN wait.
  uint64_t seen_changes;
  /// The number of instructions in the loop during a SPIN wait.
  int loop_length;
  /// The child's PID during a SPAWN wait, and the virtual PID of the lock holder while waiting for a file lock.
  pid_t child, lock_holder;

  /// The number of ptrace stops since the thread last blocked.
  uint64_t busy_stops;
  /// The number of stops invisible to the program, and of watchdog stops, since the last system call.
  /// `computing_since` is the real CPU time of the process at the first of those watchdog stops.
  uint64_t silent_stops, computing_stops;
  int64_t computing_since;
  /// The monotonic time of the first watchdog stop since the last system call.
  int64_t computing_began;
  calibration calibration;
  /// The index of the host CPU to which the thread is pinned, plus one.
  int processor;
};

/// The coverage probes installed in a process, and the load bias of their addresses.
typedef struct {
  const vt_probe *all;
  size_t count;
  pointer base;
} probe_table;

struct process {
  vt_program *program;
  pid_t pid, virtual_pid;
  /// The parent process, or NULL if the parent is the init process.
  process *parent;
  int pidfd;
  /// The machine's uptime when the process started, the CPU time of its threads, and the CPU time of its reaped
  /// children.
  int64_t started, cpu_time, children_time;
  /// Whether the process may have a pending signal, was sent SIGKILL, and is stopped by SIGSTOP.
  bool has_signals, is_killed, is_stopped;
  /// Whether a process-directed signal was sent since a thread of this process last ran.
  bool has_new_signal;
  /// The signals that the process reads from a `signalfd`.
  uint64_t read_signals;
  struct rlimit limits[RLIM_NLIMITS];
  int nice, created_timers, exit_code;
  /// The breakpoints installed in the process; see triggers.c.
  buffer breakpoints;
  probe_table probes;
  /// The goroutine suspended by `vt_hold`, or 0 if there is none. Stays set until the goroutine resumes.
  pointer goroutine;
  bool holds_goroutine;
  /// Whether the process is a Go program, and whether its monitor thread is in an extended sleep. `required_checks`
  /// counts the normal wakeups that must precede the next extended sleep; see go.c.
  bool is_go, is_monitor_resting;
  thread *monitor;
  int required_checks;
  process *next;
};

/// A terminated process that its parent may not have reaped yet.
typedef struct {
  pid_t pid, virtual_pid;
  int64_t cpu_time;
} zombie;

struct vt_program {
  process *first;
  /// Standard input, output and error: the tracer's end of each pipe, and the unconsumed bytes.
  struct {
    int pipe;
    inode *inode;
    buffer pending;
  } streams[3];
  uint64_t random, shuffle, timestamps;
  bool shuffles_threads, is_covered;
  /// With random thread scheduling, one in 2^`delay_bits` system calls is delayed.
  int delay_bits;
  /// The weighted number of unsuccessful polls after which a thread is throttled.
  int max_polls;
  vt_status status;
  /// The monotonic time at which the tracer last rejected a call of this program.
  int64_t rejected_at;
  /// The `vt_death` records that `vt_next_death` has not returned yet.
  buffer deaths;
  vt_program *next;
};

// MARK: Files and sockets

/// A simulated socket of any family except AF_UNIX. The program's descriptor is a placeholder Unix socket; see
/// readiness.c.
typedef struct {
  int number, family, type, protocol;
  /// The tracer's end of the Unix socket, or -1 after it is closed.
  int end;
  /// The events that `poll` reports for the program's end, and the number of bytes that make it readable.
  int events, tokens;
  bool listens;
  inode *inode;
  /// The socket options that the program set; see options.c.
  buffer options;
  /// The port ID and multicast groups of an AF_NETLINK socket.
  uint32_t port, groups;
} virtual_socket;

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
  /// The handler result if duplication failed (a negative `errno` or NATIVE), or 0 on success.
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
  /// The file offset, or -1 to use the file position.
  int64_t offset;
  /// Per-call flags such as `RWF_APPEND`.
  int file_flags;
  /// Whether the call requires a socket. The address and control fields apply only to such calls.
  bool is_message;
  int flags;
  /// A pointer to the peer address. For a receive call, `name_size_at` points to its `socklen_t`.
  pointer name, name_size_at;
  socklen_t name_size;
  /// The addresses of the `msghdr` and of its control messages, or 0 if the call has none.
  pointer header, control;
  size_t control_size;
  buffers *data;
} transfer;

/// A sync request that the simulator has not completed yet.
typedef struct pending_sync {
  uint64_t number;
  /// Whether a sync error is returned to the program.
  bool may_fail;
  /// The inode if a directory is being synced. `changes` is its change count at the start of the sync.
  inode *directory;
  uint64_t changes;
  /// The blocked thread, or the AIO context of an asynchronous request.
  void *owner;
  /// The completion callback. The result is in `event.res`.
  void (*finish)(struct pending_sync *);
  struct io_event event;
  /// The tracer's duplicate of the `eventfd` to signal on completion, or -1 if there is none.
  int notified;
  struct pending_sync *next;
} pending_sync;

/// An IPv4 address of a network interface, in host byte order.
typedef struct {
  int interface;
  uint32_t ip;
  unsigned char prefix;
  char label[16];
} interface_address;
enum { LOOPBACK_INDEX = 1, ETHERNET_INDEX = 2 };

// MARK: Machines

struct vt_machine {
  /// The init process, which starts programs. `launch` is its shared memory with the tracer, and `root` its root
  /// directory.
  pid_t init;
  struct launch *launch;
  int root;
  vt_program *programs;
  process *processes;
  thread **threads;
  size_t thread_count;
  /// The storage behind `threads`, and an array of `zombie`.
  buffer thread_storage, zombies;
  struct timer *timers;
  pending_sync *syncs;
  struct aio_context *aio_contexts;
  /// The working directory, with a trailing slash.
  char *directory;
  /// `tsearch` trees of the known inodes, the listed directory entry names, and the recorded approximations.
  void *inodes, *listed_names, *approximations;
  /// The listed directory entry names indexed by ID, and the real inotify cookies in order of first appearance.
  buffer names, cookies;
  /// The sorted entries of the directory that was listed last.
  struct {
    const inode *directory;
    struct dirent64 **entries;
    int count;
  } listing;
  uint64_t virtual_inode_count, virtual_proc_inode_count, bound_names, approximation_count, boots;
  bool is_disk_full, uses_inotify, logs_calls;
  /// Whether the kernel may send signals without the tracer's knowledge. `searched_changes` is the value of
  /// `changes` at the last check for such signals.
  bool has_hidden_signals;
  uint64_t searched_changes;
  int64_t monotonic, wall;
  /// The monotonic time at which the machine booted, or NEVER between a power loss and the next `vt_run`.
  int64_t booted;
  /// Offsets added to the wall clock and the uptime. They differ between machines, because programs seed their
  /// random number generators with the time, and servers that choose identical timeouts never elect a leader.
  int64_t wall_offset, uptime_offset;
  /// The amount by which clock reads advanced the clocks beyond `monotonic` and `wall`, and the amount at which the
  /// next reader is preempted. `clock_lead` updates `lead`.
  int64_t lead, lead_limit;
  /// The only process whose clock page is up to date. `has_uncollected_reads` is set if it ran since the tracer
  /// read that page.
  const process *clock_owner;
  bool has_uncollected_reads;
  /// The wall-clock times of the first `vt_run`, and of the first `vt_run` after the latest program start. 0 until
  /// then.
  int64_t first_wall, launch_wall;
  /// The total CPU time of all processes, including terminated ones.
  int64_t cpu_time;
  /// The most recently assigned virtual thread ID.
  pid_t last_virtual_tid;
  uint64_t turns, sync_count;
  /// A counter incremented by every event that could unblock a thread.
  uint64_t changes;
  /// The weighted number of unsuccessful polls since any thread last blocked.
  int polls;
  int hang_timeout;
  size_t max_threads, max_memory;
  vt_state state;
  vt_observer observer;
  vt_tracker tracker;
  vt_interest interest;
  /// Whether the observer halted the machine. `halted` is the thread at the trigger point, and stays set until the
  /// next `vt_run`.
  bool is_halted;
  thread *halted;
  struct watch *watch;
  buffer lists[VT_LIST_COUNT];
  /// A buffer of `SCRATCH_SIZE` bytes for data that the tracer transfers.
  char *scratch;

  // The remaining fields apply only to isolated machines.
  vt_network network;
  void *context;
  uint32_t ip;
  /// The machine's IP addresses, as an array of `interface_address`.
  buffer addresses;
  bool is_container, has_cached_bytecode;
  /// The device IDs of the root file system and of `vt_settings.volume_store`. The arrays below hold the device IDs
  /// of the VT_TEMPORARY, VT_OVERLAY and VT_SHARED entries.
  dev_t disk_device, volume_device;
  buffer temporary_devices, overlay_devices, shared_devices;
  /// The device IDs of anonymous pipes, sockets, `/proc` and `/dev/pts`.
  dev_t pipe_device, socket_device, proc_device, terminal_device;
  /// An array of `virtual_socket *` indexed by socket number. Closed sockets are NULL.
  buffer sockets;
  /// The listener that accepts the tracer's end of each socket, and an `epoll` instance that detects hangups on
  /// those ends.
  int listener, hangups;
};

/// The maximum number of bytes that the tracer transfers in one step. Exceeds the size of a socket's buffers.
#define SCRATCH_SIZE (1 << 19)

#include "functions.h"
#endif
#endif
