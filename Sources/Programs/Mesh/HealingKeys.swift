import FaultlineControlLoop
import FaultlineLanguage
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaft
import FaultlineWorld

extension MeshSettings {
  /// `off`, `on`, or a map of settings.
  static func healing(_ nodes: [String]) -> Format<HealingSettings?> {
    let section = HealingSettings.keys(nodes)
    return Format(
      read: { field throws(ScenarioError) in
        if case .map = field.value.content { return try section.read(field) }
        return try field.word(of: ["off", "on"]) == "on" ? section.standard : nil
      },
      write: { $0.map { Spelling.map(section.write($0)) } ?? "off" },
      schema: ["anyOf": [["enum": ["off", "on"]], section.schema]])
  }
}

extension HealingSettings {
  static func keys(_ nodes: [String]) -> Section<HealingSettings> {
    let time = Format<Nanoseconds>.duration(.milliseconds(1) ... .seconds(86_400))
    let limit = Section("A limit on the restarts, failovers and quarantines of one node.", RemedyLimit()) {
      Key("remedies", \.remedies, .integer(1...1_000), "The most such remedies within `per`.")
      Key("per", \.window, time, "The time for which a remedy counts.")
    }
    let storm = Section("A pause of these remedies if many nodes need them at once.", StormRule()) {
      Key("nodes", \.nodes, .integer(2...10_000), "The number of nodes that makes a storm.")
      Key("within", \.window, time, "The time in which they are counted. Each such remedy is delayed by it.")
      Key("pause", \.pause, time, "How long an operator has before the remedies go ahead.")
    }
    var loop = LoopSettings.standard
    loop.policy = .guarded
    return Section(
      "How nodes find and repair faults.",
      HealingSettings(
        council: spread(min(5, nodes.count), over: nodes.count), rules: Rules(timing: councilTiming),
        loop: loop)
    ) {
      Key(
        "council", \.council, .council(nodes),
        "The nodes that decide together which nodes are out of service: their number, or a list of names."
      ).otherwise("5")
      Key(
        "spares", \.spares, .nodes(nodes),
        "Nodes that own no keys until a loop scales up. They are fewer than half of all."
      )
      .written { !$0.spares.isEmpty }.otherwise("none")
      Key(
        "spare_start", \.spareStart, .duration(upTo: .seconds(20)), "How long a spare takes to start, up to 20 s.")
      Key(
        "handover", \.handover, .duration(upTo: .seconds(3_600)),
        "The processor time that it costs to take over as many keys as one node owns.")
      Key("election_timeout", \.rules.timing.election, .range, "The range of the council's election timeout.")
      Key(
        "heartbeat", \.rules.timing.heartbeat, .positiveDuration, "The heartbeat interval of the council's leader.")
      Key(
        "interval", \.loop.intervals, .intervals(time),
        "The time between two cycles of a node's control loop, by mode. A single duration applies to healthy nodes, and limits the other modes."
      )
      Key(
        "thresholds",
        within: Section("The limits of measured values. A higher value is a symptom of a fault.", Self.standard) {
          Key("cpu", \.loop.limits.cpu, .threshold, "The limit for processor utilization, from 1% to 99%.")
          Key("memory", \.loop.limits.memory, .threshold, "The limit for memory utilization, from 1% to 99%.")
          Key(
            "queue", \.loop.limits.queue, .threshold,
            "The limit for requests in progress, as a share of `mesh.queue`, from 1% to 99%.")
          Key("loss", \.loop.limits.loss, .threshold, "The limit for message loss on a link, from 1% to 99%.")
          Key(
            "dependency", \.loop.limits.dependency, .threshold,
            "The limit for failed calls to an upstream node, the name service or the disk, from 1% to 99%.")
          Key(
            "latency", \.loop.limits.latencyTime, .latency,
            "The limit for the latency of requests, and for the round-trip time of links."
          ).otherwise("based on earlier latencies")
        })
      Key("detector", \.loop.detector, .word, "`threshold`, or in addition a control chart: `ewma` or `cusum`.")
        .page("reference/healing.md#detectors")
      Key(
        "policy", .policy,
        "How remedies are chosen: `none`, `rules`, `guarded`, `experience`, `what_if`, `oracle`, or by a program of your own.",
        get: { ($0.loop.policy, $0.command) },
        set: { healing, value in
          healing.loop.policy = value.policy
          healing.command = value.command
        }
      ).page("how-to/policies.md").otherwise("`guarded`").listing(PolicyCommand.keys)
      Key(
        "thinking_time", \.loop.thinkingTime, .duration(upTo: .seconds(86_400)),
        "The virtual time that each answer of a policy takes. `none` and `rules` take none.")
      Key(
        "exploration", \.loop.exploration, .parts(decimals: 4, 0...1_000_000, "a percentage from 0% to 100%"),
        "The share of its decisions that `experience` makes at random.")
      Key("simulation_time", \.loop.simulationTime, time, "How long `what_if` takes to simulate one remedy.")
      Key(
        "arrangement", \.loop.arrangement, .word,
        "Where the control loops run: `node`, `region`, `hierarchy` or `central`."
      )
      .page("reference/healing.md#arrangements")
      Key(
        "region_size", \.regionSize, .integer(1...10_000), "A region is this many nodes with consecutive numbers.")
      Key("limit", \.loop.limit, limit.format.orNothing("none"), limit.explanation).page("reference/healing.md#restraint")
        .otherwise("`none`").listing(limit)
      Key("storm", \.loop.storm, storm.format.orNothing("none"), storm.explanation).page("reference/healing.md#restraint")
        .otherwise("`none`").listing(storm)
      Key("remedies", \.loop.remedies, .remedies, "The remedies that nodes may use.").otherwise("all")
      Key("cooldown", \.loop.cooldown, time, "The minimum time before a remedy is repeated on the same node.")
      Key(
        "remedy_timeout", \.loop.remedyTimeout, time, "How long a remedy has to help before the next one is tried.")
      Key("well_for", \.loop.wellFor, time, "How long a node must be healthy before it returns to service.")
    } check: { healing, fields throws(ScenarioError) in
      try healing.rules.timing.check(fields)
      if healing.spares.count * 2 >= nodes.count, let field = fields.optional("spares") {
        throw field.mismatch(expected: "fewer than half of the \(nodes.count) nodes")
      }
    }
  }

  fileprivate static let standard = HealingSettings(
    council: [], rules: Rules(timing: councilTiming), loop: .standard)

  /// The default timing of the council. It is slow because messages between its members may cross several links.
  private static let councilTiming: Timing = {
    do {
      return try Timing(electionTimeout: .seconds(1), .seconds(2), heartbeat: .milliseconds(250))
    } catch { preconditionFailure("\(error)") }
  }()

  fileprivate static func spread(_ count: Int, over nodes: Int) -> [NodeID] {
    (0..<count).map { NodeID(UInt32($0 * nodes / count)) }
  }
}

extension Format<[NodeID]> {
  /// The members of the council: a list of names, or their number. A number selects nodes that are evenly spaced in the
  /// list of all nodes.
  fileprivate static func council(_ nodes: [String]) -> Format {
    let named = Format.nodes(nodes)
    return Format(
      read: { field throws(ScenarioError) in
        guard case .text(let text, plain: true) = field.value.content, let count = UInt64(text) else {
          return try named.read(field)
        }
        let most = min(25, nodes.count)
        guard (1...UInt64(most)).contains(count) else {
          throw field.mismatch(expected: "a council of 1 to \(most) nodes")
        }
        return HealingSettings.spread(Int(count), over: nodes.count)
      },
      write: named.write, schema: ["anyOf": [ScenarioSchema.integer(1...25, "The number of nodes."), named.schema]])
  }
}

extension Format<(policy: Policy, command: PolicyCommand?)> {
  /// The name of a policy, or a map that describes a program.
  fileprivate static var policy: Format {
    let policies = PolicyCatalog.all + [.oracle]
    return Format(
      read: { field throws(ScenarioError) in
        if field.entries != nil { return (.guarded, try PolicyCommand.keys.read(field)) }
        let name = try field.word(of: policies.map(\.name))
        return (policies.first { $0.name == name } ?? .guarded, nil)
      },
      write: { $0.command.map(PolicyCommand.keys.format.write) ?? Spelling.word($0.policy.name) },
      schema: ["anyOf": [["enum": .words(policies.map(\.name))], PolicyCommand.keys.schema]])
  }
}

extension Format<RemedySet> {
  fileprivate static var remedies: Format {
    let all = Remedy.allCases.filter(RemedySet.all.contains)
    let names = all.map(\.word)
    return Format(
      read: { field throws(ScenarioError) in
        var remedies: RemedySet = []
        for element in try field.list("a list of remedies, such as [restart, failover]") {
          let word = try element.word(of: names)
          for remedy in all where remedy.word == word { remedies.insert(RemedySet(remedy)) }
        }
        return remedies
      },
      write: { Spelling.list(all.filter($0.contains).map(\.word)) },
      schema: ["type": "array", "items": ["enum": .words(names)]])
  }
}

extension Format<Nanoseconds> {
  fileprivate static func duration(upTo longest: Nanoseconds) -> Format {
    duration.checked { time, field throws(ScenarioError) in
      if time > longest { throw field.mismatch(expected: "a time of at most \(Units.text(longest))") }
    }
  }

  /// A duration up to the highest latency that the nodes can measure.
  fileprivate static var latency: Format {
    duration(upTo: Nanoseconds(Metric.latency.ceiling)).checked { _, field throws(ScenarioError) in
      _ = try field.positiveDuration()
    }
  }
}

extension LoopLimits {
  fileprivate var latencyTime: Nanoseconds? {
    get { latency.map { Nanoseconds($0) } }
    set { latency = newValue?.count }
  }
}

// MARK: Intervals

/// The time between two turns of a node's loop in each mode, in the order of `modes`.
private struct Intervals: Hashable, Sendable {
  static let modes = ["healthy", "degraded", "critical", "recovering"]
  var times: [Nanoseconds]
}

extension LoopSettings {
  fileprivate var intervals: Intervals {
    get { Intervals(times: [healthyInterval, degradedInterval, criticalInterval, recoveringInterval]) }
    set {
      (healthyInterval, degradedInterval) = (newValue.times[0], newValue.times[1])
      (criticalInterval, recoveringInterval) = (newValue.times[2], newValue.times[3])
    }
  }
}

extension Format<Intervals> {
  /// A map of intervals by mode, or a single interval. A single one is used for `healthy`, and is the upper limit of
  /// the others.
  fileprivate static func intervals(_ time: Format<Nanoseconds>) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        let usual = LoopSettings.standard.intervals.times
        guard case .map = field.value.content else {
          let longest = try time.read(field)
          return Intervals(times: usual.enumerated().map { $0.offset == 0 ? longest : min(longest, $0.element) })
        }
        let fields = try FieldReader(field.value, name: field.name, keys: Intervals.modes)
        var times = usual
        for (place, mode) in Intervals.modes.enumerated() {
          if let field = fields.optional(mode) { times[place] = try time.read(field) }
        }
        return Intervals(times: times)
      },
      write: { Spelling.map(Array(zip(Intervals.modes, $0.times.map(Units.text)))) },
      schema: [
        "anyOf": [
          time.schema, ScenarioSchema.map("The interval in each mode.", Intervals.modes.map { ($0, time.schema) }),
        ]
      ])
  }
}
