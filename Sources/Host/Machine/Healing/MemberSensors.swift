import FaultlineControlLoop
import FaultlineHealing
import FaultlineObservation
import FaultlinePrimitives
import FaultlineRuntime

/// A manager's probes of one node, and the earlier values that its sensors need.
final class MemberSensors {
  let node: Int
  /// The result of the current cycle's membership query; nil while it is in progress.
  private(set) var reading: MembershipReading?
  private let run: HealingRun
  private var membershipQuery: ValueQuery?
  /// One query for each request, so that one that hangs does not hide the others.
  private var queries: [ValueQuery] = []
  private var ping: NodeOrder?
  private var isVoter = false
  private var failingSince: [String: Instant] = [:]
  /// The numbers of each value in the counting window, oldest first.
  private var samples: [String: [(at: Instant, number: Double)]] = [:]

  init(of node: Int, _ run: HealingRun) {
    self.node = node
    self.run = run
  }

  /// Starts the probes of a cycle. A spare has no server, so only its machine is probed.
  func begin(_ known: KnownMembership, until deadline: Instant, _ control: NodeControl, on host: HostContext) throws
  {
    reading = nil
    isVoter = known[node]?.isVoter == true
    // Without a leader, the known membership may be out of date.
    if known[node] != nil || known.leader == nil {
      membershipQuery = ValueQuery(run.membership.values, of: node, until: deadline)
    }
    ping = NodeOrder(nil, to: node, from: host, control)
    if known[node] == nil {
      samples = [:]
      failingSince = [:]
    } else {
      queries = run.sources.grouped(by: \.source.request).map { ValueQuery($0.elements, of: node, until: deadline) }
    }
    _ = try poll(on: host)
  }

  /// Returns whether all probes have ended.
  func poll(on host: HostContext) throws -> Bool {
    if let result = try membershipQuery?.poll(on: host) {
      membershipQuery = nil
      reading = MembershipReading(result, of: node, run.membership.settings, host.cluster)
    }
    queries = try queries.filter { query in
      guard let result = try query.poll(on: host) else { return true }
      take(result, at: host.clock)
      return false
    }
    return membershipQuery == nil && queries.isEmpty && ping?.outcome != nil
  }

  func close(on host: HostContext) {
    membershipQuery.take()?.close(on: host)
    for query in exchange(&queries, with: []) { query.close(on: host) }
  }

  private func take(_ result: ValueQuery.Reading, at now: Instant) {
    for name in Set(result.values.keys).union(result.failures.keys) {
      let failure = result.failures[name]?.last
      run.record(failure: failure, of: HealingRun.subject(ofValue: name))
      failingSince[name] = failure == nil || !isVoter ? nil : failingSince[name] ?? now
      samples[name]?.removeAll { now - $0.at > ClusterHealingSettings.countingWindow }
      if let number = result.values[name].flatMap({ Double($0.description) }) {
        samples[name, default: []].append((now, number))
      } else if failure == nil, run.settings.numberNames.contains(name) {
        run.record(invalid: name)
      }
    }
  }

  /// Returns the node as the loop sees it at the end of a cycle's probes.
  func member(in known: KnownMembership, at now: Instant) -> ClusterView.Member {
    let id = NodeID(UInt32(node))
    guard let isVoter = known[node]?.isVoter else { return .init(id, .spare, isReachable: ping?.outcome == .done) }
    var member = ClusterView.Member(id, isVoter ? .voter : .learner, isReachable: reading?.logIndex != nil)
    member.logIndex = reading?.logIndex
    member.incarnation = run.settings.incarnation.flatMap { samples[$0]?.last?.number.bitPattern }
    // The `silence` sensor covers a member that does not respond at all.
    guard member.isReachable else {
      failingSince = [:]
      return member
    }
    for sensor in run.settings.healer.loop.system.sensors {
      guard let source = run.settings.sensors[sensor.name] else { continue }
      member[sensor.metric] = value(of: source, at: now)
    }
    return member
  }

  private func value(of source: ServerHealingSettings.Source, at now: Instant) -> Double {
    if let check = source.failing { return failingSince[check].map { (now - $0).seconds } ?? 0 }
    if let gauge = source.value { return samples[gauge]?.last?.number ?? 0 }
    if let counter = source.increase { return increases(of: counter).reduce(0, +) }
    guard let histogram = source.mean else { return 0 }
    let latest = zip(increases(of: histogram + "_sum"), increases(of: histogram + "_count")).reversed().first {
      $1 > 0
    }
    return latest.map { $0 / $1 } ?? 0
  }

  /// Returns a counter's increases from each reading to the next. A counter starts from zero after a restart.
  private func increases(of counter: String) -> [Double] {
    let values = samples[counter]?.map(\.number) ?? []
    return zip(values, values.dropFirst()).map { $1 < $0 ? $1 : $1 - $0 }
  }
}
