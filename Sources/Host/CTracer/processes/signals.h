// Signal delivery.

#pragma once

#include "../tracer.h"

#define SIGNAL_BIT(signal) (1ull << ((signal) - 1))

/// The pending signals that the thread's process reads from a `signalfd`.
uint64_t signals_to_read(const thread *);
/// Whether a pending signal interrupts the thread's current call.
bool has_interrupting_signal(const thread *);
/// Wakes one blocked thread that has a pending signal. Returns false if there is none.
bool deliver_signal(vt_machine *);
/// Returns the thread to run next, which is normally the given thread. If the process has a new signal that its
/// main thread can handle, returns the main thread instead, as Linux would choose it.
thread *prefer_main_thread(thread *);
/// Clears the child's real CPU times in the `siginfo_t` of a SIGCHLD.
void hide_child_time(siginfo_t *);
