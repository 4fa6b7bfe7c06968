// Writes and syncs on the simulated disk.

#pragma once

#include "descriptors.h"
#include "transfers.h"
#include <linux/aio_abi.h>

/// A sync request that the simulator has not completed yet.
typedef struct pending_sync {
  uint64_t number;
  /// Whether a sync error is returned to the program.
  bool may_fail;
  /// The directory being synced, or NULL for any other sync. `changes` is the directory's change count at the start
  /// of the sync.
  inode *directory;
  uint64_t changes;
  /// The originator of the request: the blocked thread or, if the request is asynchronous, its AIO context.
  void *owner;
  /// The completion callback. The result is in `event.res`.
  void (*finish)(struct pending_sync *);
  struct io_event event;
  /// The tracer's duplicate of the `eventfd` to signal on completion, or -1 if there is none.
  int notified;
  struct pending_sync *next;
} pending_sync;

// MARK: Writes and syncs (disk.c)

bool is_disk_device(const vt_machine *, dev_t);
bool is_on_disk(const vt_machine *, const open_file *);
/// Reports a disk change to the machine's observer, if the observer subscribed to disk changes.
void report_change(vt_machine *, dev_t, vt_change);
/// Updates the timestamps of a resized file and reports its new size.
void note_size(vt_machine *, const open_file *, int64_t size);
int64_t write_to_file(thread *, const open_file *, const transfer *);
/// Writes to a file from the tracer on behalf of the thread. An offset of -1 uses the file position.
int64_t write_for(thread *, const open_file *, const void *bytes, size_t count, int64_t offset);
/// Whether writes to the file are synchronous, because of O_DSYNC or the `RWF_` flags in `file_flags`.
bool syncs_writes(const open_file *, int file_flags);
/// Requests a sync of the file's data from the simulator. Returns NULL if the file is not on the simulated disk.
pending_sync *request_sync(vt_machine *, const open_file *, void *owner, void (*finish)(pending_sync *));
/// Blocks the thread until its write to the file is durable. The call then returns `result`.
int64_t wait_for_sync(thread *, const open_file *, int64_t result);
void cancel_syncs(vt_machine *, const void *owner);

// MARK: Asynchronous I/O (aio.c)

void remove_aio_contexts(vt_machine *, const process *);
