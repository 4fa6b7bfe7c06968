import FaultlineControlLoop
import FaultlineNode
import FaultlinePrimitives

/// Settings for the services that a key's owner depends on to serve a request: upstream nodes, a name service and
/// the disk.
public struct DependencySettings: Hashable, Sendable {
  /// The upstream nodes from which a key's data can be fetched; empty if requests need no data.
  package var upstream: [NodeID] = []
  /// The node that resolves the addresses of upstream nodes, and the TTL of a lookup result.
  package var nameService: NodeID?
  package var timeToLive = Nanoseconds.seconds(10)
  /// The time after their expiry at which half of the addresses are wrong; nil if they never change.
  var addressLifetime: Nanoseconds?
  /// The capacity of a node's cache of fetched data, and the size of one entry, in bytes.
  package var cache: UInt64 = 0
  package var entry: UInt64 = 1 << 16
  /// Whether a request must be durably logged before the response is sent.
  package var logs = false
  /// The timeout for each call to a dependency.
  static let timeout = Nanoseconds.milliseconds(250)

  package init() {}
}

/// A message about a call to a dependency. The node that owns a key sends `call` to the dependency, which responds
/// with `result`. If the dependency fails, the original request gets a `failed` or `degraded` response.
public enum DependencyMessage: Hashable, Sendable {
  case call(UInt64), result(UInt64)
  case failed(RequestID), degraded(RequestID)

  var wireFields: (kind: UInt8, number: UInt64) {
    switch self {
    case .call(let number): (0, number)
    case .result(let number): (1, number)
    case .failed(let request): (2, request.rawValue)
    case .degraded(let request): (3, request.rawValue)
    }
  }
}

/// Tracks one node's calls to its dependencies, and the remediations that the node has applied to those
/// dependencies.
package struct Dependencies: Sendable {
  /// A dependency (an upstream node, the name service or the local disk), identified by the series that tracks its
  /// failure rate.
  typealias Target = Series

  /// A request that the key's owner is processing.
  struct Job: Hashable, Sendable {
    let request: RequestID
    var operation = MeshOperation(key: 0)
    let source: NodeID
  }

  struct Call: Hashable, Sendable {
    let number: UInt64
    let target: Target
    let due: Instant
    /// The request that waits for the call; nil if the call is only a health check.
    let job: Job?
  }

  struct Health: Sendable {
    let target: Target
    /// The numbers of finished and failed calls since the last control loop cycle.
    var ended: Int64 = 0, failed: Int64 = 0
    /// Whether `reweight` has set this upstream node's load-balancing weight to 0.
    var isAvoided = false
    /// Whether requests continue in degraded mode if this dependency fails.
    var isSkipped = false
    var consecutiveFailures = 0

    /// Whether the circuit breaker is open, so that requests do not wait for this dependency at all. One successful
    /// call closes it.
    var isCircuitOpen: Bool { isSkipped && consecutiveFailures >= 3 }
  }

  let settings: DependencySettings
  private(set) var health: ContiguousArray<Health>
  /// The calls in flight, ordered by start time and therefore by deadline.
  private(set) var calls: ContiguousArray<Call> = []
  private(set) var nextCall: UInt64 = 0
  private(set) var addressesExpire = Instant(nanoseconds: .min)
  /// The keys whose data is cached. Never iterated: the order would not be deterministic.
  private(set) var cached: Set<UInt64> = []
  /// The in-flight disk sync, and the sequence number of the first log write that it does not cover.
  var sync: (token: WriteToken, before: UInt64)?
  var fetches = 0
  /// The in-progress requests that skipped their data fetch or log write and will get a degraded response.
  var degrading: Set<RequestID> = []

  init(id: NodeID, settings: DependencySettings) {
    self.settings = settings
    let targets =
      settings.upstream.map { Series(.upstream, $0) }
      + [settings.nameService.map { Series(.nameService, $0) }, settings.logs ? Series(.disk, id) : nil].compactMap(
        \.self)
    health = ContiguousArray(targets.map { Health(target: $0) })
  }

  var cacheBytes: UInt64 { UInt64(cached.count) * settings.entry }

  /// The upstream node for the next call, chosen round-robin among the healthiest; nil if there are no upstream
  /// nodes.
  var nextUpstream: Health? {
    func rank(_ health: Health) -> Int { (health.isSkipped ? 1 : 0) + (health.isAvoided ? 2 : 0) }
    let all = health.filter { $0.target.metric == .upstream }
    let best = all.filter { rank($0) == all.map(rank).min() }
    return best.isEmpty ? nil : best[fetches % best.count]
  }

  /// Returns whether the address that this node has for a key's data is wrong, because it expired too long ago.
  func isAddressWrong(of key: UInt64, at now: Instant) -> Bool {
    guard let lifetime = settings.addressLifetime, settings.nameService != nil, now > addressesExpire else {
      return false
    }
    // A node that has never resolved the addresses has none.
    guard addressesExpire > Instant(nanoseconds: .min) else { return true }
    let age = (now - addressesExpire).seconds
    // The inverted key keeps the result independent of the key's owner.
    return PortableMath.unit(avalanche(~key)) < age / (age + lifetime.seconds)
  }

  func health(of metric: Metric) -> Health? { health.first { $0.target.metric == metric } }

  func isSkipped(_ target: Target) -> Bool { health.contains { $0.target == target && $0.isSkipped } }

  // MARK: Calls

  /// Records the start of a call, and returns its number.
  mutating func beginCall(to target: Target, for job: Job?, due: Instant) -> UInt64 {
    defer { nextCall += 1 }
    calls.append(Call(number: nextCall, target: target, due: due, job: job))
    return nextCall
  }

  /// Removes and returns the calls that have ended.
  mutating func takeCalls(where isOver: (Call) -> Bool) -> [Call] {
    defer { calls.removeAll(where: isOver) }
    return calls.filter(isOver)
  }

  mutating func recordOutcome(of call: Call, succeeded: Bool, at now: Instant) {
    change(call.target) {
      $0.ended += 1
      $0.failed += succeeded ? 0 : 1
      $0.consecutiveFailures = succeeded ? 0 : $0.consecutiveFailures + 1
    }
    if succeeded, call.target.metric == .nameService { addressesExpire = now + settings.timeToLive }
  }

  mutating func resetCounts(of target: Target) {
    change(target) {
      $0.ended = 0
      $0.failed = 0
    }
  }

  // MARK: The cache

  /// Caches the data of a key. Returns false if the cache is full.
  mutating func cache(_ key: UInt64) -> Bool {
    guard cacheBytes + settings.entry <= settings.cache else { return false }
    cached.insert(key)
    return true
  }

  mutating func clearCache() { cached = [] }

  // MARK: Remediations

  /// Whether `reweight` could move the load of the upstream node `subject` to another one.
  func hasUpstream(besides subject: NodeID) -> Bool {
    health.contains { $0.target.metric == .upstream && $0.target.subject != subject && !$0.isAvoided }
  }

  /// Applies or revokes the `degrade` or `reweight` remediation for every dependency hosted on `subject`.
  mutating func set(_ remediation: Remediation, on subject: NodeID, to isInForce: Bool) {
    for each in health where each.target.subject == subject {
      change(each.target) {
        if remediation == .degrade { $0.isSkipped = isInForce } else { $0.isAvoided = isInForce }
      }
    }
  }

  private mutating func change(_ target: Target, _ change: (inout Health) -> Void) {
    if let index = health.firstIndex(where: { $0.target == target }) { change(&health[index]) }
  }
}
