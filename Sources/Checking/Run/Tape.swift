import FaultlinePrimitives
import FaultlineScenarios

/// The state of a run after a number of events.
package struct Checkpoint: Hashable, Sendable {
  package let events: UInt64
  package let at: Instant
  /// The digest of all events so far.
  package let digest: Digest
}

/// The data needed to verify that a replay matches the original run: the scenario, including its seed and pinned
/// choices, and a series of checkpoint digests. Random choices need not be stored, because any change in a choice
/// alters an event or a process step, and therefore the digests.
package struct Tape: Hashable, Sendable {
  /// The number of events that run without interruption. A run can be compared, stopped or observed only between
  /// such slices. A slice is small enough that a run stops promptly even if individual events are slow.
  package static let slice = eventsPerSlice

  package let version: String
  package let scenario: String
  package let seed: UInt64
  /// A hash of the scenario text and the seed, which identifies the run.
  package let fingerprint: String
  package let checkpoints: [Checkpoint]
  package let end: Checkpoint
}

/// Records up to `maxCheckpoints` checkpoints of a run. To keep the tape small, the interval between checkpoints
/// grows as the run gets longer.
struct TapeRecorder {
  static let maxCheckpoints = 512

  private(set) var checkpoints: [Checkpoint] = []
  private var spacing = Tape.slice

  mutating func record(_ checkpoint: Checkpoint) {
    guard checkpoint.events % spacing == 0 else { return }
    checkpoints.append(checkpoint)
    guard checkpoints.count > Self.maxCheckpoints else { return }
    spacing *= 2
    checkpoints.removeAll { $0.events % spacing != 0 }
  }
}

/// Checks a run in progress against the tape of an earlier run, to detect where the two diverge.
package struct TapeVerifier: Sendable {
  /// The interval in which a replay diverged from the tape.
  package struct TapeDivergence: Hashable, Sendable {
    /// The last checkpoint at which the run still matched the tape, or nil if no checkpoint matched.
    package let after: Checkpoint?
    /// The first checkpoint that did not match.
    package let by: Checkpoint
    package let found: Digest
  }

  private let tape: Tape
  private var next = 0
  package private(set) var drift: TapeDivergence?

  package init(_ tape: Tape) { self.tape = tape }

  /// Compares the run's progress with the next checkpoint. Returns false if the run diverged from the tape.
  package mutating func follows(_ progress: Checkpoint) -> Bool {
    guard next < tape.checkpoints.count, tape.checkpoints[next].events <= progress.events else { return true }
    let expected = tape.checkpoints[next]
    guard progress == expected else {
      drift = TapeDivergence(
        after: next > 0 ? tape.checkpoints[next - 1] : nil, by: expected, found: progress.digest)
      return false
    }
    next += 1
    return true
  }

  /// Returns whether the run's final state matches the final state recorded on the tape.
  package mutating func ends(_ result: RunResult) -> Bool {
    guard drift == nil else { return false }
    if result.digest == tape.end.digest, result.events == tape.end.events, next == tape.checkpoints.count {
      return true
    }
    drift = TapeDivergence(after: next > 0 ? tape.checkpoints[next - 1] : nil, by: tape.end, found: result.digest)
    return false
  }
}
