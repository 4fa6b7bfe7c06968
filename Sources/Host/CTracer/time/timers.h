// Timers that send a signal or make a descriptor readable.

#pragma once

#include "../files/descriptors.h"
#include "../files/transfers.h"

/// Fires one timer that is due. Returns false if there is none.
bool fire_timer(vt_machine *);
int64_t next_timer(const vt_machine *);
/// Adjusts absolute wall-clock timers after the wall clock jumped by `distance`.
void shift_timers(vt_machine *, int64_t distance);
/// Removes the timers of a process, or all `timerfd_create` timers if the process is NULL.
void remove_timers(vt_machine *, const process *, bool keeps_alarms);
/// Disarms the timers that run on the given CPU-time clock.
void remove_timers_on(vt_machine *, const int64_t *clock);
int64_t read_timer(thread *, const open_file *, const transfer *);
