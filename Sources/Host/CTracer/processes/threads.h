// The tracer's records of threads, processes and programs.

#pragma once

#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../machine/computing.h"
#include "../machine/coverage.h"
#include "../machine/scheduler.h"
#include "../machine/watchdog.h"
#include "users.h"

struct thread {
  vt_machine *machine;
  process *process;
  credentials credentials;
  /// The thread ID on the host, and the thread ID that programs see.
  pid_t tid, virtual_tid;
  /// The current wait, and the wait that has ended since the thread last ran. Any timeout counts as SLEEP.
  wait_kind waits, ended_wait;
  int64_t due;
  /// The ready thread with the highest priority runs next. `order` is a sequence number that breaks ties.
  uint64_t priority, order;
  /// The registers at the start of `call`.
  struct user_regs_struct registers;
  call call;
  long previous_call;
  /// The formatted description of the current call, kept until its result is logged.
  char *logged_call;
  /// The signal to deliver when the thread resumes.
  int signal;
  /// An unexpected `waitpid` status that the tracer must still handle, or 0 if there is none.
  int missed_stop;
  watchdog_result watchdog_result;
  int64_t cpu_time;
  /// The CPUs that `sched_setaffinity` has removed from the thread's mask.
  uint64_t excluded_cpus;

  /// The storage for `path` and `other_path` of the current `vt_trigger_point`, as two NUL-terminated strings.
  buffer trigger_paths;
  /// Whether the thread is suspended by `vt_hold`.
  bool is_held;
  /// The address of the breakpoint at which the thread is stopped, or 0 if there is none.
  pointer breakpoint;

  /// The address of the futex during a FUTEX wait.
  pointer futex;
  uint32_t futex_bits, futex_value;
  bool is_futex_shared;
  /// The futex address that is cleared when the thread exits (CLONE_CHILD_CLEARTID).
  pointer clear_child_tid;
  /// The poll set during a FILES wait: the thread's descriptors, and the tracer's duplicates of them.
  struct pollfd *files, *copies;
  nfds_t file_count;
  /// The signals that were already readable from a `signalfd` when the thread began to wait.
  uint64_t polled_signals;
  /// The value of `vt_machine.changes` at the start of a CHANGE or SPIN wait.
  uint64_t seen_changes;
  /// The number of instructions in the loop during a SPIN wait.
  int loop_length;
  /// The address of the random number generator that the loop uses, or 0, and the state in which it is kept.
  pointer generator;
  uint64_t generator_state;
  /// The PID of the `vfork` child that the thread is waiting for.
  pid_t child;
  /// The virtual PID of the process that holds the file lock that the thread is waiting for.
  pid_t lock_holder;

  /// The number of ptrace stops since the thread last blocked.
  uint64_t busy_stops;
  /// The number of ptrace stops since the last emulated system call, counting only stops that took no virtual time.
  uint64_t silent_stops;
  /// The number of times that the watchdog stopped the thread since the last emulated system call.
  uint64_t computing_stops;
  /// The number of times that the thread was preempted for computing.
  unsigned preemptions;
  /// The real CPU time that the process had used when the watchdog first stopped the thread after its last system
  /// call.
  int64_t computing_since;
  /// The monotonic time at which the watchdog first interrupted the thread after its most recent system call.
  int64_t computing_began;
  calibration calibration;
  /// The index of the host CPU to which the thread is pinned, plus one.
  int processor;
};

struct process {
  vt_program *program;
  pid_t pid, virtual_pid;
  /// The parent process, or NULL if the parent is the init process.
  process *parent;
  int pidfd;
  /// The machine's uptime when the process started.
  int64_t started;
  /// The virtual CPU time used by the process and by its reaped children, respectively.
  int64_t cpu_time, children_time;
  /// Whether the process may have a pending signal.
  bool has_signals;
  /// Whether the process was sent SIGKILL.
  bool is_killed;
  /// Whether the process is stopped by SIGSTOP.
  bool is_stopped;
  /// Whether a process-directed signal was sent since a thread of this process last ran.
  bool has_new_signal;
  /// The signals that the process reads from a `signalfd`.
  uint64_t read_signals;
  struct rlimit limits[RLIM_NLIMITS];
  int nice, created_timers, exit_code;
  /// The breakpoints installed in the process; see triggers.c.
  buffer breakpoints;
  probe_tables probes;
  /// The goroutine suspended by `vt_hold`, or 0 if there is none. Stays set until the goroutine resumes.
  pointer goroutine;
  bool holds_goroutine;
  bool is_go;
  /// Whether glibc's loader has yet to open its first file. Until then, `cpuid` does not trap: the loader executes
  /// it many times to find the cache sizes, and uses none of the results that the tracer hides.
  bool is_loader_starting;
  /// Whether the tracer is keeping Go's monitor thread (`sysmon`) asleep; see go.c.
  bool is_monitor_parked;
  thread *monitor;
  /// The number of times that the Go runtime's monitor thread must be allowed to wake on schedule before the tracer
  /// may suppress its wakeups again.
  int required_checks;
  process *next;
};

/// A terminated process that its parent may not have reaped yet.
typedef struct {
  pid_t pid, virtual_pid;
  int64_t cpu_time;
} zombie;

struct vt_program {
  process *first;
  /// Standard input, output and error: the tracer's end of each pipe, and the unconsumed bytes.
  struct {
    int pipe;
    inode *inode;
    buffer pending;
  } streams[3];
  uint64_t random, shuffle, timestamps;
  bool shuffles_threads, is_contended, has_priorities, has_stalls, is_covered;
  /// The number of ended waits of each kind, and the time by which the program will have earned its stalls so far.
  uint32_t ended_waits[LAST + 1];
  int64_t stalls_earned_at;
  /// Controls the rate of delays under random thread scheduling: one in 2^`delay_bits` system calls is delayed.
  int delay_bits;
  /// A thread is throttled once its weighted count of unsuccessful polls passes this limit.
  int max_polls;
  vt_status status;
  /// The monotonic time at which the tracer last rejected a call of this program.
  int64_t rejected_at;
  /// The `vt_death` records that `vt_next_death` has not returned yet.
  buffer deaths;
  vt_program *next;
};

// MARK: Records (threads.c)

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

// MARK: Executing a new image (lifecycle.c)

/// Prepares a process for virtual time after `exec`: patches the executable and installs the clock page.
void prepare_image(thread *);
