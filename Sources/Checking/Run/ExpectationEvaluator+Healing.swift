import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios

extension ExpectationEvaluator {
  func heals(_ kinds: [String], within bound: Nanoseconds) -> Finding {
    func found(_ outcome: Finding.Outcome, _ detail: String) -> Finding {
      Finding(name: "heals", outcome: outcome, detail: detail)
    }
    if let harm = healing?.harm { return found(.violated, harm) }
    let injections = healing?.injections.filter { kinds.contains($0.kind) } ?? []
    if let miss = injections.lazy.compactMap({ self.miss(of: $0, bound) }).first { return found(.violated, miss) }
    let restored = injections.filter { $0.restored != nil }
    // Each kind needs at least one evaluated fault, because recovery from one kind proves nothing about another.
    for kind in kinds where !restored.contains(where: { $0.kind == kind }) {
      if let short = injections.first(where: { $0.kind == kind && $0.until - $0.from < bound }) {
        return found(
          .inconclusive, "the \(kind) ended after \(text(short.until - short.from)), before the healing deadline")
      }
      return found(.inconclusive, "there were too few requests for the nodes that '\(kind)' affected")
    }
    let slowest = restored.compactMap(\.restored).max() ?? .zero
    guard slowest <= bound else {
      return found(
        .inconclusive,
        "no request failed after \(text(bound)), but the next request came only after \(text(slowest))")
    }
    let baseline = restored.map(\.baselineFailureRate).max() ?? 0
    let caveat =
      baseline > 0 ? ", except the \(HumanFormat.percent(100 * baseline)) that also fail without faults" : ""
    return found(.passed, "service was restored after at most \(text(slowest)), within \(text(bound))\(caveat)")
  }

  /// Describes how a fault missed its healing deadline. Returns nil if the fault was healed in time, or if the run
  /// does not prove otherwise.
  private func miss(of injection: HealingReport.Injection, _ bound: Nanoseconds) -> String? {
    let hostNames = injection.hosts.prefix(4).map { clients.recording.processes[$0.index] }.listed
    let what = "the \(injection.kind) of \(hostNames)\(injection.hosts.count > 4 ? " and others" : "")"
    switch injection.service {
    case .lost where injection.until - injection.from < bound: return nil
    case .lost(let degraded):
      let share = HumanFormat.percent(100 * degraded)
      return "\(what) was not healed in the \(text(injection.until - injection.from)) that it lasted"
        + (degraded > 0
          ? ": \(share) of the affected requests got degraded responses (data missing or not recorded)" : "")
    case .restored(let time) where time.lowerBound > bound:
      return "\(what) was healed after \(text(time.upperBound)), expected within \(text(bound))"
    case .unknown(let lastFailure) where lastFailure > bound:
      return
        "\(what) still caused requests to fail after \(text(lastFailure)); expected it to be healed within \(text(bound))"
    case .restored, .unknown: return nil
    }
  }
}
