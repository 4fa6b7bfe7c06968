// Users and groups. A machine's namespace maps only one of each, so the tracer emulates the credentials of each
// thread. Only programs in a container can start as root. The rules follow credentials(7), but do not affect file
// access.

#include "../tracer.h"
#if IS_SUPPORTED
#include "../calls/dispatch.h"
#include "../calls/handlers.h"
#include "../calls/log.h"
#include "../calls/memory.h"
#include "../calls/tracing.h"
#include "threads.h"
#include "users.h"
#include <linux/capability.h>
#include <sys/prctl.h>

#define UNCHANGED (~0u)
/// The capabilities that Docker gives to root.
#define ROOT_CAPABILITIES 0xa80425fb

credentials credentials_of(uint32_t user, uint32_t group) {
  return (credentials){.user = {user, user, user}, .group = {group, group, group}};
}

static bool is_privileged(const thread *self) {
  return !self->credentials.user.effective || self->credentials.keeps_privileges;
}

static int64_t set_all(thread *self, id_set *ids, uint32_t real, uint32_t effective, uint32_t saved) {
  const uint32_t wanted[] = {real, effective, saved};
  for (size_t index = 0; index < COUNT(wanted) && !is_privileged(self); index++) {
    uint32_t id = wanted[index];
    if (id != UNCHANGED && id != ids->real && id != ids->effective && id != ids->saved) return -EPERM;
  }
  if (real != UNCHANGED) ids->real = real;
  if (effective != UNCHANGED) ids->effective = effective;
  if (saved != UNCHANGED) ids->saved = saved;
  return 0;
}

static int64_t set_one(thread *self, id_set *ids, uint32_t id) {
  uint32_t others = is_privileged(self) ? id : UNCHANGED;
  return id == UNCHANGED ? -EINVAL : set_all(self, ids, others, id, others);
}

static int64_t set_two(thread *self, id_set *ids, uint32_t real, uint32_t effective) {
  bool saves = real != UNCHANGED || (effective != UNCHANGED && effective != ids->real);
  int64_t error = set_all(self, ids, real, effective, UNCHANGED);
  if (!error && saves) ids->saved = ids->effective;
  return error;
}

static int64_t copy_out_ids(thread *self, id_set ids, pointer real, pointer effective, pointer saved) {
  return copy_out(self, real, &ids.real, 4) ?: copy_out(self, effective, &ids.effective, 4) ?: copy_out(self, saved, &ids.saved, 4);
}

HANDLER(getuid) { return self->credentials.user.real; }
HANDLER(getgid) { return self->credentials.group.real; }
HANDLER(geteuid) { return self->credentials.user.effective; }
HANDLER(getegid) { return self->credentials.group.effective; }
HANDLER(setuid, uint32_t id) { return set_one(self, &self->credentials.user, id); }
HANDLER(setgid, uint32_t id) { return set_one(self, &self->credentials.group, id); }
HANDLER(setreuid, uint32_t real, uint32_t effective) {
  return set_two(self, &self->credentials.user, real, effective);
}
HANDLER(setregid, uint32_t real, uint32_t effective) {
  return set_two(self, &self->credentials.group, real, effective);
}

HANDLER(getresuid, pointer real, pointer effective, pointer saved) {
  return copy_out_ids(self, self->credentials.user, real, effective, saved);
}
HANDLER(getresgid, pointer real, pointer effective, pointer saved) {
  return copy_out_ids(self, self->credentials.group, real, effective, saved);
}
HANDLER(setresuid, uint32_t real, uint32_t effective, uint32_t saved) {
  return set_all(self, &self->credentials.user, real, effective, saved);
}
HANDLER(setresgid, uint32_t real, uint32_t effective, uint32_t saved) {
  return set_all(self, &self->credentials.group, real, effective, saved);
}

HANDLER(getgroups, int capacity, pointer to) {
  int count = self->credentials.group_count;
  if (capacity && capacity < count) return -EINVAL;
  return capacity && count ? copy_out(self, to, self->credentials.groups, count * sizeof(gid_t)) ?: count : count;
}

HANDLER(setgroups, unsigned count, pointer from) {
  credentials *own = &self->credentials;
  if (!is_privileged(self)) return -EPERM;
  if (count > COUNT(own->groups)) record_approximation(self, "A process has at most 16 supplementary groups.");
  count = MIN(count, COUNT(own->groups));
  if (count && !read_memory(self, from, own->groups, count * sizeof(gid_t))) return -EFAULT;
  own->group_count = (int)count;
  return 0;
}

int64_t describe_peer(thread *self, pointer to, pointer size_at) {
  struct ucred peer;
  socklen_t size;
  int64_t result = perform(self);
  if (result || !read_memory(self, size_at, &size, sizeof size) || size != sizeof peer) return result;
  const thread *other = read_memory(self, to, &peer, sizeof peer) ? find_thread(self->machine, peer.pid) : NULL;
  if (!other) return 0;
  peer.uid = other->credentials.user.effective;
  peer.gid = other->credentials.group.effective;
  return copy_out(self, to, &peer, sizeof peer);
}

// MARK: Capabilities
// Programs have no real capabilities, so dropping them is a no-op.

HANDLER(capget, pointer header, pointer to) {
  const struct __user_cap_data_struct first = {.effective = ROOT_CAPABILITIES, .permitted = ROOT_CAPABILITIES};
  return to && is_privileged(self) ? perform(self) ?: copy_out(self, to, &first, sizeof first) : NATIVE;
}

HANDLER(capset) { return is_privileged(self) ? 0 : NATIVE; }

int64_t change_capabilities(thread *self, int option, unsigned long value) {
  if (!is_privileged(self)) return NATIVE;
  if (option == PR_SET_KEEPCAPS && !self->credentials.user.effective) self->credentials.keeps_privileges = value;
  return 0;
}
#endif
