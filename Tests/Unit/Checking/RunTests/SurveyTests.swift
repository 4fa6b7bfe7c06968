import FaultlineConfiguration
import FaultlineEngine
import FaultlineFuzzer
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineShrinker
import FaultlineTestTraits
import Foundation
import Testing

private func redis(_ cluster: String, _ rest: String...) throws -> Scenario {
  let text = """
    faultline: 1
    name: a
    duration: 20s
    cluster: {program: server, \(cluster), server: {command: redis-server, client: {builtin: redis}}}
    workload: {type: register, clients: 3, think: 100ms}
    expect: [linearizable]
    \(rest.joined(separator: "\n"))
    """
  return try ScenarioReader.read(text: text, file: "a.yaml")
}

@Suite("The survey of a hunt")
struct SurveyTests {
  private static let actions = "hunt: {actions: [{run: {nodes: n1, command: a}}, {run: {nodes: n2, command: b}}]}"

  @Test("Each action is tried alone, before a restart, under a partition, and with each other one")
  func actions() throws {
    let hunt = PlannedHunt(try redis("nodes: 3", Self.actions))
    let (first, second) = ("run “a” on n1", "run “b” on n2")
    let expected = [
      first, second, "partition of one node", "restart of all nodes", "restart of all nodes under load",
      "restart of the only informed voter", "\(first), then a restart", "\(second), then a restart",
      "\(first), under a partition", "\(second), under a partition", "\(first), then \(second)",
      "\(second), then \(first)",
    ]
    #expect(hunt.survey.map(\.name) == expected.map { "cluster: \($0)" })
    #expect(try expected.allSatisfy { try hunt.scenario(of: $0).validated != nil })
  }

  @Test("The clients are idle from the restart that follows an action, so that no write hides a lost one")
  func idleClients() throws {
    let run = try PlannedHunt(redis("nodes: 3", Self.actions)).scenario(of: "then a restart")
    #expect(run.faults.map { $0.actions[0].kind } == ["run", "power", "run", "power"])
    #expect(run.workload?.stop == run.faults[1].start)
  }

  @Test("A pair of actions is followed by a restart, which shows what they have left on the disks")
  func pair() throws {
    let run = try PlannedHunt(redis("nodes: 3", Self.actions)).scenario(of: "n1, then run")
    #expect(run.faults.map { $0.actions[0].kind } == ["run", "run", "power"])
  }

  @Test("The replicas of a damaged node restart with it, so that it can become their leader")
  func damagedReplica() throws {
    let hunt = PlannedHunt(try redis("nodes: 3", "hunt: {with: [damage]}"))
    #expect(hunt.survey.count { $0.name.contains("damage (flip) on n") } == 3)
    let run = try hunt.scenario(of: "damage")
    #expect(run.faults.map { $0.actions[0].sides.joined().count } == [1, 3])
  }

  @Test("Random runs favor a requested kind over another one of the same weight")
  func favored() throws {
    let hunt = PlannedHunt(try redis("nodes: 3", "hunt: {with: [wipe]}"))
    let runs = try stride(from: 2, through: 200, by: 2).map(hunt.trial)
    func count(_ kind: HuntKind) -> Int { runs.count { $0.faults.contains { $0.action.kind == kind.name } } }
    #expect(count(.wipe) > count(.latency) * 3 / 2)
  }

  @Test("A leader is also cut off in each direction alone")
  func oneWay() throws {
    let scenario = try ScenarioReader.read(path: "\(Repository.root)/scenarios/raft/leader-crash.yaml")
    let names = PlannedHunt(scenario).survey.map(\.name)
    #expect(names.suffix(2) == ["to", "from"].map { "cluster: no messages \($0) the leader" })
  }

  @Test("An action must succeed at each point of a sweep")
  func actionsInSweep() throws {
    let scenario = try redis("nodes: 3", Self.actions)
    let names = ["a=1", "a=2"].map { Set(HuntPoint(scenario, settings: $0).actionNamesInSweep) }
    #expect(names[0].count == 2 && names[0].isDisjoint(with: names[1]))
  }

  @Test("A survey leaves out the faults that the scenario excludes")
  func excluded() throws {
    #expect(try PlannedHunt(redis("nodes: 3", "hunt: {without: [crash, power, partition]}")).survey.isEmpty)
  }

  @Test("Random faults and the survey take turns, so that neither has to wait for the other")
  func turns() throws {
    let hunt = PlannedHunt(try redis("nodes: 3", Self.actions))
    var scheduler = Scheduler(hunt.points, seed: 1, survey: hunt.survey)
    let stages = (1...20).compactMap { scheduler.job($0, nil)?.stage }
    #expect(stages.prefix(6) == [.survey, .random, .survey, .survey, .survey, .random])
    #expect(scheduler.survey.isEmpty && stages.suffix(2).contains(.episodes) && stages.suffix(2).contains(.random))
  }

  @Test("A requested fault is tried in each role")
  func roles() throws {
    let names = PlannedHunt(try redis("nodes: [api, db1, db2]", "hunt: {with: [io_error]}")).survey.map(\.name)
    #expect(names.filter { $0.contains("on read") } == ["api", "db"].map { "cluster: EIO on read in \($0)" })
  }

  @Test("Each node of a role gets the common faults, because it may be a shard")
  func shards() throws {
    let dependencies = ["db1", "db2"].map { Dependency(caller: "api", callee: $0, port: 6_379) }
    let names = PlannedHunt(try redis("nodes: [api, db1, db2]"), dependencies: dependencies).survey.map(\.name)
    #expect(names.contains("api → db2:6379: crash") && names.contains("api → db1:6379: closed port"))
    #expect(!names.contains("api → db2:6379: closed port"))
  }

  @Test("A dependency is down for an hour, while the clients back off")
  func longOutage() throws {
    let hunt = PlannedHunt(
      try redis("nodes: [api, db]"), dependencies: [Dependency(caller: "api", callee: "db", port: 6_379)])
    let run = try hunt.scenario(of: "long outage")
    #expect(run.duration > .seconds(3_600) && run.workload?.backOffAfter != nil && run.validated != nil)
  }
}

@Suite("The faults that hunts generate")
struct GeneratedFaultTests {
  /// Returns each key of a fault's schema and each word that it accepts, as in `io_error.calls` and `io_error.calls=read`.
  private func declared(in schema: Any, at path: String) -> [String] {
    guard let schema = schema as? [String: Any] else { return [] }
    let words = (schema["enum"] as? [String] ?? []).map { "\(path)=\($0)" }
    let keys = (schema["properties"] as? [String: Any] ?? [:]).flatMap { key, value in
      ["\(path).\(key)"] + declared(in: value, at: "\(path).\(key)")
    }
    let alternatives = (schema["anyOf"] as? [Any] ?? []) + [schema["items"]].compactMap(\.self)
    return words + keys + alternatives.flatMap { declared(in: $0, at: path) }
  }

  private func written(in tree: Tree, at path: String) -> [String] {
    switch tree.content {
    case .map(let entries):
      entries.flatMap { ["\(path).\($0.key)"] + written(in: $0.value, at: "\(path).\($0.key)") }
    case .list(let elements): elements.flatMap { written(in: $0, at: path) }
    default: ["\(path)=\(tree)"]
    }
  }

  private func generatedFaults() throws -> [PlannedFault] {
    var dependency = Dependency(caller: "api", callee: "db1", port: 6_379)
    dependency.calls = [.init(label: "GET", afterMS: 2_000, nth: 2, isHTTP: true)]
    dependency.usesName = true
    dependency.canCalleeMove = true
    let requested = "hunt: {with: [wipe, damage, io_error]}"
    let hunts = [
      PlannedHunt(try redis("nodes: [api, db1, db2]"), dependencies: [dependency]),
      PlannedHunt(try redis("nodes: 5", requested, "clocks: {drift: 1%}")),
      PlannedHunt(try redis("nodes: 3", requested, "network: {transport: datagram}")),
    ]
    return try hunts.flatMap { hunt in
      try hunt.survey.flatMap { try hunt.scenario(of: $0.name).faults }
        + (1...60).flatMap { try hunt.scenario($0).faults }
    }
  }

  @Test("Every parameter and word of a hunted fault is generated, or documented as excluded")
  func coverage() throws {
    let schema = try JSONSerialization.jsonObject(with: Data(ScenarioSchema.json().utf8)) as? [String: Any]
    let fault = (schema?["$defs"] as? [String: Any])?["timedFault"] as? [String: Any]
    let properties = try #require(fault?["properties"] as? [String: Any])
    let context = ScenarioReader.faultContext(of: try redis("nodes: [api, db1, db2, db3, db4]"))
    let keys = PlannedHunt(try redis("nodes: [api, db]", "hunt: {with: [wipe, damage, io_error]}")).points[0].kinds
      .flatMap { $0.type.keyNames(context) }
    let all = Set(keys.flatMap { [$0] + declared(in: properties[$0] ?? [:], at: $0) })
    let pairs = try Set(generatedFaults().flatMap(\.actions)).flatMap { $0.fault.written(context) }
    let generated = Set(pairs.flatMap { [$0.key] + written(in: $0.value, at: $0.key) })

    let page = try String(contentsOfFile: "\(Repository.root)/docs/reference/hunt-strategy.md", encoding: .utf8)
    let section = page.split(separator: "\n#").first { $0.contains("# Never generated") } ?? ""
    let excluded = section.matches(of: /`([a-z_]+(?:[.=][\w.=]+)?)`/).map { String($0.1) }
    // The first is the default, which is not written. The second is in the schema only for triggers.
    let invisible = ["cut.of=responses", "io_error.calls=send"]
    let missing = all.subtracting(generated).subtracting(invisible).filter { name in
      !excluded.contains { name == $0 || name.hasPrefix("\($0).") || name.hasPrefix("\($0)=") }
    }
    #expect(missing.sorted() == [])
    #expect(generated.intersection(excluded).sorted() == [])
  }
}

extension Fault {
  fileprivate static func keyNames(_ context: FaultContext) -> [String] { keys(context).map(\.name) }
}

@Suite("The cost limit of a search run")
struct CostLimitTests {
  private func run(knownOverruns: [CostLimit.Overrun]) throws -> RunResult {
    var run = Run(try ScenarioReader.read(path: "\(Repository.root)/scenarios/raft/nemesis.yaml"))
    run.costLimit = CostLimit(cost: 1_000, knownOverruns: knownOverruns)
    return try run.perform()
  }

  @Test("The first run that exceeds it in some way is finished. Later ones are stopped, and never pass")
  func overruns() throws {
    let first = try run(knownOverruns: [])
    let later = try run(knownOverruns: [try #require(first.overrun)])
    #expect(first.verdict == .pass && later.verdict == .inconclusive && later.events < first.events)
    #expect(later.wasTooCostly && !first.wasTooCostly)
  }
}
