// Stubs for unsupported platforms. `vt_create` fails there, so the functions that need a machine are never called.

#include "include/CTracer.h"

#if !(defined(__linux__) && defined(__x86_64__))
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

vt_machine *vt_create(const vt_settings *settings, const char **step) {
  *step = "virtual time, which needs Linux on an x86-64 processor";
  errno = ENOSYS;
  return 0;
}
void vt_fail(const char *step) {
  perror(step);
  _exit(70);
}
int64_t vt_write_no_sigpipe(int descriptor, const char *bytes, size_t count) {
  return write(descriptor, bytes, count);
}
void vt_destroy(vt_machine *machine) {}
void vt_reboot(vt_machine *machine) {}
void vt_configure_network(vt_machine *machine, uint32_t ip, vt_tcp_settings tcp) {}
int vt_pid(const vt_machine *machine) { return 0; }
vt_state vt_run(vt_machine *machine, int64_t monotonic, int64_t wall) { return (vt_state){0}; }
vt_usage vt_usage_of(const vt_machine *machine, vt_account account) { return (vt_usage){0}; }
void vt_abandon_runs(void) {}
size_t vt_take(vt_machine *machine, vt_list list, const char **strings) { return 0; }
bool vt_next_death(vt_program *program, vt_death *death) { return false; }
vt_program *vt_start(vt_machine *machine, const vt_command *command) { return 0; }
vt_status vt_status_of(const vt_program *program) { return (vt_status){0}; }
void vt_end(vt_machine *machine, vt_program *program) {}
void vt_write(vt_program *program, const char *bytes, size_t count) {}
size_t vt_read(vt_program *program, int stream, const char **bytes) { return 0; }
const char *vt_call_name(int call) { return 0; }
void vt_observe(vt_machine *machine, vt_interest interest) {}
bool vt_hold(vt_machine *machine) { return false; }
size_t vt_list_threads(const vt_machine *machine, vt_thread *threads, size_t count) { return 0; }
bool vt_waits_for_input(const vt_machine *machine, const vt_program *program) { return false; }
void vt_close_input(vt_program *program) {}
void vt_signal(vt_machine *machine, vt_program *program, int signal, char *name) {}
void vt_release_held(vt_machine *machine) {}
void vt_finish_sync(vt_machine *machine, uint64_t number, int error) {}
void vt_set_disk_full(vt_machine *machine, bool is_full) {}
void vt_wake_socket(vt_machine *machine, int socket) {}
#endif
