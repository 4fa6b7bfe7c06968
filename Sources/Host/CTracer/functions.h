// Internal functions shared by the files of this target. Only tracer.h includes this file.

// MARK: calls/

// dispatch.c
const call_entry *find_call(long number);
/// Writes the seccomp filter that stops programs at traced calls. Returns its length, at most `MAX_FILTER_LENGTH`
/// instructions.
struct sock_filter;
unsigned short make_filter(struct sock_filter *code, const vt_settings *);
#define MAX_FILTER_LENGTH 1024
/// Reads the system call at which the thread stopped. Returns false if the call needs no handler, because it was
/// intercepted only for logging or file access tracking.
bool begin_call(thread *);
/// Runs the handler of the thread's call. Returns false if the thread is now blocked or no longer exists.
bool handle_call(thread *);
void finish_call(thread *, int64_t result);
/// Completes the call and yields to the other threads. Returns WAITS.
int64_t finish_and_yield(thread *, int64_t result);
/// Fails a system call that Linux supports but the tracer does not. If the program then exits, the failure message
/// names the call.
int64_t reject_call(thread *, int error, const char *what);

// log.c
/// Records a deviation from Linux that the thread encountered. `format` must produce one sentence.
__attribute__((format(printf, 2, 3))) void record_approximation(const thread *, const char *format, ...);
void note_started_files(const thread *);
void log_call(thread *);
/// Logs the thread's system call and its result. `result` is WAITS if the call blocked, and GONE if it never
/// returns.
void log_result(thread *, int64_t result);

// tracing.c
/// Issues a ptrace request. Any error is fatal, unless the thread no longer exists.
void trace(int request, pid_t tid, uint64_t address, void *data);
/// Waits until a thread stops or exits. Returns its wait status, or -1 if the thread does not exist.
int next_stop(pid_t tid);
/// Resumes a thread with a ptrace request, monitored by the watchdog. Returns the wait status of its next stop.
int resume(thread *, int request, int signal);
/// Injects a system call into a thread that is stopped at a system call, and returns the result.
int64_t perform_call(thread *, long number, const uint64_t arguments[6]);
#define perform_as(thread, number, ...) perform_call(thread, number, (uint64_t[6]){__VA_ARGS__})
/// Executes the thread's current system call in the kernel and returns the result. `perform_with` first replaces
/// one argument.
int64_t perform(thread *);
int64_t perform_with(thread *, int argument_index, uint64_t argument);
/// Rewinds the thread so that it repeats its system call when it resumes.
void rewind_call(thread *);
/// Reads the start of `/proc/TID/NAME` and NUL-terminates it. Returns the number of bytes read.
size_t read_proc_file(pid_t tid, const char *name, char *text, size_t capacity);
/// Parses the last number on the line that contains `name`, in text formatted like `/proc/TID/status`.
uint64_t find_field(const char *text, const char *name, int base);
uint64_t status_field(pid_t tid, const char *name, int base);

// memory.c
/// Allocates zeroed memory.
void *allocate(size_t size);
/// Grows a buffer by `count` bytes and returns a pointer to the new bytes.
void *extend(buffer *, size_t count);
void append(buffer *, const void *bytes, size_t count);
void remove_bytes(buffer *, size_t offset, size_t count);
/// Appends formatted text, followed by a NUL terminator that is not included in the buffer's count.
__attribute__((format(printf, 2, 3))) void print(buffer *, const char *format, ...);
#define ELEMENTS(type, buffer) ((type *)(buffer).bytes)
#define ELEMENT_COUNT(type, buffer) ((buffer).count / sizeof(type))
bool read_memory(const thread *, pointer, void *bytes, size_t count);
bool write_memory(const thread *, pointer, const void *bytes, size_t count);
/// Copies the output of a system call to the program's memory. Returns 0 or -EFAULT.
int64_t copy_out(const thread *, pointer, const void *bytes, size_t count);
/// Writes to the program's memory, including read-only pages.
bool patch_memory(const thread *, pointer, const void *bytes, size_t count);
/// Reads a string from the program into `path`, which must hold `PATH_MAX` bytes. Returns 0 or a negative `errno`.
int64_t read_path(const thread *, pointer, char *path);
void one_buffer(pointer, size_t size, buffers *);
/// Reads an array of `iovec`s. Returns 0 or a negative `errno`.
int64_t find_buffers(const thread *, pointer, uint64_t count, buffers *);
void skip_bytes(buffers *, size_t count);
bool read_buffers(const thread *, const buffers *, void *bytes, size_t count);
bool write_buffers(const thread *, const buffers *, const void *bytes, size_t count);
/// Identifies a byte in a mapped file or in shared memory. `device` is 0 for private memory.
typedef struct {
  uint64_t device, inode, offset;
} shared_location;
/// Resolves an address to its location in a shared mapping. Unless NULL, `file` receives the path of the mapped
/// file and must hold `PATH_MAX` bytes.
shared_location find_shared_location(const process *, pointer, char *file);
uint64_t next_random(vt_program *);
/// Fills the buffers with pseudorandom bytes. Returns the number of bytes written, or -EFAULT.
int64_t fill_randomly(thread *, buffers *);

// Variables declared with the SCOPED_ macros are closed or freed at the end of their scope.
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
/// Makes the init process reap its terminated children, so that their CPU time is accounted to the tracer.
void reap_orphans(vt_machine *);
/// Returns the resident size of an isolated machine's System V shared memory segments, in bytes.
size_t measure_segments(vt_machine *);

/// A function that runs in the init process and may only make system calls. Returns -1 and sets `errno` on failure.
typedef int (*init_function)(const char *argument);
/// Calls a function in the init process, with all capabilities in the machine's namespaces. Propagates its result
/// and `errno`.
int call_in_init(vt_machine *, init_function, const char *argument);
/// Duplicates a file descriptor of the init process into the tracer. Returns -1 on failure.
int copy_from_init(const vt_machine *, int descriptor);

// volumes.c
/// Mounts each file system entry in the settings that is a volume. Returns false and sets `errno` on failure.
bool mount_volumes(vt_machine *, const vt_settings *);

// isolation.c
/// Writes the user and group ID maps of a new init process. Returns false if the host does not permit it.
bool map_users(pid_t init);
/// Sets up the calling process's namespaces for an isolated machine. Returns the name of the failed step, or NULL
/// on success.
const char *isolate(const vt_settings *);
bool has_device(const buffer *devices, dev_t);
/// Whether the files on the device belong to the simulated machine rather than the host.
bool is_own_device(const vt_machine *, dev_t);
/// Whether the file is a named pipe on the host, whose other end may belong to a host process.
bool is_host_pipe(const vt_machine *, const struct stat *);
/// Checks that the destination address of a Unix socket does not lead outside the machine. Returns 0 or a negative
/// `errno`.
int64_t check_destination(const thread *, pointer name, socklen_t size);

// events.c
/// Runs a thread until it blocks.
void run_thread(thread *);

// computing.c
/// Handles a CPU-bound thread that the watchdog stopped because it made no system calls. Returns whether the thread
/// should continue.
bool handle_computation(thread *);
/// Resumes the measurement of a thread's timing calibration loop after `handle_computation` paused the thread. The
/// virtual time that passed during the pause does not count as time spent reading the clock.
void resume_round(thread *);

// run.c
/// Returns the earliest deadline of any timer or timeout.
int64_t next_deadline(const vt_machine *);
void make_ready(thread *);
void block(thread *, wait_kind, int64_t due);
/// Returns the deadline of the thread's current system call, given its timeout `duration` (NEVER for none). The
/// deadline is computed once and reused when the call is retried.
int64_t deadline(thread *, int64_t duration);
/// Returns the deadline of the thread's current system call, given the absolute timeout `reading` on `clock`.
int64_t deadline_at(thread *, int clock, int64_t reading);
/// The deadline value to pass for a system call that must not block.
#define NO_WAIT (-1)
/// Blocks the thread and returns WAITS. Returns `at_timeout` instead if `due` has passed, or `at_signal` if a
/// signal interrupted the call.
int64_t wait_for(thread *, wait_kind, int64_t due, int64_t at_timeout, int64_t at_signal);
/// Counts an unsuccessful poll with the given weight. If the total exceeds the program's limit, blocks the thread
/// for a millisecond and returns true.
bool throttle_polling(thread *, int weight);

// spinning.c
/// Checks whether a stopped thread is in a spin loop without side effects. If so, blocks the thread and returns
/// true.
bool waits_in_loop(thread *);
/// Checks whether the thread is still in the spin loop that was detected earlier. If so, blocks it again and
/// returns true.
bool stays_in_loop(thread *);

// triggers.c
/// Notifies the observer that the thread is about to perform an action that can trigger a fault. Each path is
/// absolute or NULL.
///
/// Returns WAITS if the machine halts, a negative `errno` if the call must fail, SHORT for a short write, or 0 if
/// the call proceeds normally.
int64_t begin_action(thread *, vt_action, const char *path, const char *other_path);
#define SHORT 1
/// Calls `begin_action` for an open file. Does nothing and returns 0 if the file is not on the simulated disk.
int64_t begin_file_action(thread *, vt_action, const open_file *);
/// Notifies the observer that the action reported by `begin_action` is complete. Does nothing if no action was
/// reported.
void end_action(thread *);
void note_output(thread *, const char *bytes, size_t count);
/// Sets breakpoints on the observed functions in a mapped region of a file. The region begins at file offset
/// `offset` and is mapped at address `start`. If `size` is 0, the region is the whole executable, and `start` is
/// its load bias.
void set_breakpoints(thread *, int descriptor, pointer start, uint64_t offset, size_t size);
/// Handles SIGTRAP from a breakpoint, which may block the thread. Returns false if the signal has another cause.
bool reaches_breakpoint(thread *);
/// Executes the instruction at the thread's breakpoint.
void leave_breakpoint(thread *);
#define TRAP 0xCC
void write_code(const thread *, pointer, unsigned char byte);

// coverage.c
/// Installs the observer's coverage probes in the executable. `base` is its load bias.
void set_probes(thread *, int descriptor, pointer base);
/// Handles SIGTRAP from a coverage probe. Returns false if the signal has another cause.
bool reaches_probe(thread *);

// instructions.c
/// Emulates the trapped `rdtsc`, `cpuid`, `rdrand` or similar instruction that raised `signal`. Returns false if
/// the signal has another cause.
bool emulate_instruction(thread *, int signal, bool *reads_time);
/// Patches the `rdrand`, `rdseed` and `rdpid` instructions in a memory-mapped file so that they trap. The mapping
/// begins at address `start`, which corresponds to `offset` in the file.
void patch_mapping(thread *, const open_file *, pointer start, uint64_t offset, size_t size);
/// Records a warning that the program created executable memory, which the tracer cannot scan for the
/// nondeterministic instructions `rdrand` and `rdseed`.
void note_generated_code(const thread *);
bool has_random_instructions(const thread *, const open_file *);
/// Patches a newly loaded executable like `patch_mapping`, and sets its breakpoints and probes. `entry` is its
/// entry point.
void patch_executable(thread *, pointer entry);

// decoder.c
/// Returns the length of the x86-64 instruction at `code`, or 0 if it is invalid or longer than `capacity`.
size_t instruction_length(const unsigned char *code, size_t capacity);

// processor.c
/// Pins the tracer and the thread that is about to run to the same CPU.
void share_processor(thread *);
void release_processor(void);

// traps.c
/// Makes `rdtsc` and `cpuid` trap in the calling thread until `allow_rdtsc` or `allow_cpuid` is called.
void share_traps(void);
void allow_rdtsc(void);
void allow_cpuid(void);

// watchdog.c
/// Whether `vt_abandon_runs` was called, which makes every `vt_run` return early.
extern _Atomic bool are_runs_abandoned;
void start_watching(vt_machine *);
void stop_watching(vt_machine *);
/// Records that a thread starts running. The watchdog sends it SIGSTOP if it runs for too long.
void begin_watch(const thread *);
/// Records that the thread stopped. Unless the result is NOTHING, the watchdog sent a signal that may still be
/// pending.
watchdog_result end_watch(const thread *);
int64_t real_cpu_time(pid_t);
/// Whether the machine's processes together exceed its memory limit. Measures at most twice per second of real
/// time.
bool uses_too_much_memory(vt_machine *);

// MARK: processes/

// threads.c
process *add_process(vt_machine *, vt_program *, pid_t, const process *creator);
thread *add_thread(vt_machine *, pid_t, process *);
void remove_thread(thread *);
/// Returns the thread with the given virtual thread ID, or NULL if there is none.
thread *find_thread(const vt_machine *, pid_t);
bool is_only_thread(const thread *);
void charge_cpu_time(thread *, int64_t time);
/// Removes the records of zombies that were reaped.
void prune_zombies(vt_machine *);
/// Checks the children of a process for the parent-death signal (PR_SET_PDEATHSIG) after one of its threads exits.
void check_children(vt_machine *, const process *);
/// Waits for a killed thread to terminate.
void reap(pid_t tid);
/// Cleans up a process that exited or is exiting, and reaps all of its threads.
void end_process(vt_machine *, process *, int exit_code, int signal);
/// Kills all processes of a program.
void end_program(vt_machine *, vt_program *, vt_condition, int number);

// lifecycle.c
/// Prepares a process for virtual time after `exec`: patches the executable and installs the clock page.
void prepare_image(thread *);

// users.c
credentials credentials_of(uint32_t user, uint32_t group);
/// Handles the capability options of `prctl`.
int64_t change_capabilities(thread *, int option, unsigned long value);
/// Emulates `getsockopt` with SO_PEERCRED.
int64_t describe_peer(thread *, pointer to, pointer size_at);

// resources.c
extern const struct rlimit initial_limits[RLIM_NLIMITS];
/// Applies a resource limit to a real process, capped by the host's hard limit. PID 0 means the calling process.
void apply_limit(pid_t, int resource, struct rlimit);
struct rusage usage_of(int64_t cpu_time);

// assertions.c
/// The pseudo file descriptor to which the assertion library writes its messages.
#define ASSERTION_DESCRIPTOR (-2000)
bool write_library(const char *path);
bool is_library(const vt_machine *, const char *path);
/// Injects a system call that takes a path at `argument_index`. If the path names the assertion library, it is
/// redirected to VT_LIBRARY_PATH.
int64_t perform_on_file(thread *, long number, const uint64_t arguments[6], int argument_index);
bool is_assertion_file(const vt_machine *, const open_file *);
void note_assertions(vt_machine *, const char *bytes, size_t count);
/// Captures a write to the assertion file, or a complete message from the assertion library if `is_message` is set.
int64_t capture_assertions(thread *, const buffers *, bool is_message);

// inspection.c
/// Reports a crash to the observer if the fatal signal indicates a bug, such as SIGSEGV or SIGABRT.
void report_crash(const thread *, int signal);

/// Sends a signal from the machine's init process, so that the sender identity that the receiver sees is the same
/// regardless of which user runs the simulator. Defined in start.c.
void signal_from_init(vt_machine *, const process *receiver, int signal);

// signals.c
uint64_t pending_signals(const thread *);
/// The pending signals that the thread's process reads from a `signalfd`.
uint64_t signals_to_read(const thread *);
/// Whether a pending signal interrupts the thread's current call.
bool has_interrupting_signal(const thread *);
/// Wakes one blocked thread that has a pending signal. Returns false if there is none.
bool deliver_signal(vt_machine *);
/// Returns the thread to run next, which is normally the given thread. If the process has a new signal that its
/// main thread can handle, returns the main thread instead, as Linux would choose it.
thread *prefer_main_thread(thread *);
/// Clears the child's real CPU times in the `siginfo_t` of a SIGCHLD.
void hide_child_time(siginfo_t *);

// futex.c
int wake_futex(vt_machine *, const process *, pointer, int count, uint32_t bits, bool is_shared);
/// Wakes the threads that wait for a robust mutex whose owner just exited.
void wake_for_dead_owners(vt_machine *);

// MARK: time/

// clocks.c
/// Returns the time on `clock` in nanoseconds, or a negative `errno` if the clock does not exist.
int64_t read_clock(const thread *, int clock);
bool is_wall_clock(int clock);
int64_t uptime(const vt_machine *);
/// Returns the counter behind a CPU-time clock, or NULL for other clocks and for threads that do not exist.
const int64_t *cpu_clock(const thread *, int clock);
/// Returns the machine's monotonic time. Reading the clock advances it slightly, and the result includes these
/// increments.
int64_t current_time(vt_machine *);
/// Returns the monotonic time at which a wait of `duration` expires.
int64_t deadline_after(vt_machine *, int64_t duration);
/// Converts a time to nanoseconds. Returns a negative `errno` if it is invalid.
int64_t from_timespec(struct timespec);
int64_t from_timeval(struct timeval);
/// Reads a `timespec` from the program's memory and returns it in nanoseconds. Returns NEVER for a null pointer,
/// and a negative `errno` on failure.
int64_t read_timespec(const thread *, pointer);
struct timespec to_timespec(int64_t);
struct timeval to_timeval(int64_t);

// go.c
/// Returns the effective length of a sleep, which differs from `duration` only for Go's monitor thread (`sysmon`).
int64_t monitor_sleep_duration(thread *, int64_t duration);
/// Wakes Go's monitor thread if the given thread blocks outside the Go scheduler. Called whenever a thread stops
/// running.
void alert_monitor(const thread *);
void reset_monitor(process *);
int adjust_poll_timeout(const thread *, int milliseconds);

// page.c
/// Maps the clock page, which holds the virtual time, into a new program and redirects the program's vDSO functions
/// to that page.
void install_clock_page(thread *, pointer vdso);
/// Writes the current virtual time to the clock page of the thread's process. Called before the thread runs.
void update_clock_page(const thread *);
/// Advances the machine's clocks by the time that a process spent reading its clock page. Must be called before
/// that page is unmapped.
void collect_clock_reads(vt_machine *);
int64_t clock_lead(vt_machine *);
/// Advances the machine's clocks by the duration of one emulated clock read.
void count_clock_read(vt_machine *);
bool is_in_clock_page(pointer);
/// The address of a scratch area in each program for the arguments and results of injected system calls.
#define ARGUMENT_AREA (0x1ff000000000 + 1024)
#define ARGUMENT_AREA_SIZE 3072
/// Copies bytes to the program's `ARGUMENT_AREA` and returns its address.
pointer stage_argument(const thread *, const void *bytes, size_t count);

// timers.c
/// Fires one timer that is due. Returns false if there is none.
bool fire_timer(vt_machine *);
int64_t next_timer(const vt_machine *);
/// Adjusts absolute wall-clock timers after the wall clock jumped by `distance`.
void shift_timers(vt_machine *, int64_t distance);
/// Removes the timers of a process, or all `timerfd_create` timers if the process is NULL.
void remove_timers(vt_machine *, const process *, bool keeps_alarms);
/// Disarms the timers that run on the given CPU-time clock.
void remove_timers_on(vt_machine *, const int64_t *clock);
int64_t read_timer(thread *, const open_file *, const transfer *);

// MARK: files/

// descriptors.c
/// Duplicates a file descriptor of the thread into the tracer. Returns -1 if it is not open.
int copy_descriptor(const thread *, int descriptor);
inode *find_inode(vt_machine *, dev_t, ino_t);
open_file borrow_file(const thread *, int descriptor);
/// Reads the `/proc/self/fd` symlink of a tracer descriptor into `path`, which must hold `PATH_MAX` bytes. Returns
/// `path`.
char *path_of(int copy, char *path);
bool is_nonblocking(const open_file *);
bool is_ready(const open_file *, short events);
/// Executes a call with O_NONBLOCK temporarily set on the file. The program cannot observe this, because no other
/// thread runs.
int64_t perform_nonblocking(thread *, const open_file *, long number, const uint64_t arguments[6]);

// transfers.c
int64_t transfer_bytes(thread *, int descriptor, transfer *);
void pass_input(vt_program *);

// poll.c
/// Returns the socket's receive or send timeout for `events`, or NEVER if it has none or the file is not a socket.
int64_t timeout_of(const open_file *, short events);
/// Blocks the thread until the file has one of `events` or its socket timeout expires.
int64_t wait_for_file(thread *, const open_file *, short events);
void free_poll_set(thread *);
bool has_ready_file(thread *);

// disk.c
bool is_disk_device(const vt_machine *, dev_t);
bool is_on_disk(const vt_machine *, const open_file *);
/// Reports a disk change to the machine's observer, if the observer subscribed to disk changes.
void report_change(vt_machine *, dev_t, vt_change);
/// Updates the timestamps of a resized file and reports its new size.
void note_size(vt_machine *, const open_file *, int64_t size);
int64_t write_to_file(thread *, const open_file *, const transfer *);
/// Writes to a file from the tracer on behalf of the thread. An offset of -1 uses the file position.
int64_t write_for(thread *, const open_file *, const void *bytes, size_t count, int64_t offset);
/// Whether writes to the file are synchronous, because of O_DSYNC or the `RWF_` flags in `file_flags`.
bool syncs_writes(const open_file *, int file_flags);
/// Requests a sync of the file's data from the simulator. Returns NULL if the file is not on the simulated disk.
pending_sync *request_sync(vt_machine *, const open_file *, void *owner, void (*finish)(pending_sync *));
/// Blocks the thread until its write to the file is durable. The call then returns `result`.
int64_t wait_for_sync(thread *, const open_file *, int64_t result);
void cancel_syncs(vt_machine *, const void *owner);

// aio.c
void remove_aio_contexts(vt_machine *, const process *);

// accesses.c
bool accesses_files(long call);
/// Reports the file paths used by the thread's current system call to the machine's access tracker.
void report_accesses(const thread *);

// names.c
/// Parses a path prefix that refers to an open directory, such as `/proc/self/fd/3`, and stores the descriptor in
/// `directory`. Returns the length of the prefix, or 0 if there is none.
int descriptor_prefix(const char *name, int *directory);
/// Resolves a path as the thread would, relative to its descriptor `directory` or AT_FDCWD. Returns an O_PATH
/// descriptor in the tracer, or a negative `errno`.
int find_file(const thread *, int directory, const char *name, bool follows_symlinks, struct stat *);
/// Records the file that was created by binding a Unix socket to `path`.
void note_bound_socket(thread *, pointer path);

// bytecode.c
/// Whether the file is Python source with a `__pycache__` directory next to it.
bool is_compiled_source(const thread *, int directory, const char *path);
bool is_bytecode_directory(const char *name);
/// Redirects an open or rename of Python bytecode to VT_BYTECODE_CACHE. Returns NATIVE for any other file.
int64_t open_bytecode(thread *, int directory, const char *path, int flags, mode_t);
int64_t rename_bytecode(thread *, int old_directory, pointer old, int new_directory, pointer new);

// status.c
enum { ACCESSED = 1, MODIFIED = 2, CHANGED = 4, BORN = 8 };
/// Sets the file timestamps selected by the bit mask `times` to the current time.
void touch(vt_machine *, inode *, int times);
/// Updates the access time according to the rules of the `relatime` mount option.
void note_access(vt_machine *, inode *);
uint64_t virtual_inode(vt_machine *, dev_t, ino_t);
dev_t virtual_device(const vt_machine *, dev_t);
void free_listing(vt_machine *);

// proc.c
int64_t read_from_proc(thread *, const open_file *, const transfer *);

// MARK: network/

// sockets.c
/// Forwards a socket operation to the simulated network. The socket and the call may be NULL.
int64_t call_network(vt_machine *, const virtual_socket *, vt_operation, vt_socket_call *);
/// Reads a socket address from the program into the call. Returns 0 or a negative `errno`.
int64_t read_address(const thread *, const virtual_socket *, pointer, socklen_t size, vt_socket_call *);
/// Copies a socket address to the program. The `socklen_t` at `size_at` holds the buffer size and receives the
/// address size.
int64_t write_name(const thread *, const void *name, socklen_t size, pointer to, pointer size_at);
int64_t write_address(const thread *, const virtual_socket *, const vt_socket_call *, pointer to, pointer size_at);
/// Writes the 16-byte IPv6 form of a simulated network address.
void to_ipv6(uint32_t ip, void *bytes);
/// Completes a socket operation, or blocks the thread if the socket is not ready. `timeout` is SO_RCVTIMEO or
/// SO_SNDTIMEO.
int64_t finish_or_wait(thread *, const open_file *, int64_t result, int timeout, bool may_wait);

// messages.c
/// Whether a SOL_SOCKET option enables timestamps. Also applies to control message types, which use the same
/// numbers.
bool is_timestamp(int option);
/// Replaces the host's timestamp with virtual time in a message just received on a Unix socket.
void replace_timestamp(const thread *, const transfer *);
int64_t transfer_on_socket(thread *, const open_file *, const transfer *);

// options.c
int socket_option(const virtual_socket *, int level, int name);
int64_t socket_timeout(const virtual_socket *, int name);
void pass_options(vt_machine *, const virtual_socket *);

// readiness.c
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

// interfaces.c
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

// netlink.c
int64_t bind_netlink(const thread *, virtual_socket *, uint32_t port, uint32_t groups);
/// Handles the netlink requests that a program sent and queues the responses.
void handle_netlink(thread *, virtual_socket *, const void *bytes, size_t count);
