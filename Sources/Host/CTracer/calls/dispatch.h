// Intercepting a system call, running its handler, and returning its result.

#pragma once

#include "../tracer.h"

// A handler returns the result of its call, a negative `errno`, or one of the following values.
/// The value that a system call handler returns to let the kernel execute the call.
#define NATIVE INT64_MIN
/// Handler result: the thread is blocked. The handler runs again when it wakes, unless `finish_call` completes the
/// call.
#define WAITS (INT64_MIN + 1)
/// Handler result: the handler completed the call itself.
#define DONE (INT64_MIN + 2)
/// Handler result: the thread no longer exists.
#define GONE (INT64_MIN + 3)
/// The kernel-internal error for an interrupted call that is restarted if the signal handler has SA_RESTART.
#define ERESTARTSYS 512

/// The system call at which a thread has stopped.
typedef struct {
  long number;
  uint64_t arguments[6];
  /// Whether the call is still waiting to be completed by its handler.
  bool is_pending;
  /// Whether the thread blocked during this call.
  bool has_waited;
  /// Whether this call was already delayed because the thread polled too often.
  bool was_throttled;
  /// Whether a signal interrupted this call.
  bool is_interrupted;
  /// The time at which the system call times out, or 0 if it has not been computed yet. If `follows_wall` is set,
  /// the deadline moves when the wall clock jumps.
  int64_t deadline;
  bool follows_wall;
  /// One plus the number of the socket that the call waited for, or 0 if the call did not wait for a socket.
  int awaited_socket;
  /// The number of bytes transferred so far in a multi-part transfer.
  uint64_t progress;
  /// The addresses of two signal sets: the signals that the call blocks, and the signals that it waits for. Each is
  /// 0 if the call has no such set.
  pointer blocked_signals, awaited_signals;
  /// Whether the kernel has executed this system call, or a substitute that the tracer injected.
  bool is_performed;
  /// Whether the tracer modified the thread's registers to inject a call.
  bool has_modified_registers;
  int64_t kernel_result;
  /// Whether the start of the call was reported to the observer.
  bool is_announced;
  /// Whether the end of the call must still be reported to the observer.
  bool has_trigger_point;
  vt_action action;
  /// The flags of a `clone` call. `clone_clear_tid` becomes the new thread's `clear_child_tid`.
  uint64_t clone_flags;
  pointer clone_clear_tid;
} call;

/// An entry of the system call table in `calls/table.h`.
typedef struct {
  const char *name, *signature;
  enum {
    HARMLESS,
    EMULATED,
    EMULATED_IF_ISOLATED,
    EMULATED_IF_SHARED,
    EMULATED_IN_CONTAINER,
    REJECTED,
    OPTIONAL
  } kind;
  int64_t (*handle)(thread *);
  int error;
} call_entry;

const call_entry *find_call(long number);
struct sock_filter;
/// Writes the seccomp filter that stops programs at traced calls. Returns its length, at most `MAX_FILTER_LENGTH`
/// instructions.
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
