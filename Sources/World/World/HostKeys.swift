import FaultlineLanguage
import FaultlinePrimitives

extension DiskChange {
  /// The keys for all disks, and for exceptions.
  package static let keys = Section("How disks behave.", DiskProfile.standard.everything) {
    Key("write", \.write, .distribution, "How long each write keeps the disk busy.")
    Key("sync", \.sync, .distribution, "The time that a sync takes. It makes all earlier writes durable.")
    Key(
      "failure", \.failure, .percentage,
      "The share of syncs that report failure. The writes that they cover are lost, even if a later sync succeeds.")
    Key(
      "lost", \.lost, .percentage,
      "The share of syncs that report success but do nothing. A crash before the next working sync can lose the writes that they cover."
    )
    Key(
      "misdirected", \.misdirected, .percentage,
      "The share of appended records that overwrite another record of the same file.")
    Key(
      "unsynced", \.unsynced, .word,
      "What a crash leaves of writes that no sync covers: with `sectors` a random part of their sectors, with `lost` nothing."
    )
  }

  /// The same keys, and those that only faults have.
  package static let faultKeys = Section("Disks that behave differently for a while.", DiskChange()) {
    keys.keys
    Key("full", \.isFull, .flag, "Whether the disk is full, so that writes fail.")
    Key("stall", \.stalls, .flag, "Whether syncs hang until the fault ends.")
  }
}

extension DiskProfile {
  /// A change that turns any other profile into this one.
  package var everything: DiskChange {
    DiskChange(write: write, sync: sync, failure: failure, lost: lost, misdirected: misdirected, unsynced: unsynced)
  }
}

extension ResourceProfile {
  package static let keys = Section(
    "The memory limit of processes, and the memory that an idle process uses.", ResourceProfile()
  ) {
    Key(
      "memory", \.limit, .size(1...1_000_000_000_000_000),
      "The memory limit of a process. If a process reaches it, it is killed and starts again after `cluster.restart_after`."
    ).otherwise("unlimited")
    Key("idle", \.idle, .size(0...1_000_000_000_000_000), "The memory that an idle process uses.")
  } check: { resources, fields throws(ScenarioError) in
    guard let limit = resources.limit, limit <= resources.idle else { return }
    throw ScenarioError(
      at: fields.place,
      "resources: a process that does nothing takes \(Units.sizeText(resources.idle)); expected more memory than that"
    )
  }
}

extension ClockProfile {
  package static let keys = Section(
    "How clocks run. Every host has a monotonic and a wall clock.", ClockProfile.exact
  ) {
    Key(
      "drift", .clockError,
      "The maximum rate error of clocks. Each host's error is constant and drawn evenly from −drift to +drift.",
      get: { $0.slowest == -$0.fastest ? $0.fastest : nil }, set: { ($0.slowest, $0.fastest) = (-$1, $1) })
    Key(
      "offset", \.offset, .duration,
      "The maximum offset of wall clocks. Each host's offset is constant and drawn evenly from −offset to +offset.")
  }

  /// The keys for exceptions, which have either `drift`, `fast` or `slow`.
  package static let hostKeys = Section("Other properties for the clocks of some hosts.", ClockProfile.exact) {
    Key(
      "fast", .clockError, "The clocks run fast by exactly this share.",
      get: { $0.slowest == $0.fastest && $0.fastest > 0 ? $0.fastest : nil },
      set: { ($0.slowest, $0.fastest) = ($1, $1) })
    Key(
      "slow", .clockError, "The clocks run slow by exactly this share.",
      get: { $0.slowest == $0.fastest && $0.fastest < 0 ? -$0.fastest : nil },
      set: { ($0.slowest, $0.fastest) = (-$1, -$1) })
    keys.keys
  } check: { _, fields throws(ScenarioError) in
    _ = try fields.exactlyOne(of: ["drift", "fast", "slow"])
  }
}
