import FaultlinePrimitives

/// A detailed trace of a run: every event with its cause, every message with its fate, and all changes in the visible
/// state of each process. Pages are drawn from it.
///
/// Events are numbered from 1, messages from 1 in the order in which they were sent, processes from 0. The number 0
/// stands for no event or no message.
package struct EventTrace: Sendable {
  package struct Event: Sendable {
    package enum Kind: UInt8, Sendable {
      /// A message arrives, or is found to be lost.
      case message
      case timer
      case sync
      case start
      /// A client's request, or a message that had waited for its process.
      case request
      /// A process learns that a connection is closed.
      case closed
      /// A fault begins, ends or enters its next phase, or the core of the cluster heals.
      case fault
      /// Completed work, exhausted memory, restart orders and resource readings.
      case resources
      case other
      /// A message is returned to its sender because there is no connection.
      case undelivered
    }

    /// Virtual time in ns.
    package var at: Int64
    package var kind = Kind.other
    /// -1 if the event belongs to no process.
    package var process: Int32
    /// The number of the message, timer or sync, or the number of the operation plus one.
    package var detail: UInt32 = 0
    /// The event that caused this one. For the arrival of a message, it is the event in which the message was sent.
    package var cause: UInt32 = 0
  }

  package struct Message: Sendable {
    package enum Outcome: Hashable, Sendable {
      case underWay
      case delivered
      /// It reached a process that was paused or busy, and had to wait.
      case waited
      case lost(DropReason)
    }

    package var sentIn: UInt32
    /// The event in which it arrived or was lost; 0 while it is in flight.
    package var endIn: UInt32 = 0
    package var from: Int32
    package var to: Int32
    package var kind: UInt8
    package var outcome = Outcome.underWay
    /// Whether it is the second copy of a message that the network duplicated.
    package var isCopy = false
    /// Whether a fault held it back in flight.
    package var isHeld = false
    /// The index in the plan of the fault that affected it; -1 for none.
    package var fault: Int32 = -1
  }

  /// A change in the visible state of a process.
  package struct Change: Sendable {
    package var event: UInt32
    package var process: Int32
    /// The index in `names`.
    package var name: UInt16
  }

  package struct Operation: Sendable {
    package var number: UInt64
    package var askedIn: UInt32
    /// 0 if it has no answer.
    package var answeredIn: UInt32 = 0
  }

  /// A sync that had not completed when the run ended.
  package struct OpenSync: Sendable {
    package var event: UInt32
    package var process: Int32
  }

  package var processes: [String] = []
  /// The number of nodes. Processes with lower indices are nodes, the others are clients.
  package var nodes = 0
  /// The names of the message kinds, by number.
  package var kinds: [String] = []
  package var end = Instant.zero
  package var events: [Event] = []
  package var messages: [Message] = []
  package var words = TraceTexts.Column()
  package var changes: [Change] = []
  /// The new value of each change; empty if the process no longer shows it.
  package var values = TraceTexts.Column()
  package var operations: [Operation] = []
  package var openSyncs: [OpenSync] = []
  /// What changes: the `condition` (up, paused, down or slow), and what the program shows.
  package var names = ["condition", "clock", "disk"]
  package var texts = TraceTexts()
}

extension EventTrace {
  /// When an event happened, in ns.
  package func time(of event: UInt32) -> Int64 { events[Int(event) - 1].at }

  /// When a message was sent, in ns. `message` is its index in `messages`.
  package func sentAt(_ message: Int) -> Int64 { time(of: messages[message].sentIn) }

  /// When a message arrived or was lost, in ns; the end of the run if it was still in flight.
  package func endedAt(_ message: Int) -> Int64 {
    messages[message].endIn == 0 ? end.nanoseconds : time(of: messages[message].endIn)
  }

  package func words(of message: Int) -> String { texts.text(words, row: message) }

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

  /// The visible state of all processes at a moment, in ns: for each process, its texts by name.
  package func scene(at moment: Int64) -> [[String: String]] {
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
