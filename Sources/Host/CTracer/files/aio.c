// Linux AIO emulation. The tracer reads and writes synchronously. The simulator completes requests that include a
// sync.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../buffer.h"
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "../machine/machine.h"
#include "../machine/scheduler.h"
#include "../machine/triggers.h"
#include "../processes/threads.h"
#include "../time/clocks.h"
#include "descriptors.h"
#include "disk.h"
#include <linux/aio_abi.h>
#include <sys/eventfd.h>
#include <sys/mman.h>

#define MAX_EVENTS 65536

typedef struct aio_context {
  const process *owner;
  /// The AIO context ID, which is the address of a zeroed page. libaio looks for an event ring at this address,
  /// finds none, and falls back to the system call.
  pointer id;
  /// The number of additional requests that the context can accept. A request occupies a slot until its completion
  /// event is read.
  size_t free_slots;
  /// Unread completion events, as an array of `struct io_event`.
  buffer events;
  struct aio_context *next;
} aio_context;

static aio_context **find_context(thread *self, pointer id) {
  aio_context **link = &self->machine->aio_contexts;
  while (*link && ((*link)->owner != self->process || (*link)->id != id)) link = &(*link)->next;
  return link;
}

static void remove_context(vt_machine *machine, aio_context **link) {
  aio_context *old = *link;
  *link = old->next;
  cancel_syncs(machine, old);
  free(old->events.bytes);
  free(old);
}

void remove_aio_contexts(vt_machine *machine, const process *owner) {
  for (aio_context **link = &machine->aio_contexts; *link;) {
    if ((*link)->owner == owner) {
      remove_context(machine, link);
    } else {
      link = &(*link)->next;
    }
  }
}

HANDLER(io_setup, unsigned count, pointer to) {
  pointer id;
  if (!read_memory(self, to, &id, sizeof id)) return -EFAULT;
  if (id || !count) return -EINVAL;
  if (count > MAX_EVENTS) return -EAGAIN;
  int64_t page =
    perform_as(self, SYS_mmap, 0, PAGE_SIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (page < 0) return page;
  // Linux also allocates more slots than requested.
  aio_context new = {
    .owner = self->process, .id = page, .free_slots = MAX(2 * count, 127), .next = machine->aio_contexts};
  machine->aio_contexts = memcpy(allocate(sizeof new), &new, sizeof new);
  return copy_out(self, to, &new.id, sizeof new.id);
}

HANDLER(io_destroy, pointer id) {
  aio_context **link = find_context(self, id);
  if (!*link) return -EINVAL;
  // The call waits for the requests that are in progress.
  for (const pending_sync *each = machine->syncs; each; each = each->next) {
    if (each->owner == *link) return wait_for(self, CHANGE, NEVER, 0, -ERESTARTSYS);
  }
  remove_context(machine, link);
  return perform_as(self, SYS_munmap, id, PAGE_SIZE);
}

static void complete(aio_context *context, struct io_event event, int notified) {
  append(&context->events, &event, sizeof event);
  if (notified >= 0 && poll(&(struct pollfd){notified, POLLOUT, 0}, 1, 0) > 0) eventfd_write(notified, 1);
}

static void complete_sync(pending_sync *sync) { complete(sync->owner, sync->event, sync->notified); }

static int64_t read_or_write(thread *self, const open_file *file, buffers *data, int64_t offset, bool writes) {
  char *bytes = self->machine->scratch;
  int64_t done = 0;
  while (data->size) {
    size_t count = MIN(data->size, SCRATCH_SIZE);
    if (writes && !read_buffers(self, data, bytes, count)) return done ?: -EFAULT;
    int64_t result =
      writes ? write_for(self, file, bytes, count, offset + done) : pread(file->copy, bytes, count, offset + done);
    if (result <= 0) return done ?: writes || !result ? result : -errno;
    if (!writes && !write_buffers(self, data, bytes, result)) return done ?: -EFAULT;
    skip_bytes(data, result);
    done += result;
  }
  return done;
}

static int64_t submit(thread *self, aio_context *context, pointer address) {
  struct iocb request;
  if (!read_memory(self, address, &request, sizeof request)) return -EFAULT;
  int command = request.aio_lio_opcode;
  bool writes = command == IOCB_CMD_PWRITE || command == IOCB_CMD_PWRITEV;
  bool reads = command == IOCB_CMD_PREAD || command == IOCB_CMD_PREADV;
  bool syncs = command == IOCB_CMD_FSYNC || command == IOCB_CMD_FDSYNC,
       notifies = request.aio_flags & IOCB_FLAG_RESFD;
  SCOPED_FILE file = borrow_file(self, request.aio_fildes);
  if (file.error || (!syncs && (fcntl(file.copy, F_GETFL) & O_ACCMODE) == (writes ? O_RDONLY : O_WRONLY)))
    return -EBADF;
  bool is_file =
    S_ISREG(file.status.st_mode) && !(self->machine->network && file.status.st_dev == self->machine->proc_device);
  if (!is_file || command == IOCB_CMD_POLL)
    return reject_call(self, EINVAL, "Linux AIO on anything but a regular file");
  if (!(writes || reads || syncs) || request.aio_offset < 0 || request.aio_offset > INT64_MAX / 2) return -EINVAL;
  if (!context->free_slots) return -EAGAIN;
  buffers data;
  one_buffer(request.aio_buf, syncs ? 0 : request.aio_nbytes, &data);
  bool is_vector = command == IOCB_CMD_PREADV || command == IOCB_CMD_PWRITEV;
  int64_t error = is_vector ? find_buffers(self, request.aio_buf, request.aio_nbytes, &data) : 0;
  if (error) return error;
  SCOPED_DESCRIPTOR notified = notifies ? copy_descriptor(self, request.aio_resfd) : -1;
  char path[PATH_MAX];
  if (notifies && strcmp(path_of(notified, path), "anon_inode:[eventfd]")) return notified < 0 ? -EBADF : -EINVAL;

  int64_t fault = writes ? begin_file_action(self, VT_AT_WRITE, &file) : 0;
  if (fault == WAITS) return WAITS;
  context->free_slots--;
  struct io_event event = {.data = request.aio_data, .obj = address};
  event.res = fault < 0 ? fault : read_or_write(self, &file, &data, request.aio_offset, writes);
  bool needs_sync = syncs || (writes && event.res >= 0 && syncs_writes(&file, request.aio_rw_flags));
  pending_sync *sync = needs_sync ? request_sync(self->machine, &file, context, complete_sync) : NULL;
  if (!sync) {
    complete(context, event, notified);
    return 0;
  }
  sync->event = event;
  sync->notified = notified;
  notified = -1;
  return 0;
}

HANDLER(io_submit, pointer id, long count, pointer requests) {
  aio_context *context = *find_context(self, id);
  if (!context || count < 0) return -EINVAL;
  long done = 0;
  for (pointer request; done < count; done++) {
    int64_t error = read_memory(self, requests + done * sizeof request, &request, sizeof request)
      ? submit(self, context, request)
      : -EFAULT;
    if (error) return done ?: error;
  }
  return done;
}

HANDLER(io_getevents, pointer id, long min_events, long max_events, pointer to, pointer timeout) {
  aio_context *context = *find_context(self, id);
  int64_t duration = read_timespec(self, timeout);
  if (!context || min_events < 0 || min_events > max_events) return -EINVAL;
  if (duration < 0) return duration;
  long count = MIN((long)ELEMENT_COUNT(struct io_event, context->events), max_events);
  int64_t result = count && count >= min_events
    ? 0
    : wait_for(self, CHANGE, min_events ? deadline(self, duration) : NO_WAIT, 0, count ? 0 : -EINTR);
  if (result || !count) return result;
  if (!write_memory(self, to, context->events.bytes, count * sizeof(struct io_event))) return -EFAULT;
  remove_bytes(&context->events, 0, count * sizeof(struct io_event));
  context->free_slots += count;
  return count;
}

// Linux cannot cancel requests on files either.
HANDLER(io_cancel) { return -EINVAL; }
#endif
