// Volumes are stored on a machine that runs no programs, so that they do not depend on the host's file systems. A
// bind mount cannot cross mount namespaces, but a detached mount can: the store's init process creates it, and the
// tracer forwards its descriptor.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../files/descriptors.h"
#include "init.h"
#include "isolation.h"
#include "machine.h"
#include <linux/mount.h>

/// Fixed descriptor numbers in the init processes. They are reused for each mount, and programs do not inherit
/// them.
enum { DETACHED_MOUNT = 10, SENDING_END, RECEIVING_END };

/// The control message that passes one descriptor.
typedef union {
  struct cmsghdr header;
  char bytes[CMSG_SPACE(sizeof(int))];
} rights;

// MARK: In the init processes

static int detach(const char *path, uint64_t attributes) {
  SCOPED_DESCRIPTOR tree = (int)syscall(SYS_open_tree, AT_FDCWD, path, OPEN_TREE_CLONE);
  struct mount_attr change = {.attr_set = attributes | MOUNT_ATTR_NODEV};
  if (tree < 0 || syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH, &change, sizeof change)) return -1;
  return dup3(tree, DETACHED_MOUNT, O_CLOEXEC);
}

static int detach_writable(const char *path) { return detach(path, 0); }
static int detach_read_only(const char *path) { return detach(path, MOUNT_ATTR_RDONLY); }

static int open_channel(const char *unused) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, ends)) return -1;
  SCOPED_DESCRIPTOR receiver = ends[0], sender = ends[1];
  return dup3(receiver, RECEIVING_END, O_CLOEXEC) < 0 ? -1 : dup3(sender, SENDING_END, O_CLOEXEC);
}

static int attach(const char *path) {
  rights control = {0};
  struct msghdr message = {.msg_control = &control, .msg_controllen = sizeof control};
  if (recvmsg(RECEIVING_END, &message, 0) < 0) return -1;
  SCOPED_DESCRIPTOR tree = -1, root = open("/", O_PATH);
  if (message.msg_controllen) memcpy(&tree, CMSG_DATA(&control.header), sizeof tree);
  struct stat status;
  if (fstat(tree, &status)) return -1;
  // `isolate` created the mount point as a directory.
  if (!S_ISDIR(status.st_mode) && (unlinkat(root, path, AT_REMOVEDIR) || mknodat(root, path, S_IFREG | 0644, 0)))
    return -1;
  return (int)syscall(SYS_move_mount, tree, "", root, path, MOVE_MOUNT_F_EMPTY_PATH);
}

// MARK: In the tracer

static bool send_descriptor(int channel, int descriptor) {
  rights control = {{.cmsg_len = CMSG_LEN(sizeof descriptor), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
  memcpy(CMSG_DATA(&control.header), &descriptor, sizeof descriptor);
  return !sendmsg(channel, &(struct msghdr){.msg_control = &control, .msg_controllen = sizeof control}, 0);
}

bool mount_volumes(vt_machine *machine, const vt_settings *settings) {
  vt_machine *store = settings->volume_store;
  if (!store) return true;
  machine->volume_device = store->disk_device;
  SCOPED_DESCRIPTOR channel = copy_from_init(machine, call_in_init(machine, open_channel, ""));
  if (channel < 0) return false;
  for (size_t index = 0; index < settings->entry_count; index++) {
    const vt_entry *entry = &settings->entries[index];
    if (!entry->is_volume) continue;
    int detached =
      call_in_init(store, entry->kind == VT_SHARED ? detach_writable : detach_read_only, entry->content);
    SCOPED_DESCRIPTOR tree = copy_from_init(store, detached);
    if (tree < 0 || !send_descriptor(channel, tree) || call_in_init(machine, attach, entry->path) < 0) return false;
  }
  return true;
}
#endif
