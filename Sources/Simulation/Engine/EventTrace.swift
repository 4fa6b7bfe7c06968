import FaultlinePrimitives

/// A detailed trace of a run: every event with its cause, every message with its outcome, and every change in a
/// process's visible state. HTML reports are rendered from it.
///
/// Events and messages are numbered from 1, and the number 0 means no event or message. Messages are numbered in
/// the order in which they were sent. Processes are numbered from 0.
package struct EventTrace: Sendable {
  package struct Event: Sendable {
    package enum Kind: UInt8, Sendable {
      /// A message arrives, or is found to be lost.
      case message
      case timer
      case sync
      case start
      /// A client request, or a message that was queued for its process.
      case request
      /// A process learns that a connection is closed.
      case closed
      /// A fault begins, ends or changes phase. Also used when part of the cluster is healed.
      case fault
      /// Work completions, out-of-memory kills, restart requests and resource readings.
      case resources
      case other
      /// A message is returned to its sender because there is no connection.
      case undelivered
    }

    /// The event's virtual time in nanoseconds.
    package var at: Int64
    package var kind = Kind.other
    /// The index of the process; -1 if the event does not belong to one.
    package var process: Int32
    /// The number of the message, timer or sync that the event refers to. For a client request, this is the
    /// operation number plus one.
    package var detail: UInt32 = 0
    /// The number of the event that caused this event. For a message arrival, the cause is the event that sent the
    /// message.
    package var cause: UInt32 = 0
  }

  package struct Message: Sendable {
    package enum Outcome: Hashable, Sendable {
      case inFlight
      case delivered
      /// The message was queued because its receiver was paused or busy.
      case waited
      case lost(DropReason)
    }

    package var sentIn: UInt32
    /// The number of the event in which the message arrived or was lost; 0 while the message is in flight.
    package var endIn: UInt32 = 0
    package var from: Int32
    package var to: Int32
    package var kind: UInt8
    package var outcome = Outcome.inFlight
    /// Whether the message is a duplicate created by the network.
    package var isCopy = false
    /// Whether a fault held the message in flight.
    package var isHeld = false
    /// The index in the plan of the fault that affected the message; -1 if no fault affected it.
    package var fault: Int32 = -1
  }

  /// A change in the visible state of a process.
  package struct Change: Sendable {
    package var event: UInt32
    package var process: Int32
    /// The changed property, as an index into `names`.
    package var name: UInt16
  }

  package struct Operation: Sendable {
    package var number: UInt64
    package var invokedIn: UInt32
    /// The event in which the operation completed; 0 if it did not complete.
    package var completedIn: UInt32 = 0
  }

  /// A sync that had not completed when the run ended.
  package struct OpenSync: Sendable {
    package var event: UInt32
    package var process: Int32
  }

  package var processes: [String] = []
  /// The number of cluster nodes. The first `nodes` processes are nodes, and the rest are clients.
  package var nodes = 0
  /// The names of the message kinds, indexed by kind.
  package var kinds: [String] = []
  package var end = Instant.zero
  package var events: [Event] = []
  package var messages: [Message] = []
  package var summaries = TraceStrings.Column()
  package var changes: [Change] = []
  /// The new property value for each element of `changes`; empty if the process no longer reports the property.
  package var values = TraceStrings.Column()
  package var operations: [Operation] = []
  package var openSyncs: [OpenSync] = []
  /// The names of the tracked properties: `condition` (up, paused, down or slow), `clock`, `disk` and the program's
  /// details.
  package var names = ["condition", "clock", "disk"]
  /// The word that follows the error of a slow clock in the property `clock`.
  package static let behind = "behind"
  package var texts = TraceStrings()
}

extension EventTrace {
  /// Returns the time of an event in nanoseconds.
  package func time(of event: UInt32) -> Int64 { events[Int(event) - 1].at }

  /// Returns the send time of a message in nanoseconds. `message` is an index into `messages`.
  package func sentAt(_ message: Int) -> Int64 { time(of: messages[message].sentIn) }

  /// Returns the time in nanoseconds when a message arrived or was lost, or the end of the run if it was still in
  /// flight.
  package func endedAt(_ message: Int) -> Int64 {
    messages[message].endIn == 0 ? end.nanoseconds : time(of: messages[message].endIn)
  }

  package func summary(of message: Int) -> String { texts.text(summaries, row: message) }

  package func changes(
    of wanted: Set<String>
  ) -> some Sequence<(process: Int, at: Int64, name: String, value: String)> {
    let isWanted = names.map(wanted.contains)
    return changes.indices.lazy.filter { isWanted[Int(changes[$0].name)] }.map { row in
      let change = changes[row]
      return (
        process: Int(change.process), at: time(of: change.event), name: names[Int(change.name)],
        value: texts.text(values, row: row)
      )
    }
  }

  /// Returns each process's visible state, keyed by property name, at a time in nanoseconds.
  package func visibleState(at moment: Int64) -> [[String: String]] {
    var last = processes.map { _ in [UInt16: Int]() }
    for (row, change) in changes.enumerated() {
      guard time(of: change.event) <= moment else { break }
      last[Int(change.process)][change.name] = row
    }
    return last.map { rows in
      let shown = rows.map { (names[Int($0)], texts.text(values, row: $1)) }
      return Dictionary(uniqueKeysWithValues: shown).filter { !$0.value.isEmpty }
    }
  }
}
