// Measures the real CPU time of a machine, for the profile of a hunt.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../processes/threads.h"
#include "../time/clocks.h"
#include "machine.h"
#include "usage.h"
#include "watchdog.h"

static vt_account account_of(const vt_program *program) { return program->is_covered ? VT_SERVER : VT_COMMANDS; }

vt_usage *usage_of_program(vt_machine *machine, const vt_program *program) {
  return &machine->usage[account_of(program)];
}

void charge_tracer_to(vt_machine *machine, vt_usage *usage) {
  if (usage == machine->charged_usage) return;
  struct timespec time = {0};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  int64_t now = from_timespec(time);
  if (machine->charged_usage) machine->charged_usage->cpu_time += now - machine->charged_since;
  machine->charged_usage = usage;
  machine->charged_since = now;
}

void charge_ended_process(vt_machine *machine, const process *process) {
  usage_of_program(machine, process->program)->cpu_time += real_cpu_time(process->pid);
}

vt_usage vt_usage_of(const vt_machine *machine, vt_account account) {
  vt_usage usage = machine->usage[account];
  if (account == VT_SANDBOX) usage.cpu_time += real_cpu_time(machine->init);
  for (const process *each = machine->processes; each; each = each->next) {
    if (account_of(each->program) == account) usage.cpu_time += real_cpu_time(each->pid);
  }
  return usage;
}
#endif
