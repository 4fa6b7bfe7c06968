import FaultlinePrimitives
import FaultlineScenarios

/// The state of a run after a number of events.
package struct Checkpoint: Hashable, Sendable {
  package let events: UInt64
  package let at: Instant
  package let digest: Digest
}

/// What is needed to check that a replay is identical to the original run: the seed, the fixed choices (both are in the
/// scenario), and checkpoints. Every random choice affects an event or a step of a process, and the digests in the
/// checkpoints cover both.
package struct Tape: Hashable, Sendable {
  /// The number of events between two points at which a run can be compared, stopped or observed. It is small enough to
  /// react quickly to an interruption, even if single events are slow.
  package static let slice = eventsPerSlice

  package let version: String
  package let scenario: String
  package let seed: UInt64
  /// A hash of the scenario's text and the seed. If it differs, this is another run.
  package let fingerprint: String
  package let checkpoints: [Checkpoint]
  package let end: Checkpoint
}

/// Keeps at most `most` checkpoints. Their distance grows with the run, so that the tape stays small.
struct TapeRecorder {
  static let most = 512

  private(set) var checkpoints: [Checkpoint] = []
  private var spacing = Tape.slice

  mutating func record(_ checkpoint: Checkpoint) {
    guard checkpoint.events % spacing == 0 else { return }
    checkpoints.append(checkpoint)
    guard checkpoints.count > Self.most else { return }
    spacing *= 2
    checkpoints.removeAll { $0.events % spacing != 0 }
  }
}

/// Compares a run with a tape while it is running.
package struct TapeFollower: Sendable {
  /// Where a replay deviated from the tape.
  package struct Drift: Hashable, Sendable {
    /// The last checkpoint that matched; nil if there is none.
    package let after: Checkpoint?
    /// The first checkpoint that did not match.
    package let by: Checkpoint
    package let found: Digest
  }

  private let tape: Tape
  private var next = 0
  package private(set) var drift: Drift?

  package init(_ tape: Tape) { self.tape = tape }

  /// Returns false if the run has deviated from the tape.
  package mutating func follows(_ progress: Run.Progress) -> Bool {
    guard next < tape.checkpoints.count, tape.checkpoints[next].events <= progress.events else { return true }
    let expected = tape.checkpoints[next]
    let isSame =
      expected.events == progress.events && expected.at == progress.now && expected.digest == progress.digest
    guard isSame else {
      drift = Drift(after: next > 0 ? tape.checkpoints[next - 1] : nil, by: expected, found: progress.digest)
      return false
    }
    next += 1
    return true
  }

  /// Returns whether the run ended in the same state as the tape.
  package mutating func ends(_ result: RunResult) -> Bool {
    guard drift == nil else { return false }
    if result.digest == tape.end.digest, result.events == tape.end.events, next == tape.checkpoints.count {
      return true
    }
    drift = Drift(after: next > 0 ? tape.checkpoints[next - 1] : nil, by: tape.end, found: result.digest)
    return false
  }
}
