// Runs the threads of a machine, one at a time, until all of them wait.

#if defined(__linux__) && defined(__x86_64__)
#define _GNU_SOURCE
#include "host.h"
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

/// Turns at one moment after which time goes on, because threads that only wake each other would never end.
#define MOST_TURNS 20000

// MARK: The next thread

static thread *next_ready_thread(vt_machine *machine) {
  thread *first = NULL;
  size_t count = 0;
  for (size_t place = 0; place < machine->thread_count; place++) {
    thread *thread = machine->threads[place];
    if (thread->waits != READY) continue;
    count++;
    if (!first || thread->order < first->order) first = thread;
  }
  if (count < 2 || !first->process->program->shuffles_threads) return first;
  vt_program *program = first->process->program;
  program->shuffle = program->shuffle * 6364136223846793005 + 1442695040888963407;
  size_t chosen = (program->shuffle >> 33) % count;
  for (size_t place = 0;; place++) {
    if (machine->threads[place]->waits == READY && chosen-- == 0) return machine->threads[place];
  }
}

static bool end_killed_process(vt_machine *machine) {
  for (process *process = machine->processes; process; process = process->next) {
    if (!process->is_killed) continue;
    kill(process->pid, SIGKILL);
    end_process(machine, process, 0, SIGKILL);
    return true;
  }
  return false;
}

/// Ends the wait that was due first. Returns false if none is due.
static bool end_due_wait(vt_machine *machine) {
  thread *first = NULL;
  for (size_t place = 0; place < machine->thread_count; place++) {
    thread *thread = machine->threads[place];
    if (thread->due > machine->monotonic) continue;
    if (!first || thread->due < first->due || (thread->due == first->due && thread->order < first->order)) first = thread;
  }
  if (!first) return false;
  switch (first->waits) {
  case FUTEX: answer(first, -ETIMEDOUT); break;
  case SLEEP: answer(first, (long)first->registers.orig_rax == SYS_rt_sigtimedwait ? -EAGAIN : 0); break;
  case FILES:
    if (!has_ready_file(first)) {
      end_file_wait(machine, first);
      return true;
    }
    report_time_left(machine, first, first->due);
    break;
  case SOCKET: first->repeats_call = true; break;
  case NAP: first->has_napped = first->repeats_call = true; break;
  default: break;
  }
  make_ready(machine, first);
  return true;
}

static bool wake_for_files(vt_machine *machine) {
  thread *first = NULL;
  for (size_t place = 0; place < machine->thread_count; place++) {
    thread *thread = machine->threads[place];
    if (thread->waits != FILES || (first && first->order < thread->order)) continue;
    if (has_ready_file(thread)) first = thread;
  }
  if (!first) return false;
  report_time_left(machine, first, first->due);
  make_ready(machine, first);
  return true;
}

static int64_t next_moment(const vt_machine *machine) {
  int64_t next = next_timer(machine);
  for (size_t place = 0; place < machine->thread_count; place++) {
    if (machine->threads[place]->due < next) next = machine->threads[place]->due;
  }
  return next;
}

vt_state vt_run(vt_machine *machine, int64_t monotonic, int64_t wall) {
  for (process *process = machine->processes; process; process = process->next) process->is_clock_shown = false;
  machine->monotonic = monotonic;
  machine->wall = wall;
  machine->looks = machine->turns_now = 0;
  machine->state = (vt_state){.doubt = machine->state.doubt};
  while (machine->turns_now < MOST_TURNS && !are_runs_abandoned) {
    if (end_killed_process(machine)) continue;
    for (vt_program *program = machine->programs; program; program = program->next) pass_input(program);
    thread *next = next_ready_thread(machine);
    if (next) {
      machine->turns_now++;
      run_thread(machine, next);
    } else if (!fire_timer(machine) && !deliver_signal(machine) && !end_due_wait(machine) && !wake_for_files(machine)) {
      break;
    }
  }
  close_sockets(machine);
  note_wall_readings(machine);
  machine->state.next = machine->turns_now < MOST_TURNS ? next_moment(machine) : monotonic + SECOND / 100000;
  if (are_runs_abandoned) machine->state.next = NEVER;
  return machine->state;
}

// MARK: Standard input and output

void vt_write(vt_program *program, const char *bytes, size_t count) {
  if (!program->first || !program->streams[0].inode) return;
  program->most_looks = MOST_LOOKS;
  memcpy(extend(&program->streams[0].pending, count), bytes, count);
}

size_t vt_read(vt_program *program, int stream, const char **bytes) {
  buffer *pending = &program->streams[stream].pending;
  size_t count = pending->count;
  *bytes = pending->bytes;
  pending->count = 0;
  return count;
}

int64_t vt_write_quietly(int descriptor, const char *bytes, size_t count) {
  // The signal would end this process, and ignoring it would change how this process treats its own output.
  sigset_t pipe, before;
  sigemptyset(&pipe);
  sigaddset(&pipe, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &pipe, &before);
  ssize_t written = write(descriptor, bytes, count);
  if (written < 0 && errno == EPIPE) {
    const struct timespec now = {0, 0};
    sigtimedwait(&pipe, NULL, &now);
    errno = EPIPE;
  }
  pthread_sigmask(SIG_SETMASK, &before, NULL);
  return written;
}

#else

#include "include/CVirtualTime.h"
#include <errno.h>
#include <unistd.h>

// Other systems cannot create a machine, so the functions that need one are never called.

vt_machine *vt_create(const vt_settings *settings, const char **step) {
  *step = "virtual time, which needs Linux on an x86-64 processor";
  errno = ENOSYS;
  return 0;
}
int64_t vt_write_quietly(int descriptor, const char *bytes, size_t count) { return write(descriptor, bytes, count); }
void vt_destroy(vt_machine *machine) {}
int vt_pid(const vt_machine *machine) { return 0; }
vt_state vt_run(vt_machine *machine, int64_t monotonic, int64_t wall) { return (vt_state){0}; }
void vt_abandon_runs(void) {}
size_t vt_take_started_files(vt_machine *machine, const char **paths) { return 0; }
bool vt_next_death(vt_program *program, vt_death *death) { return false; }
vt_program *vt_start(vt_machine *machine, const vt_command *command) { return 0; }
vt_status vt_status_of(const vt_program *program) { return (vt_status){0}; }
void vt_end(vt_machine *machine, vt_program *program) {}
void vt_write(vt_program *program, const char *bytes, size_t count) {}
size_t vt_read(vt_program *program, int stream, const char **bytes) { return 0; }
const char *vt_call_name(int call) { return 0; }
bool vt_next_sync(vt_machine *machine, vt_sync *sync) { return false; }
void vt_finish_sync(vt_machine *machine, uint64_t number, bool succeeded) {}
void vt_set_disk_full(vt_machine *machine, bool is_full) {}
void vt_wake_socket(vt_machine *machine, int socket) {}
#endif
