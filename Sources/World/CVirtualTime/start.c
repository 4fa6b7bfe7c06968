// Creates machines and starts programs. Each machine has an init process, a copy of the host that does nothing but start
// programs. They inherit its namespaces, limits and seccomp filter.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <search.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/// What the host and the init process tell each other.
struct launch {
  const char *failed_step;
  bool has_random_addresses;
  /// Set by the host once it has mapped the users of the new namespace.
  _Atomic bool has_users;
  /// The next program. Its pointers point into the two arrays.
  vt_command command;
  char *pointers[4096];
  char texts[1 << 18];
};

/// A new program has the host's ends of its three pipes from this descriptor on, until it is loaded.
#define HOST_ENDS 20

// MARK: In the init process
// Only system calls are allowed here: this is a copy of a process that may have other threads, and their locks.

static _Noreturn void load(const vt_command *command) {
  signal(SIGCHLD, SIG_DFL);
  setsid();
  for (int stream = 0; stream < 3; stream++) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC)) _exit(errno);
    dup3(ends[stream == 0], HOST_ENDS + stream, O_CLOEXEC);
    dup2(ends[stream != 0], stream);
  }
  if (command->merges_output) dup2(1, 2);
  execve(command->arguments[0], command->arguments, command->environment);
  _exit(errno);
}

static void require(bool succeeded, struct launch *launch, const char *step) {
  if (succeeded) return;
  launch->failed_step = step;
  _exit(errno ? errno : EINVAL);
}

static void set_limit(int resource, rlim_t value) {
  struct rlimit limit;
  getrlimit(resource, &limit);
  limit.rlim_cur = limit.rlim_max = value < limit.rlim_max ? value : limit.rlim_max;
  setrlimit(resource, &limit);
}

static _Noreturn void be_init(const vt_settings *settings, struct launch *launch) {
  // The descriptors were shared and not copied. A copy would keep the sockets of other machines open for a moment.
  const unsigned unshare = 2;
  require(!syscall(SYS_close_range, 0, ~0u, unshare), launch, "close_range");
  for (int number = 1; number < 65; number++) signal(number, number == SIGCHLD ? SIG_IGN : SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  // An interrupt from the terminal is for the host alone.
  setsid();
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  for (int stream = 0; stream < 3; stream++) open("/dev/null", O_RDWR);
  umask(022);
  set_limit(RLIMIT_CORE, 0);
  set_limit(RLIMIT_NOFILE, 4096);
  set_limit(RLIMIT_STACK, 8 << 20);
  // A worker of a sweep limits its own address space, of which Java and Go reserve much.
  set_limit(RLIMIT_AS, RLIM_INFINITY);
  while (!launch->has_users) syscall(SYS_nanosleep, &(struct timespec){.tv_nsec = 20000}, NULL);
  const char *step = settings->network ? isolate(settings) : NULL;
  require(!step, launch, step);
  // A change of the user resets both.
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  prctl(PR_SET_DUMPABLE, 1);
  require(!chdir(settings->folder), launch, "entering the working folder");
  // Some containers refuse this.
  launch->has_random_addresses = personality(ADDR_NO_RANDOMIZE) < 0;
  prctl(PR_SET_TSC, PR_TSC_SIGSEGV);
  require(!ptrace(PTRACE_TRACEME, 0, 0, 0), launch, "ptrace");
  struct sock_filter code[256];
  struct sock_fprog filter = {make_filter(code, settings->network), code};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  require(!prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter), launch, "seccomp");
  while (true) {
    __asm__ volatile("int3" ::: "memory");
    if (!vfork()) load(&launch->command);
  }
}

// MARK: Machines

static dev_t device_of(const vt_machine *machine, const char *folder) {
  char path[128];
  struct stat status;
  snprintf(path, sizeof path, "/proc/%d/root/%s", machine->init, folder);
  return stat(path, &status) ? 0 : status.st_dev;
}

static void find_devices(vt_machine *machine, const vt_settings *settings) {
  machine->disk_device = device_of(machine, ".");
  for (size_t place = 0, found = 0; place < settings->entry_count && found < VT_MOST_TEMPORARY; place++) {
    const vt_entry *entry = &settings->entries[place];
    if (entry->kind == VT_TEMPORARY) machine->temporary_devices[found++] = device_of(machine, entry->path);
  }
  int ends[2];
  struct stat status;
  if (pipe2(ends, O_CLOEXEC)) return;
  if (!fstat(ends[0], &status)) machine->pipe_device = status.st_dev;
  close(ends[0]);
  close(ends[1]);
}

/// Takes what `isolate` has left in the descriptors 0 and 1 of the init process.
static bool connect_to_init(vt_machine *machine) {
  int pidfd = (int)syscall(SYS_pidfd_open, machine->init, 0);
  if (pidfd < 0) return false;
  machine->listener = (int)syscall(SYS_pidfd_getfd, pidfd, 0, 0);
  machine->interfaces = (int)syscall(SYS_pidfd_getfd, pidfd, 1, 0);
  close(pidfd);
  return machine->listener >= 0;
}

static void prepare_host(void) {
  // The host has a descriptor for each socket and process of each machine.
  struct rlimit files;
  getrlimit(RLIMIT_NOFILE, &files);
  if (files.rlim_cur < 65536) files.rlim_cur = files.rlim_max < 65536 ? files.rlim_max : 65536;
  setrlimit(RLIMIT_NOFILE, &files);
  // Otherwise each stop of a thread sends SIGCHLD to the host, which takes a fifth of the time of a run.
  struct sigaction action;
  sigaction(SIGCHLD, NULL, &action);
  action.sa_flags |= SA_NOCLDSTOP;
  sigaction(SIGCHLD, &action, NULL);
}

vt_machine *vt_create(const vt_settings *settings, const char **step) {
  prepare_host();
  vt_machine *machine = malloc(sizeof *machine);
  *machine = (vt_machine){
    .patience = settings->patience, .network = settings->network, .context = settings->context, .listener = -1,
    .interfaces = -1, .created = time(NULL), .hangups = epoll_create1(EPOLL_CLOEXEC),
    .launch = mmap(NULL, sizeof(struct launch), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0),
  };
  if (machine->launch == MAP_FAILED || asprintf(&machine->folder, "%s/", settings->folder) < 0) abort();
  start_watching(machine, settings->patience);
  const long namespaces = CLONE_NEWUSER | CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWUTS | CLONE_NEWIPC;
  pid_t pid = (pid_t)syscall(SYS_clone, CLONE_FILES | SIGCHLD | (settings->network ? namespaces : 0), 0, 0, 0, 0);
  if (!pid) be_init(settings, machine->launch);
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
    ptrace(
      PTRACE_SETOPTIONS, pid, 0,
      PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK | PTRACE_O_TRACEEXEC
        | PTRACE_O_TRACEEXIT | PTRACE_O_TRACESECCOMP | PTRACE_O_EXITKILL);
    if (machine->launch->has_random_addresses) machine->state.doubt = VT_RANDOM_ADDRESSES;
    find_devices(machine, settings);
    if (connect_to_init(machine)) return machine;
    *step = "pidfd_getfd";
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
  stop_watching(machine);
  for (size_t number = 0; number < machine->socket_capacity; number++) {
    if (machine->sockets[number]) free_socket(machine, machine->sockets[number]);
  }
  close(machine->listener);
  close(machine->interfaces);
  close(machine->hangups);
  munmap(machine->launch, sizeof *machine->launch);
  tdestroy(machine->inodes, free);
  free(machine->sockets);
  free(machine->scratch);
  free(machine->started_files.bytes);
  free(machine->folder);
  free(machine->threads);
  free(machine);
}

// MARK: Programs

/// Copies a command to where the init process can read it. Returns false if it is too long.
static bool share(struct launch *launch, const vt_command *command) {
  launch->command = *command;
  char *const **lists[] = {&launch->command.arguments, &launch->command.environment};
  size_t pointers = 0, length = 0;
  for (size_t list = 0; list < COUNT(lists); list++) {
    char *const *text = *lists[list];
    for (*lists[list] = launch->pointers + pointers; *text; length += strlen(*text++) + 1) {
      if (pointers + 2 >= COUNT(launch->pointers) || length + strlen(*text) >= sizeof launch->texts) return false;
      launch->pointers[pointers++] = strcpy(launch->texts + length, *text);
    }
    launch->pointers[pointers++] = NULL;
  }
  return true;
}

/// Lets the init process run to its next stop that is not about a signal from others, and returns the event.
static int continue_init(const vt_machine *machine) {
  int status;
  do {
    ptrace(PTRACE_CONT, machine->init, 0, 0);
    status = next_stop(machine->init);
  } while (WIFSTOPPED(status) && WSTOPSIG(status) != SIGTRAP);
  return status >> 16;
}

static void take_streams(vt_machine *machine, vt_program *program, const thread *thread, bool has_no_input) {
  for (int stream = has_no_input; stream < 3; stream++) {
    open_file pipe;
    if (!borrow(machine, thread, HOST_ENDS + stream, &pipe)) continue;
    fcntl(pipe.copy, F_SETFL, O_NONBLOCK);
    program->streams[stream].pipe = pipe.copy;
    program->streams[stream].inode = pipe.inode;
    if (stream) pipe.inode->output = &program->streams[stream].pending;
  }
}

/// Runs a new process until it has loaded its executable file. Returns the `errno` if it cannot.
static int await_image(vt_machine *machine, thread *thread, bool has_no_input) {
  while (true) {
    ptrace(PTRACE_CONT, thread->tid, 0, 0);
    int event = next_stop(thread->tid) >> 16;
    if (event == PTRACE_EVENT_EXEC) return 0;
    if (event != PTRACE_EVENT_SECCOMP) return ENOEXEC;
    ptrace(PTRACE_GETREGS, thread->tid, 0, &thread->registers);
    if (thread->registers.orig_rax == SYS_exit_group) return (int)thread->registers.rdi;
    take_streams(machine, thread->process->program, thread, has_no_input);
  }
}

vt_program *vt_start(vt_machine *machine, const vt_command *command) {
  bool fits = share(machine->launch, command);
  if (!fits || continue_init(machine) != PTRACE_EVENT_VFORK) {
    errno = fits ? EAGAIN : E2BIG;
    return NULL;
  }
  unsigned long pid = 0;
  ptrace(PTRACE_GETEVENTMSG, machine->init, 0, &pid);
  next_stop((pid_t)pid);
  vt_program *program = malloc(sizeof *program);
  *program = (vt_program){
    .random = command->seed, .shuffle = command->seed, .shuffles_threads = command->shuffles_threads,
    .most_looks = MOST_LOOKS, .next = machine->programs,
  };
  machine->programs = program;
  // Above all real numbers, so that the two can be told apart. Nodes have different ones.
  if (!machine->last_shown_tid) machine->last_shown_tid = 4999999 + (pid_t)(next_random(program) % 1000) * 1000;
  program->first = add_process(machine, program, (pid_t)pid, NULL);
  thread *first = add_thread(machine, (pid_t)pid, program->first);
  int error = await_image(machine, first, command->has_no_input);
  if (error) {
    vt_end(machine, program);
  } else {
    prepare_image(machine, first);
  }
  continue_init(machine);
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
