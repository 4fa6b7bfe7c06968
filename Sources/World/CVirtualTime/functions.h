// The functions that the files of this target share. Only host.h includes this file.

// MARK: calls/

// dispatch.c
const call_entry *find_call(long number);
/// Writes a seccomp filter of at most `MOST_FILTER_LENGTH` instructions that stops programs at the traced calls. Returns its
/// length.
struct sock_filter;
unsigned short make_filter(struct sock_filter *code, const vt_settings *);
#define MOST_FILTER_LENGTH 1024
/// Reads the call at which the thread has stopped. Returns false if it has only stopped for the log.
bool begin_call(thread *);
/// Runs the handler of the thread's call. Returns false if the thread waits now, or is gone.
bool handle_call(thread *);
void finish_call(thread *, int64_t result);
/// Ends the call, and lets the other threads run first. Returns WAITS.
int64_t finish_and_yield(thread *, int64_t result);
/// Ends a call that Linux has and the host does not. If the program then ends, the report names the call.
int64_t refuse(thread *, int error, const char *what);

// log.c
/// Records that the thread has met a difference from Linux. The format gives one sentence.
__attribute__((format(printf, 2, 3))) void note_approximation(const thread *, const char *format, ...);
void note_started_files(const thread *);
void log_call(thread *);
/// Also takes WAITS, and GONE for a call that does not return.
void log_result(thread *, int64_t result);

// tracing.c
/// Only the end of the thread may make the request fail.
void trace(int request, pid_t tid, uint64_t address, void *data);
/// Waits until a thread stops or ends, and returns its status; -1 if there is no such thread.
int next_stop(pid_t tid);
/// Lets a thread go on with a request of ptrace until it stops, while the watchdog looks after it.
int resume(thread *, int request, int signal);
/// Lets the kernel carry out a call in the name of a thread that has stopped at one, and returns its result.
int64_t perform_call(thread *, long number, const uint64_t arguments[6]);
#define perform_as(thread, number, ...) perform_call(thread, number, (uint64_t[6]){__VA_ARGS__})
/// The same for the thread's own call, and for that with one argument replaced.
int64_t perform(thread *);
int64_t perform_with(thread *, int place, uint64_t argument);
/// Lets the thread make its call again when it goes on.
void rewind_call(thread *);
/// Reads the beginning of `/proc/TID/NAME`, and appends a zero byte. Returns the number of bytes that were read.
size_t read_proc_file(pid_t tid, const char *name, char *text, size_t room);
/// The last number in the line of a text that has `name`, as in `/proc/TID/status`.
uint64_t find_field(const char *text, const char *name, int base);
uint64_t status_field(pid_t tid, const char *name, int base);

// memory.c
/// Returns zeroed memory.
void *allocate(size_t size);
/// Makes a buffer longer, and returns the new part.
void *extend(buffer *, size_t count);
void append(buffer *, const void *bytes, size_t count);
void remove_bytes(buffer *, size_t offset, size_t count);
/// Appends formatted text. A zero byte follows it, and is not counted.
__attribute__((format(printf, 2, 3))) void print(buffer *, const char *format, ...);
#define ELEMENTS(type, buffer) ((type *)(buffer).bytes)
#define ELEMENT_COUNT(type, buffer) ((buffer).count / sizeof(type))
bool read_memory(const thread *, pointer, void *bytes, size_t count);
bool write_memory(const thread *, pointer, const void *bytes, size_t count);
/// Writes a result of a call. Returns 0 or -EFAULT.
int64_t give(const thread *, pointer, const void *bytes, size_t count);
/// Also writes to pages that are read-only.
bool patch_memory(const thread *, pointer, const void *bytes, size_t count);
/// Reads a string into room for `PATH_MAX` bytes. Returns 0 or a negative `errno`.
int64_t read_path(const thread *, pointer, char *path);
void one_buffer(pointer, size_t size, buffers *);
/// Reads an array of `iovec`s. Returns 0 or a negative `errno`.
int64_t find_buffers(const thread *, pointer, uint64_t count, buffers *);
void skip_bytes(buffers *, size_t count);
bool read_buffers(const thread *, const buffers *, void *bytes, size_t count);
bool write_buffers(const thread *, const buffers *, const void *bytes, size_t count);
/// A byte of a file, or of memory that processes share. The device is 0 for private memory.
typedef struct {
  uint64_t device, inode, offset;
} shared_place;
/// `file` is room for `PATH_MAX` bytes that gets the path of the file, or a null pointer.
shared_place find_shared_place(const process *, pointer, char *file);
uint64_t next_random(vt_program *);
/// Returns the number of bytes, or -EFAULT.
int64_t fill_randomly(thread *, buffers *);

// The following variables are closed or freed at the end of their scope.
static inline void close_descriptor(const int *descriptor) {
  if (*descriptor >= 0) close(*descriptor);
}
static inline void close_file(const open_file *file) { close_descriptor(&file->copy); }
static inline void free_buffer(const buffer *old) { free(old->bytes); }
#define SCOPED_DESCRIPTOR __attribute__((cleanup(close_descriptor))) int
#define SCOPED_FILE __attribute__((cleanup(close_file))) const open_file
#define SCOPED_BUFFER __attribute__((cleanup(free_buffer))) buffer

// MARK: machine/

// start.c
/// Lets the init process wait for its children that have ended, so that their processor time counts for the host.
void reap_orphans(vt_machine *);
/// The bytes in the segments of System V shared memory of an isolated machine.
size_t measure_segments(vt_machine *);

/// It may only make system calls. On failure, it returns -1 and sets `errno`.
typedef int (*init_function)(const char *argument);
/// Calls a function in the init process, with all capabilities in the machine's namespaces. Passes on its result and `errno`.
int call_in_init(vt_machine *, init_function, const char *argument);
/// Returns the host's copy of a descriptor of the init process, or -1.
int copy_from_init(const vt_machine *, int descriptor);

// volumes.c
/// Mounts the entries that are volumes. Returns false and sets `errno` if that fails.
bool mount_volumes(vt_machine *, const vt_settings *);

// isolation.c
/// Decides which real user the programs of a new init process are. Returns false if the system does not allow it.
bool map_users(pid_t init);
/// Makes the namespaces of the calling process those of a machine. Returns the step that has failed, or a null pointer.
const char *isolate(const vt_settings *);
/// Whether the files of this device belong to the machine, and not to the real one.
bool has_device(const buffer *devices, dev_t);
bool is_own_device(const vt_machine *, dev_t);
/// Whether the file is a named pipe of the real machine, whose other end a real process may have.
bool is_real_pipe(const vt_machine *, const struct stat *);
/// Checks an address to which a Unix socket connects or sends. Returns 0 or a negative `errno`.
int64_t check_destination(const thread *, pointer name, socklen_t size);

// events.c
/// Runs a thread until it waits.
void run_thread(thread *);

// computing.c
/// The watchdog has stopped a thread that makes no system calls. Returns whether the thread goes on.
bool handle_computation(thread *);
/// The thread runs again after that function has paused it. The pause does not count as clock reads.
void resume_round(thread *);

// run.c
/// When the next timer or timeout is due.
int64_t next_moment(const vt_machine *);
void make_ready(thread *);
void block(thread *, wait_kind, int64_t due);
/// When a timeout of the thread's call ends. The first answer for a call counts. `duration` may be NEVER.
int64_t deadline(thread *, int64_t duration);
/// The same for a reading of a clock.
int64_t deadline_at(thread *, int clock, int64_t reading);
/// The `due` of a call that must not wait.
#define AT_ONCE (-1)
/// Returns `at_timeout` from `due` on, and `at_signal` after a signal. Otherwise the thread waits, and this returns WAITS.
int64_t wait_for(thread *, wait_kind, int64_t due, int64_t at_timeout, int64_t at_signal);
/// Counts a look for input. Returns true if there were too many: the thread then waits for a millisecond.
bool looks_too_often(thread *, int weight);

// spinning.c
/// Finds out whether a thread that has stopped is in a loop that changes nothing, and lets it wait if so.
bool waits_in_loop(thread *);
/// The same for a thread that has waited in such a loop.
bool stays_in_loop(thread *);

// places.c
/// Tells the observer of the place before the thread's call. Returns WAITS if the machine halts there, a negative `errno` if the call
/// has to fail, SHORT if a write has to be short, and otherwise 0. The paths are absolute, and may be null pointers.
int64_t begin_action(thread *, vt_action, const char *path, const char *other_path);
#define SHORT 1
/// The same for a call on a descriptor. Only files on the disk have places.
int64_t begin_file_action(thread *, vt_action, const open_file *);
/// Tells the observer of the place after the thread's call, if it has one.
void end_action(thread *);
void note_output(thread *, const char *bytes, size_t count);
/// Sets breakpoints at the observer's functions in a file. The bytes from `offset` on are mapped at `start`. A size of 0 stands for
/// the whole executable file, which is `start` bytes away from its own addresses.
void set_breakpoints(thread *, int descriptor, pointer start, uint64_t offset, size_t size);
/// Handles SIGTRAP. Returns false if no breakpoint has caused it. The thread may wait afterwards.
bool reaches_breakpoint(thread *);
/// Executes the instruction at the thread's breakpoint.
void leave_breakpoint(thread *);
#define TRAP 0xCC
void write_code(const thread *, pointer, unsigned char byte);

// coverage.c
/// Sets the observer's probes in the executable file, whose addresses are moved by `base`.
void set_probes(thread *, int descriptor, pointer base);
/// Handles SIGTRAP. Returns false if no probe has caused it.
bool reaches_probe(thread *);

// instructions.c
/// Carries out an instruction that has raised this signal because it tells time, chance or identity. Returns false for any other.
bool emulate_instruction(thread *, int signal, bool *reads_time);
/// Makes the random instructions of a file trap. The bytes from `offset` on are mapped at `start`.
void patch_mapping(thread *, const open_file *, pointer start, uint64_t offset, size_t size);
/// The thread has made memory executable that the host cannot search.
void note_generated_code(const thread *);
bool has_random_instructions(const thread *, const open_file *);
/// The same for the executable file that has just been loaded, and that begins at `entry`.
void patch_executable(thread *, pointer entry);

// decoder.c
/// The length of the instruction of x86-64 at `code`; 0 if it is invalid, or longer than `room`.
size_t instruction_length(const unsigned char *code, size_t room);

// processor.c
/// Binds the host and a thread that is about to run to the same processor.
void share_processor(thread *);
void release_processor(void);

// traps.c
/// Makes `rdtsc` and `cpuid` trap for the calling thread, until they are allowed again.
void share_traps(void);
void allow_rdtsc(void);
void allow_cpuid(void);

// watchdog.c
/// Set by `vt_abandon_runs`.
extern _Atomic bool are_runs_abandoned;
void start_watching(vt_machine *);
void stop_watching(vt_machine *);
/// Records that a thread begins to run. The watchdog sends it SIGSTOP if that takes long.
void begin_watch(const thread *);
/// Records that the thread has stopped. Unless the result is NOTHING, the signal has been sent, and may still be pending.
finding end_watch(const thread *);
int64_t real_processor_time(pid_t);
/// Whether the processes together have more memory than they may. This is measured twice in a real second.
bool uses_too_much_memory(vt_machine *);

// MARK: processes/

// threads.c
process *add_process(vt_machine *, vt_program *, pid_t, const process *creator);
thread *add_thread(vt_machine *, pid_t, process *);
void remove_thread(thread *);
/// The thread with the number that programs know; a null pointer if there is none.
thread *find_thread(const vt_machine *, pid_t);
bool is_alone(const thread *);
void use_processor(thread *, int64_t time);
/// Forgets the zombies for which their parents have waited.
void forget_zombies(vt_machine *);
/// The children of a process can ask the kernel for a signal at the end of the thread that has started them.
void check_children(vt_machine *, const process *);
/// Waits until a thread that has been killed is gone.
void reap(pid_t tid);
/// A process has ended or is about to. Waits for all of its threads.
void end_process(vt_machine *, process *, int exit_code, int signal);
/// Kills all processes of a program.
void end_program(vt_machine *, vt_program *, vt_condition, int number);

// lifecycle.c
/// Prepares a program that was just loaded.
void prepare_image(thread *);

// users.c
credentials credentials_of(uint32_t user, uint32_t group);
/// Handles an option of `prctl` that is about capabilities.
int64_t change_capabilities(thread *, int option, unsigned long value);
/// Carries out `getsockopt` with SO_PEERCRED.
int64_t describe_peer(thread *, pointer to, pointer size_at);

// resources.c
extern const struct rlimit initial_limits[RLIM_NLIMITS];
/// Gives a real process as much of a limit as the real machine allows. The number 0 stands for the caller.
void apply_limit(pid_t, int resource, struct rlimit);
struct rusage usage_of(int64_t processor_time);

// assertions.c
/// The shared library writes its messages there.
#define ASSERTION_DESCRIPTOR (-2000)
bool write_library(const char *path);
bool is_library(const vt_machine *, const char *path);
/// Like `perform_call`. The argument at `place` is a path, which may be that of the shared library.
int64_t perform_on_file(thread *, long number, const uint64_t arguments[6], int place);
bool is_assertion_file(const vt_machine *, const open_file *);
void note_assertions(vt_machine *, const char *bytes, size_t count);
/// Carries out a write to the file, or one of a whole message.
int64_t take_assertions(thread *, const buffers *, bool is_message);

// inspection.c
/// Tells the observer if the signal that ends the thread shows a defect.
void report_crash(const thread *, int signal);

/// The sender is the same for every user of the real machine. See start.c.
void signal_from_init(vt_machine *, const process *receiver, int signal);

// signals.c
uint64_t pending_signals(const thread *);
/// The pending signals that the thread's process reads from a `signalfd`.
uint64_t signals_to_read(const thread *);
/// Whether a signal is pending that ends the thread's current call.
bool has_interrupting_signal(const thread *);
/// Ends the wait of one thread for which a signal is pending. Returns false if there is none.
bool deliver_signal(vt_machine *);
/// Returns the thread that is to run in the place of this one. As in Linux, the first thread of a process takes its signals if it
/// can.
thread *prefer_first_thread(thread *);
/// Replaces the real processor time of a child that has ended.
void hide_child_time(siginfo_t *);

// futex.c
int wake_futex(vt_machine *, const process *, pointer, int count, uint32_t bits, bool is_shared);
/// Wakes the threads that wait for a robust mutex whose owner has just ended.
void wake_for_dead_owners(vt_machine *);

// MARK: time/

// clocks.c
/// Returns a negative `errno` if there is no such clock.
int64_t read_clock(const thread *, int clock);
bool is_wall_clock(int clock);
int64_t uptime(const vt_machine *);
/// The processor time that a clock shows; a null pointer for other clocks, and for those of threads that do not exist.
const int64_t *processor_clock(const thread *, int clock);
/// The machine's monotonic time as far as its programs have seen it.
int64_t present(vt_machine *);
/// When a wait of this duration ends.
int64_t moment_after(vt_machine *, int64_t duration);
/// These return a negative `errno` if the time is invalid.
int64_t from_timespec(struct timespec);
int64_t from_timeval(struct timeval);
/// A null pointer gives NEVER.
int64_t read_timespec(const thread *, pointer);
struct timespec to_timespec(int64_t);
struct timeval to_timeval(int64_t);

// go.c
/// Returns how long a sleep takes. That is longer than `duration` only for the monitor thread of Go.
int64_t sleep_of_monitor(thread *, int64_t duration);
/// Called when a thread stops running.
void alert_monitor(const thread *);
void forget_monitor(process *);
int timeout_of_poll(const thread *, int milliseconds);

// page.c
/// Maps the clock page into a new program, and lets its vDSO jump there.
void install_clock_page(thread *, pointer vdso);
/// Makes the clock page of a thread current before it runs.
void show_clock(const thread *);
/// Takes over the reads that the current clock page has answered. It has to be called before that page is unmapped.
void collect_clock_reads(vt_machine *);
int64_t clock_lead(vt_machine *);
/// Advances the clocks for a read that the host has answered.
void count_clock_read(vt_machine *);
bool is_in_clock_page(pointer);
/// Room in each program for the arguments and results of calls that the host lets it make.
#define ARGUMENT_ROOM (0x1ff000000000 + 1024)
#define ARGUMENT_ROOM_SIZE 3072
/// Copies bytes to that room, and returns its address.
pointer lend(const thread *, const void *bytes, size_t count);

// timers.c
/// Fires one timer that is due. Returns false if there is none.
bool fire_timer(vt_machine *);
int64_t next_timer(const vt_machine *);
/// The wall clock has jumped by this distance.
void shift_timers(vt_machine *, int64_t distance);
/// Without a process, it removes those of `timerfd_create`.
void remove_timers(vt_machine *, const process *, bool keeps_alarms);
/// Removes the timers of a thread's processor time.
void remove_timers_on(vt_machine *, const int64_t *clock);
int64_t read_timer(thread *, const open_file *, const transfer *);

// MARK: files/

// descriptors.c
/// Returns -1 if the thread has no such descriptor.
int copy_descriptor(const thread *, int descriptor);
inode *find_inode(vt_machine *, dev_t, ino_t);
open_file borrow(const thread *, int descriptor);
/// Writes what the link in `/proc/self/fd` says about a descriptor of the host to room for `PATH_MAX` bytes, and returns it.
char *path_of(int copy, char *path);
bool is_nonblocking(const open_file *);
bool is_ready(const open_file *, short events);
/// Lets the kernel carry out a call while the file does not block. The program cannot notice this, because no other thread runs.
int64_t perform_at_once(thread *, const open_file *, long number, const uint64_t arguments[6]);

// transfers.c
int64_t transfer_bytes(thread *, int descriptor, transfer *);
void pass_input(vt_program *);

// poll.c
/// How long a call on a descriptor waits for these events; NEVER unless it is a socket with a timeout.
int64_t timeout_of(const open_file *, short events);
/// Waits until a descriptor has one of these events, or until the timeout that it has as a socket.
int64_t wait_for_file(thread *, const open_file *, short events);
void forget_files(thread *);
bool has_ready_file(thread *);

// disk.c
bool is_disk_device(const vt_machine *, dev_t);
bool is_on_disk(const vt_machine *, const open_file *);
/// Tells the observer, if it is interested.
void report_change(vt_machine *, dev_t, vt_change);
/// The file has just got this size.
void note_size(vt_machine *, const open_file *, int64_t size);
int64_t write_to_file(thread *, const open_file *, const transfer *);
/// Lets the host itself write. An offset of -1 stands for the position of the descriptor.
int64_t write_for(thread *, const open_file *, const void *bytes, size_t count, int64_t offset);
/// Whether each write with these `RWF_` flags is also a sync.
bool syncs_writes(const open_file *, int file_flags);
/// Asks the library's caller to make the data of a file durable. Returns a null pointer if it is not on the disk.
pending_sync *request_sync(vt_machine *, const open_file *, void *owner, void (*finish)(pending_sync *));
/// The thread has written to a file, and its call returns `result` once that is durable.
int64_t wait_for_sync(thread *, const open_file *, int64_t result);
void cancel_syncs(vt_machine *, const void *owner);

// aio.c
void remove_aio_contexts(vt_machine *, const process *);

// accesses.c
bool accesses_files(long call);
/// Tells the machine's tracker about the paths of the call that the thread begins.
void report_accesses(const thread *);

// names.c
/// If the path begins with a link in `/proc` to an open directory, sets `directory` and returns the length of that part; otherwise 0.
int descriptor_prefix(const char *name, int *directory);
/// Finds a file as the thread would, from its descriptor `directory` or from AT_FDCWD. Returns a descriptor of the host with
/// O_PATH, or a negative `errno`.
int find_file(const thread *, int directory, const char *name, bool follows_links, struct stat *);
/// A Unix socket has just been bound to this path.
void note_bound_socket(thread *, pointer path);

// bytecode.c
/// Whether the file is Python source with a directory for bytecode beside it.
bool is_compiled_source(const thread *, int directory, const char *path);
bool is_bytecode_directory(const char *name);
/// These redirect a call to VT_BYTECODE_CACHE. They return NATIVE if it is about another file.
int64_t open_bytecode(thread *, int directory, const char *path, int flags, mode_t);
int64_t rename_bytecode(thread *, int old_directory, pointer old, int new_directory, pointer new);

// status.c
enum { ACCESSED = 1, MODIFIED = 2, CHANGED = 4, BORN = 8 };
/// Sets these times of a file to the present.
void touch(vt_machine *, inode *, int times);
/// Sets the time of access as the mount option `relatime` does.
void note_access(vt_machine *, inode *);
uint64_t shown_inode(vt_machine *, dev_t, ino_t);
dev_t shown_device(const vt_machine *, dev_t);
void forget_listing(vt_machine *);

// proc.c
int64_t read_from_proc(thread *, const open_file *, const transfer *);

// MARK: network/

// sockets.c
/// Passes a call to the caller's network. The socket and the call may be null pointers.
int64_t ask_network(vt_machine *, const virtual_socket *, vt_operation, vt_socket_call *);
/// Returns 0 or a negative `errno`.
int64_t read_address(const thread *, const virtual_socket *, pointer, socklen_t size, vt_socket_call *);
/// `size_at` is where a `socklen_t` has the room, and receives the size.
int64_t write_name(const thread *, const void *name, socklen_t size, pointer to, pointer size_at);
int64_t write_address(const thread *, const virtual_socket *, const vt_socket_call *, pointer to, pointer size_at);
/// Writes the 16 bytes of the IPv6 address that stands for an address of the network.
void to_ipv6(uint32_t ip, void *bytes);
/// Ends an attempt on a socket, or lets the thread wait if it would block. `timeout` is SO_RCVTIMEO or SO_SNDTIMEO.
int64_t finish_or_wait(thread *, const open_file *, int64_t result, int timeout, bool may_wait);

// messages.c
/// Whether an option of SOL_SOCKET asks for timestamps. Their control messages have the same number.
bool is_timestamp(int option);
/// The kernel has just delivered a message of a Unix socket, whose timestamp is the host's time.
void replace_timestamp(const thread *, const transfer *);
int64_t transfer_on_socket(thread *, const open_file *, const transfer *);

// options.c
int socket_option(const virtual_socket *, int level, int name);
int64_t socket_timeout(const virtual_socket *, int name);
void pass_options(vt_machine *, const virtual_socket *);

// readiness.c
/// The abstract address of `vt_machine.listener`.
#define LISTENER {AF_UNIX, "\0faultline"}
/// Returns a null pointer if the socket is closed, or has not been accepted.
virtual_socket *find_socket(const vt_machine *, int number);
/// Gives the thread a descriptor for a socket of the network, in the place of its current call. Returns the descriptor.
int64_t add_socket(thread *, virtual_socket, int flags);
/// Makes `poll` report the socket's present events.
void show_events(vt_machine *, const open_file *);
/// Tells the network about sockets whose last descriptor was closed.
void close_sockets(vt_machine *);
void free_socket(vt_machine *, virtual_socket *);

// interfaces.c
typedef struct {
  const char *name;
  unsigned flags, mtu;
  unsigned short type;
  unsigned char address[6];
} interface;
/// The name is a null pointer if there is no interface with this index.
interface interface_at(const vt_machine *, int index);
/// Returns 0 if there is none.
int interface_named(const char *name);
void reset_addresses(vt_machine *);
/// The `vt_socket_row`s of the machine. The caller frees the buffer.
buffer list_sockets(vt_machine *);
/// The number that programs see; 0 if none has the socket.
uint64_t inode_of_socket(vt_machine *, int number);
/// Writes a file of `/proc/net`. Returns false if it is not known.
bool describe_network(const thread *, const char *name, const char *real_text, buffer *text);
/// The address of the router, which forwards nothing.
#define GATEWAY 0x0AFFFFFE

// netlink.c
int64_t bind_netlink(const thread *, virtual_socket *, uint32_t port, uint32_t groups);
/// Answers the requests that a program has sent.
void answer_netlink(thread *, virtual_socket *, const void *bytes, size_t count);
