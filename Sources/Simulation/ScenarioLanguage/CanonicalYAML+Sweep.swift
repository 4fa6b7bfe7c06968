import FaultlineConfiguration
import FaultlineScenarios

extension Tree {
  static func sweep(_ plan: SweepPlan) -> Tree {
    var pairs: Pairs = []
    if let seeds = plan.seeds { pairs.append(("seeds", plain("\(seeds.lowerBound)..\(seeds.upperBound)"))) }
    if !plan.variations.isEmpty {
      pairs.append(("vary", map(plan.variations.map { ($0.key, list($0.alternatives)) })))
    }
    return map(pairs)
  }
}
