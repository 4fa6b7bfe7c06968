// Futexes, the basis of all locks and condition variables. The tracer maintains the wait queues itself, because a
// thread that blocks in the kernel would wake at a nondeterministic time.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../time/clocks.h"
#include "futex.h"
#include "threads.h"
#include <linux/futex.h>

/// Whether `waiter` waits on the same shared memory word as `futex` in `process`, possibly mapped at a different
/// address.
static bool shares_futex(const thread *waiter, const process *process, pointer futex) {
  if (!waiter->is_futex_shared || (waiter->futex ^ futex) % PAGE_SIZE) return false;
  shared_location one = find_shared_location(process, futex, NULL),
                  other = find_shared_location(waiter->process, waiter->futex, NULL);
  return one.device && !memcmp(&one, &other, sizeof one);
}

/// Finds the thread that has waited longest on a futex.
static thread *first_waiter(
  vt_machine *machine, const process *process, pointer futex, uint32_t bits, bool is_shared) {
  thread *first = NULL;
  for (size_t index = 0; index < machine->thread_count; index++) {
    thread *each = machine->threads[index];
    if (each->waits != FUTEX || !(each->futex_bits & bits) || (first && first->order < each->order)) continue;
    if ((each->process == process && each->futex == futex) || (is_shared && shares_futex(each, process, futex)))
      first = each;
  }
  return first;
}

static bool takes_lock(const thread *waiter) {
  return (waiter->call.arguments[1] & FUTEX_CMD_MASK) == FUTEX_LOCK_PI;
}

static void wake(thread *waiter) {
  // A thread that waits for a priority-inheritance lock retries acquiring it.
  if (!takes_lock(waiter)) finish_call(waiter, 0);
  make_ready(waiter);
}

int wake_futex(
  vt_machine *machine, const process *process, pointer futex, int count, uint32_t bits, bool is_shared) {
  int done = 0;
  for (thread *waiter; done < count && (waiter = first_waiter(machine, process, futex, bits, is_shared)); done++)
    wake(waiter);
  return done;
}

void wake_for_dead_owners(vt_machine *machine) {
  // The kernel marked the mutex, but found no waiter in its own queue.
  const uint32_t mark = FUTEX_WAITERS | FUTEX_OWNER_DIED;
  for (size_t index = 0; index < machine->thread_count; index++) {
    thread *waiter = machine->threads[index];
    uint32_t value;
    if (waiter->waits != FUTEX || !waiter->is_futex_shared || waiter->futex_value == mark) continue;
    if (read_memory(waiter, waiter->futex, &value, sizeof value) && value == mark) wake(waiter);
  }
}

/// Wakes up to `count` waiters, and moves up to `moved` more to the futex at `target`. Returns the number of
/// threads woken or moved.
static int64_t requeue(thread *self, pointer futex, int count, int moved, pointer target, bool is_shared) {
  if (count < 0 || moved < 0) return -EINVAL;
  int woken = wake_futex(self->machine, self->process, futex, count, ~0u, is_shared), done = 0;
  // The target may be the same futex, in which case each thread moves to the back of its queue.
  uint64_t last = self->machine->turns;
  for (thread *waiter; done < moved && (waiter = first_waiter(self->machine, self->process, futex, ~0u, is_shared));
       done++) {
    if (waiter->order > last) break;
    waiter->futex += target - futex;
    waiter->order = ++self->machine->turns;
  }
  return woken + done;
}

/// Emulates FUTEX_WAKE_OP: modifies `changed`, wakes waiters on `futex`, and also wakes waiters on `changed` if its
/// old value satisfies the comparison.
static int64_t wake_with_operation(
  thread *self, pointer futex, int count, pointer changed, int other_count, uint32_t code, bool is_shared) {
  // Both operands are signed 12-bit values.
  int32_t argument = (int32_t)(code << 8) >> 20, compared = (int32_t)(code << 20) >> 20, old;
  if (!read_memory(self, changed, &old, sizeof old)) return -EFAULT;
  if (code >> 28 & FUTEX_OP_OPARG_SHIFT) argument = (int32_t)(1u << (argument & 31));
  // Indexed by FUTEX_OP_SET, _ADD, _OR, _ANDN and _XOR, and by FUTEX_OP_CMP_EQ, _NE, _LT, _LE, _GT and _GE.
  const uint32_t results[] = {argument, (uint32_t)old + argument, old | argument, old & ~argument, old ^ argument};
  const bool tests[] = {old == compared, old != compared,  (old < compared),
                        old <= compared, (old > compared), old >= compared};
  unsigned operation = code >> 28 & 7, test = code >> 24 & 15;
  if (operation >= COUNT(results) || test >= COUNT(tests)) return -ENOSYS;
  if (!write_memory(self, changed, &results[operation], sizeof *results)) return -EFAULT;
  int woken = wake_futex(self->machine, self->process, futex, count, ~0u, is_shared);
  return woken + (tests[test] ? wake_futex(self->machine, self->process, changed, other_count, ~0u, is_shared) : 0);
}

static int64_t wait_in_queue(
  thread *self, pointer futex, uint32_t value, uint32_t bits, bool is_shared, int64_t due) {
  self->futex = futex;
  self->futex_value = value;
  self->futex_bits = bits;
  self->is_futex_shared = is_shared;
  return wait_for(self, FUTEX, due, -ETIMEDOUT, due == NEVER || takes_lock(self) ? -ERESTARTSYS : -EINTR);
}

/// Emulates a futex wait. `timeout` points to an absolute time on `clock`, or to a duration if `clock` is negative.
static int64_t wait_on_futex(
  thread *self, pointer futex, uint32_t expected, pointer timeout, int clock, uint32_t bits, bool is_shared) {
  if (self->call.has_waited)
    return wait_in_queue(self, self->futex, expected, bits, is_shared, self->call.deadline);
  int64_t time = read_timespec(self, timeout);
  uint32_t value;
  if (time < 0 || !bits) return bits ? time : -EINVAL;
  if (!read_memory(self, futex, &value, sizeof value)) return -EFAULT;
  if (value != expected) return -EAGAIN;
  self->call.deadline = clock < 0 ? deadline(self, time) : deadline_at(self, clock, time);
  return wait_in_queue(self, futex, expected, bits, is_shared, self->call.deadline);
}

/// Emulates the priority-inheritance lock operations. The futex word holds the owner's thread ID.
static int64_t lock(thread *self, int command, pointer futex, pointer timeout, bool is_shared) {
  uint32_t value, own = self->machine->network ? self->virtual_tid : self->tid;
  int64_t time = command == FUTEX_LOCK_PI ? read_timespec(self, timeout) : 0;
  if (time < 0) return time;
  if (!read_memory(self, futex, &value, sizeof value)) return -EFAULT;
  uint32_t owner = value & FUTEX_TID_MASK;
  if (command == FUTEX_UNLOCK_PI) {
    if (owner != own) return -EPERM;
    wake_futex(self->machine, self->process, futex, INT_MAX, ~0u, is_shared);
    return copy_out(self, futex, &(uint32_t){0}, sizeof value);
  }
  if (owner == own) return -EDEADLK;
  if (owner && command == FUTEX_TRYLOCK_PI) return -EAGAIN;
  value |= FUTEX_WAITERS | (owner ? 0 : own);
  if (!write_memory(self, futex, &value, sizeof value)) return -EFAULT;
  return owner ? wait_in_queue(self, futex, value, ~0u, is_shared, deadline_at(self, CLOCK_REALTIME, time)) : 0;
}

HANDLER(futex, pointer futex, int operation, uint32_t value, pointer timeout, pointer other, uint32_t last) {
  bool is_shared = !(operation & FUTEX_PRIVATE_FLAG);
  int command = operation & FUTEX_CMD_MASK,
      clock = operation & FUTEX_CLOCK_REALTIME ? CLOCK_REALTIME : CLOCK_MONOTONIC;
  // Some commands pass a second count in the timeout argument.
  int count = (int)value, other_count = (int)timeout;
  uint32_t found;
  if (futex % sizeof found) return -EINVAL;
  switch (command) {
  case FUTEX_WAIT: return wait_on_futex(self, futex, value, timeout, -1, ~0u, is_shared);
  case FUTEX_WAIT_BITSET: return wait_on_futex(self, futex, value, timeout, clock, last, is_shared);
  // Linux wakes one thread even if the count is 0.
  case FUTEX_WAKE: return wake_futex(machine, self->process, futex, MAX(count, 1), ~0u, is_shared);
  case FUTEX_WAKE_BITSET:
    return last ? wake_futex(machine, self->process, futex, MAX(count, 1), last, is_shared) : -EINVAL;
  case FUTEX_CMP_REQUEUE:
    if (!read_memory(self, futex, &found, sizeof found)) return -EFAULT;
    return found == last ? requeue(self, futex, count, other_count, other, is_shared) : -EAGAIN;
  case FUTEX_REQUEUE: return requeue(self, futex, count, other_count, other, is_shared);
  case FUTEX_WAKE_OP: return wake_with_operation(self, futex, count, other, other_count, last, is_shared);
  case FUTEX_LOCK_PI:
  case FUTEX_TRYLOCK_PI:
  case FUTEX_UNLOCK_PI: return lock(self, command, futex, timeout, is_shared);
  default: record_approximation(self, "The futex operation %d fails with ENOSYS.", command); return -ENOSYS;
  }
}
#endif
