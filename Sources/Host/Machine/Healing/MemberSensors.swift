import FaultlineControlLoop
import FaultlineHealing
import FaultlinePrimitives

/// A manager's probes of one node, and the earlier values that its sensors need.
final class MemberSensors {
  private typealias Values = [MetricSelector: Double]

  let node: Int
  /// The result of the current cycle's membership query; nil while it is in progress.
  private(set) var reading: MembershipReading?
  private let run: HealingRun
  private var query: MembershipQuery?
  private var scrape: HTTPCall?
  private var ping: NodeOrder?
  private var checks: [(sensor: String, actions: ActionSequence)] = []
  private var failingSince: [String: Instant] = [:]
  /// The scrapes of the counting window, oldest first.
  private var scrapes: [(at: Instant, values: Values)] = []

  init(of node: Int, _ run: HealingRun) {
    self.node = node
    self.run = run
  }

  /// Starts the probes of a cycle. A spare has no server, so only its machine is probed.
  func begin(_ known: KnownMembership, until deadline: Instant, on host: MachineHost) {
    reading = nil
    if known[node]?.isVoter != true { failingSince = [:] }
    // Without a leader, the known membership may be out of date.
    if known[node] != nil || known.leader == nil {
      query = MembershipQuery(run.membership, of: node, until: deadline, on: host)
    }
    ping = NodeOrder(nil, to: node, from: host)
    guard let member = known[node] else { return scrapes = [] }
    scrape = run.settings.metricsRequest.map {
      HTTPCall($0, ["node": host.cluster.names[node]], until: deadline, on: host)
    }
    for (name, source) in run.settings.sensors.sorted(by: { $0.key < $1.key }) {
      guard member.isVoter, let actions = source.check else { continue }
      checks.append((name, ActionSequence(actions, for: node, known, until: deadline, on: host)))
    }
  }

  /// Returns whether all probes have ended.
  func poll(on host: MachineHost) -> Bool {
    if let result = query?.poll(on: host) {
      query = nil
      reading = result
    }
    if let result = scrape?.poll(on: host) {
      scrape = nil
      take(scrape: result, at: host.clock)
    }
    checks = checks.filter { name, actions in
      guard let outcome = actions.poll(on: host) else { return true }
      failingSince[name] = outcome == .done ? nil : failingSince[name] ?? host.clock
      run.record(outcome, of: HealingRun.subject(ofCheck: name))
      return false
    }
    return query == nil && scrape == nil && checks.isEmpty && ping?.outcome != nil
  }

  func close(on host: MachineHost) {
    query.take()?.close(on: host)
    scrape.take()?.close(on: host)
    for check in exchange(&checks, with: []) { check.actions.cancel() }
  }

  private func take(scrape result: Result<[UInt8], HTTPCall.Failure>, at now: Instant) {
    let lines = (try? result.get())?.split(separator: UInt8(ascii: "\n")) ?? []
    let reason = if case .failure(let failure) = result { failure.reason } else { "the server does not export it" }
    var values = Values()
    for selector in run.settings.selectors {
      values[selector] = selector.value(in: lines)
      run.record(values[selector] == nil ? .failed(reason) : .done, of: HealingRun.subject(of: selector))
    }
    scrapes.removeAll { now - $0.at > ClusterHealingSettings.countingWindow }
    if !lines.isEmpty { scrapes.append((now, values)) }
  }

  /// Returns the node as the loop sees it at the end of a cycle's probes.
  func member(in known: KnownMembership, at now: Instant) -> ClusterView.Member {
    let id = NodeID(UInt32(node))
    guard let isVoter = known[node]?.isVoter else { return .init(id, .spare, isReachable: ping?.outcome == .done) }
    var member = ClusterView.Member(id, isVoter ? .voter : .learner, isReachable: reading?.logIndex != nil)
    member.logIndex = reading?.logIndex
    member.incarnation = run.settings.incarnation.flatMap { scrapes.last?.values[$0]?.bitPattern }
    // The `silence` sensor covers a member that does not respond at all.
    guard member.isReachable else {
      failingSince = [:]
      return member
    }
    for sensor in run.settings.healer.loop.system.sensors {
      guard let source = run.settings.sensors[sensor.name] else { continue }
      member[sensor.metric] = failingSince[sensor.name].map { (now - $0).seconds } ?? value(of: source)
    }
    return member
  }

  private func value(of source: ServerHealingSettings.Source) -> Double {
    if let gauge = source.metric { return scrapes.last?.values[gauge] ?? 0 }
    if let counter = source.increase { return increases(of: counter).reduce(0, +) }
    guard let histogram = source.mean else { return 0 }
    let counts = increases(of: histogram.count)
    return counts.lastIndex { $0 > 0 }.map { increases(of: histogram.sum)[$0] / counts[$0] } ?? 0
  }

  /// Returns a counter's increases from each scrape to the next. A counter starts from zero after a restart.
  private func increases(of counter: MetricSelector) -> [Double] {
    let values = scrapes.map { $0.values[counter] ?? 0 }
    return zip(values, values.dropFirst()).map { $1 < $0 ? $1 : $1 - $0 }
  }
}
