// The protocol between the tracer and an init process. Only the code that creates machines and starts programs
// needs it; init.h has the other tasks.

#pragma once

#include "init.h"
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

/// The body of a new init process. It stops with SIGTRAP when it is ready, and after each task.
_Noreturn void run_init(const vt_settings *, struct launch *);
/// Runs the init process until it starts a process or finishes its task. Returns the ptrace event, or 0 for a
/// finished task.
int continue_init(const vt_machine *);
