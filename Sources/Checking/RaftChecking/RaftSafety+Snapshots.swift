import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// Checks snapshots and the removal of log entries. The checker itself keeps all entries: its copy of a log that begins
/// with a snapshot still has the entries that the snapshot covers.
extension RaftSafety {
  /// Checks a snapshot that the server has written.
  package mutating func check(_ snapshot: Snapshot, bytesSaved: UInt64, _ step: Step) {
    snapshots.taken += 1
    snapshots.bytes += UInt64(snapshot.content.count)
    snapshots.bytesSaved += bytesSaved
    let index = snapshot.lastIndex
    let log = views[step.process].log
    // A snapshot from another server covers more than this server has committed, and need not match its log.
    let isOwn = index <= views[step.process].serverStatus.commit
    let fits = log.count >= index && log.term(at: index) == snapshot.lastTerm
    let known = committed.count
    if index <= known, (snapshot.configuration ?? initial) != committedConfiguration(at: index) {
      record(
        RaftInvariant.stateMachineSafety, step,
        """
        \(step.name) stored a snapshot up to entry \(index) whose configuration differs from the committed one at \
        that entry.
        """)
    }
    if index > known || (isOwn && !fits) || (fits && !log.contains(hash: committed.hash(at: index), at: index)) {
      record(
        RaftInvariant.stateMachineSafety, step,
        """
        \(step.name) stored a snapshot up to entry \(index) of term \(snapshot.lastTerm) that does not match the \
        committed log, which ends at entry \(known).
        """)
    }
  }

  /// Records that the server's log entries are durable up to the end of `snapshot`, because the snapshot itself is
  /// durable.
  mutating func cover(_ snapshot: DiskView.End, _ step: Step) {
    let log = views[step.process].log
    guard log.count >= snapshot.index, log.term(at: snapshot.index) == snapshot.term else { return }
    views[step.process].disk.adopt(snapshot.index)
  }

  /// Checks that a durable snapshot covers the discarded log entries, up to and including `position`.
  package mutating func discard(before position: LogIndex, _ step: Step) {
    let snapshot = views[step.process].disk.durable.snapshot
    guard snapshot.index >= position else {
      record(
        RaftInvariant.forgottenIsInASnapshot, step,
        """
        \(step.name) discarded its log up to entry \(position) without a durable snapshot that covers it\
        \(snapshot.index > 0 ? ": the last one ends at entry \(snapshot.index)" : "").
        """)
      return
    }
    let log = views[step.process].log
    let matchesSnapshot = log.count >= snapshot.index && log.term(at: snapshot.index) == snapshot.term
    guard !matchesSnapshot else { return }
    // The log starts again after the snapshot.
    views[step.process].log = beginning(of: LogChain(), upTo: position, snapshot, step)
    views[step.process].disk.adopt(position)
    snapshots.installed += 1
  }

  /// Reconstructs the log prefix that a snapshot covers. Takes the entries from the server's previous log if that
  /// log contains the snapshot's last entry, and otherwise from another log that contains it.
  func beginning(
    of log: LogChain, upTo last: LogIndex, _ snapshot: DiskView.End, _ step: Step
  ) -> LogChain {
    guard last <= snapshot.index else { return LogChain() }
    func has(_ log: LogChain) -> Bool {
      log.count >= snapshot.index && log.term(at: snapshot.index) == snapshot.term
    }
    if has(log) { return log.prefix(upTo: last) }
    let others = [views[step.process].lost] + views.map(\.log)
    let committed = committed
    let source = others.first {
      has($0)
        && (committed.count < snapshot.index
          || $0.contains(hash: committed.hash(at: snapshot.index), at: snapshot.index))
    }
    return source.map { $0.prefix(upTo: last) } ?? LogChain()
  }
}

/// Totals for the snapshots of all servers.
package struct SnapshotCounts: Sendable {
  /// The number of stored snapshots, whether created locally or received from a leader.
  package internal(set) var taken: UInt64 = 0
  package internal(set) var installed: UInt64 = 0
  /// The total size of the stored snapshots, in bytes.
  package internal(set) var bytes: UInt64 = 0
  /// The number of bytes saved by compressing the snapshots.
  package internal(set) var bytesSaved: UInt64 = 0
}
