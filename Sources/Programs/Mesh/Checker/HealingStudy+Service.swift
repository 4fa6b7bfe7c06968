import FaultlineControlLoop
import FaultlineIncidents
import FaultlinePrimitives
import FaultlineScenarios

/// Evaluates the service as clients experienced it.
extension HealingStudy {
  /// The minimum number of requests needed to conclude that a fault caused no outage.
  private static let minRequests = 8

  /// Determines when the requests affected by a fault returned to the success rate of the fault-free baseline.
  ///
  /// If service was restored before the next fault started, this fault is not blamed for requests that fail during
  /// later faults or up to `bound` after them. It is blamed only if requests keep failing beyond that point.
  func evaluate(_ injection: inout HealingReport.Injection, within bound: Nanoseconds, among faults: [FaultTruth]) {
    func service(from start: Instant, until end: Instant) -> HealingReport.Injection {
      var part = HealingReport.Injection(kind: injection.kind, hosts: injection.hosts, from: start, until: end)
      evaluate(&part)
      return part
    }
    let later = faults.filter { $0.from > injection.from && $0.from < injection.until }
    guard let next = later.map(\.from).min(), let last = later.map(\.until).max(),
      case let early = service(from: injection.from, until: next), early.restored ?? .zero > .zero
    else { return evaluate(&injection) }
    injection.service = early.service
    injection.baselineFailureRate = early.baselineFailureRate
    guard last + bound < injection.until else { return }
    let late = service(from: last + bound, until: injection.until)
    if case .lost = late.service { injection.service = late.service }
  }

  private func evaluate(_ injection: inout HealingReport.Injection) {
    let during = injection.from..<injection.until
    let isAffected = affects(injection.hosts)
    let healthy = baselines.withoutFaults.filter { during.contains($0.at) }
    let sample = requests.filter {
      during.contains($0.at) && isAffected($0) && healthy.outcome(of: $0.number) != .failed
    }
    let affected = healthy.filter(isAffected)
    injection.baselineFailureRate =
      Double(affected.count { $0.outcome == .failed }) / Double(max(affected.count, 1))
    let baselineRate = max(Self.failureRateUpperBound(of: affected), Self.failureRateUpperBound(of: healthy))
    guard let outage = Outage(sample.map { $0.outcome != .served }, baselineRate: baselineRate) else {
      let late = sample.suffix(sample.count / 2)
      let expected = max(baselineRate, 0.005) * Double(late.count)
      // A small increase in failures is not an outage, but it is significant if it persists.
      if Double(late.count { $0.outcome != .served }) > expected + 3 * expected.squareRoot() + 2 {
        injection.service = .lost(degraded: Double(late.count { $0.outcome == .degraded }) / Double(late.count))
        return
      }
      // The absence of an outage is conclusive only if the test has enough power to detect a 50 % failure rate.
      let hasPower = Outage(sample.indices.map { $0 % 2 == 0 }, baselineRate: baselineRate) != nil
      if hasPower, sample.count >= Self.minRequests { injection.service = .restored(.zero ... .zero) }
      return
    }
    let lastFailure = sample[outage.last].at - injection.from
    if outage.isOver, let success = sample[outage.last...].first(where: { $0.outcome == .served }) {
      injection.service = .restored(lastFailure...success.at - injection.from)
    } else if lastFailure * 2 >= injection.until - injection.from {
      injection.service = .lost(degraded: Double(sample.count { $0.outcome == .degraded }) / Double(sample.count))
    } else {
      injection.service = .unknown(lastFailure: lastFailure)
    }
  }

  /// Returns a predicate for the requests that a fault on `hosts` affects: requests for their keys, or all requests
  /// if a host is a shared dependency. Requests sent directly to these hosts are excluded, because a partitioned or
  /// hung node can never serve its own clients.
  private func affects(_ hosts: [NodeID]) -> (ClientRequest) -> Bool {
    let hosts = Set(hosts.filter { $0.index < mesh.topology.nodes })
    guard hosts.count < mesh.topology.nodes else { return { _ in true } }
    let needed = (mesh.dependencies?.upstream ?? []) + [mesh.dependencies?.nameService].compactMap(\.self)
    let isNeeded = !hosts.isDisjoint(with: needed)
    return { (isNeeded || hosts.contains($0.home)) && !hosts.contains($0.node) }
  }

  /// Returns an upper confidence bound for the failure rate: the observed rate plus two standard deviations.
  private static func failureRateUpperBound(of requests: [ClientRequest]) -> Double {
    let failed = Double(requests.count { $0.outcome == .failed })
    return (failed + 2 * failed.squareRoot()) / Double(max(requests.count, 1))
  }

  /// The effect of remediation on client requests, or nil if there is no baseline run to compare with. `harm`
  /// counts the requests that fail only with remediation, and `benefit` counts the requests that fail only without
  /// it.
  var changes: (harm: Int, benefit: Int)? {
    guard let baseline = baselines.withoutRemediations else { return nil }
    return (requests.failures(notIn: baseline), baseline.failures(notIn: requests))
  }

  /// A description of how remediation made the service worse, or nil if it did not.
  ///
  /// Once the two compared runs diverge, random packet loss causes different requests to fail in each. To count as
  /// harm, the net increase in failures must therefore exceed both three standard deviations (McNemar's test) and
  /// 0.5 % of the requests affected by the faults.
  var harm: String? {
    guard let (harm, benefit) = changes, Double(harm - benefit) > 3 * Double(harm + benefit).squareRoot() else {
      return nil
    }
    let isAffected = affects(injections.flatMap(\.hosts))
    guard (harm - benefit) * 200 > requests.count(where: isAffected) else { return nil }
    return "remediation made things worse: \(HumanFormat.count(UInt64(harm), "request")) of "
      + "\(HumanFormat.count(UInt64(requests.count))) failed only with remediation, which saved "
      + HumanFormat.count(UInt64(benefit))
  }

  /// Returns the client-side measures, such as response time, utility, harm and benefit.
  ///
  /// - Parameter spareTime: the total time that spare nodes spent in service.
  func serviceFigures(spareTime: Nanoseconds, lasting duration: Nanoseconds) -> [Figures] {
    let others = mesh.topology.nodes - (mesh.healing?.spares.count ?? 0)
    let disruptive = ManagedSystem.mesh.remediations.filter(\.isDisruptive).map(\.word)
    let utility = mesh.scoring.utility.value(
      of: requests, timeout: mesh.timeout, spares: spareTime.seconds / max(duration.seconds, 1e-9) / Double(others),
      remediations: incidents.flatMap(\.summary.actions).count {
        disruptive.contains($0.remediation) && $0.outcome != "refused"
      })
    guard let utility else { return [] }
    let times = requests.map { Double(max($0.time, $0.outcome == .failed ? mesh.timeout : .zero).count) }
    var figures = [Figures(.responseTime, times), Figures(.utility, [utility])]
    guard mesh.healing != nil else { return figures }
    figures.append(Figures(.degradedAnswers, [Double(requests.count { $0.outcome == .degraded })]))
    figures.append(Figures(.spareTime, [Double(spareTime.count)]))
    guard let (harm, benefit) = changes,
      let without = mesh.scoring.utility.value(of: baselines.withoutRemediations ?? [], timeout: mesh.timeout)
    else { return figures }
    return figures + [
      Figures(.harm, [Double(harm)]), Figures(.benefit, [Double(benefit)]),
      Figures(.utilityLost, [max(without - utility, 0)]),
    ]
  }
}
