import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineEngine
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaft

extension MeshSettings {
  /// Returns the format of the `healing` key: `off`, `on`, or a map of settings.
  static func healing(_ nodes: [String]) -> Format<HealingSettings?> {
    let section = HealingSettings.keys(nodes)
    return Format(
      read: { field throws(ScenarioError) in
        if case .map = field.value.content { return try section.read(field) }
        return try field.word(of: ["off", "on"]) == "on" ? section.standard : nil
      },
      write: { $0.map { Tree.map(section.write($0)) } ?? .plain("off") },
      schema: ["anyOf": [["enum": ["off", "on"]], section.schema]])
  }
}

extension HealingSettings {
  static func keys(_ nodes: [String]) -> Section<HealingSettings> {
    let time = Format<Nanoseconds>.duration(.milliseconds(1) ... .seconds(86_400))
    let limit = Section("The per-node rate limit for restarts, failovers and quarantines.", RemediationLimit()) {
      Key(
        "remediations", \.remediations, .integer(1...1_000),
        "The maximum number of restarts, failovers and quarantines of one node in six hours.")
    }
    var loop = LoopSettings.standard
    loop.policy = .guarded
    return Section(
      "How nodes detect and repair faults.",
      HealingSettings(
        coordinators: spread(min(5, nodes.count), over: nodes.count), rules: Rules(timing: coordinatorTiming),
        loop: loop)
    ) {
      Key(
        "coordinators", \.coordinators, .coordinators(nodes),
        "The initial members of the Raft group that decides which nodes are in service, as a count or a list of names."
      ).otherwise("5")
      Key(
        "replace_after", \.replaceAfter,
        Format<Nanoseconds>.duration(.seconds(1) ... .seconds(86_400)).orNil("never"),
        "How long a coordinator may be silent before another node replaces it, or `never`."
      ).written { $0.replaceAfter != defaultReplaceAfter }.otherwise("`1m`").page(
        "reference/healing.md#the-coordinator-group")
      Key(
        "spares", \.spares, .nodes(nodes),
        "The spare nodes, which own no keys until a scale-up. Fewer than half of all nodes may be spares."
      )
      .written { !$0.spares.isEmpty }.otherwise("none")
      Key(
        "spare_start", \.spareStart, .duration(upTo: .seconds(20)), "The startup time of a spare node, up to 20 s.")
      Key(
        "handover", \.handover, .duration(upTo: .seconds(3_600)),
        "The CPU time needed to take over all keys of a node that leaves service.")
      Key(
        "interval", \.loop.intervals, .intervals(time),
        "How often the control loop runs, as a map from health mode to duration. A single duration sets the "
          + "interval for `healthy` mode and caps the intervals of the other modes."
      )
      Key(
        "thresholds",
        within: Section("The thresholds above which a metric indicates a fault.", Self.standard) {
          Key("cpu", \.loop.limits.cpu, .threshold, "The alarm threshold for CPU utilization, from 1% to 99%.")
          Key("memory", \.loop.limits.memory, .threshold, "The alarm threshold for memory usage, from 1% to 99%.")
          Key(
            "queue", \.loop.limits.queue, .threshold,
            "The alarm threshold for requests in progress, as a percentage of `mesh.queue`, from 1% to 99%.")
          Key("loss", \.loop.limits.loss, .threshold, "The alarm threshold for a link's loss rate, from 1% to 99%.")
          Key(
            "dependency", \.loop.limits.dependency, .threshold,
            "The alarm threshold for the failure rate of upstream, name service and disk calls, from 1% to 99%.")
          Key(
            "latency", \.loop.limits.latencyTime, .latency,
            "The alarm threshold for request latency and link round-trip time."
          ).otherwise("based on earlier latencies")
        })
      Key<HealingSettings>.policy(
        among: PolicyCatalog.all + [.oracle], permanent: [.throttle, .degrade, .scaleUp],
        documented: "`none`, `guarded`, `experience`, `oracle`, `{always: [throttle]}`", \.loop.policy, \.command)
      Key(
        "decision_latency", \.loop.decisionLatency, .duration(upTo: .seconds(86_400)),
        "The virtual time that each policy decision takes. Does not apply to `none`.")
      Key("limit", \.loop.limit, limit.format.orNil("none"), limit.explanation).page(
        "reference/healing.md#limiting-disruption"
      )
      .otherwise("`none`").listing(limit)
      Key(
        "storm", \.loop.stormWindow, time.orNil("none"),
        "Pauses restarts, failovers and quarantines if three nodes need them within this time, and delays each by it."
      ).page("reference/healing.md#limiting-disruption").otherwise("`none`")
      Key(
        "remediations", \.loop.remediations, .remediations(of: .mesh), "The remediation actions that nodes may use."
      )
      .otherwise(
        "all")
      Key(
        "healthy_period", \.loop.healthyPeriod, time,
        "How long a node must be healthy before it returns to service.")
    } check: { healing, fields throws(ScenarioError) in
      if healing.spares.count * 2 >= nodes.count, let field = fields.optional("spares") {
        throw field.mismatch(expected: "fewer than half of the \(nodes.count) nodes")
      }
    }
  }

  fileprivate static let standard = HealingSettings(
    coordinators: [], rules: Rules(timing: coordinatorTiming), loop: .standard)

  /// The Raft timing of the coordinator group. The timeouts are long because messages between the group's
  /// members may cross several links.
  private static let coordinatorTiming: Timing = {
    do {
      return try Timing(electionTimeout: .seconds(1), .seconds(2), heartbeat: .milliseconds(250))
    } catch { preconditionFailure("\(error)") }
  }()

  fileprivate static func spread(_ count: Int, over nodes: Int) -> [NodeID] {
    (0..<count).map { NodeID(UInt32($0 * nodes / count)) }
  }
}

extension Format<[NodeID]> {
  /// Returns the format for the coordinator group members: a list of names, or a count. A count selects evenly
  /// spaced nodes.
  fileprivate static func coordinators(_ nodes: [String]) -> Format {
    let named = Format.nodes(nodes)
    return Format(
      read: { field throws(ScenarioError) in
        guard case .text(let text, plain: true) = field.value.content, let count = UInt64(text) else {
          return try named.read(field)
        }
        let maxCount = min(25, nodes.count)
        guard (1...UInt64(maxCount)).contains(count) else {
          throw field.mismatch(expected: "a coordinator group of 1 to \(maxCount) nodes")
        }
        return HealingSettings.spread(Int(count), over: nodes.count)
      },
      write: named.write, schema: ["anyOf": [ScenarioSchema.integer(1...25, "The number of nodes."), named.schema]])
  }
}

extension Format<Nanoseconds> {
  fileprivate static func duration(upTo maxDuration: Nanoseconds) -> Format {
    duration.checked { time, field throws(ScenarioError) in
      if time > maxDuration { throw field.mismatch(expected: "a time of at most \(Units.text(maxDuration))") }
    }
  }

  /// The format of a latency threshold: a positive duration up to the maximum measurable latency.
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

/// The control loop interval for each mode, in the order of `modes`.
private struct Intervals: Hashable, Sendable {
  static let modes = ["healthy", "degraded", "critical", "recovering"]
  var times: [Nanoseconds]
}

extension LoopSettings {
  fileprivate var intervals: Intervals {
    get { Intervals(times: [healthyInterval, degradedInterval, criticalInterval, recoveringInterval]) }
    set {
      healthyInterval = newValue.times[0]
      degradedInterval = newValue.times[1]
      criticalInterval = newValue.times[2]
      recoveringInterval = newValue.times[3]
    }
  }
}

extension Format<Intervals> {
  /// Returns the format of the `interval` key: a map from mode to interval, or a single interval. A single interval
  /// applies to `healthy` mode and caps the other modes.
  fileprivate static func intervals(_ time: Format<Nanoseconds>) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        let defaults = LoopSettings.standard.intervals.times
        guard case .map = field.value.content else {
          let maxDuration = try time.read(field)
          return Intervals(
            times: defaults.enumerated().map { $0.offset == 0 ? maxDuration : min(maxDuration, $0.element) })
        }
        let fields = try FieldReader(field.value, name: field.name, keys: Intervals.modes)
        var times = defaults
        for (index, mode) in Intervals.modes.enumerated() {
          if let field = fields.optional(mode) { times[index] = try time.read(field) }
        }
        return Intervals(times: times)
      }, write: { Tree.map(Array(zip(Intervals.modes, $0.times.map(Tree.duration)))) },
      schema: [
        "anyOf": [
          time.schema, ScenarioSchema.map("The interval in each mode.", Intervals.modes.map { ($0, time.schema) }),
        ]
      ])
  }
}
