// Creates machines and starts programs. Each machine has an init process, a fork of the tracer that starts programs
// and reaps orphans. Programs inherit its namespaces, resource limits and seccomp filter.

#include "../tracer.h"
#if IS_SUPPORTED
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/openat2.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <search.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/msg.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/sem.h>
#include <sys/shm.h>

/// Shared memory through which the tracer and the init process communicate.
struct launch {
  const char *failed_step;
  bool has_random_addresses;
  /// Whether the tracer finished writing the ID maps of the new user namespace.
  _Atomic bool has_users;
  enum { START_PROGRAM, REAP_ORPHANS, REMOVE_SYSTEM_V_OBJECTS, MEASURE_SEGMENTS, SEND_SIGNAL, CALL_FUNCTION } task;
  /// The function to run for CALL_FUNCTION. Its argument is in `strings`.
  init_function function;
  int result;
  pid_t receiver;
  int signal;
  struct shm_info segments;
  /// The program to start next. Its pointers refer to the arrays below.
  vt_command command;
  char *pointers[4096];
  char strings[1 << 18], directory[PATH_MAX];
};

/// The first of three consecutive file descriptors that hold the tracer's ends of a new process's stdin, stdout and
/// stderr. The process keeps them open until it calls `exec`.
#define TRACER_ENDS 20

// MARK: In the init process
// Only system calls are allowed here, because other threads may have held locks when this process was forked.

static _Noreturn void load(const vt_command *command) {
  setsid();
  for (int stream = 0; stream < 3; stream++) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC)) _exit(errno);
    dup3(ends[stream == 0], TRACER_ENDS + stream, O_CLOEXEC);
    dup2(ends[stream != 0], stream);
  }
  if (command->merges_output) dup2(1, 2);
  if (command->directory && chdir(command->directory)) _exit(errno);
  execve(command->arguments[0], command->arguments, command->environment);
  _exit(errno);
}

static void require(bool succeeded, struct launch *launch, const char *step) {
  if (succeeded) return;
  launch->failed_step = step;
  _exit(errno ? errno : EINVAL);
}

static void remove_system_v_objects(void) {
  // Each object type has one command that returns the highest index in use, and one that returns the object at an
  // index.
  char storage[512];
  for (long index = syscall(SYS_shmctl, 0, IPC_INFO, storage); index >= 0; index--) {
    syscall(SYS_shmctl, syscall(SYS_shmctl, index, SHM_STAT_ANY, storage), IPC_RMID, NULL);
  }
  for (long index = syscall(SYS_msgctl, 0, IPC_INFO, storage); index >= 0; index--) {
    syscall(SYS_msgctl, syscall(SYS_msgctl, index, MSG_STAT_ANY, storage), IPC_RMID, NULL);
  }
  for (long index = syscall(SYS_semctl, 0, 0, IPC_INFO, storage); index >= 0; index--) {
    syscall(SYS_semctl, syscall(SYS_semctl, index, 0, SEM_STAT_ANY, storage), 0, IPC_RMID, NULL);
  }
}

/// Calls `function` with all permitted Linux capabilities enabled, and drops them afterward. Otherwise, new
/// processes would inherit the capabilities and keep them until they call `exec`.
static int call_with_capabilities(init_function function, const char *argument) {
  struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
  struct __user_cap_data_struct original[_LINUX_CAPABILITY_U32S_3], raised[_LINUX_CAPABILITY_U32S_3];
  if (syscall(SYS_capget, &header, original)) return -errno;
  for (size_t word = 0; word < COUNT(original); word++) {
    raised[word] = original[word];
    raised[word].effective = original[word].permitted;
  }
  if (syscall(SYS_capset, &header, raised)) return -errno;
  int result = function(argument);
  if (result < 0) result = -errno;
  if (syscall(SYS_capset, &header, original)) _exit(errno);
  return result;
}

static int set_last_pid(const char *number) {
  SCOPED_DESCRIPTOR file = open("/proc/sys/kernel/ns_last_pid", O_WRONLY | O_CLOEXEC);
  return file < 0 ? -1 : (int)write(file, number, strlen(number));
}

static void do_task(struct launch *launch) {
  switch (launch->task) {
  case START_PROGRAM:
    if (!vfork()) load(&launch->command);
    break;
  case REAP_ORPHANS:
    while (syscall(SYS_wait4, -1, NULL, WNOHANG | __WALL, NULL) > 0) {
    }
    break;
  case REMOVE_SYSTEM_V_OBJECTS: remove_system_v_objects(); break;
  case SEND_SIGNAL: syscall(SYS_kill, launch->receiver, launch->signal); break;
  case CALL_FUNCTION: launch->result = call_with_capabilities(launch->function, launch->strings); break;
  case MEASURE_SEGMENTS: syscall(SYS_shmctl, 0, SHM_INFO, &launch->segments);
  }
}

static _Noreturn void run_init(const vt_settings *settings, struct launch *launch) {
  // The descriptor table was shared rather than copied, because a copy would briefly keep other machines' sockets
  // open.
  const unsigned unshare = 2;
  require(!syscall(SYS_close_range, 0, ~0u, unshare), launch, "close_range");
  for (int number = 1; number < 65; number++) syscall(SYS_rt_sigaction, number, (uint64_t[4]){0}, NULL, 8);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  // Only the tracer should receive SIGINT from the terminal.
  setsid();
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  for (int stream = 0; stream < 3; stream++) open("/dev/null", O_RDWR);
  umask(022);
  prctl(PR_SET_NAME, "init");
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  syscall(SYS_sched_setscheduler, 0, SCHED_OTHER, &(struct sched_param){0});
  for (int resource = 0; resource < RLIM_NLIMITS; resource++) apply_limit(0, resource, initial_limits[resource]);
  while (!launch->has_users) syscall(SYS_nanosleep, &(struct timespec){.tv_nsec = 20000}, NULL);
  const char *step = settings->network ? isolate(settings) : NULL;
  require(!step, launch, step);
  // Changing the user resets both settings.
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  prctl(PR_SET_DUMPABLE, 1);
  require(!chdir(settings->directory), launch, "entering the working directory");
  // Some containers do not permit this.
  launch->has_random_addresses = personality(ADDR_NO_RANDOMIZE) < 0;
  prctl(PR_SET_TSC, PR_TSC_SIGSEGV);
  require(!ptrace(PTRACE_TRACEME, 0, 0, 0), launch, "ptrace");
  struct sock_filter code[MAX_FILTER_LENGTH];
  struct sock_fprog filter = {make_filter(code, settings), code};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  require(!prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter), launch, "seccomp");
  while (true) {
    __asm__ volatile("int3" ::: "memory");
    do_task(launch);
  }
}

// MARK: Machines

/// Runs the init process until it starts a process or finishes its task. Returns the ptrace event, or 0 for a
/// finished task.
static int continue_init(const vt_machine *machine) {
  while (true) {
    trace(PTRACE_CONT, machine->init, 0, 0);
    int status = next_stop(machine->init);
    if (!WIFSTOPPED(status) || status >> 16 == PTRACE_EVENT_EXIT) {
      errno = ESRCH;
      vt_fail("the init process of a node");
    }
    if (WSTOPSIG(status) != SIGTRAP || status >> 16 == PTRACE_EVENT_SECCOMP) continue;
    // Ignore a SIGTRAP sent by a program.
    siginfo_t signal = {0};
    trace(PTRACE_GETSIGINFO, machine->init, 0, &signal);
    if (signal.si_code > 0) return status >> 16;
  }
}

int call_in_init(vt_machine *machine, init_function function, const char *argument) {
  struct launch *launch = machine->launch;
  launch->task = CALL_FUNCTION;
  launch->function = function;
  snprintf(launch->strings, sizeof launch->strings, "%s", argument);
  continue_init(machine);
  if (launch->result < 0) errno = -launch->result;
  return MAX(launch->result, -1);
}

int copy_from_init(const vt_machine *machine, int descriptor) {
  SCOPED_DESCRIPTOR pidfd = descriptor < 0 ? -1 : (int)syscall(SYS_pidfd_open, machine->init, 0);
  return pidfd < 0 ? -1 : (int)syscall(SYS_pidfd_getfd, pidfd, descriptor, 0);
}

void reap_orphans(vt_machine *machine) {
  machine->launch->task = REAP_ORPHANS;
  continue_init(machine);
}

size_t measure_segments(vt_machine *machine) {
  machine->launch->task = MEASURE_SEGMENTS;
  continue_init(machine);
  return machine->launch->segments.shm_rss * PAGE_SIZE;
}

void signal_from_init(vt_machine *machine, const process *receiver, int signal) {
  machine->launch->task = SEND_SIGNAL;
  machine->launch->receiver = receiver->virtual_pid;
  machine->launch->signal = signal;
  continue_init(machine);
}

void vt_reboot(vt_machine *machine) {
  if (!machine->network) return;
  machine->boots++;
  machine->booted = NEVER;
  machine->launch->task = REMOVE_SYSTEM_V_OBJECTS;
  continue_init(machine);
  reset_addresses(machine);
}

static dev_t device_of(const vt_machine *machine, const char *directory) {
  struct stat status;
  return fstatat(machine->root, directory, &status, 0) ? 0 : status.st_dev;
}

static void find_devices(vt_machine *machine, const vt_settings *settings) {
  machine->disk_device = device_of(machine, ".");
  machine->proc_device = device_of(machine, "proc");
  machine->terminal_device = device_of(machine, "dev/pts/ptmx");
  for (size_t position = 0; position < settings->entry_count; position++) {
    const vt_entry *entry = &settings->entries[position];
    buffer *devices = entry->kind == VT_TEMPORARY ? &machine->temporary_devices
      : entry->kind == VT_OVERLAY                 ? &machine->overlay_devices
      : entry->kind == VT_SHARED                  ? &machine->shared_devices
                                                  : NULL;
    if (devices) append(devices, &(dev_t){device_of(machine, entry->path)}, sizeof(dev_t));
  }
  int ends[2];
  struct stat status;
  if (pipe2(ends, O_CLOEXEC) || fstat(ends[0], &status)) vt_fail("creating a pipe");
  machine->pipe_device = status.st_dev;
  if (fstat(machine->listener, &status)) vt_fail("fstat");
  machine->socket_device = status.st_dev;
  close(ends[0]);
  close(ends[1]);
}

/// Opens the init process's root directory and duplicates its file descriptor 0, where `isolate` stored the
/// machine's listener. Returns false if either step fails.
static bool connect_to_init(vt_machine *machine) {
  char path[32];
  snprintf(path, sizeof path, "/proc/%d/root", machine->init);
  machine->root = open(path, O_PATH | O_CLOEXEC);
  machine->listener = copy_from_init(machine, 0);
  return machine->root >= 0 && machine->listener >= 0;
}

/// Tests the system calls that the tracer needs. Returns the name of the first one that fails, or NULL if all
/// succeed. They are tested up front because a later denial by a sandbox would look as if the program had passed an
/// invalid argument.
static const char *find_denied_call(const vt_machine *machine) {
  char byte;
  struct iovec local = {&byte, 1}, remote = {machine->launch->strings, 1};
  if (process_vm_readv(machine->init, &local, 1, &remote, 1, 0) != 1) return "process_vm_readv";
  if (process_vm_writev(machine->init, &local, 1, &remote, 1, 0) != 1) return "process_vm_writev";
  if (syscall(SYS_tgkill, machine->init, machine->init, 0)) return "tgkill";
  struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT};
  SCOPED_DESCRIPTOR root = (int)syscall(SYS_openat2, machine->root, "/", &how, sizeof how);
  return root < 0 ? "openat2" : NULL;
}

static void prepare_tracer(void) {
  // The tracer holds a descriptor for each socket and process of each machine.
  struct rlimit files;
  getrlimit(RLIMIT_NOFILE, &files);
  if (files.rlim_cur < 65536) files.rlim_cur = files.rlim_max < 65536 ? files.rlim_max : 65536;
  setrlimit(RLIMIT_NOFILE, &files);
  // Without SA_NOCLDSTOP, each ptrace stop sends SIGCHLD to the tracer, which costs 20% of the run time.
  struct sigaction action;
  sigaction(SIGCHLD, NULL, &action);
  action.sa_flags |= SA_NOCLDSTOP;
  sigaction(SIGCHLD, &action, NULL);
  // The SIGCHLD for an exited thread is discarded immediately only if it is unblocked. While pending, it would make
  // a program's `signalfd` appear ready to the tracer.
  sigset_t ended;
  sigemptyset(&ended);
  sigaddset(&ended, SIGCHLD);
  pthread_sigmask(SIG_UNBLOCK, &ended, NULL);
}

vt_machine *vt_create(const vt_settings *settings, const char **step) {
  prepare_tracer();
  vt_machine *machine = allocate(sizeof *machine);
  *machine = (vt_machine){
    .hang_timeout = settings->hang_timeout,
    .max_threads = settings->max_threads,
    .max_memory = settings->max_memory,
    .logs_calls = settings->logs_calls,
    .network = settings->network,
    .context = settings->context,
    .ip = settings->ip,
    .observer = settings->observer,
    .booted = -FIRST_UPTIME,
    .root = -1,
    .listener = -1,
    .hangups = epoll_create1(EPOLL_CLOEXEC),
    .scratch = allocate(SCRATCH_SIZE),
    .is_container = settings->is_container,
    .launch = mmap(NULL, sizeof(struct launch), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0),
  };
  machine->tracker = settings->tracker;
  bool is_allocated = machine->hangups >= 0 && machine->launch != MAP_FAILED
    && asprintf(&machine->directory, "%s/", settings->directory) > 0;
  if (!is_allocated) vt_fail("creating a machine");
  reset_addresses(machine);
  start_watching(machine);
  const long namespaces = CLONE_NEWUSER | CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWUTS | CLONE_NEWIPC;
  pid_t pid = (pid_t)syscall(SYS_clone, CLONE_FILES | SIGCHLD | (settings->network ? namespaces : 0), 0, 0, 0, 0);
  if (!pid) run_init(settings, machine->launch);
  if (pid > 0 && settings->network && !map_users(pid)) {
    int error = errno;
    kill(pid, SIGKILL);
    reap(pid);
    errno = error;
    pid = -1;
  }
  machine->launch->has_users = true;
  int status = pid < 0 ? 0 : next_stop(pid);
  if (pid < 0) {
    *step = settings->network ? "user namespaces" : "another process";
  } else if (!WIFSTOPPED(status)) {
    *step = machine->launch->failed_step ? machine->launch->failed_step : "ptrace";
    errno = WIFEXITED(status) ? WEXITSTATUS(status) : EPERM;
  } else {
    machine->init = pid;
    const long options = PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK
      | PTRACE_O_TRACEEXEC | PTRACE_O_TRACEEXIT | PTRACE_O_TRACESECCOMP | PTRACE_O_EXITKILL;
    trace(PTRACE_SETOPTIONS, pid, 0, (void *)options);
    if (machine->launch->has_random_addresses) machine->state.nondeterminism = VT_RANDOM_ADDRESSES;
    *step = connect_to_init(machine) ? find_denied_call(machine) : "pidfd_getfd";
    if (!*step && !mount_volumes(machine, settings)) *step = "mounting a volume";
    if (!*step) {
      if (machine->network) find_devices(machine, settings);
      return machine;
    }
  }
  int error = errno;
  vt_destroy(machine);
  errno = error;
  return NULL;
}

int vt_pid(const vt_machine *machine) { return machine->init; }

void vt_destroy(vt_machine *machine) {
  if (machine->init) {
    kill(machine->init, SIGKILL);
    reap(machine->init);
  }
  release_processor();
  allow_cpuid();
  stop_watching(machine);
  remove_timers(machine, NULL, false);
  for (size_t number = 0; number < ELEMENT_COUNT(void *, machine->sockets); number++) {
    if (find_socket(machine, (int)number)) free_socket(machine, find_socket(machine, (int)number));
  }
  close(machine->root);
  close(machine->listener);
  close(machine->hangups);
  munmap(machine->launch, sizeof *machine->launch);
  free_listing(machine);
  tdestroy(machine->inodes, free);
  tdestroy(machine->listed_names, free);
  tdestroy(machine->approximations, free);
  const buffer owned[] = {machine->thread_storage,    machine->zombies,         machine->names,
                          machine->cookies,           machine->addresses,       machine->sockets,
                          machine->temporary_devices, machine->overlay_devices, machine->shared_devices};
  for (size_t position = 0; position < COUNT(owned); position++) free_buffer(&owned[position]);
  for (int list = 0; list < VT_LIST_COUNT; list++) free_buffer(&machine->lists[list]);
  free(machine->scratch);
  free(machine->directory);
  free(machine);
}

// MARK: Programs

/// Copies a command to the memory shared with the init process. Returns false if it is too long.
static bool share(struct launch *launch, const vt_command *command) {
  launch->task = START_PROGRAM;
  launch->command = *command;
  if (command->directory && strlen(command->directory) >= sizeof launch->directory) return false;
  if (command->directory) launch->command.directory = strcpy(launch->directory, command->directory);
  char *const **lists[] = {&launch->command.arguments, &launch->command.environment};
  size_t pointers = 0, length = 0;
  for (size_t list = 0; list < COUNT(lists); list++) {
    char *const *text = *lists[list];
    for (*lists[list] = launch->pointers + pointers; *text; length += strlen(*text++) + 1) {
      if (pointers + 2 >= COUNT(launch->pointers) || length + strlen(*text) >= sizeof launch->strings) return false;
      launch->pointers[pointers++] = strcpy(launch->strings + length, *text);
    }
    launch->pointers[pointers++] = NULL;
  }
  return true;
}

static void take_streams(const thread *self, bool has_no_input) {
  vt_program *program = self->process->program;
  for (int stream = has_no_input; stream < 3; stream++) {
    open_file pipe = borrow_file(self, TRACER_ENDS + stream);
    if (pipe.error || fcntl(pipe.copy, F_SETFL, O_NONBLOCK)) vt_fail("capturing a program's output");
    program->streams[stream].pipe = pipe.copy;
    program->streams[stream].inode = pipe.inode;
    if (stream) pipe.inode->output = &program->streams[stream].pending;
  }
}

/// Runs a new process until `exec` completes. Returns 0, or the `errno` on failure.
static int await_exec(thread *self, bool has_no_input) {
  while (true) {
    trace(PTRACE_CONT, self->tid, 0, 0);
    int event = next_stop(self->tid) >> 16;
    if (event == PTRACE_EVENT_EXEC) return 0;
    if (event != PTRACE_EVENT_SECCOMP) return ENOEXEC;
    trace(PTRACE_GETREGS, self->tid, 0, &self->registers);
    if (self->registers.orig_rax == SYS_exit_group) return (int)self->registers.rdi;
    if (self->registers.orig_rax == SYS_execve) take_streams(self, has_no_input);
  }
}

/// Gives an isolated machine a distinct uptime and PID range, because programs use them as random seeds. Returns
/// false if the host does not permit setting PIDs.
static bool individualize(vt_machine *machine, uint64_t seed) {
  // Nearby IP addresses never get the same first PID. All are far below 32,768, where PIDs wrap around on some
  // hosts.
  const unsigned lowest = 1000, blocks = 128, block_size = 61;
  char number[16];
  snprintf(number, sizeof number, "%lu", lowest + seed % blocks * block_size + machine->ip % block_size);
  machine->uptime_offset = (int64_t)(seed / blocks % (SECOND / 2));
  return call_in_init(machine, set_last_pid, number) >= 0;
}

vt_program *vt_start(vt_machine *machine, const vt_command *command) {
  bool has_default_pids = false;
  if (machine->network && !machine->last_virtual_tid) has_default_pids = !individualize(machine, command->seed);
  if (!share(machine->launch, command)) {
    errno = E2BIG;
    return NULL;
  }
  errno = EAGAIN;
  if (continue_init(machine) != PTRACE_EVENT_VFORK) vt_fail("starting a process");
  unsigned long pid = 0;
  trace(PTRACE_GETEVENTMSG, machine->init, 0, &pid);
  next_stop((pid_t)pid);
  vt_program *program = allocate(sizeof *program);
  *program = (vt_program){
    .random = command->seed,
    .shuffle = command->seed,
    .shuffles_threads = command->shuffles_threads,
    .is_covered = command->is_covered,
    // Frequent and rare delays expose different races.
    .delay_bits = 3 + (int)(command->seed % 3) * 2,
    .max_polls = MAX_POLLS,
    .next = machine->programs,
  };
  machine->programs = program;
  // Virtual PIDs start above all host PIDs, so that the two can be distinguished. Each node gets a different range.
  if (!machine->network && !machine->last_virtual_tid) {
    machine->last_virtual_tid = 4999999 + (pid_t)(next_random(program) % 1000) * 1000;
  }
  if (!machine->wall_offset) machine->wall_offset = (int64_t)(1 + next_random(program) % 900000);
  program->first = add_process(machine, program, (pid_t)pid, NULL);
  thread *first = add_thread(machine, (pid_t)pid, program->first);
  first->credentials =
    machine->is_container ? credentials_of(command->user, command->group) : credentials_of(USER, USER);
  machine->launch_wall = 0;
  int error = await_exec(first, command->has_no_input);
  if (error) {
    kill((pid_t)pid, SIGKILL);
    trace(PTRACE_CONT, (pid_t)pid, 0, 0);
    reap((pid_t)pid);
  }
  // The init process was blocked in `vfork` until now.
  continue_init(machine);
  if (error) {
    vt_end(machine, program);
  } else {
    prepare_image(first);
    if (has_default_pids)
      record_approximation(first, "All nodes have the same process IDs, because ns_last_pid cannot be written.");
  }
  errno = error;
  return error ? NULL : program;
}

vt_status vt_status_of(const vt_program *program) { return program->status; }

void vt_end(vt_machine *machine, vt_program *program) {
  end_program(machine, program, VT_KILLED, SIGKILL);
  close_sockets(machine);
  vt_program **link = &machine->programs;
  while (*link != program) link = &(*link)->next;
  *link = program->next;
  for (int stream = 0; stream < 3; stream++) {
    free(program->streams[stream].pending.bytes);
    if (!program->streams[stream].inode) continue;
    program->streams[stream].inode->output = NULL;
    close(program->streams[stream].pipe);
  }
  free(program->deaths.bytes);
  free(program);
}
#endif
