// The namespaces and file systems of an isolated machine.

#pragma once

#include "../buffer.h"

// MARK: Namespaces (isolation.c)

/// Writes the user and group ID maps of a new init process. Returns false if the host does not permit it.
bool map_users(pid_t init);
/// Sets up the calling process's namespaces for an isolated machine. Returns the name of the failed step, or NULL
/// on success.
const char *isolate(const vt_settings *);
/// Makes programs the owner of the machine's copy of a file in an overlay. If the tracer runs as root, they would
/// otherwise lack the permissions that its user has in the project.
void claim_file(const vt_machine *, int file, const struct stat *);
bool has_device(const buffer *devices, dev_t);
/// Whether the files on the device belong to the simulated machine rather than the host.
bool is_own_device(const vt_machine *, dev_t);
/// Whether the file is a named pipe on the host, whose other end may belong to a host process.
bool is_host_pipe(const vt_machine *, const struct stat *);
/// Checks that the destination address of a Unix socket does not lead outside the machine. Returns 0 or a negative
/// `errno`.
int64_t check_destination(thread *, pointer name, socklen_t size);

// MARK: Volumes (volumes.c)

/// Mounts each file system entry in the settings that is a volume. Returns false and sets `errno` on failure.
bool mount_volumes(vt_machine *, const vt_settings *);
