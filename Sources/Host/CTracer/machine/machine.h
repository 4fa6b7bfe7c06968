// The state of a machine.

#pragma once

#include "../buffer.h"

/// The maximum number of bytes that the tracer transfers in one step. Exceeds the size of a socket's buffers.
#define SCRATCH_SIZE (1 << 19)

struct vt_machine {
  /// The host PID of the init process, which starts programs.
  pid_t init;
  /// The memory shared between the tracer and the init process.
  struct launch *launch;
  /// A file descriptor for the machine's root directory.
  int root;
  vt_program *programs;
  process *processes;
  thread **threads;
  size_t thread_count;
  /// The backing storage of `threads`.
  buffer thread_storage;
  /// The terminated processes that may not have been reaped yet, as an array of `zombie`.
  buffer zombies;
  struct timer *timers;
  struct pending_sync *syncs;
  struct aio_context *aio_contexts;
  /// The working directory, with a trailing slash.
  char *directory;
  /// `tsearch` trees of the known inodes, the listed directory entry names, and the recorded approximations.
  void *inodes, *listed_names, *approximations;
  /// The file names returned by directory listings so far, indexed by ID.
  buffer names;
  /// The host's inotify rename cookies, in order of first appearance.
  buffer cookies;
  /// The sorted entries of the directory that was listed last.
  struct {
    const inode *directory;
    struct dirent64 **entries;
    int count;
  } listing;
  uint64_t virtual_inode_count, virtual_proc_inode_count, bound_names, approximation_count, boots;
  bool is_disk_full, uses_inotify, logs_calls;
  /// Whether the kernel may send signals without the tracer's knowledge. `searched_changes` is the value of
  /// `changes` at the last check for such signals.
  bool has_hidden_signals;
  uint64_t searched_changes;
  int64_t monotonic, wall;
  /// The monotonic time before which no thread runs, because of a stall or a packet on the loopback interface.
  int64_t paused_until;
  /// The monotonic time at which the machine booted, or NEVER between a power loss and the next `vt_run`.
  int64_t booted;
  /// Offsets added to the wall clock and the uptime. Each machine has different offsets because programs seed their
  /// random number generators with the time. With identical seeds, servers would choose identical timeouts and
  /// never elect a leader.
  int64_t wall_offset, uptime_offset;
  /// How far the clocks that programs see are ahead of `monotonic` and `wall`. They get ahead because reading a
  /// clock advances it slightly. Updated by `clock_lead`.
  int64_t lead;
  /// The value of `lead` at which a thread that reads a clock is preempted.
  int64_t lead_limit;
  /// The only process whose clock page holds the current time, or NULL if there is none.
  const process *clock_owner;
  /// Whether `clock_owner` ran since the tracer last read its clock page.
  bool has_uncollected_reads;
  /// The wall-clock time of the first `vt_run`, or 0 before that call.
  int64_t first_wall;
  /// The wall-clock time at which the most recently started program first ran, or 0 if it has not run yet.
  int64_t launch_wall;
  /// The total CPU time of all processes, including terminated ones.
  int64_t cpu_time;
  /// The most recently assigned virtual thread ID.
  pid_t last_virtual_tid;
  uint64_t turns, sync_count;
  /// A counter incremented by every event that could unblock a thread.
  uint64_t changes;
  /// The weighted number of unsuccessful polls since any thread last blocked.
  int polls;
  int hang_timeout, cpus;
  size_t max_threads, max_memory;
  vt_state state;
  vt_observer observer;
  vt_tracker tracker;
  vt_interest interest;
  /// Whether the observer halted the machine. `halted` is the thread at the trigger point, and stays set until the
  /// next `vt_run`.
  bool is_halted;
  thread *halted;
  struct watch *watch;
  /// The work so far, without the CPU time of the processes that still exist.
  vt_usage usage[VT_ACCOUNT_COUNT];
  /// The entry of `usage` that the tracer is working for, or NULL, and the tracer's CPU time when that work began.
  vt_usage *charged_usage;
  int64_t charged_since;
  buffer lists[VT_LIST_COUNT];
  /// A buffer of `SCRATCH_SIZE` bytes for data that the tracer transfers.
  char *scratch;

  // The remaining fields apply only to isolated machines.
  vt_network network;
  void *context;
  uint32_t ip;
  vt_tcp_settings tcp;
  /// The machine's IP addresses, as an array of `interface_address`.
  buffer addresses;
  bool is_container, has_cached_bytecode, has_test_tools;
  /// The device IDs of the root file system and of `vt_settings.volume_store`. The arrays below hold the device IDs
  /// of the VT_TEMPORARY, VT_OVERLAY or VT_WRITABLE, and VT_SHARED entries.
  dev_t disk_device, volume_device;
  buffer temporary_devices, overlay_devices, shared_devices;
  /// The device IDs of anonymous pipes, sockets, `/proc` and `/dev/pts`.
  dev_t pipe_device, socket_device, proc_device, terminal_device;
  /// An array of `virtual_socket *` indexed by socket number. Closed sockets are NULL.
  buffer sockets;
  /// A listening Unix socket. Programs hold a real socket as a placeholder for each simulated socket, and every
  /// placeholder is connected to this listener.
  int listener;
  /// An `epoll` instance that detects when a program closes a simulated socket.
  int hangups;
};
