// Logs that the simulator collects: system calls, files that processes start from, and approximations (deviations
// from Linux).

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../files/descriptors.h"
#include "../machine/machine.h"
#include "../network/sockets.h"
#include "../processes/threads.h"
#include "dispatch.h"
#include "log.h"
#include "memory.h"
#include "tracing.h"
#include <search.h>
#include <stdarg.h>

/// The maximum number of recorded approximations (deviations from Linux). A limit is needed because their messages
/// contain arbitrary system call numbers and paths.
#define MAX_APPROXIMATIONS 500
#define MAX_LOGGED_BYTES 48

size_t vt_take(vt_machine *machine, vt_list list, const char **strings) {
  size_t count = machine->lists[list].count;
  *strings = machine->lists[list].bytes;
  machine->lists[list].count = 0;
  return count;
}

static void end_string(buffer *list) { append(list, "", 1); }

/// Returns the process name: the base name of the executable, unless the process set another one.
static char *process_name(const thread *self, char name[17]) {
  read_proc_file(self->process->pid, "comm", name, 17);
  name[strcspn(name, "\t\n")] = 0;
  return name;
}

static int compare_strings(const void *left, const void *right) { return strcmp(left, right); }

/// Adds `text` to the set of recorded approximations. Returns false if it was already present.
static bool add_approximation(vt_machine *machine, const char *text) {
  if (tfind(text, &machine->approximations, compare_strings)) return false;
  char *copy = strcpy(allocate(strlen(text) + 1), text);
  if (!tsearch(copy, &machine->approximations, compare_strings)) vt_fail("allocating memory");
  return true;
}

void record_approximation(const thread *self, const char *format, ...) {
  vt_machine *machine = self->machine;
  char message[400], name[17], text[sizeof message + sizeof name + 1];
  va_list arguments;
  va_start(arguments, format);
  vsnprintf(message, sizeof message, format, arguments);
  va_end(arguments);
  if (machine->approximation_count >= MAX_APPROXIMATIONS) return;
  snprintf(text, sizeof text, "%s\t%s", process_name(self, name), message);
  if (!add_approximation(machine, text)) return;
  if (++machine->approximation_count == MAX_APPROXIMATIONS) {
    snprintf(text, sizeof text, "%s\tFurther approximations are omitted.", name);
  }
  append(&machine->lists[VT_APPROXIMATIONS], text, strlen(text) + 1);
}

void note_started_files(const thread *self) {
  buffer *paths = &self->machine->lists[VT_STARTED_FILES];
  char link[48], executable[PATH_MAX] = "", directory[PATH_MAX] = "", command_line[4096];
  snprintf(link, sizeof link, "/proc/%d/exe", self->tid);
  if (readlink(link, executable, sizeof executable - 1) > 0) append(paths, executable, strlen(executable) + 1);
  snprintf(link, sizeof link, "/proc/%d/cwd", self->tid);
  if (readlink(link, directory, sizeof directory - 2) > 0) strcat(directory, "/");
  size_t count = read_proc_file(self->tid, "cmdline", command_line, sizeof command_line);
  // An interpreter receives the path of its script as an argument.
  for (size_t start = strlen(command_line) + 1; start < count; start += strlen(command_line + start) + 1) {
    print(paths, "%s%s", command_line[start] == '/' ? "" : directory, command_line + start);
    end_string(paths);
  }
}

// MARK: System calls

static void print_bytes(buffer *line, const char *bytes, size_t count, bool is_truncated) {
  print(line, "\"");
  for (size_t index = 0; index < count; index++) {
    unsigned char byte = bytes[index];
    const char *special = byte == '\n' ? "\\n"
      : byte == '\r'                   ? "\\r"
      : byte == '"'                    ? "\\\""
      : byte == '\\'                   ? "\\\\"
                                       : NULL;
    if (special) {
      print(line, "%s", special);
    } else {
      print(line, byte >= ' ' && byte <= '~' ? "%c" : "\\x%02x", byte);
    }
  }
  print(line, is_truncated ? "\"..." : "\"");
}

static void print_descriptor(const thread *self, buffer *line, int descriptor) {
  char path[PATH_MAX];
  if (descriptor == AT_FDCWD) return print(line, "AT_FDCWD");
  print(line, "%d", descriptor);
  SCOPED_FILE file = borrow_file(self, descriptor);
  if (file.error) return;
  const virtual_socket *socket = file.inode->socket;
  if (!socket) {
    // Omit the inode numbers of pipes and sockets, which come from the host.
    path_of(file.copy, path);
    if (*path != '/' && !strstr(path, "anon_inode:")) *strchrnul(path, ':') = 0;
    return print(line, "<%s>", file.inode->timer ? "timerfd" : path);
  }
  if (socket->family == AF_NETLINK || socket->family == AF_PACKET) {
    return print(line, socket->family == AF_PACKET ? "<packet>" : "<netlink>");
  }
  print(line, "<%s", socket->type == SOCK_STREAM ? "TCP" : socket->type == SOCK_DGRAM ? "UDP" : "raw");
  for (int is_peer = 0; is_peer < 2; is_peer++) {
    vt_socket_call end = {0};
    if (call_network(self->machine, socket, is_peer ? VT_PEER_ADDRESS : VT_LOCAL_ADDRESS, &end) || !end.port) break;
    print(
      line, "%s%u.%u.%u.%u:%u", is_peer ? "->" : " ", end.ip >> 24, end.ip >> 16 & 255, end.ip >> 8 & 255,
      end.ip & 255, end.port);
  }
  print(line, ">");
}

/// Placeholder in `logged_call` for the data that a call reads, which is known only when the call returns.
#define DATA_PLACEHOLDER "\x01"

static bool reads_bytes(const call *call) {
  return call->number == SYS_read || call->number == SYS_pread64 || call->number == SYS_recvfrom;
}

static void print_memory(const thread *self, buffer *line, pointer address, size_t count) {
  char bytes[MAX_LOGGED_BYTES];
  if (!read_memory(self, address, bytes, MIN(count, sizeof bytes))) return print(line, "%#lx", address);
  print_bytes(line, bytes, MIN(count, sizeof bytes), count > sizeof bytes);
}

void log_call(thread *self) {
  const call_entry *entry = find_call(self->call.number);
  buffer line = {0};
  char name[17], path[PATH_MAX];
  print(&line, "[%d %s] ", self->virtual_tid, process_name(self, name));
  if (entry->name) {
    print(&line, "%s(", entry->name);
  } else {
    print(&line, "syscall_%ld(", self->call.number);
  }
  for (int index = 0; entry->signature[index]; index++) {
    uint64_t argument = self->call.arguments[index];
    if (index) print(&line, ", ");
    switch (entry->signature[index]) {
    case 'd': print(&line, "%d", (int)argument); break;
    case 'l': print(&line, "%ld", argument); break;
    case 'o': print(&line, "%#o", (unsigned)argument); break;
    case 'f': print_descriptor(self, &line, (int)argument); break;
    case 'b':
      if (reads_bytes(&self->call)) print(&line, DATA_PLACEHOLDER);
      if (!reads_bytes(&self->call)) print_memory(self, &line, argument, (unsigned)self->call.arguments[index + 1]);
      break;
    case 'p':
      if (!read_path(self, argument, path)) {
        print_bytes(&line, path, strlen(path), false);
        break;
      }
      // fall through
    default: print(&line, "%#lx", argument);
    }
  }
  print(&line, ")");
  free(self->logged_call);
  self->logged_call = line.bytes;
}

void log_result(thread *self, int64_t result) {
  if (!self->logged_call) return;
  buffer *log = &self->machine->lists[VT_CALLS];
  const char *later = strchrnul(self->logged_call, *DATA_PLACEHOLDER);
  append(log, self->logged_call, later - self->logged_call);
  if (*later) {
    print_memory(self, log, self->call.arguments[1], MAX(result, 0));
    print(log, "%s", later + 1);
  }
  if (result == WAITS || result == GONE) {
    print(log, result == WAITS ? " waits" : " = ?");
  } else if (result < 0 && result > -4096) {
    const char *error = strerrorname_np((int)-result);
    print(log, " = -1 %s", error ? error : "ERESTART");
  } else {
    print(log, result > 1L << 32 ? " = %#lx" : " = %ld", result);
  }
  end_string(log);
  if (result == WAITS) return;
  free(self->logged_call);
  self->logged_call = NULL;
}
#endif
