import FaultlineConfiguration

extension DiskChange {
  /// The scenario keys for the default disk settings and for per-host overrides.
  package static let keys = Section("Disk latency and failure settings.", DiskProfile.standard.asChange) {
    Key("write", \.write, .distribution, "How long each write keeps the disk busy.")
    Key("sync", \.sync, .distribution, "The latency of a sync, which makes all earlier writes durable.")
    Key(
      "failure", \.failure, .percentage,
      "The percentage of syncs that report failure. The writes that they cover are lost, even if a later sync succeeds."
    )
    Key(
      "lost", \.lost, .percentage,
      "The percentage of syncs that report success but do nothing. A crash before the next working sync can lose the writes that they cover."
    )
    Key(
      "misdirected", \.misdirected, .percentage,
      "The percentage of appended records that overwrite another record of the same file.")
    Key(
      "unsynced", \.unsynced, .word,
      "Which unsynced writes survive a crash: a random subset of their sectors (`sectors`), or none (`lost`)."
    )
  }

  /// The scenario keys of a disk fault: all of `keys`, plus `full` and `stall`.
  package static let faultKeys = Section("Temporary overrides of disk settings.", DiskChange()) {
    keys.keys
    Key("full", \.isFull, .flag, "Whether the disk is full, so that writes fail.")
    Key("stall", \.stalls, .flag, "Whether syncs hang until the fault ends.")
  }
}

extension DiskProfile {
  /// This profile expressed as a `DiskChange` that overrides all base disk settings.
  package var asChange: DiskChange {
    DiskChange(write: write, sync: sync, failure: failure, lost: lost, misdirected: misdirected, unsynced: unsynced)
  }
}

extension ResourceProfile {
  package static let keys = Section(
    "The memory limit of processes, and the memory that an idle process uses.", ResourceProfile()
  ) {
    Key(
      "memory", \.limit, .size(1...1_000_000_000_000_000),
      "The memory limit of a process. A process that reaches it is killed and restarted after `cluster.restart_after`."
    ).otherwise("unlimited")
    Key("idle", \.idle, .size(0...1_000_000_000_000_000), "The memory that an idle process uses.")
  } check: { resources, fields throws(ScenarioError) in
    guard let limit = resources.limit, limit <= resources.idle else { return }
    throw ScenarioError(
      at: fields.location,
      "resources: an idle process uses \(Units.sizeText(resources.idle)); set a higher memory limit"
    )
  }
}

extension ClockProfile {
  package static let keys = Section(
    "Clock drift and offset. Every host has a monotonic and a wall clock.", ClockProfile.exact
  ) {
    Key(
      "drift", .clockError,
      "The maximum rate error of clocks. Each host's error is constant and sampled uniformly from −drift to +drift.",
      get: { $0.slowest == -$0.fastest ? $0.fastest : nil },
      set: {
        $0.slowest = -$1
        $0.fastest = $1
      })
    Key(
      "offset", \.offset, .duration,
      "The maximum offset of wall clocks. Each host's offset is constant and sampled uniformly from −offset to +offset."
    )
  }

  /// The scenario keys for per-host clock overrides, which require exactly one of `drift`, `fast` and `slow`.
  package static let hostKeys = Section("Clock overrides for specific hosts.", ClockProfile.exact) {
    Key(
      "fast", .clockError, "The exact percentage by which the hosts' clocks run fast.",
      get: { $0.slowest == $0.fastest && $0.fastest > 0 ? $0.fastest : nil },
      set: {
        $0.slowest = $1
        $0.fastest = $1
      })
    Key(
      "slow", .clockError, "The exact percentage by which the hosts' clocks run slow.",
      get: { $0.slowest == $0.fastest && $0.fastest < 0 ? -$0.fastest : nil },
      set: {
        $0.slowest = -$1
        $0.fastest = -$1
      })
    keys.keys
  } check: { _, fields throws(ScenarioError) in
    _ = try fields.exactlyOne(of: ["drift", "fast", "slow"])
  }
}
