// Functions with which the simulator inspects a machine's threads between calls to `vt_run`.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../files/descriptors.h"
#include "../processes/threads.h"
#include "inspection.h"
#include "machine.h"
#include "processor.h"
#include "scheduler.h"
#include <sys/ioctl.h>

static vt_thread describe_thread(const thread *each) {
  vt_thread described = {
    .pid = each->process->pid,
    .tid = each->tid,
    .virtual_pid = each->process->virtual_pid,
    .virtual_tid = each->virtual_tid,
    .call = each->call.is_pending ? (int)each->call.number : -1,
  };
  _Static_assert(sizeof described.registers == sizeof(struct user_regs_struct), "the register layouts must match");
  ptrace(PTRACE_GETREGS, each->tid, 0, described.registers);
  return described;
}

size_t vt_list_threads(const vt_machine *machine, vt_thread *threads, size_t count) {
  for (size_t index = 0; index < MIN(count, machine->thread_count); index++) {
    threads[index] = describe_thread(machine->threads[index]);
  }
  return machine->thread_count;
}

void report_crash(const thread *self, int signal) {
  bool is_defect =
    signal == SIGSEGV || signal == SIGABRT || signal == SIGBUS || signal == SIGILL || signal == SIGFPE;
  vt_thread crashed = describe_thread(self);
  allow_rdtsc();
  if (is_defect) self->machine->observer.on_crash(self->machine->observer.context, &crashed, signal);
}

bool vt_waits_for_input(const vt_machine *machine, const vt_program *program) {
  const inode *input = program->streams[0].inode;
  int unread = 0;
  if (!input || program->streams[0].pending.count || ioctl(program->streams[0].pipe, FIONREAD, &unread) || unread)
    return false;
  for (size_t index = 0; index < machine->thread_count; index++) {
    const thread *each = machine->threads[index];
    for (nfds_t file = 0; each->waits == FILES && file < each->file_count; file++) {
      struct stat status;
      if (
        !fstat(each->copies[file].fd, &status) && status.st_ino == input->number && status.st_dev == input->device)
        return true;
    }
  }
  return false;
}

void vt_close_input(vt_program *program) {
  if (!program->streams[0].inode) return;
  close(program->streams[0].pipe);
  program->streams[0].inode = NULL;
  program->streams[0].pending.count = 0;
}
#endif
