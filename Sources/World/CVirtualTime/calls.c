// The table of system calls that could tell a program about time, chance, other threads or the real machine.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>

#ifndef SYS_futex_waitv
#define SYS_futex_waitv 449
#endif

// MARK: Time

/// Returns how many looks at the clock this system call stands for: those at the clock page were not counted one by one.
static int clock_looks(const thread *thread) { return is_in_clock_page(thread->registers.rip) ? 1000000 : 1; }

static bool handle_clock(vt_machine *machine, thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  long call = (long)registers->orig_rax;
  int clock = call == SYS_clock_gettime ? (int)registers->rdi : CLOCK_REALTIME;
  // A program does not wait for its processor time to pass, so these clocks do not count.
  bool is_time = clock != CLOCK_PROCESS_CPUTIME_ID && clock != CLOCK_THREAD_CPUTIME_ID;
  if (is_time && looks_too_often(machine, thread, clock_looks(thread))) return false;
  int64_t reading = clock_reading(machine, thread, clock);
  int64_t parts[2] = {reading / SECOND, reading % SECOND};
  if (clock == CLOCK_REALTIME) machine->state.reads_wall = true;
  switch (call) {
  case SYS_clock_gettime: write_memory(thread, registers->rsi, parts, sizeof parts); break;
  case SYS_gettimeofday:
    parts[1] /= 1000;
    if (registers->rdi) write_memory(thread, registers->rdi, parts, sizeof parts);
    break;
  case SYS_time:
    if (registers->rdi) write_memory(thread, registers->rdi, parts, sizeof *parts);
    answer(thread, parts[0]);
    return true;
  }
  answer(thread, 0);
  return true;
}

static bool handle_sleep(vt_machine *machine, thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  int64_t duration;
  if ((long)registers->orig_rax == SYS_nanosleep) {
    duration = read_duration(thread, registers->rdi, 1);
  } else {
    duration = read_duration(thread, registers->rdx, 1);
    if (registers->rsi & TIMER_ABSTIME) duration -= clock_reading(machine, thread, (int)registers->rdi);
  }
  // A thread that does nothing between two sleeps is polling. The runtime of Go would do so every 20 µs.
  if (thread->has_slept && duration < SECOND / 1000) duration = SECOND / 1000;
  thread->has_slept = true;
  block(machine, thread, SLEEP, moment_after(machine, duration));
  return false;
}

// MARK: Processes

/// Waits for a child process without blocking in the kernel.
static bool handle_wait(vt_machine *machine, thread *thread) {
  struct user_regs_struct call = thread->registers;
  bool is_by_id = call.orig_rax == SYS_waitid;
  unsigned long long *options = is_by_id ? &call.r10 : &call.rdx, usage = is_by_id ? call.r8 : call.r10;
  bool may_wait = !(*options & WNOHANG);
  *options |= WNOHANG;
  pid_t found = (pid_t)perform_instead(machine, thread, call);
  if (is_by_id && !found && !read_memory(thread, call.rdx + offsetof(siginfo_t, si_pid), &found, sizeof found)) return true;
  if (usage && found > 0) write_memory(thread, usage, &(struct rusage){0}, sizeof(struct rusage));
  if (found || !may_wait) return true;
  rewind_call(thread);
  block(machine, thread, CHILD, NEVER);
  return false;
}

static bool handle_exit(vt_machine *machine, thread *thread) {
  ptrace(PTRACE_CONT, thread->tid, 0, 0);
  end_process(machine, thread->process, (int)(thread->registers.rdi & 0xFF), 0);
  return false;
}

static bool handle_yield(vt_machine *machine, thread *thread) {
  if (looks_too_often(machine, thread, 5)) return false;
  answer(thread, 0);
  make_ready(machine, thread);
  return false;
}

static bool wait_for_signal(vt_machine *machine, thread *thread) {
  bool has_limit = thread->registers.orig_rax == SYS_rt_sigtimedwait;
  int64_t duration = has_limit ? read_duration(thread, thread->registers.rdx, 1) : -1;
  // The kernel itself may have sent one, such as SIGPIPE.
  thread->process->has_signals = true;
  block(machine, thread, SLEEP, duration < 0 ? NEVER : moment_after(machine, duration));
  return false;
}

static bool handle_identity(vt_machine *machine, thread *thread) {
  const process *process = thread->process;
  switch (thread->registers.orig_rax) {
  case SYS_getpid: return answer(thread, process->shown_pid);
  case SYS_gettid: return answer(thread, thread->shown_tid);
  default: return answer(thread, process->parent ? process->parent->shown_pid : 1);
  }
}

// MARK: Other calls

static bool handle_random(vt_machine *machine, thread *thread) {
  return answer_randomly(thread, thread->registers.rdi, thread->registers.rsi);
}

static bool sync_everything(vt_machine *machine, thread *thread) { return wait_for_sync(machine, thread, NULL, 0); }

static bool ignore(vt_machine *machine, thread *thread) { return answer(thread, 0); }

/// Libraries have other ways if the kernel is too old for a call, or if it does not apply to a descriptor.
static bool decline(vt_machine *machine, thread *thread) {
  return answer(thread, thread->registers.orig_rax == SYS_splice ? -EINVAL : -ENOSYS);
}

/// Some programs cannot do without the call. If one ends, the report names it.
static bool refuse(vt_machine *machine, thread *thread) {
  note_refusal(machine, thread);
  return answer(thread, -ENOSYS);
}

/// A child that is not traced would run on real time, and outlive the run.
static bool handle_clone(vt_machine *machine, thread *thread) {
  uint64_t flags = thread->registers.rdi;
  // The flags are the first word of `clone_args`.
  bool is_readable = thread->registers.orig_rax == SYS_clone || read_memory(thread, flags, &flags, sizeof flags);
  if (!is_readable) return answer(thread, -EFAULT);
  return flags & CLONE_UNTRACED ? refuse(machine, thread) : true;
}

// MARK: All calls

#define CALL(name, ...) [SYS_##name] = {#name, __VA_ARGS__}

static const struct {
  const char *name;
  /// A call without a handler is not traced, and runs at full speed.
  bool (*handle)(vt_machine *, thread *);
  /// The machines on which it is traced.
  enum { ALL, ISOLATED, NOT_ISOLATED } machines;
} calls[] = {
  // Time
  CALL(clock_gettime, handle_clock), CALL(gettimeofday, handle_clock), CALL(time, handle_clock),
  CALL(nanosleep, handle_sleep), CALL(clock_nanosleep, handle_sleep), CALL(alarm, handle_alarm),
  CALL(setitimer, handle_alarm), CALL(timerfd_create, handle_timerfd), CALL(timerfd_settime, handle_timerfd),
  CALL(timerfd_gettime, handle_timerfd),
  // Threads, processes and signals
  CALL(futex, handle_futex), CALL(sched_yield, handle_yield), CALL(execve, handle_exec), CALL(execveat, handle_exec),
  CALL(clone, handle_clone), CALL(clone3, handle_clone),
  CALL(exit_group, handle_exit), CALL(wait4, handle_wait), CALL(waitid, handle_wait),
  CALL(getpid, handle_identity, NOT_ISOLATED), CALL(gettid, handle_identity, NOT_ISOLATED),
  CALL(getppid, handle_identity, NOT_ISOLATED), CALL(kill, handle_kill), CALL(tkill, handle_kill),
  CALL(tgkill, handle_kill), CALL(rt_sigqueueinfo, handle_kill), CALL(rt_tgsigqueueinfo, handle_kill),
  CALL(pause, wait_for_signal), CALL(rt_sigsuspend, wait_for_signal), CALL(rt_sigtimedwait, wait_for_signal),
  CALL(signalfd, handle_signalfd), CALL(signalfd4, handle_signalfd),
  // Files and sockets
  CALL(poll, handle_poll), CALL(ppoll, handle_poll), CALL(select, handle_poll), CALL(pselect6, handle_poll),
  CALL(epoll_wait, handle_poll), CALL(epoll_pwait, handle_poll), CALL(epoll_pwait2, handle_poll),
  CALL(read, handle_descriptor), CALL(readv, handle_descriptor), CALL(recvfrom, handle_descriptor),
  CALL(recvmsg, handle_descriptor), CALL(recvmmsg, handle_descriptor), CALL(accept, handle_descriptor),
  CALL(accept4, handle_descriptor), CALL(write, handle_descriptor), CALL(writev, handle_descriptor),
  CALL(pwrite64, handle_descriptor), CALL(pwritev, handle_descriptor), CALL(sendto, handle_descriptor),
  CALL(sendfile, handle_descriptor), CALL(ftruncate, handle_descriptor), CALL(fallocate, handle_descriptor),
  CALL(fsync, handle_descriptor), CALL(fdatasync, handle_descriptor), CALL(pread64, handle_descriptor, ISOLATED),
  CALL(sendmsg, handle_descriptor, ISOLATED), CALL(sendmmsg, handle_descriptor, ISOLATED),
  CALL(bind, handle_descriptor, ISOLATED), CALL(listen, handle_descriptor, ISOLATED),
  CALL(connect, handle_descriptor, ISOLATED), CALL(shutdown, handle_descriptor, ISOLATED),
  CALL(getsockname, handle_descriptor, ISOLATED), CALL(getpeername, handle_descriptor, ISOLATED),
  CALL(getsockopt, handle_descriptor, ISOLATED), CALL(setsockopt, handle_descriptor, ISOLATED),
  CALL(ioctl, handle_descriptor, ISOLATED), CALL(socket, handle_new_socket, ISOLATED), CALL(mmap, handle_mapping),
  CALL(sync, sync_everything), CALL(syncfs, sync_everything), CALL(msync, sync_mapping),
  CALL(truncate, note_truncation), CALL(getdents64, handle_descriptor, ISOLATED), CALL(open, handle_open, ISOLATED),
  CALL(openat, handle_open, ISOLATED), CALL(openat2, handle_open, ISOLATED), CALL(creat, handle_open, ISOLATED),
  // The machine
  CALL(getrandom, handle_random), CALL(getrusage, handle_resources), CALL(times, handle_resources),
  CALL(sysinfo, handle_resources), CALL(getcpu, handle_resources), CALL(sched_getaffinity, handle_resources),
  CALL(uname, handle_resources), CALL(statfs, handle_resources), CALL(fstatfs, handle_resources),
  CALL(stat, handle_status, ISOLATED), CALL(lstat, handle_status, ISOLATED), CALL(fstat, handle_status, ISOLATED),
  CALL(newfstatat, handle_status, ISOLATED), CALL(sched_setaffinity, ignore), CALL(getgroups, ignore, ISOLATED),
  // Calls that are not available
  CALL(rseq, decline), CALL(splice, decline), CALL(copy_file_range, decline), CALL(preadv2, decline),
  CALL(pwritev2, decline), CALL(pidfd_open, decline), CALL(statx, decline, ISOLATED), CALL(io_uring_setup, refuse),
  CALL(io_setup, refuse), CALL(timer_create, refuse), CALL(futex_waitv, refuse), CALL(vmsplice, refuse),
  CALL(tee, refuse),
  CALL(adjtimex, refuse), CALL(clock_adjtime, refuse),
  // Calls that may wait in the kernel. They are listed for their names.
  CALL(flock, NULL), CALL(fcntl, NULL), CALL(semop, NULL), CALL(semtimedop, NULL),
  CALL(msgsnd, NULL), CALL(msgrcv, NULL), CALL(mq_timedsend, NULL), CALL(mq_timedreceive, NULL),
};

const char *vt_call_name(int call) { return (size_t)call < COUNT(calls) ? calls[call].name : NULL; }

unsigned short make_filter(struct sock_filter *code, bool is_isolated) {
  unsigned short length = 0;
  // The calls of 32-bit code have other numbers, and would reach the kernel without being traced.
  const struct sock_filter absent = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS);
  code[length++] = (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch));
  code[length++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AUDIT_ARCH_X86_64, 1, 0);
  code[length++] = absent;
  code[length++] = (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr));
  code[length++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, __X32_SYSCALL_BIT, 0, 1);
  code[length++] = absent;
  const unsigned short first = length;
  for (unsigned call = 0; call < COUNT(calls); call++) {
    if (!calls[call].handle || call == SYS_mmap || calls[call].machines == (is_isolated ? NOT_ISOLATED : ISOLATED)) continue;
    code[length++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 0);
  }
  for (unsigned short place = first; place < length; place++) code[place].jt = (unsigned char)(length + 3 - place);
  // Only shared mappings can change a file.
  code[length++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_mmap, 0, 2);
  code[length++] = (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[3]));
  code[length++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, MAP_SHARED, 1, 0);
  code[length++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
  code[length++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_TRACE);
  return length;
}

bool handle_call(vt_machine *machine, thread *thread) {
  uint64_t call = thread->registers.orig_rax;
  vt_program *program = thread->process->program;
  program->status.calls_since_refusal++;
  program->status.time_since_refusal = machine->monotonic - program->refused_at;
  thread->computed = 0;
  thread->repeats_call = false;
  if (call != SYS_nanosleep && call != SYS_clock_nanosleep) thread->has_slept = false;
  // A filter of the program itself may report other calls.
  return call < COUNT(calls) && calls[call].handle ? calls[call].handle(machine, thread) : true;
}
#endif
