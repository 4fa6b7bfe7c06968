// Runs unmodified Linux programs on virtual time: their clocks, random numbers, threads and child processes follow from
// the caller's time and seeds alone.
//
// A machine has two clocks, a working directory, and any number of programs. The host stops their threads at the system calls
// that could tell them about time, chance or other threads (ptrace and seccomp), and answers or delays these calls. One
// thread runs at a time, until it waits for something.
//
// All functions for one machine must be called by the thread that has created it.

#ifndef C_VIRTUAL_TIME_H
#define C_VIRTUAL_TIME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct vt_machine vt_machine;
/// A process, with all processes that it starts. They end when the first one does.
typedef struct vt_program vt_program;

// MARK: Sockets

typedef enum {
  VT_OPEN_STREAM, VT_OPEN_DATAGRAM, VT_BIND, VT_LISTEN, VT_CONNECT, VT_ACCEPT, VT_SEND, VT_RECEIVE, VT_PEEK, VT_SHUTDOWN,
  VT_CLOSE, VT_LOCAL_ADDRESS, VT_PEER_ADDRESS, VT_CONFIGURE, VT_TAKE_ERROR, VT_COUNT_UNREAD, VT_COUNT_UNSENT, VT_JOIN_GROUP,
  VT_LEAVE_GROUP,
  /// Opens a socket for the IP protocol in `port`. Its datagrams have no IP header.
  VT_OPEN_RAW,
  /// Returns the events of `poll` that the socket has now.
  VT_POLL,
  /// Lets a socket for datagrams receive the bytes, as if they had arrived.
  VT_DELIVER,
  // The following are about the machine, and about no socket.
  VT_ADD_ADDRESS, VT_REMOVE_ADDRESS,
  /// Tells the other machines that this one has the address (gratuitous ARP).
  VT_ANNOUNCE_ADDRESS,
  /// Writes up to `count` `vt_socket_row`s to `bytes`, and returns their number.
  VT_LIST_SOCKETS,
} vt_operation;

/// A socket that has a port.
typedef struct {
  int socket, protocol;
  /// As in `netinet/tcp.h`.
  int state;
  bool is_ipv6;
  uint32_t ip, peer_ip;
  uint16_t port, peer_port;
  /// For a listener: the connections that wait, and its backlog.
  uint32_t unread, unsent;
} vt_socket_row;

/// The options of a socket that change what the network does. The units are those of socket(7) and tcp(7).
typedef struct {
  bool reuses_address, reuses_port, is_ipv6, is_ipv6_only, resets_on_close, keeps_alive;
  bool may_broadcast, loops_multicast, binds_any_address;
  int keep_idle, keep_interval, keep_count, user_timeout;
} vt_socket_options;

/// The IPv4 addresses that stand for `::1`, and for all IPv6 addresses of other hosts.
enum { VT_IPV6_LOOPBACK = 1, VT_IPV6_OTHER = 2 };

/// What a program does with a TCP or UDP socket.
typedef struct {
  vt_operation operation;
  /// The number that opening or accepting the socket has returned. Numbers are small, and are not used twice.
  int socket;
  /// The address that the program names or asks for, in the byte order of the processor.
  bool has_address;
  uint32_t ip;
  uint16_t port;
  /// Of a datagram: the address on this machine, where 0 leaves the choice to the network, and two fields of its IP header.
  uint32_t local_ip;
  uint8_t time_to_live, type_of_service;
  /// What is sent, or room for what is received. `count` is also the backlog of `listen`, and the `how` of `shutdown`.
  void *bytes;
  size_t count;
  vt_socket_options options;
} vt_socket_call;

/// Carries out a call as a socket that does not block. Returns its result, or a negative `errno`.
typedef int64_t (*vt_network)(void *context, vt_socket_call *call);

/// Wakes the threads that wait for a socket, because something has arrived there.
void vt_wake_socket(vt_machine *machine, int socket);

// MARK: Changes of the disk

typedef enum {
  /// A new file has got its first name. Its `directory` is 0 if it has none. The bytes are the target of a symbolic link.
  VT_CREATED,
  VT_LINKED, VT_REMOVED, VT_RENAMED, VT_EXCHANGED,
  VT_WRITTEN,
  /// The new size is in `offset`.
  VT_RESIZED,
  /// `count` bytes have become zeros.
  VT_ZEROED,
  VT_MODE_CHANGED,
  /// Programs may now write to the file without a system call. The caller can read it through `descriptor` during the call.
  VT_MAPPED,
  /// A program wants the file to be durable, or all files if the inode is 0. It waits until `vt_finish_sync`.
  VT_SYNC_BEGUN,
} vt_change_kind;

/// A name in the directory with this inode.
typedef struct {
  uint64_t directory;
  const char *name;
} vt_name;

/// Something that a program has just done to a file on the disk.
typedef struct {
  vt_change_kind kind;
  uint64_t inode;
  /// The second one is the new name of a file that is renamed.
  vt_name name, other_name;
  uint32_t mode;
  int64_t offset;
  const void *bytes;
  size_t count;
  int descriptor;
  /// Of a sync: its number, whether it is `fdatasync`, and the `errno` with which it has to fail, or 0.
  uint64_t sync;
  bool is_data_only;
  int error;
  /// Whether the inodes are those of a VT_SHARED.
  bool is_shared;
} vt_change;

// MARK: Places

/// What a thread does at a place. All but the last three are about a file on the disk.
typedef enum {
  VT_AT_WRITE, VT_AT_TRUNCATE, VT_AT_SYNC, VT_AT_CREATE, VT_AT_RENAME, VT_AT_REMOVE, VT_AT_READ,
  VT_AT_SEND, VT_AT_OUTPUT, VT_AT_FUNCTION,
} vt_action;

/// A moment at which the caller can halt a machine.
typedef struct {
  vt_action action;
  /// Output has only the place after it, and a function only the one before it.
  bool is_after;
  /// Relative to the working directory if the file is below it. The second path is the new one of a file that is renamed.
  const char *path, *other_path;
  /// Of output.
  const char *bytes;
  size_t count;
  /// The number that the caller has given the function.
  int function;
  /// The real number of the thread, and the registers from which its stack can be unwound.
  int tid;
  uint64_t instruction, stack, frame;
} vt_place;

/// Where an executable file has the first instruction of a function, and at which address it wants to have it.
typedef struct {
  uint64_t offset, address;
  /// From 0 to 63.
  int function;
} vt_function;

/// The first byte of a function whose first call is reported. The two numbers are the caller's.
typedef struct {
  uint64_t address;
  int file, function;
  unsigned char original;
} vt_probe;

/// A thread that stands still.
typedef struct {
  /// The real numbers of its process and of itself, and those that programs see.
  int pid, tid, shown_pid, shown_tid;
  /// The number of the system call in which it waits; -1 if there is none.
  int call;
  /// As in `struct user_regs_struct`.
  uint64_t registers[27];
} vt_thread;

/// Writes up to `count` threads, and returns the number of all.
size_t vt_list_threads(const vt_machine *machine, vt_thread *room, size_t count);

/// A write that transfers only a part of its bytes.
enum { VT_SHORT = -1 };

/// Is called while programs run, and must not call this library.
typedef struct {
  void *context;
  void (*take_change)(void *context, const vt_change *);
  /// Returns true to let `vt_run` return before any thread does anything else.
  bool (*halts_at)(void *context, const vt_place *);
  /// Returns the `errno` with which an action on a file fails, VT_SHORT, or 0.
  int (*fails_at)(void *context, const vt_place *);
  /// Finds the functions of the file at this path whose calls are places. Returns their number.
  size_t (*find_functions)(void *context, const char *path, vt_function *room, size_t count);
  /// A signal such as SIGSEGV ends the process of this thread. Its memory can still be read.
  void (*take_crash)(void *context, const vt_thread *, int signal);
  /// Returns the number of probes for an executable file. They are sorted by address, and must last as long as the machine.
  size_t (*find_probes)(void *context, const char *path, const vt_probe **);
  void (*take_probe)(void *context, const vt_probe *);
} vt_observer;

/// What the observer is told besides syncs. It changes nothing for the programs, unless the observer halts or fails them.
typedef struct {
  bool changes, coverage;
  /// One bit for each `vt_action`, and one for each function.
  unsigned actions;
  uint64_t functions;
} vt_interest;

/// Only those functions can be places that were of interest when their files were loaded.
void vt_observe(vt_machine *machine, vt_interest interest);

/// Stops the thread at which the machine has just halted, or its goroutine if it is at a function of Go. The others go on. Returns
/// false if there is no such thread.
bool vt_hold(vt_machine *machine);
void vt_release_held(vt_machine *machine);

// MARK: Machines

typedef enum {
  VT_DIRECTORY, VT_FILE, VT_LINK, VT_MOUNT,
  /// An empty directory that is not on the disk.
  VT_TEMPORARY,
  /// The shared library for assertions. Programs find the entry at VT_LIBRARY_PATH as `/usr/lib/libvoidstar.so`.
  VT_LIBRARY,
  /// A real directory of a container image. What programs change in it stays in memory.
  VT_OVERLAY,
  /// A volume that programs can change, and that other machines have too. It belongs to the disk.
  VT_SHARED,
} vt_entry_kind;
#define VT_LIBRARY_PATH "/.libvoidstar.so"
/// A VT_TEMPORARY for the bytecode that Python cannot write beside a read-only source file.
#define VT_BYTECODE_CACHE "/dev/.pycache"
/// The real user and group of the programs if the host is root.
#define VT_NOBODY 65534
/// The beginning of the approximation for a sync in a VT_OVERLAY.
#define VT_SYNC_BESIDE_DISK "A loss of power spares the files in "

/// A part of the file system of an isolated machine. The root of that file system is the machine's disk.
typedef struct {
  vt_entry_kind kind;
  /// Relative to the root.
  const char *path;
  /// The text of a file, the target of a link, or the real path that is mounted.
  const char *content;
  /// Whether a VT_MOUNT or VT_SHARED has its path on `vt_settings.volume_store` instead. No other entry can be below it.
  bool is_volume;
} vt_entry;

/// `VT_ACCESS_READ` is any lookup of a path, whether or not it succeeds.
typedef enum { VT_ACCESS_READ, VT_ACCESS_LIST, VT_ACCESS_EXECUTE, VT_ACCESS_WRITE } vt_access;

typedef struct {
  /// Called with an absolute path before a program uses it; may be a null pointer. This changes nothing for the programs.
  void (*report)(void *context, vt_access access, const char *path);
  void *context;
} vt_tracker;

typedef struct {
  /// The working directory, as programs see it.
  const char *directory;
  /// The seconds of processor time that a thread may use without any system call, and the real seconds that it may wait in the
  /// kernel. Then the program is reported.
  int patience;
  /// The most threads of all processes together, and the most bytes of memory.
  size_t most_threads, most_memory;
  /// Whether `VT_CALLS` gets a line for each system call. This changes nothing for the programs.
  bool logs_calls;
  vt_observer observer;
  vt_tracker tracker;
  /// With a network, the machine is isolated: it has its own sockets, name, user, process numbers and file system (Linux
  /// namespaces). Without one, the following members are ignored.
  vt_network network;
  void *context;
  const char *name;
  uint32_t ip;
  const vt_entry *entries;
  size_t entry_count;
  /// The isolated machine whose disk has the volumes; may be a null pointer if no entry is one.
  vt_machine *volume_store;
  /// Whether programs seem to be the users that their commands name, and can change them as root.
  bool is_container;
} vt_settings;

/// Why the same seed may give another run.
typedef enum {
  VT_NO_DOUBT,
  /// A thread was interrupted while it computed, at a moment that depends on the speed of the machine.
  VT_INTERRUPTED,
  /// The system does not let programs have fixed addresses.
  VT_RANDOM_ADDRESSES,
} vt_doubt;

typedef struct {
  /// The next moment at which a program has something to do, on the monotonic clock; INT64_MAX if there is none.
  int64_t next;
  /// What has happened during this `vt_run`: a program has read the wall clock, could not write because the disk is full, or has
  /// reached a place at which the observer has halted the machine.
  bool reads_wall, lacks_space, is_halted;
  vt_doubt doubt;
} vt_state;

/// Returns a null pointer if this system does not allow it. `errno` is then set, and `step` names what has failed.
vt_machine *vt_create(const vt_settings *settings, const char **step);
/// All programs must have been given to `vt_end` before.
void vt_destroy(vt_machine *machine);
/// The caller finds the files of the machine in `/proc/PID/root`.
int vt_pid(const vt_machine *machine);

/// Runs the programs until all threads wait. Both times are in nanoseconds, and only clock reads advance them meanwhile.
/// `monotonic` must not decrease; `wall` counts from 1970.
vt_state vt_run(vt_machine *machine, int64_t monotonic, int64_t wall);

/// Makes `vt_run` return early on all machines, now and later, so that the caller can end them. What programs have done since
/// is no valid run. A signal handler may call this.
void vt_abandon_runs(void);

/// Forgets what a kernel keeps in memory when its processes are gone: the uptime, System V objects and additional addresses.
void vt_reboot(vt_machine *machine);

/// Ends this process with exit code 70, because the host or the real machine has failed at this step. `errno` says why.
_Noreturn void vt_fail(const char *step);

typedef enum {
  /// The files that processes have started from: each executable file, and each argument as an absolute path.
  VT_STARTED_FILES,
  /// Where the machine has behaved otherwise than Linux: the name of a process, a tab, and a sentence. Each pair comes once.
  VT_APPROXIMATIONS,
  /// The system calls, in the notation of strace.
  VT_CALLS,
  /// What programs have sent through the library for assertions, or written to a file `sdk.jsonl` in a temporary directory. These are
  /// lines without zero bytes, and the last one may be incomplete.
  VT_ASSERTIONS,
  VT_LIST_COUNT,
} vt_list;

/// Returns the texts that a list has got since the last call. Each ends with a zero byte. They are valid until the next `vt_run`
/// or `vt_start`.
size_t vt_take(vt_machine *machine, vt_list list, const char **texts);

// MARK: Programs

typedef struct {
  /// Both end with a null pointer. The first argument is the path of the executable file.
  char *const *arguments;
  char *const *environment;
  /// Decides all random numbers that the program gets from the system.
  uint64_t seed;
  /// Whether the seed chooses the next thread, and delays threads at system calls. Otherwise the one that has waited longest runs.
  bool shuffles_threads;
  /// Whether its executable files can get probes.
  bool is_covered;
  /// Whether standard input is empty, and whether standard error goes to standard output.
  bool has_no_input, merges_output;
  /// Only in a container: the working directory, the user and the group.
  const char *directory;
  uint32_t user, group;
} vt_command;

typedef enum {
  VT_RUNS,
  VT_EXITED,
  VT_KILLED,
  /// The host has killed the program, because a thread computed for long without any system call.
  VT_COMPUTED,
  /// The host has killed the program, because a thread waited in the kernel, in a system call that the host does not know.
  VT_STUCK,
  /// The host has killed the program, because the machine would have exceeded a limit of `vt_settings`.
  VT_TOO_MANY_THREADS, VT_TOO_MUCH_MEMORY,
  /// Something outside of the machine has killed a process, such as the real kernel when its memory is short.
  VT_KILLED_OUTSIDE,
} vt_condition;

typedef struct {
  vt_condition condition;
  /// The exit code, the signal, or the number of the system call.
  int number;
  /// The last system call that the host has refused although Linux has it; 0 if there is none.
  int refused_call;
  /// The number of traced system calls that the program has made since.
  uint64_t calls_since_refusal;
  /// The virtual time from the refusal to the last of these calls, in nanoseconds.
  int64_t time_since_refusal;
} vt_status;

/// A process that a signal has ended.
typedef struct {
  char name[16];
  int signal;
  /// Whether it was the program's first process, with which all others end.
  bool is_first;
} vt_death;

/// Starts a program, which does nothing before the next `vt_run`. Returns a null pointer and sets `errno` if it cannot be
/// started.
vt_program *vt_start(vt_machine *machine, const vt_command *command);
vt_status vt_status_of(const vt_program *program);
/// Returns the next process of the program that a signal has ended; false if there is none.
bool vt_next_death(vt_program *program, vt_death *death);
/// Kills the program if it still runs, and frees it.
void vt_end(vt_machine *machine, vt_program *program);

/// Appends to the program's standard input, which it can read from the next `vt_run` on.
void vt_write(vt_program *program, const char *bytes, size_t count);
/// Returns what the program has written to standard output (1) or error (2) since the last call. It is valid until the
/// next `vt_run`.
size_t vt_read(vt_program *program, int stream, const char **bytes);

/// Whether a thread waits for the program's standard input, and has read all of it.
bool vt_waits_for_input(const vt_machine *machine, const vt_program *program);
void vt_close_input(vt_program *program);

/// Sends a signal to the first process of a program on an isolated machine. If that is a shell which does not catch the signal, its
/// oldest child gets it instead, except SIGKILL. `name` needs 17 bytes, and gets the name of the receiver with a line break.
void vt_signal(vt_machine *machine, vt_program *program, int signal, char *name);

/// Changes all further random numbers, and the order of random threads.
void vt_reseed(vt_machine *machine, uint64_t seed);

// MARK: System calls

/// The name of a system call; a null pointer if it is not known. Calls that are not known are refused.
const char *vt_call_name(int call);

// MARK: Files

/// Ends a sync, with an `errno` or with 0.
void vt_finish_sync(vt_machine *machine, uint64_t number, int error);
/// While the disk is full, its files cannot grow.
void vt_set_disk_full(vt_machine *machine, bool is_full);

/// Writes to a descriptor that does not block. Unlike `write`, it sends no signal to this process if the other end is closed.
int64_t vt_write_quietly(int descriptor, const char *bytes, size_t count);

#endif
