import FaultlineExecutor
import FaultlineTriage

/// The stored form of a `TrialPlan`.
package struct PlanEntry: Codable {
  struct Crashes: Codable {
    let trials: Int
    let options: String
  }

  struct ShardEntry: Codable { let number, count: Int }

  static let category: String = "plan"

  let notices, points, rareEvents, excluded: [String]
  let survey, actions, kinds, requestedKinds, coverage: [String]?
  /// Early stores of version 1 count the runs that their survey lacks, and do not name them.
  var remainingExperiments: Int?
  let findsLeader, expectsFailover, isMerged: Bool
  let expectsLeakCheck: Bool?
  let assertions: [String: Bool]
  let baselineRows: [RowEntry]?
  let crashes: Crashes?
  let shards: [ShardEntry]

  init(_ plan: TrialPlan) {
    (notices, points, rareEvents, excluded) = (plan.notices, plan.points, plan.rareEvents, plan.excluded)
    (survey, actions, kinds) = (plan.survey, plan.actions, plan.kinds)
    (requestedKinds, coverage) = (plan.requestedKinds, plan.coverage)
    (findsLeader, expectsFailover, isMerged) = (plan.findsLeader, plan.expectsFailover, plan.isMerged)
    (expectsLeakCheck, assertions) = (plan.expectsLeakCheck, plan.assertions)
    baselineRows = plan.baselineRows?.map(RowEntry.init)
    crashes = plan.crashes.map { Crashes(trials: $0.trials, options: $0.options) }
    shards = plan.shards.map { ShardEntry(number: $0.number, count: $0.count) }
  }

  func plan() throws -> TrialPlan {
    var plan = TrialPlan()
    (plan.notices, plan.points, plan.rareEvents, plan.excluded) = (notices, points, rareEvents, excluded)
    let unnamed = 0..<min(max(remainingExperiments ?? 0, 0), Shard.limit)
    plan.survey = survey ?? unnamed.map { "remaining run \($0 + 1)" }
    (plan.actions, plan.kinds) = (actions ?? [], kinds ?? [])
    (plan.requestedKinds, plan.coverage) = (requestedKinds ?? [], coverage ?? [])
    (plan.findsLeader, plan.expectsFailover, plan.isMerged) = (findsLeader, expectsFailover, isMerged)
    (plan.expectsLeakCheck, plan.assertions) = (expectsLeakCheck, assertions)
    plan.baselineRows = try baselineRows?.map { try $0.row() }
    plan.crashes = crashes.map { CrashPlan(trials: $0.trials, options: $0.options) }
    plan.shards = shards.compactMap { Shard(number: $0.number, count: $0.count) }
    guard !shards.isEmpty, plan.shards.count == shards.count else {
      throw DecodingError.dataCorrupted(.init(codingPath: [], debugDescription: "found an invalid shard"))
    }
    return plan
  }
}
