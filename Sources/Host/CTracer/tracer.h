// Internal types of the tracer, which controls programs through ptrace. "The simulator" is the caller of this
// library, and "the host" is the real machine. docs/internals/architecture.md describes the design.

#ifndef HOST_H
#define HOST_H

#define _GNU_SOURCE
#include "include/CTracer.h"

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
/// The initial value of `vt_program.max_polls`. The field is reset to this value whenever the program receives
/// input.
#define MAX_POLLS 1000
/// A machine's uptime at the start of a run.
#define FIRST_UPTIME (1000 * SECOND)
/// A machine's uptime when its first program starts after a power loss.
#define BOOT_TIME (10 * SECOND)
/// The virtual duration of one clock read, in nanoseconds. It must exceed a microsecond, because runtimes such as
/// .NET keep doubling the length of a calibration loop until the loop takes at least a microsecond.
#define READ_TIME 1024
/// The virtual time that a thread may spend reading the clock before it is preempted.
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
/// The value that a system call handler returns to let the kernel execute the call.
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
  /// Whether the call is still waiting to be completed by its handler.
  bool is_pending;
  /// Whether the thread blocked during this call.
  bool has_waited;
  /// Whether this call was already delayed because the thread polled too often.
  bool was_throttled;
  /// Whether a signal interrupted this call.
  bool is_interrupted;
  /// The time at which the system call times out, or 0 if it has not been computed yet. If `follows_wall` is set,
  /// the deadline moves when the wall clock jumps.
  int64_t deadline;
  bool follows_wall;
  /// One plus the number of the socket that the call waited for, or 0 if the call did not wait for a socket.
  int awaited_socket;
  /// The number of bytes transferred so far in a multi-part transfer.
  uint64_t progress;
  /// The addresses of two signal sets: the signals that the call blocks, and the signals that it waits for. Each is
  /// 0 if the call has no such set.
  pointer blocked_signals, awaited_signals;
  /// Whether the kernel has executed this system call, or a substitute that the tracer injected.
  bool is_performed;
  /// Whether the tracer modified the thread's registers to inject a call.
  bool has_modified_registers;
  int64_t kernel_result;
  /// Whether the start of the call was reported to the observer.
  bool is_announced;
  /// Whether the end of the call must still be reported to the observer.
  bool has_trigger_point;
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

/// The kind of event that wakes a blocked thread. The thread also wakes when its deadline passes.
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
  /// Waiting in a spin loop for memory to change. Any activity of another thread or the network ends the wait.
  SPIN,
  /// Waiting for a `vfork` child to call `exec` or exit.
  SPAWN,
  /// Waiting until a deadline, with no other wake-up condition. The tracer imposes this wait so that virtual time
  /// advances while a thread polls or computes.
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
  /// The virtual time during the current round of the calibration loop. `stops` is the value of `thread.busy_stops`
  /// at that time.
  int64_t clock;
  uint64_t stops;
  /// The start and length of the current round of a timing calibration loop, and the length of the previous round.
  /// All are in real CPU time.
  int64_t start, length, previous_length;
  /// The number of consecutive, increasingly long rounds of the timing calibration loop before the current one.
  unsigned rounds;
  /// The number of iterations of a program's calibration loop for which virtual time has been charged.
  unsigned charges;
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

  /// The storage for `path` and `other_path` of the current `vt_trigger_point`, as two NUL-terminated strings.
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
  /// The signals that were already readable from a `signalfd` when the thread began to wait.
  uint64_t polled_signals;
  /// The value of `vt_machine.changes` at the start of a CHANGE or SPIN wait.
  uint64_t seen_changes;
  /// The number of instructions in the loop during a SPIN wait.
  int loop_length;
  /// The PID of the `vfork` child that the thread is waiting for.
  pid_t child;
  /// The virtual PID of the process that holds the file lock that the thread is waiting for.
  pid_t lock_holder;

  /// The number of ptrace stops since the thread last blocked.
  uint64_t busy_stops;
  /// The number of ptrace stops since the last emulated system call, counting only stops that took no virtual time.
  uint64_t silent_stops;
  /// The number of times that the watchdog stopped the thread since the last emulated system call.
  uint64_t computing_stops;
  /// The real CPU time that the process had used when the watchdog first stopped the thread after its last system
  /// call.
  int64_t computing_since;
  /// The monotonic time at which the watchdog first interrupted the thread after its most recent system call.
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
  /// The machine's uptime when the process started.
  int64_t started;
  /// The virtual CPU time used by the process and by its reaped children, respectively.
  int64_t cpu_time, children_time;
  /// Whether the process may have a pending signal.
  bool has_signals;
  /// Whether the process was sent SIGKILL.
  bool is_killed;
  /// Whether the process is stopped by SIGSTOP.
  bool is_stopped;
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
  bool is_go;
  /// Whether the tracer is keeping Go's monitor thread (`sysmon`) asleep; see go.c.
  bool is_monitor_parked;
  thread *monitor;
  /// The number of times that the Go runtime's monitor thread must be allowed to wake on schedule before the tracer
  /// may suppress its wakeups again.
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
  /// Controls the rate of delays under random thread scheduling: one in 2^`delay_bits` system calls is delayed.
  int delay_bits;
  /// A thread is throttled once its weighted count of unsuccessful polls passes this limit.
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
  /// The value for the system call handler to return if the file descriptor could not be duplicated: a negative
  /// `errno` or NATIVE. It is 0 on success.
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
  /// The addresses of the call's `msghdr` and of its control messages. Each is 0 if absent.
  pointer header, control;
  size_t control_size;
  buffers *data;
} transfer;

/// A sync request that the simulator has not completed yet.
typedef struct pending_sync {
  uint64_t number;
  /// Whether a sync error is returned to the program.
  bool may_fail;
  /// The directory being synced, or NULL for any other sync. `changes` is the directory's change count at the start
  /// of the sync.
  inode *directory;
  uint64_t changes;
  /// The originator of the request: the blocked thread or, if the request is asynchronous, its AIO context.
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
  /// The host PID of the init process, which starts programs.
  pid_t init;
  /// The memory shared between the tracer and the init process.
  struct launch *launch;
  /// A file descriptor for the machine's root directory.
  int root;
  vt_program *programs;
  process *processes;
  thread **threads;
  size_t thread_count;
  /// The backing storage of `threads`.
  buffer thread_storage;
  /// The terminated processes that may not have been reaped yet, as an array of `zombie`.
  buffer zombies;
  struct timer *timers;
  pending_sync *syncs;
  struct aio_context *aio_contexts;
  /// The working directory, with a trailing slash.
  char *directory;
  /// `tsearch` trees of the known inodes, the listed directory entry names, and the recorded approximations.
  void *inodes, *listed_names, *approximations;
  /// The file names returned by directory listings so far, indexed by ID.
  buffer names;
  /// The host's inotify rename cookies, in order of first appearance.
  buffer cookies;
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
  /// Offsets added to the wall clock and the uptime. Each machine has different offsets because programs seed their
  /// random number generators with the time. With identical seeds, servers would choose identical timeouts and
  /// never elect a leader.
  int64_t wall_offset, uptime_offset;
  /// How far the clocks that programs see are ahead of `monotonic` and `wall`. They get ahead because reading a
  /// clock advances it slightly. Updated by `clock_lead`.
  int64_t lead;
  /// The value of `lead` at which a thread that reads a clock is preempted.
  int64_t lead_limit;
  /// The only process whose clock page holds the current time, or NULL if there is none.
  const process *clock_owner;
  /// Whether `clock_owner` ran since the tracer last read its clock page.
  bool has_uncollected_reads;
  /// The wall-clock time of the first `vt_run`, or 0 before that call.
  int64_t first_wall;
  /// The wall-clock time at which the most recently started program first ran, or 0 if it has not run yet.
  int64_t launch_wall;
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
  /// A listening Unix socket. Programs hold a real socket as a placeholder for each simulated socket, and every
  /// placeholder is connected to this listener.
  int listener;
  /// An `epoll` instance that detects when a program closes a simulated socket.
  int hangups;
};

/// The maximum number of bytes that the tracer transfers in one step. Exceeds the size of a socket's buffers.
#define SCRATCH_SIZE (1 << 19)

#include "functions.h"
#endif
#endif
