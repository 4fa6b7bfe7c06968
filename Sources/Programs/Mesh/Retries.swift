import FaultlineConfiguration
import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC

/// The retry policy for failed requests. The node that received a request retries it, as a client library would.
package struct RetrySettings: Hashable, Sendable {
  /// The maximum number of attempts, including the first.
  var attempts: UInt64 = 3
  /// The amount that each new request adds to the retry budget, in millionths of a retry; nil if retries are not
  /// limited by a budget.
  var budget: Int64?

  static let keys = Section("How failed requests are retried.", RetrySettings()) {
    Key(
      "attempts", \.attempts, .integer(1...255), "The maximum number of attempts per request, including the first.")
    Key(
      "budget", \.budget, .parts(decimals: 4, 0...100_000_000, "a percentage such as 10%"),
      "A node's retry budget, as a percentage of its new requests. Allows bursts of up to 10 retries."
    ).otherwise("unlimited")
  }
}

extension RequestID {
  /// The retry count, stored in the highest byte of the request ID. Each attempt thus has its own ID, so a late
  /// response to an earlier attempt is ignored.
  fileprivate var retries: UInt64 { rawValue >> 56 }
  fileprivate var nextAttempt: RequestID { RequestID(rawValue + 1 << 56) }
  /// The client's request to which this attempt belongs.
  var clientRequest: RequestID { RequestID(rawValue & (1 << 56 - 1)) }
}

/// A node's retry state: the retryable requests, the scheduled retries and the retry budget.
package struct Retries: Sendable {
  package typealias Attempt = (request: RequestID, operation: MeshOperation)

  private static let wholeRetry: Int64 = 1_000_000, maxBudget = 10 * wholeRetry

  private let settings: RetrySettings
  /// The pending operations, keyed by client request ID. Never iterated: the order would not be deterministic.
  private var operations: [RequestID: MeshOperation] = [:]
  /// The remaining retry budget, in millionths of a retry.
  private var remainingBudget = maxBudget
  /// The retries that have not been assigned a backoff delay yet. Once scheduled, they move to `planned`, which is
  /// sorted by due time.
  fileprivate private(set) var unplanned: [Attempt] = []
  private var planned: [(due: Instant, attempt: Attempt)] = []
  /// The attempts that started when the retry timer last fired. Read by the checker.
  package private(set) var begun: [Attempt] = []

  init(_ settings: RetrySettings) { self.settings = settings }

  mutating func admit(_ request: RequestID, _ operation: MeshOperation) {
    operations[request] = operation
    remainingBudget = min(remainingBudget + (settings.budget ?? 0), Self.maxBudget)
  }

  /// Records the end of an attempt. Returns whether the request will be retried.
  mutating func shouldRetry(_ attempt: RequestID, after outcome: MeshOutcome) -> Bool {
    let isAllowed =
      attempt.retries + 1 < settings.attempts && (settings.budget == nil || remainingBudget >= Self.wholeRetry)
    guard outcome.kind != .ok, isAllowed, let operation = operations[attempt.clientRequest] else {
      operations[attempt.clientRequest] = nil
      return false
    }
    if settings.budget != nil { remainingBudget -= Self.wholeRetry }
    unplanned.append((attempt.nextAttempt, operation))
    return true
  }

  /// Draws the backoff delays of the unplanned retries.
  fileprivate mutating func plan(_ context: inout StepContext) {
    for attempt in exchange(&unplanned, with: []) {
      let pause = Backoff.callDefault.pause(after: UInt32(attempt.request.retries - 1))
      let due = context.monotonic + context.choose(.meshRetry, slot: 6, from: pause)
      let index = planned.lastIndex { $0.due <= due }.map { $0 + 1 } ?? 0
      planned.insert((due, attempt), at: index)
    }
  }

  fileprivate var nextDue: Instant? { planned.first?.due }

  /// Removes and returns the retries that are due.
  fileprivate mutating func beginDue(at now: Instant) -> [Attempt] {
    begun = planned.prefix { $0.due <= now }.map(\.attempt)
    planned.removeFirst(begun.count)
    return begun
  }
}

extension Mesh {
  /// Schedules this step's new retries with their backoff delays.
  mutating func planRetries(_ context: inout StepContext, _ effects: inout Effects<Mesh>) {
    guard !retries!.value.unplanned.isEmpty else { return }
    retries!.value.plan(&context)
    setRetryTimer(at: context.monotonic, &effects)
  }

  mutating func retry(at now: Instant, _ effects: inout Effects<Mesh>) {
    let due = retries!.value.beginDue(at: now)
    for attempt in due { ask(attempt.request, attempt.operation, at: now, &effects) }
    setRetryTimer(at: now, &effects)
  }

  private func setRetryTimer(at now: Instant, _ effects: inout Effects<Mesh>) {
    guard let next = retries?.value.nextDue else { return }
    effects.append(.setTimer(Self.retryTimer, after: max(next - now, .zero)))
  }
}
