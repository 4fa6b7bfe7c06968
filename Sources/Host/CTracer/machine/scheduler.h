// Running, blocking and waking threads.

#pragma once

#include "../tracer.h"

/// The initial value of `vt_program.max_polls`. The field is reset to this value whenever the program receives
/// input.
#define MAX_POLLS 1000

/// The kind of event that wakes a blocked thread. The thread also wakes when its deadline passes.
typedef enum {
  READY,
  FUTEX,
  /// Waiting for a signal.
  SLEEP,
  /// Waiting for one of the descriptors in `files` to become ready.
  FILES,
  /// Waiting for an event on `call.awaited_socket`.
  SOCKET,
  /// Waiting for a child process to exit.
  CHILD,
  /// Waiting for any activity of another thread or the network. The handler then retries the call.
  CHANGE,
  /// Waiting in a spin loop for memory to change. Any activity of another thread or the network ends the wait.
  SPIN,
  /// Waiting for a `vfork` child to call `exec` or exit.
  SPAWN,
  /// Waiting until a deadline, with no other wake-up condition. The tracer imposes this wait so that virtual time
  /// advances while a thread polls or computes.
  DELAY,
  /// Waiting for the simulator to complete a sync.
  SYNC,
  /// Waiting for the other threads of the process to exit, because the main thread must exit last.
  LAST,
} wait_kind;

// MARK: Waiting (run.c)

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
/// Returns the next random number for a scheduling decision. Its high bits are the most random.
uint64_t next_shuffle(vt_program *);
/// Gives the thread a new random priority, if its program is scheduled by priorities (as in PCT).
void change_priority(thread *);

// MARK: Running (events.c)

/// Runs a thread until it blocks.
void run_thread(thread *);

// MARK: Spin loops (spinning.c)

/// Checks whether a stopped thread is in a spin loop without side effects. If so, blocks the thread and returns
/// true.
bool waits_in_loop(thread *);
/// Checks whether the thread is still in the spin loop that was detected earlier. If so, blocks it again and
/// returns true.
bool stays_in_loop(thread *);
