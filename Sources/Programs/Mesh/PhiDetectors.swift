import FaultlineMembership
import FaultlinePrimitives

/// The φ accrual failure detectors of a node's links, which watch the arrival of hellos.
struct PhiDetectors: Sendable {
  /// How many times the detectors are polled in each round of hellos.
  private static let pollsPerRound: UInt8 = 4

  /// The detector of each link, and whether it suspects the neighbor. Empty unless the `phi` setting enables them.
  private var links: ContiguousArray<(detector: PhiAccrual, isSilent: Bool)> = []
  /// The number of polls since the round began.
  private(set) var polls: UInt8 = 0

  mutating func start(_ detector: PhiAccrual, links count: Int) {
    links = ContiguousArray(repeating: (detector, false), count: count)
  }

  mutating func hearHello(over link: Int, at now: Instant) {
    guard !links.isEmpty else { return }
    let wasSilent = exchange(&links[link].isSilent, with: false)
    links[link].detector.hear(at: now, learns: !wasSilent)
  }

  /// Returns whether the suspicion level of a link has risen above `threshold`. A neighbor is not suspected again
  /// until it has been heard from.
  mutating func poll(_ link: Int, threshold: Double, at now: Instant) -> Bool {
    guard !links[link].isSilent, links[link].detector.phi(at: now) > threshold else { return false }
    links[link].isSilent = true
    return true
  }

  /// Counts a poll of all links, and returns the time until the next one.
  mutating func endPoll(round: Nanoseconds) -> Nanoseconds {
    polls = (polls + 1) % Self.pollsPerRound
    return max(round / Int64(Self.pollsPerRound), Nanoseconds(1))
  }
}
