// Threads that compute for a long time without a system call.

#pragma once

#include "../tracer.h"

/// State for detecting a calibration loop: rounds of computation separated by clock reads.
typedef struct {
  /// The virtual time during the current round of the calibration loop. `stops` is the value of `thread.busy_stops`
  /// at that time.
  int64_t clock;
  uint64_t stops;
  /// The start and length of the current round of a timing calibration loop, and the length of the previous round.
  /// All are in real CPU time.
  int64_t start, length, previous_length;
  /// The number of consecutive, increasingly long rounds of the timing calibration loop before the current one.
  unsigned rounds;
  /// The number of iterations of a program's calibration loop for which virtual time has been charged.
  unsigned charges;
  bool has_unseen_rounds, is_charged, is_paused;
} calibration;

/// Handles a CPU-bound thread that the watchdog stopped because it made no system calls. Returns whether the thread
/// should continue.
bool handle_computation(thread *);
/// Resumes the measurement of a thread's timing calibration loop after `handle_computation` paused the thread. The
/// virtual time that passed during the pause does not count as time spent reading the clock.
void resume_round(thread *);
