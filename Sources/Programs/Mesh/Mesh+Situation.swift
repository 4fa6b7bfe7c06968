import FaultlineControlLoop
import FaultlineMembership
import FaultlineNode
import FaultlinePrimitives

/// Collects the measurements that a node passes to its policy.
extension Mesh {
  var situation: Situation {
    var situation = healing.situation
    situation[.peerLoad] = Situation.whole(peerLoad * 1e6)
    situation[.servingNodes] = Int64(servingNodes)
    situation[.keyShare] = registry[id] == .serving ? 1_000_000 / Int64(servingNodes) : 0
    let absent = registry.deviations.count { $0.serviceState != .spare }
    situation[.absentShare] = Int64(absent * 1_000_000 / (absent + servingNodes))
    situation[.linkExcess] = Int64(linkExcess) * 10_000
    situation[.cutVertex] = isCutVertex ? 1_000_000 : 0
    return situation
  }

  /// Whether removing this node would disconnect its neighbors from each other. Quarantined nodes count as down,
  /// because they may be restarting.
  private var isCutVertex: Bool {
    func isPresent(_ node: NodeID) -> Bool {
      node != id && registry[node] != .quarantined && members.status(of: node) != .dead
    }
    var queue = Array(neighbors.filter(isPresent).prefix(1))
    var unreached = Set(neighbors.filter(isPresent).dropFirst())
    var seen = Set(queue)
    var index = 0
    while index < queue.count, !unreached.isEmpty {
      for next in settings.value.topology.neighbors(of: queue[index])
      where isPresent(next) && seen.insert(next).inserted {
        unreached.remove(next)
        queue.append(next)
      }
      index += 1
    }
    return !unreached.isEmpty
  }

  var servingNodes: Int { settings.value.topology.nodes - registry.deviations.count }

  /// Updates the policy's input (`Situation`) with the measurements from the latest control loop cycle.
  mutating func measureSituation(_ reading: ResourceReading, at now: Instant) {
    let elapsed = max((now - healing.measuredAt).seconds, 1e-3)
    let before = healing.situation
    var next = before
    next[.cpu] = Int64(reading.busy)
    next[.foreignLoad] = Int64(reading.busy) - Int64(reading.own)
    next.measureRequests(serving, reading, timeout: settings.value.timeout, over: elapsed)
    let cacheBytes = dependencies?.value.cacheBytes ?? 0
    next.measureMemory(reading, perRequest: settings.value.memory, cache: cacheBytes, after: before, over: elapsed)
    if next[.foreignLoad] > next[.cpu] / 2, next[.cpu] > healing.settings.loop.limits.cpu ?? .max {
      healing.stalledAt = now
    }
    if registry[id] != .serving { healing.stalledAt = nil }
    load = NodeLoad(reading, isUnhealthy: isUnhealthy(next, at: now))
    let damage = linkMonitor.damage(timeout: settings.value.timeout)
    if !damage.isEmpty { load.linkDamage = UInt8(clamping: damage[(damage.count - 1) / 2]) }
    next[.servingNodes] = Int64(servingNodes)
    healing.situation = next
    healing.measuredAt = now
  }

  /// Whether this node is overloaded, has a slow disk or recently stalled, and so may soon hand over its keys.
  private func isUnhealthy(_ situation: Situation, at now: Instant) -> Bool {
    // A node that stalled is likely to stall again. Compare route flap damping (RFC 2439).
    if let stall = healing.stalledAt, now - stall < .seconds(30) { return true }
    if let disk = dependencies?.value.health(of: .disk), let limit = healing.settings.loop.limits.dependency,
      disk.failed * 1_000_000 > disk.ended * limit
    {
      return true
    }
    return situation[.cpu] > healing.settings.loop.limits.cpu ?? .max
  }

  /// The median degradation of this node's links minus twice that of its neighbors, in percentage points. See
  /// `Situation.Quantity.linkExcess`.
  private var linkExcess: Int {
    let own = linkMonitor.damage(timeout: settings.value.timeout)
    let others = neighbors.indices.filter(linkMonitor.isUp).map { Int(linkMonitor.load(over: $0).linkDamage) }
      .sorted()
    return own.isEmpty ? 0 : own[own.count / 2] - 2 * others[(others.count - 1) / 2]
  }

  /// The latest load reports from reachable neighbors that are in service.
  private var reports: [NodeLoad] {
    neighbors.indices.filter { linkMonitor.isUp($0) && registry[neighbors[$0]] == .serving }.map(linkMonitor.load)
  }

  /// Whether the mean CPU utilization of the in-service neighbors exceeds 75 %.
  var areNeighborsOverloaded: Bool {
    let reports = reports
    return reports.reduce(0) { $0 + Int($1.busy) } > 75 * reports.count
  }

  /// The projected CPU utilization of the other nodes after a key handover, from 0 to 1. See
  /// `Situation.Quantity.peerLoad`.
  private var peerLoad: Double {
    let reports = reports
    let unhealthy = reports.count(where: \.isUnhealthy)
    let healthy = (reports + (registry[id] == .serving ? [load] : [])).filter { !$0.isUnhealthy }
    // A single unhealthy neighbor is not extrapolated to the rest of the mesh.
    let others = unhealthy > 1 ? unhealthy * (servingNodes - 1) / reports.count : unhealthy
    let dead = members.deviations.count { $0.status == .dead && registry[$0.node] == .serving }
    // A healthy node that knows of dead members estimates the cost of moving their keys, not its own.
    let staying = servingNodes - others - dead - (dead > 0 && !load.isUnhealthy ? 0 : 1)
    guard staying > 0, !healthy.isEmpty else { return 1 }
    // The reports do not yet show the keys of nodes that have left since the last cycle.
    let growth = Double(max(Int64(servingNodes), healing.situation[.servingNodes])) / Double(staying) - 1
    let percent = healthy.reduce(0) { $0 + Double($1.busy) + Double($1.own) * growth } / Double(healthy.count)
    return min(percent / 100, 1)
  }
}

extension Situation {
  /// The number of requests over which the CPU time per request is averaged.
  private static let workSamples = 200.0

  fileprivate static func whole(_ value: Double) -> Int64 { Int64(min(value, 1e15)) }

  fileprivate mutating func measureRequests(
    _ serving: RequestQueue, _ reading: ResourceReading, timeout: Nanoseconds, over elapsed: Double
  ) {
    let ended = Int64(serving.served + serving.rejected)
    self[.arrivals] = Self.whole(Double(ended + Int64(serving.jobs.count) - self[.backlog]) * 1e3 / elapsed)
    if serving.served > 0 {
      // One cycle has too few requests to tell an overload from chance.
      let earlier = self[.work] > 0 ? Self.workSamples : 0
      let total = Double(self[.work]) * earlier + Double(reading.own) * elapsed
      self[.work] = Self.whole(total / (earlier + Double(serving.served)))
    }
    // If requests were queued but none completed, they waited for the whole cycle.
    let waited = self[.backlog] > 0 ? Self.whole(elapsed * 1e6) : 0
    self[.latency] = serving.served > 0 ? serving.time.count / Int64(serving.served) / 1_000 : waited
    self[.unserved] = min(Int64(serving.late + serving.rejected), ended) * 1_000_000 / max(ended, 1)
    self[.backlog] = Int64(serving.jobs.count)
    self[.admitted] = Int64(serving.limit)
    self[.timeout] = max(timeout.count / 1_000, 1)
  }

  fileprivate mutating func measureMemory(
    _ reading: ResourceReading, perRequest: UInt64, cache: UInt64, after before: Situation, over elapsed: Double
  ) {
    func share(_ bytes: UInt64) -> Int64 {
      reading.limit.map { Int64(min(Double(bytes) / Double($0), 1) * 1e6) } ?? 0
    }
    func unexplained(_ situation: Situation) -> Int64 {
      situation[.memory] - situation[.backlog] * situation[.requestMemory] - situation[.cacheMemory]
    }
    self[.memory] = share(reading.memory)
    self[.requestMemory] = share(perRequest)
    self[.cacheMemory] = share(cache)
    guard before.isMeasured else { return }
    let growth = unexplained(self) - unexplained(before)
    // Unchanged total memory indicates no leak, even if the backlog changed.
    self[.memoryGrowth] = self[.memory] == before[.memory] ? 0 : Self.whole(Double(growth) / elapsed)
  }
}
