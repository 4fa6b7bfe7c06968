// Creates, reboots and destroys machines.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../files/status.h"
#include "../network/interfaces.h"
#include "../network/sockets.h"
#include "../processes/threads.h"
#include "../time/clocks.h"
#include "../time/timers.h"
#include "init.h"
#include "isolation.h"
#include "launch.h"
#include "machine.h"
#include "processor.h"
#include "usage.h"
#include "watchdog.h"
#include <linux/openat2.h>
#include <sched.h>
#include <search.h>
#include <sys/epoll.h>
#include <sys/mman.h>

static dev_t device_of(const vt_machine *machine, const char *directory) {
  struct stat status;
  return fstatat(machine->root, directory, &status, 0) ? 0 : status.st_dev;
}

static void find_devices(vt_machine *machine, const vt_settings *settings) {
  machine->disk_device = device_of(machine, ".");
  machine->proc_device = device_of(machine, "proc");
  machine->has_test_tools = device_of(machine, "." VT_TEST_TOOLS) != 0;
  machine->terminal_device = device_of(machine, "dev/pts/ptmx");
  for (size_t position = 0; position < settings->entry_count; position++) {
    const vt_entry *entry = &settings->entries[position];
    bool is_overlay = entry->kind == VT_OVERLAY || entry->kind == VT_WRITABLE;
    buffer *devices = entry->kind == VT_TEMPORARY ? &machine->temporary_devices
      : is_overlay                                ? &machine->overlay_devices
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
    .cpus = settings->cpus,
    .max_threads = settings->max_threads,
    .max_memory = settings->max_memory,
    .logs_calls = settings->logs_calls,
    .network = settings->network,
    .context = settings->context,
    .ip = settings->ip,
    .tcp = {.keepalive_time = 7200, .keepalive_interval = 75, .keepalive_probes = 9, .retries = 15},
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
  charge_tracer_to(machine, &machine->usage[VT_SANDBOX]);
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
      charge_tracer_to(machine, NULL);
      return machine;
    }
  }
  int error = errno;
  vt_destroy(machine);
  errno = error;
  return NULL;
}

int vt_pid(const vt_machine *machine) { return machine->init; }

void vt_configure_network(vt_machine *machine, uint32_t ip, vt_tcp_settings tcp) {
  machine->tcp = tcp;
  if (machine->ip == ip) return;
  machine->ip = ip;
  reset_addresses(machine);
}

void vt_reboot(vt_machine *machine) {
  if (!machine->network) return;
  machine->boots++;
  machine->booted = NEVER;
  machine->launch->task = REMOVE_SYSTEM_V_OBJECTS;
  continue_init(machine);
  reset_addresses(machine);
}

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
#endif
