// File locks, semaphores and message queues. The kernel holds their state. Each call is executed in nonblocking
// mode, and retried whenever another thread has run.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../time/clocks.h"
#include "../time/page.h"
#include "threads.h"
#include <sys/file.h>
#include <sys/msg.h>
#include <sys/sem.h>
#include <sys/shm.h>

// MARK: File locks

/// Waits for a file lock to be released. Polls if the machine has shared volumes, because the holder may be on
/// another machine.
static int64_t await_holder(thread *self) {
  const vt_machine *machine = self->machine;
  return wait_for(
    self, CHANGE, machine->shared_devices.count ? machine->monotonic + 10 * MILLISECOND : NEVER, 0, -ERESTARTSYS);
}

HANDLER(flock, int descriptor, int operation) {
  int64_t result = perform_with(self, 1, (unsigned)operation | LOCK_NB);
  return result == -EAGAIN ? await_holder(self) : result;
}

/// Whether the lock holder waits, directly or transitively, for a lock that the thread's process holds.
static bool would_deadlock(const thread *self) {
  const vt_machine *machine = self->machine;
  const thread *holder = find_thread(machine, self->lock_holder);
  // Linux also stops after ten steps.
  for (int step = 0; holder && step < 10; step++) {
    if (holder->process == self->process) return true;
    pid_t next = 0;
    for (size_t index = 0; index < machine->thread_count; index++) {
      const thread *each = machine->threads[index];
      if (each->process == holder->process && each->lock_holder) next = each->lock_holder;
    }
    holder = find_thread(machine, next);
  }
  return false;
}

static int64_t wait_for_lock(thread *self, int descriptor, bool is_process_lock, pointer range) {
  struct flock lock;
  self->lock_holder = 0;
  int64_t result = perform_with(self, 1, is_process_lock ? F_SETLK : F_OFD_SETLK);
  if (result != -EAGAIN) return result;
  if (is_process_lock && read_memory(self, range, &lock, sizeof lock)) {
    perform_as(self, SYS_fcntl, descriptor, F_GETLK, stage_argument(self, &lock, sizeof lock));
    if (read_memory(self, ARGUMENT_AREA, &lock, sizeof lock)) self->lock_holder = lock.l_pid;
  }
  result = would_deadlock(self) ? -EDEADLK : await_holder(self);
  if (result != WAITS) self->lock_holder = 0;
  return result;
}

HANDLER(fcntl, int descriptor, int command, uint64_t argument) {
  if (command == F_SETLKW || command == F_OFD_SETLKW)
    return wait_for_lock(self, descriptor, command == F_SETLKW, argument);
  // The kernel may now send SIGIO.
  if (command == F_SETOWN) machine->has_hidden_signals = true;
  if (command != F_SETFL || !machine->network) return NATIVE;
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error || !S_ISREG(file.status.st_mode)) return NATIVE;
  record_approximation(self, "O_DIRECT has no effect.");
  return perform_with(self, 2, argument & ~O_DIRECT);
}

// MARK: Semaphores and queues

/// Returns the address of a zero `timespec` in the program's memory. Such a timeout expires immediately, whether it
/// is interpreted as relative or as absolute.
static pointer zero_timeout(const thread *self) {
  return stage_argument(self, &(struct timespec){0}, sizeof(struct timespec));
}

static int64_t change_semaphores(thread *self, int set, pointer operations, unsigned count, int64_t duration) {
  if (duration < 0) return duration;
  int64_t result = perform_as(self, SYS_semtimedop, set, operations, count, zero_timeout(self));
  if (result == -EINVAL && self->call.has_waited) return -EIDRM;
  if (result != -EAGAIN) return result;
  for (unsigned index = 0; index < count; index++) {
    struct sembuf each;
    if (!read_memory(self, operations + index * sizeof each, &each, sizeof each)) return -EFAULT;
    if (each.sem_op <= 0 && each.sem_flg & IPC_NOWAIT) return -EAGAIN;
  }
  return wait_for(self, CHANGE, deadline(self, duration), -EAGAIN, -EINTR);
}

HANDLER(semop, int set, pointer operations, unsigned count) {
  return change_semaphores(self, set, operations, count, NEVER);
}

HANDLER(semtimedop, int set, pointer operations, unsigned count, pointer timeout) {
  return change_semaphores(self, set, operations, count, read_timespec(self, timeout));
}

/// Emulates a System V message queue call. `index` is the position of the flags argument, and `busy` is the error
/// returned if the call would block.
static int64_t use_queue(thread *self, int flags, int index, int busy) {
  if (flags & IPC_NOWAIT) return NATIVE;
  int64_t result = perform_with(self, index, (unsigned)flags | IPC_NOWAIT);
  if (result == -EINVAL && self->call.has_waited) return -EIDRM;
  return result == -busy ? wait_for(self, CHANGE, NEVER, 0, -EINTR) : result;
}

HANDLER(msgsnd, int queue, pointer message, size_t size, int flags) { return use_queue(self, flags, 3, EAGAIN); }
HANDLER(msgrcv, int queue, pointer message, size_t size, long type, int flags) {
  return use_queue(self, flags, 4, ENOMSG);
}

static int64_t use_posix_queue(thread *self, pointer timeout) {
  int64_t time = read_timespec(self, timeout), result = time < 0 ? time : perform_with(self, 4, zero_timeout(self));
  return result == -ETIMEDOUT
    ? wait_for(self, CHANGE, deadline_at(self, CLOCK_REALTIME, time), -ETIMEDOUT, -ERESTARTSYS)
    : result;
}

HANDLER(mq_timedsend, int queue, pointer bytes, size_t size, unsigned priority, pointer timeout) {
  return use_posix_queue(self, timeout);
}
HANDLER(mq_timedreceive, int queue, pointer bytes, size_t size, pointer priority, pointer timeout) {
  return use_posix_queue(self, timeout);
}

/// Executes a stat call on a System V object, and replaces the real timestamps at `offsets` in the result.
static int64_t describe_object(thread *self, pointer description, const size_t *offsets, size_t count) {
  int64_t result = perform(self);
  for (size_t index = 0; index < count && result >= 0; index++) {
    time_t time = 0, start = self->machine->first_wall / SECOND;
    if (read_memory(self, description + offsets[index], &time, sizeof time) && time) {
      write_memory(self, description + offsets[index], &start, sizeof start);
    }
  }
  record_approximation(self, "All timestamps of a System V object are the machine's start time.");
  return result;
}

HANDLER(shmctl, int id, int command, pointer description) {
  const size_t times[] = {
    offsetof(struct shmid_ds, shm_atime), offsetof(struct shmid_ds, shm_dtime),
    offsetof(struct shmid_ds, shm_ctime)};
  bool describes = command == IPC_STAT || command == SHM_STAT || command == SHM_STAT_ANY;
  return describes ? describe_object(self, description, times, COUNT(times)) : NATIVE;
}

HANDLER(msgctl, int id, int command, pointer description) {
  const size_t times[] = {
    offsetof(struct msqid_ds, msg_stime), offsetof(struct msqid_ds, msg_rtime),
    offsetof(struct msqid_ds, msg_ctime)};
  bool describes = command == IPC_STAT || command == MSG_STAT || command == MSG_STAT_ANY;
  return describes ? describe_object(self, description, times, COUNT(times)) : NATIVE;
}

HANDLER(semctl, int id, int number, int command, pointer description) {
  const size_t times[] = {offsetof(struct semid_ds, sem_otime), offsetof(struct semid_ds, sem_ctime)};
  if (command == GETNCNT || command == GETZCNT)
    record_approximation(self, "semctl does not count waiting processes.");
  bool describes = command == IPC_STAT || command == SEM_STAT || command == SEM_STAT_ANY;
  return describes ? describe_object(self, description, times, COUNT(times)) : NATIVE;
}
#endif
