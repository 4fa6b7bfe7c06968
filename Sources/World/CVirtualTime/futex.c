// Futexes, on which all locks and condition variables stand. The host keeps the queues of waiting threads itself, because a
// thread that waits in the kernel would be woken at a moment that no seed repeats.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <limits.h>
#include <linux/futex.h>
#include <string.h>
#include <time.h>

/// Whether a thread waits on the same word of shared memory, which may have another address there.
static bool shares_futex(const thread *waiter, const process *process, uint64_t address) {
  if (!waiter->is_shared || (waiter->address ^ address) % 4096) return false;
  shared_place one = find_shared_place(process, address), other = find_shared_place(waiter->process, waiter->address);
  return one.device && !memcmp(&one, &other, sizeof one);
}

/// Finds the thread that has waited longest on a futex.
static thread *first_waiter(
  vt_machine *machine, const process *process, uint64_t address, uint32_t bits, bool is_shared
) {
  thread *first = NULL;
  for (size_t place = 0; place < machine->thread_count; place++) {
    thread *thread = machine->threads[place];
    if (thread->waits != FUTEX || !(thread->bits & bits)) continue;
    bool is_same = thread->process == process && thread->address == address;
    if (!is_same && !(is_shared && shares_futex(thread, process, address))) continue;
    if (!first || thread->order < first->order) first = thread;
  }
  return first;
}

/// Wakes up to `count` threads, and moves up to `moved` others to the futex at `target`. Returns the number of both.
static int wake_or_move(
  vt_machine *machine, const process *process, uint64_t address, int count, uint32_t bits, bool is_shared,
  uint64_t target, int moved
) {
  int done = 0;
  while (done < count || done - count < moved) {
    thread *waiter = first_waiter(machine, process, address, bits, is_shared);
    if (!waiter) break;
    if (done < count) {
      answer(waiter, 0);
      make_ready(machine, waiter);
    } else {
      waiter->address = target;
    }
    done++;
  }
  return done;
}

int wake(vt_machine *machine, const process *process, uint64_t address, int count, uint32_t bits, bool is_shared) {
  return wake_or_move(machine, process, address, count, bits, is_shared, 0, 0);
}

void wake_for_dead_owners(vt_machine *machine) {
  // The kernel has marked the mutex, but finds no waiter in its own queue.
  const uint32_t mark = FUTEX_WAITERS | FUTEX_OWNER_DIED;
  for (size_t place = 0; place < machine->thread_count; place++) {
    thread *waiter = machine->threads[place];
    uint32_t value;
    if (waiter->waits != FUTEX || !waiter->is_shared || (uint32_t)waiter->registers.rdx == mark) continue;
    if (!read_memory(waiter, waiter->address, &value, sizeof value) || value != mark) continue;
    answer(waiter, 0);
    make_ready(machine, waiter);
  }
}

/// FUTEX_WAKE_OP: changes one futex, wakes threads on another, and on the first one if its old value compares as asked.
static int wake_with_operation(vt_machine *machine, thread *thread, bool is_shared) {
  const struct user_regs_struct *registers = &thread->registers;
  uint32_t code = (uint32_t)registers->r9, old = 0;
  uint32_t argument = code >> 12 & 0xFFF, compared = code & 0xFFF;
  if (!read_memory(thread, registers->r8, &old, sizeof old)) return -EFAULT;
  if (code >> 28 & FUTEX_OP_OPARG_SHIFT) argument = 1u << (argument & 31);
  uint32_t new = 0;
  switch (code >> 28 & 7) {
  case FUTEX_OP_SET: new = argument; break;
  case FUTEX_OP_ADD: new = old + argument; break;
  case FUTEX_OP_OR: new = old | argument; break;
  case FUTEX_OP_ANDN: new = old & ~argument; break;
  case FUTEX_OP_XOR: new = old ^ argument; break;
  default: return -ENOSYS;
  }
  write_memory(thread, registers->r8, &new, sizeof new);
  bool holds = false;
  switch (code >> 24 & 15) {
  case FUTEX_OP_CMP_EQ: holds = old == compared; break;
  case FUTEX_OP_CMP_NE: holds = old != compared; break;
  case FUTEX_OP_CMP_LT: holds = (int32_t)old < (int32_t)compared; break;
  case FUTEX_OP_CMP_LE: holds = (int32_t)old <= (int32_t)compared; break;
  case FUTEX_OP_CMP_GT: holds = (int32_t)old > (int32_t)compared; break;
  case FUTEX_OP_CMP_GE: holds = (int32_t)old >= (int32_t)compared; break;
  }
  int woken = wake(machine, thread->process, registers->rdi, (int)registers->rdx, ~0u, is_shared);
  if (holds) woken += wake(machine, thread->process, registers->r8, (int)registers->r10, ~0u, is_shared);
  return woken;
}

static bool wait_on_futex(vt_machine *machine, thread *thread, bool has_bits, bool is_realtime, bool is_shared) {
  const struct user_regs_struct *registers = &thread->registers;
  uint32_t value;
  if (!read_memory(thread, registers->rdi, &value, sizeof value)) {
    answer(thread, -EFAULT);
    return true;
  }
  if (value != (uint32_t)registers->rdx) {
    answer(thread, -EAGAIN);
    return true;
  }
  int64_t due = NEVER;
  if (registers->r10) {
    int64_t duration = read_duration(thread, registers->r10, 1);
    // With bits, the timeout is a moment and not a duration.
    if (has_bits) duration -= clock_reading(machine, thread, is_realtime ? CLOCK_REALTIME : CLOCK_MONOTONIC);
    due = moment_after(machine, duration);
  }
  if (due <= machine->monotonic) {
    if (looks_too_often(machine, thread, 10)) return false;
    answer(thread, -ETIMEDOUT);
    return true;
  }
  thread->address = registers->rdi;
  thread->bits = has_bits ? (uint32_t)registers->r9 : ~0u;
  thread->is_shared = is_shared;
  block(machine, thread, FUTEX, due);
  return false;
}

bool handle_futex(vt_machine *machine, thread *thread) {
  const struct user_regs_struct *registers = &thread->registers;
  bool is_shared = !(registers->rsi & FUTEX_PRIVATE_FLAG), is_realtime = registers->rsi & FUTEX_CLOCK_REALTIME;
  uint32_t value = 0;
  int64_t result;
  switch (registers->rsi & FUTEX_CMD_MASK) {
  case FUTEX_WAIT: return wait_on_futex(machine, thread, false, is_realtime, is_shared);
  case FUTEX_WAIT_BITSET: return wait_on_futex(machine, thread, true, is_realtime, is_shared);
  case FUTEX_WAKE:
    result = wake(machine, thread->process, registers->rdi, (int)registers->rdx, ~0u, is_shared);
    break;
  case FUTEX_WAKE_BITSET:
    result = wake(
      machine, thread->process, registers->rdi, (int)registers->rdx, (uint32_t)registers->r9, is_shared);
    break;
  case FUTEX_CMP_REQUEUE:
    if (!read_memory(thread, registers->rdi, &value, sizeof value) || value != (uint32_t)registers->r9) {
      result = -EAGAIN;
      break;
    }
    // fall through
  case FUTEX_REQUEUE:
    result = wake_or_move(
      machine, thread->process, registers->rdi, (int)registers->rdx, ~0u, is_shared, registers->r8,
      (int)registers->r10);
    // Only the other kind of call counts the threads that were moved.
    if ((registers->rsi & FUTEX_CMD_MASK) == FUTEX_REQUEUE && result > (int)registers->rdx) result = (int)registers->rdx;
    break;
  case FUTEX_WAKE_OP: result = wake_with_operation(machine, thread, is_shared); break;
  // Locks with priority inheritance. Libraries then use plain ones.
  default: result = -ENOSYS;
  }
  answer(thread, result);
  return true;
}
#endif
