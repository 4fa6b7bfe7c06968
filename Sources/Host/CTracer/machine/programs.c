// Starts and ends the programs of a machine.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../files/descriptors.h"
#include "../network/sockets.h"
#include "../processes/threads.h"
#include "../processes/users.h"
#include "init.h"
#include "launch.h"
#include "machine.h"
#include "scheduler.h"
#include "usage.h"

/// Copies a command to the memory shared with the init process. Returns false if it is too long.
static bool share(struct launch *launch, const vt_command *command) {
  launch->task = START_PROGRAM;
  launch->command = *command;
  if (command->directory && strlen(command->directory) >= sizeof launch->directory) return false;
  if (command->directory) launch->command.directory = strcpy(launch->directory, command->directory);
  char *const **lists[] = {&launch->command.arguments, &launch->command.environment};
  size_t pointers = 0, length = 0;
  for (size_t list = 0; list < COUNT(lists); list++) {
    char *const *text = *lists[list];
    for (*lists[list] = launch->pointers + pointers; *text; length += strlen(*text++) + 1) {
      if (pointers + 2 >= COUNT(launch->pointers) || length + strlen(*text) >= sizeof launch->strings) return false;
      launch->pointers[pointers++] = strcpy(launch->strings + length, *text);
    }
    launch->pointers[pointers++] = NULL;
  }
  return true;
}

static void take_streams(const thread *self, bool has_no_input) {
  vt_program *program = self->process->program;
  for (int stream = has_no_input; stream < 3; stream++) {
    open_file pipe = borrow_file(self, TRACER_ENDS + stream);
    if (pipe.error || fcntl(pipe.copy, F_SETFL, O_NONBLOCK)) vt_fail("capturing a program's output");
    program->streams[stream].pipe = pipe.copy;
    program->streams[stream].inode = pipe.inode;
    if (stream) pipe.inode->output = &program->streams[stream].pending;
  }
}

/// Runs a new process until `exec` completes. Returns 0, or the `errno` on failure.
static int await_exec(thread *self, bool has_no_input) {
  while (true) {
    trace(PTRACE_CONT, self->tid, 0, 0);
    int event = next_stop(self->tid) >> 16;
    if (event == PTRACE_EVENT_EXEC) return 0;
    if (event != PTRACE_EVENT_SECCOMP) return ENOEXEC;
    trace(PTRACE_GETREGS, self->tid, 0, &self->registers);
    if (self->registers.orig_rax == SYS_exit_group) return (int)self->registers.rdi;
    if (self->registers.orig_rax == SYS_execve) take_streams(self, has_no_input);
  }
}

/// Runs in the init process.
static int set_last_pid(const char *number) {
  SCOPED_DESCRIPTOR file = open("/proc/sys/kernel/ns_last_pid", O_WRONLY | O_CLOEXEC);
  return file < 0 ? -1 : (int)write(file, number, strlen(number));
}

/// Gives an isolated machine a distinct uptime and PID range, because programs use them as random seeds. Returns
/// false if the host does not permit setting PIDs.
static bool individualize(vt_machine *machine, uint64_t seed) {
  // Nearby IP addresses never get the same first PID. All are far below 32,768, where PIDs wrap around on some
  // hosts.
  const unsigned lowest = 1000, blocks = 128, block_size = 61;
  char number[16];
  snprintf(number, sizeof number, "%lu", lowest + seed % blocks * block_size + machine->ip % block_size);
  machine->uptime_offset = (int64_t)(seed / blocks % (SECOND / 2));
  return call_in_init(machine, set_last_pid, number) >= 0;
}

vt_program *vt_start(vt_machine *machine, const vt_command *command) {
  bool has_default_pids = false;
  if (machine->network && !machine->last_virtual_tid) has_default_pids = !individualize(machine, command->seed);
  if (!share(machine->launch, command)) {
    errno = E2BIG;
    return NULL;
  }
  errno = EAGAIN;
  if (continue_init(machine) != PTRACE_EVENT_VFORK) vt_fail("starting a process");
  unsigned long pid = 0;
  trace(PTRACE_GETEVENTMSG, machine->init, 0, &pid);
  next_stop((pid_t)pid);
  vt_program *program = allocate(sizeof *program);
  bool has_priorities = command->is_contended && command->seed / 3 % 3 == 0;
  *program = (vt_program){
    .random = command->seed,
    .shuffle = command->seed,
    .shuffles_threads = command->shuffles_threads,
    .is_contended = command->is_contended,
    .has_priorities = has_priorities,
    .has_stalls = command->is_contended && command->seed / 9 % 2,
    .is_covered = command->is_covered,
    // Frequent and rare delays expose different races. Each delay ends a period of starvation.
    .delay_bits = (has_priorities ? 5 : 3) + (int)(command->seed % 3) * 2,
    .max_polls = MAX_POLLS,
    .next = machine->programs,
  };
  machine->programs = program;
  charge_tracer_to(machine, usage_of_program(machine, program));
  // Virtual PIDs start above all host PIDs, so that the two can be distinguished. Each node gets a different range.
  if (!machine->network && !machine->last_virtual_tid) {
    machine->last_virtual_tid = 4999999 + (pid_t)(next_random(program) % 1000) * 1000;
  }
  if (!machine->wall_offset) machine->wall_offset = (int64_t)(1 + next_random(program) % 900000);
  program->first = add_process(machine, program, (pid_t)pid, NULL);
  thread *first = add_thread(machine, (pid_t)pid, program->first);
  first->credentials =
    machine->is_container ? credentials_of(command->user, command->group) : credentials_of(USER, USER);
  machine->launch_wall = 0;
  int error = await_exec(first, command->has_no_input);
  if (error) {
    kill((pid_t)pid, SIGKILL);
    trace(PTRACE_CONT, (pid_t)pid, 0, 0);
    reap((pid_t)pid);
  }
  // The init process was blocked in `vfork` until now.
  continue_init(machine);
  if (error) {
    vt_end(machine, program);
  } else {
    prepare_image(first);
    if (has_default_pids)
      record_approximation(first, "All nodes have the same process IDs, because ns_last_pid cannot be written.");
  }
  charge_tracer_to(machine, NULL);
  errno = error;
  return error ? NULL : program;
}

vt_status vt_status_of(const vt_program *program) { return program->status; }

void vt_end(vt_machine *machine, vt_program *program) {
  charge_tracer_to(machine, usage_of_program(machine, program));
  end_program(machine, program, VT_KILLED, SIGKILL);
  close_sockets(machine);
  charge_tracer_to(machine, NULL);
  vt_program **link = &machine->programs;
  while (*link && *link != program) link = &(*link)->next;
  ASSERT(*link == program);
  *link = program->next;
  for (int stream = 0; stream < 3; stream++) {
    free(program->streams[stream].pending.bytes);
    if (!program->streams[stream].inode) continue;
    program->streams[stream].inode->output = NULL;
    close(program->streams[stream].pipe);
  }
  free(program->deaths.bytes);
  free(program);
}
#endif
