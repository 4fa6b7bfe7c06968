// What the files of this target share.

#ifndef HOST_H
#define HOST_H

#include "include/CVirtualTime.h"

#if defined(__linux__) && defined(__x86_64__)
#include <poll.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <sys/user.h>

#define NEVER INT64_MAX
#define SECOND 1000000000LL
#define COUNT(array) (sizeof(array) / sizeof *(array))
/// The user and group of the programs on an isolated machine.
#define USER 1000
/// `vt_program.most_looks` after new input.
#define MOST_LOOKS 1000

/// What a thread waits for.
typedef enum {
  READY,
  /// A futex at `address`, or `due`.
  FUTEX,
  /// `due`, or a signal.
  SLEEP,
  /// One of `files`, or `due`.
  FILES,
  /// A change of `socket`, or `due`.
  SOCKET,
  /// The end of a child process.
  CHILD,
  /// A child process that uses the same memory, until it runs a program of its own.
  SPAWN,
  /// `due`. The thread looked at its clock again and again, and has to see time pass.
  NAP,
  /// The library's caller, which decides when a file is durable.
  SYNC,
  /// `due`. The thread was interrupted while it computed, so that others can run.
  COMPUTATION,
  /// `due`. The receiver of a datagram had no room, so the thread makes its call again.
  ROOM,
  /// The other threads of its process: the first thread of a process ends last.
  LAST,
} wait_kind;

/// A timer of `timerfd_create`.
typedef struct timer {
  /// The program's descriptor, and the host's copy of it.
  int descriptor, copy;
  int clock;
  int64_t due, interval;
  struct timer *next;
} timer;

typedef struct process {
  vt_program *program;
  pid_t pid;
  /// The number by which the program knows this process.
  pid_t shown_pid;
  struct process *parent;
  int pidfd;
  /// The wall clock's difference from that of the host. No two processes may read quite the same time: programs seed
  /// their random numbers with it, and servers that draw equal timeouts never elect a leader.
  int64_t wall_offset;
  /// The next SIGALRM, and the time between two of them.
  int64_t alarm, alarm_interval;
  timer *timers;
  /// Whether the clock page has the present time.
  bool is_clock_shown;
  /// Whether a signal may be pending, and whether another process has sent it SIGKILL.
  bool has_signals, is_killed;
  /// The signals that it reads from a `signalfd`.
  uint64_t read_signals;
  int exit_code;
  struct process *next;
} process;

typedef struct thread {
  pid_t tid;
  pid_t shown_tid;
  process *process;
  wait_kind waits;
  int64_t due;
  /// Threads that are equal otherwise take turns in this order.
  uint64_t order;
  /// The registers at the system call where the thread waits.
  struct user_regs_struct registers;
  /// FUTEX
  uint64_t address;
  uint32_t bits;
  bool is_shared;
  /// The address that is cleared when the thread ends, and on which others may wait.
  uint64_t cleared;
  /// FILES: the thread's descriptors, and copies of them that belong to the host.
  struct pollfd *files, *copies;
  nfds_t file_count;
  /// The result of `signals_to_read` when the wait began, and whether the thread has just looked for these signals itself.
  uint64_t polled_signals;
  bool has_polled;
  /// Whether the host looks at the call again when the thread goes on, instead of leaving it to the kernel.
  bool repeats_call;
  /// How many bytes of a long write or read are done.
  uint64_t progress;
  /// SOCKET: its number, and when the call times out; 0 if the call has not waited yet.
  int socket;
  int64_t socket_due;
  /// SPAWN: the child.
  pid_t child;
  /// SYNC
  vt_sync sync;
  /// The file, and the host's descriptor of it; a null pointer for all files.
  struct inode *synced_inode;
  int synced_copy;
  bool is_sync_told;
  /// What the call returns if the sync succeeds.
  int64_t sync_result;
  /// Whether time has just passed for the thread because it had looked too often.
  bool has_napped;
  /// The seconds of processor time that the thread has used since its last system call.
  int computed;
  /// The number of its traced calls since it last waited.
  uint64_t busy_calls;
  /// Whether its last traced call was a sleep.
  bool has_slept;
  /// The number of the processor to which it is bound, plus one.
  int processor;
} thread;

typedef struct {
  char *bytes;
  size_t count, capacity;
} buffer;

struct vt_program {
  process *first;
  /// Standard input, output and error: the host's end of each pipe, and the bytes that were not taken yet.
  struct {
    int pipe;
    struct inode *inode;
    buffer pending;
  } streams[3];
  uint64_t random, shuffle, timestamps;
  bool shuffles_threads;
  /// How often its threads may look at the clock or for input in vain before time passes.
  int most_looks;
  vt_status status;
  /// The monotonic clock when the host last refused one of its calls.
  int64_t refused_at;
  /// The `vt_death`s that the caller has not taken yet.
  buffer deaths;
  vt_program *next;
};

/// A TCP or UDP socket. The program's descriptor is a Unix socket that carries no data; see readiness.c.
typedef struct inet_socket {
  int number, family, type;
  /// The host's end of the Unix socket; -1 once it is closed.
  int end;
  /// The events that `poll` reports for the program's end, and the number of bytes that make it readable.
  int events, tokens;
  bool listens;
  struct inode *inode;
  /// What the program has set.
  struct socket_option *options;
  size_t option_count;
} inet_socket;

/// What the host knows about a file, a pipe or a socket.
typedef struct inode {
  dev_t device;
  ino_t number;
  /// The number that programs see; 0 until one has asked.
  uint64_t shown_number;
  inet_socket *socket;
  /// Receives what is written, if this is the standard output or error of a program.
  buffer *output;
  /// The wall clock at the last write; 0 if there was none.
  int64_t modified;
  /// The size at the last `stat`.
  int64_t size;
  /// The bytes that may have changed since the last sync. All may have if the file was mapped for writing.
  int64_t changed_from, changed_until;
  bool is_mapped;
} inode;

/// The host's copy of a program's descriptor.
typedef struct {
  int copy;
  struct stat status;
  inode *inode;
} open_file;

struct vt_machine {
  /// The process that starts programs, and the memory that it shares with the host.
  pid_t init;
  struct launch *launch;
  vt_program *programs;
  process *processes;
  thread **threads;
  size_t thread_count, thread_capacity;
  /// The working folder, with a slash at its end.
  char *folder;
  /// A search tree of `tsearch`.
  void *inodes;
  uint64_t shown_inodes;
  bool is_disk_full;
  int64_t monotonic, wall;
  /// The last number that was given to a thread, if the machine is not isolated.
  pid_t last_shown_tid;
  uint64_t turns, syncs;
  /// How often threads looked at the clock or for input in vain since one of them waited.
  int looks;
  int patience;
  /// The number of turns at this moment.
  int turns_now;
  vt_state state;
  struct watch *watch;
  /// The result of the next `vt_take_started_files`.
  buffer started_files;

  // Only isolated machines have the following.
  vt_network network;
  void *context;
  /// The devices to which programs can write: that of the root, and those of the temporary folders.
  dev_t disk_device, temporary_devices[VT_MOST_TEMPORARY];
  /// The device of pipes without a name.
  dev_t pipe_device;
  /// The real time at which the machine was created.
  time_t created;
  /// By number; null pointers for closed ones.
  inet_socket **sockets;
  size_t socket_capacity;
  /// Room for the bytes of one call on a socket.
  void *scratch;
  /// Accepts the host's end of each socket; an `epoll` for these ends; a real socket that knows the network interfaces.
  int listener, hangups, interfaces;
};

// memory.c
/// The buffers of a read or a write, in the memory of a thread.
typedef struct {
  struct iovec parts[1024];
  size_t count, size;
} buffers;
bool read_memory(const thread *, uint64_t address, void *bytes, size_t count);
bool write_memory(const thread *, uint64_t address, const void *bytes, size_t count);
/// Takes `count` bytes at the address, or an array of `count` `iovec`s. Returns false if the array is invalid.
bool find_buffers(const thread *, uint64_t address, uint64_t count, bool is_vector, buffers *);
void skip_bytes(buffers *, size_t count);
bool read_buffers(const thread *, const buffers *, void *bytes, size_t count);
bool write_buffers(const thread *, const buffers *, const void *bytes, size_t count);
/// A byte of a file, or of memory that processes share. The device is 0 for private memory.
typedef struct {
  uint64_t device, inode, offset;
} shared_place;
shared_place find_shared_place(const process *, uint64_t address);
/// Makes a buffer longer, and returns the new part.
char *extend(buffer *, size_t count);
uint64_t next_random(vt_program *);
/// Fills the thread's memory with random bytes, and ends its call.
bool answer_randomly(thread *, uint64_t address, size_t count);

// isolation.c
/// Decides which real user the programs of a new init process are. Returns false if the system does not allow it.
bool map_users(pid_t init);
/// Makes the namespaces of the calling process those of a machine. Returns the step that has failed, or a null pointer.
const char *isolate(const vt_settings *);
/// Whether the files of this device belong to the machine, and not to the real one.
bool is_own_device(const vt_machine *, dev_t);
/// Whether the file is a named pipe of the real machine.
bool is_real_pipe(const vt_machine *, const struct stat *);
/// Checks the addresses to which the thread's call connects or sends, on a Unix socket. Returns the `errno` with which the
/// call has to fail, or 0.
int check_destinations(const vt_machine *, const thread *);
/// Refuses to open a named pipe of the real machine, which a real process at its other end would notice.
bool handle_open(vt_machine *, thread *);

// threads.c
process *add_process(vt_machine *, vt_program *, pid_t, process *parent);
thread *add_thread(vt_machine *, pid_t, process *);
void remove_thread(vt_machine *, thread *);
void make_ready(vt_machine *, thread *);
void block(vt_machine *, thread *, wait_kind, int64_t due);
/// Ends the current system call of a thread with this result. The kernel does not see the call. Returns true.
bool answer(thread *, int64_t result);
/// Lets the kernel carry out the current system call, and returns its result.
int64_t perform(vt_machine *, thread *);
/// Lets the kernel carry out another call in the place of the current one. The thread's arguments stay as they were.
int64_t perform_instead(vt_machine *, thread *, struct user_regs_struct call);
/// Lets a thread whose call was performed make it again.
void rewind_call(thread *);
/// Counts a look at the clock or for input. Returns true if there were too many: the thread then waits for a millisecond.
bool looks_too_often(vt_machine *, thread *, int weight);
/// Reads a number from `/proc/TID/status`: the last one in the line that begins with `name`.
uint64_t status_field(pid_t tid, const char *name, int base);
/// Waits until a thread that has been killed is gone.
void reap(pid_t tid);
/// A process has ended or is about to. Waits for all of its threads.
void end_process(vt_machine *, process *, int exit_code, int signal);
/// Records the files from which a process has just started.
void note_started_files(vt_machine *, const process *);
/// Records a call that is not available, so that the caller can name it if the program ends.
void note_refusal(const vt_machine *machine, const thread *);
/// Kills all processes of a program.
void end_program(vt_machine *, vt_program *, vt_condition, int number);

// signals.c
bool handle_kill(vt_machine *, thread *);
bool handle_signalfd(vt_machine *, thread *);
/// The pending signals that the thread's process reads from a `signalfd`.
uint64_t signals_to_read(const thread *);
/// Ends the wait of one thread for which a signal is pending. Returns false if there is none.
bool deliver_signal(vt_machine *);

// timers.c
bool handle_alarm(vt_machine *, thread *);
bool handle_timerfd(vt_machine *, thread *);
/// Fires one timer that is due. Returns false if there is none.
bool fire_timer(vt_machine *);
int64_t next_timer(const vt_machine *);
void remove_timers(process *);
/// The host's copy of a timer would keep it in an `epoll` after the program has closed it.
void remove_closed_timers(process *);

// clock.c
int64_t clock_reading(const vt_machine *, const thread *, int clock);
/// When a wait of this duration ends.
int64_t moment_after(const vt_machine *, int64_t duration);
/// When the timeout of a socket ends. Zero means never.
int64_t timeout_moment(const vt_machine *, struct timeval);
/// Reads a `timespec` (`unit` is 1) or `timeval` (`unit` is 1000).
int64_t read_duration(const thread *, uint64_t address, int unit);
/// Prepares a program that was just loaded.
void prepare_image(vt_machine *, thread *);
void show_clock(vt_machine *, const thread *);
void note_wall_readings(vt_machine *);
/// Carries out an instruction that the processor refused because it tells time or identity. Returns false for any other.
bool emulate_instruction(vt_machine *, thread *);
bool is_in_clock_page(uint64_t address);

// futex.c
bool handle_futex(vt_machine *, thread *);
int wake(vt_machine *, const process *, uint64_t address, int count, uint32_t bits, bool is_shared);
/// Wakes the threads that wait for a robust mutex whose owner has just ended.
void wake_for_dead_owners(vt_machine *);

// files.c
int copy_descriptor(const thread *, int descriptor);
inode *find_inode(vt_machine *, dev_t, ino_t);
/// Returns false if the thread has no such descriptor. Otherwise the caller has to close the copy.
bool borrow(vt_machine *, const thread *, int descriptor, open_file *);
/// Whether the path of a thread's open file begins with `prefix`. `path` receives up to 256 bytes of it.
bool has_path(const thread *, int descriptor, const char *prefix, char *path);
/// The flags of the thread's call, if it sends or receives.
int message_flags(const thread *);
/// Whether the thread's call blocks if the file is not ready.
bool may_wait(const thread *, const open_file *);
/// Handles a call whose first argument is a descriptor.
bool handle_descriptor(vt_machine *, thread *);
void pass_input(vt_program *);

// poll.c
bool wait_for_file(vt_machine *, thread *, int descriptor, short events, int64_t due);
void forget_files(thread *);
bool has_ready_file(thread *);
bool handle_poll(vt_machine *, thread *);
void end_file_wait(vt_machine *, thread *);
/// Lets the kernel carry out a call that no longer blocks, if it reports how much of its timeout is left until `due`.
void report_time_left(vt_machine *, thread *, int64_t due);

// disk.c
bool write_to_file(vt_machine *, thread *, const open_file *, size_t count);
bool resize_file(vt_machine *, thread *, const open_file *);
bool handle_mapping(vt_machine *, thread *);
bool sync_mapping(vt_machine *, thread *);
bool note_truncation(vt_machine *, thread *);
/// Lets the caller decide when a file is durable; all files if there is none. The call then returns `result`.
bool wait_for_sync(vt_machine *, thread *, const open_file *, int64_t result);

// facts.c
bool handle_resources(vt_machine *, thread *);
bool handle_status(vt_machine *, thread *);
bool list_folder(vt_machine *, thread *, const open_file *);
/// Answers a read of a file in `/proc`, unless the real content is the same everywhere.
bool read_from_proc(thread *, const open_file *);

// sockets.c
bool handle_new_socket(vt_machine *, thread *);
bool handle_socket(vt_machine *, thread *, const open_file *);
/// Passes a call to the caller's network.
int64_t ask_network(vt_machine *, const inet_socket *, vt_operation, vt_socket_call *);

// options.c
int64_t set_option(vt_machine *, thread *, inet_socket *);
int64_t get_option(vt_machine *, thread *, inet_socket *);
void inherit_options(inet_socket *, const inet_socket *listener);
void pass_options(vt_machine *, const inet_socket *);
/// When a call times out by `SO_RCVTIMEO` or `SO_SNDTIMEO`.
int64_t socket_deadline(const vt_machine *, const inet_socket *, int option);

// readiness.c
/// The abstract address of `vt_machine.listener`.
#define LISTENER {AF_UNIX, "\0faultline"}
/// Gives the thread a descriptor for a socket of the network, in the place of its current call. Returns the descriptor.
int64_t add_socket(vt_machine *, thread *, inet_socket, int flags);
/// Makes `poll` report the socket's present events. `copy` is the program's end.
void show_events(vt_machine *, inet_socket *, int copy);
/// Tells the network about sockets whose last descriptor was closed.
void close_sockets(vt_machine *);
void free_socket(vt_machine *, inet_socket *);

// calls.c
/// Writes a seccomp filter of at most 256 instructions that stops programs at the traced calls. Returns its length.
struct sock_filter;
unsigned short make_filter(struct sock_filter *code, bool is_isolated);
/// Handles the system call at which the thread has stopped. Returns false if the thread waits now.
bool handle_call(vt_machine *, thread *);

// events.c
/// Runs a thread until it waits.
void run_thread(vt_machine *, thread *);
/// Waits until a thread stops or ends, and returns its status; -1 if there is no such thread.
int next_stop(pid_t tid);
/// The same, while the watchdog looks after the thread.
int wait_for(vt_machine *, const thread *);
/// A thread is about to load another program into its process.
bool handle_exec(vt_machine *, thread *);

// processor.c
/// Binds the host and a thread that is about to run to the same processor.
void share_processor(thread *);
void release_processor(void);

// watchdog.c
/// Set by `vt_abandon_runs`.
extern _Atomic bool are_runs_abandoned;
void start_watching(vt_machine *, int patience);
void stop_watching(vt_machine *);
/// Records that a thread begins to run. The watchdog sends it SIGSTOP if that takes too long.
void begin_watch(vt_machine *, const thread *);
/// Records that the thread has stopped.
void end_watch(vt_machine *);
/// Whether the watchdog has caused the last stop.
bool has_stopped_thread(const vt_machine *);
/// Whether the thread that the watchdog has stopped was waiting in the kernel, and not computing.
bool was_waiting(const vt_machine *);

#endif
#endif
