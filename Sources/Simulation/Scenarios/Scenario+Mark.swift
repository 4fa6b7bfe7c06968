import FaultlineEngine
import FaultlineNode

extension Scenario {
  /// A rare event that may occur in a run. If a search never reaches it, the program's handling of it is untested.
  /// Program-specific events are declared with their program and counted by its checker.
  package struct Mark: Hashable, Sendable {
    package let name: String
    /// Whether the event requires client operations or mesh requests.
    package let needsOperations: Bool
    /// A description of the event, for the documentation.
    package let explanation: String
    /// Counts the event's occurrences in a finished run; nil if the program's checker counts them instead.
    package let count: (@Sendable (Recording) -> UInt64)?

    package init(
      _ name: String, needsOperations: Bool = false, _ explanation: String,
      count: (@Sendable (Recording) -> UInt64)? = nil
    ) {
      self.name = name
      self.needsOperations = needsOperations
      self.explanation = explanation
      self.count = count
    }

    package static func == (left: Mark, right: Mark) -> Bool { left.name == right.name }
    package func hash(into hasher: inout Hasher) { hasher.combine(name) }
  }
}

extension Scenario.Mark {
  /// The rare events that are tracked for every program. Tracking them costs almost nothing, because a counter is
  /// updated only when its event occurs.
  package static let common: [Scenario.Mark] = [
    Scenario.Mark("overloaded", needsOperations: true, "An operation was rejected because of overload.") {
      let overloaded = Value.text("overloaded")
      return UInt64(
        $0.history.count { $0.kind == .outcome(.fail) && $0.fields.contains { $0.value == overloaded } })
    },
    Scenario.Mark("process_crashed", "A fault crashed a process.") { $0.incidents.crashes - $0.incidents.exits },
    Scenario.Mark("process_exited", "A process exited, for example after a failed write.") { $0.incidents.exits },
    Scenario.Mark("message_lost", dropped: .loss, "A message was lost on a network link."),
    Scenario.Mark("message_cut", dropped: .cut, "A message was dropped by a partition or a severed link."),
    Scenario.Mark("message_duplicated", "A link delivered a message twice.") { $0.messages.duplicated },
    Scenario.Mark("message_corrupted", dropped: .corrupted, "A message arrived corrupted and was dropped."),
    Scenario.Mark(
      "message_filtered", dropped: .filtered, "A message was dropped silently, without a connection reset."),
    Scenario.Mark("queue_full", dropped: .queueFull, "A message was dropped because the link queue was full."),
    Scenario.Mark("sync_failed", "A disk sync failed.") { $0.incidents.syncsFailed },
    Scenario.Mark("sync_lost", "A disk sync reported success although the data was not durable.") {
      $0.incidents.syncsLost
    },
    Scenario.Mark("write_misdirected", "A disk stored a write at the wrong location.") {
      $0.incidents.writesMisdirected
    },
    Scenario.Mark("torn_record", "A crash left a partially written record on disk.") { $0.incidents.recordsTorn },
    Scenario.Mark("damage_found", "A process found a corrupted or misplaced disk record at startup.") {
      $0.incidents.damageFound
    },
  ]

  private init(_ name: String, dropped reason: DropReason, _ explanation: String) {
    self.init(name, explanation) { $0.messages.dropped[reason.rawValue] }
  }
}
