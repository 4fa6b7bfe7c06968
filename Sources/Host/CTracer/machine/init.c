// The init process of a machine: a fork of the tracer that starts programs and reaps orphans. Programs inherit its
// namespaces, resource limits and seccomp filter.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/dispatch.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../processes/resources.h"
#include "../processes/threads.h"
#include "init.h"
#include "isolation.h"
#include "launch.h"
#include "machine.h"
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/msg.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/sem.h>
#include <sys/shm.h>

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

_Noreturn void run_init(const vt_settings *settings, struct launch *launch) {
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
  // Before Linux 5.16, a filter otherwise turns on mitigations that protect only the filtered process itself.
  require(
    !syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_SPEC_ALLOW, &filter), launch, "seccomp");
  while (true) {
    __asm__ volatile("int3" ::: "memory");
    do_task(launch);
  }
}

// MARK: In the tracer

int continue_init(const vt_machine *machine) {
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
#endif
