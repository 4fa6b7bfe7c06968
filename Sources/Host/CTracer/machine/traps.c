// Programs run with `rdtsc` and `cpuid` trapping. The kernel writes two control registers whenever it switches
// between threads with different trap settings, which takes 80% of a context switch in a virtual machine. The
// tracer thread therefore enables the same traps.
//
// The `rdtsc` trap is enabled only during `vt_run`, because the simulator reads the clock and a child process would
// keep the trap across `exec`.

#include "../tracer.h"
#if IS_SUPPORTED
#include "processor.h"
#include <asm/prctl.h>
#include <pthread.h>
#include <sys/prctl.h>

static _Thread_local volatile bool traps_rdtsc, traps_cpuid;
static struct sigaction earlier_handler;

void allow_rdtsc(void) {
  if (traps_rdtsc) prctl(PR_SET_TSC, PR_TSC_ENABLE);
  traps_rdtsc = false;
}

void allow_cpuid(void) {
  if (traps_cpuid) syscall(SYS_arch_prctl, ARCH_SET_CPUID, 1);
  traps_cpuid = false;
}

/// The tracer's SIGSEGV handler. If a library such as an allocator executes `rdtsc` or `cpuid`, disables the traps
/// so that the instruction is retried.
static void handle_fault(int signal, siginfo_t *information, void *context) {
  int error = errno, mode = PR_TSC_ENABLE;
  // A new thread inherits the traps, but not the variables.
  prctl(PR_GET_TSC, &mode);
  traps_rdtsc = mode == PR_TSC_SIGSEGV;
  traps_cpuid = syscall(SYS_arch_prctl, ARCH_GET_CPUID, 0) == 0;
  bool may_be_trap = information->si_code == SI_KERNEL && (traps_rdtsc || traps_cpuid);
  allow_rdtsc();
  allow_cpuid();
  if (!may_be_trap) sigaction(SIGSEGV, &earlier_handler, NULL);
  // A fault recurs when the handler returns, but an explicitly sent signal must be raised again.
  if (information->si_code <= 0) raise(SIGSEGV);
  errno = error;
}

static void install_handler(void) {
  struct sigaction action = {.sa_sigaction = handle_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};
  sigaction(SIGSEGV, &action, &earlier_handler);
}

void share_traps(void) {
  static pthread_once_t once = PTHREAD_ONCE_INIT;
  pthread_once(&once, install_handler);
  if (!traps_cpuid) {
    sigset_t fault;
    sigemptyset(&fault);
    sigaddset(&fault, SIGSEGV);
    pthread_sigmask(SIG_UNBLOCK, &fault, NULL);
    syscall(SYS_arch_prctl, ARCH_SET_CPUID, 0);
  }
  if (!traps_rdtsc) prctl(PR_SET_TSC, PR_TSC_SIGSEGV);
  traps_rdtsc = traps_cpuid = true;
}
#endif
