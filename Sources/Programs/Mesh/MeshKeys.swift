import ControlLoop
import Language
import Membership
import Primitives
import Raft
import Routing
import World

extension MeshSettings {
  /// - Parameter nodes: the names of the nodes, which some keys accept as values.
  package static func keys(_ nodes: [String]) -> Section<MeshSettings> {
    Section("The settings of the program `mesh`.", defaults(nodes.count)) {
      Key("topology", \.shape, .topology(nodes), "Which nodes are linked.").page("mesh.md#shapes")
      Key(
        "hello", \.hello, Format<Nanoseconds>.positiveDuration.orNothing("none"),
        "The time between two hellos to each neighbor. With `none`, no hellos are sent, and every link counts as up."
      )
      Key(
        "missed_hellos", \.missedHellos, .integer(1...100), "Consecutive missing hellos after which a link is down."
      )
      Key(
        "period", \.membership.period, .duration(.microseconds(1) ... .seconds(86_400)),
        "The time in which each node probes one other node to detect failures.")
      Key(
        "probe_timeout", \.membership.probeTimeout, .positiveDuration,
        "How long a node waits for the answer to a probe before it asks other nodes to probe too."
      ).otherwise("`200ms`, at most a fifth of `period`")
      Key(
        "proxies", \.membership.proxies, .integer(0...100),
        "The number of nodes that are asked to probe too if a probe is not answered in time.")
      Key(
        "suspicion", \.membership.suspicionMultiplier, .integer(0...1_000),
        "How long a node is suspected before it counts as dead: this number × ⌈log₂(n + 1)⌉ periods, for n nodes.")
      Key(
        "targets", \.membership.targetSelection, .word(["random": .random, "round_robin": .roundRobin]),
        "Which node is probed next: a `random` one, or with `round_robin` every node once before any is probed again."
      )
      Key(
        "dead_contact", \.membership.deadContactInterval, .integer(0...1_000_000),
        "The number of periods between two pings to nodes that are considered dead. With 0, they are not pinged.")
      Key(
        "refresh", \.routing.refreshInterval, .duration(.milliseconds(1) ... .seconds(3_600)),
        "How often a node compares what it knows about the links with one of its neighbors.")
      Key(
        "requests", \.requests, .rate,
        "The rate of requests over all nodes. Each is for a random key and arrives at a random live node.")
      Key("timeout", \.timeout, .positiveDuration, "How long a request waits for its answer.")
      Key("work", \.work, .distribution, "The processor time that a request takes on the node that owns its key.")
      Key(
        "memory", \.memory, .size(0...1_000_000_000_000),
        "The memory that a request uses on the node that owns its key, until it is done. Only with `work`."
      ).written { $0.work != nil }
      Key(
        "queue", \.queue, .integer(1...1_000_000),
        "The maximum number of requests in progress on a node. Further ones are rejected. Only with `work`."
      ).written { $0.work != nil }
      Key(
        "healing", \.healing, healing(nodes),
        "Whether nodes repair the faults that they find: `off`, `on`, or a map of settings."
      ).page("healing.md").otherwise("`off`").listing(HealingSettings.keys(nodes))
    } check: { mesh, fields throws(ScenarioError) in
      try mesh.check(fields, nodes: nodes.count)
    }
  }

  /// Applies the rules and defaults that involve several keys.
  private mutating func check(_ fields: FieldReader, nodes: Int) throws(ScenarioError) {
    do { topology = try Topology(nodes: nodes, shape: shape) } catch {
      throw ScenarioError(
        at: fields.optional("topology")?.value.place ?? fields.place, "cluster.mesh.topology: \(error)")
    }
    let (period, timeout) = (fields.optional("period"), fields.optional("probe_timeout"))
    if timeout == nil { membership.probeTimeout = min(membership.probeTimeout, membership.period / 5) }
    guard membership.probeTimeout < membership.period else {
      throw ScenarioError(
        at: (timeout ?? period)?.value.place ?? fields.place,
        "cluster.mesh: a probe is given up after \(Units.text(membership.probeTimeout)), in a period of "
          + "\(Units.text(membership.period)); expected the period to be longer")
    }
    for key in ["memory", "queue"] where work == nil {
      guard let field = fields.optional(key) else { continue }
      throw ScenarioError(at: field.keyPlace, "\(field.name) without 'work'; expected requests that take time")
    }
    if hello == nil, healing != nil, let field = fields.optional("healing") {
      throw field.keyError("nodes without hellos see nothing of their links; expected a time for 'hello'")
    }
  }

  static func defaults(_ nodes: Int) -> MeshSettings {
    do { return MeshSettings(topology: try Topology(nodes: nodes, shape: .full), shape: .full) } catch {
      preconditionFailure("any number of nodes can be linked in full")
    }
  }
}

// MARK: - Shapes

extension Format<Shape> {
  fileprivate static func topology(_ nodes: [String]) -> Format {
    let columns = Format<Int>.integer(1...max(1, nodes.count))
    let pairs = "a list of pairs of nodes, such as [[n1, n2], [n2, n3]]"
    return Format(
      read: { field throws(ScenarioError) in
        let expected = "full, ring, or a map with grid, random or links"
        guard case .map = field.value.content else {
          switch try field.text(expected) {
          case "full": return .full
          case "ring": return .ring
          default: throw field.mismatch(expected: expected)
          }
        }
        let kinds = ["grid", "random", "links"]
        let fields = try FieldReader(field.value, name: field.name, keys: kinds)
        let (kind, inner) = try fields.exactlyOne(of: kinds)
        switch kind {
        case "grid":
          let grid = try FieldReader(inner.value, name: inner.name, keys: ["columns"])
          return .grid(columns: try columns.read(grid.required("columns")))
        case "random":
          let random = try FieldReader(inner.value, name: inner.name, keys: ["degree", "seed"])
          return .randomGeometric(
            meanDegree: Int(try random.required("degree").integer(in: 0...256)),
            seed: try random.optional("seed")?.integer(in: 0...UInt64.max) ?? 1)
        default: return .listed(try links(inner.list(pairs), nodes))
        }
      },
      write: { shape in
        switch shape {
        case .full: "full"
        case .ring: "ring"
        case .grid(let columns): "{grid: {columns: \(columns)}}"
        case .randomGeometric(let degree, let seed): "{random: {degree: \(degree), seed: \(seed)}}"
        case .listed(let edges):
          "{links: "
            + Spelling.list(
              edges.map { Spelling.list([$0.first, $0.second].map { Spelling.word(nodes[$0.index]) }) }) + "}"
        }
      },
      schema: [
        "anyOf": [
          ["enum": ["full", "ring"]],
          ScenarioSchema.map(
            "One of these shapes.",
            [
              (
                "grid",
                ScenarioSchema.map(
                  "Rows of nodes that are linked to their neighbors.", required: ["columns"],
                  [("columns", columns.schema)])
              ),
              (
                "random",
                ScenarioSchema.map(
                  "The nodes are random points on a square. The closest pairs are linked.", required: ["degree"],
                  [
                    ("degree", ScenarioSchema.integer(0...256, "The average number of neighbors of a node.")),
                    (
                      "seed",
                      [
                        "type": "integer", "minimum": 0,
                        "description": "The seed of the positions. The default is 1.",
                      ]
                    ),
                  ])
              ),
              (
                "links",
                [
                  "type": "array", "description": "The pairs of nodes that are linked.",
                  "items": [
                    "type": "array", "minItems": 2, "maxItems": 2, "items": ScenarioSchema.reference("nodeName"),
                  ],
                ]
              ),
            ]),
        ]
      ])
  }

  private static func links(_ pairs: [Field], _ nodes: [String]) throws(ScenarioError) -> [Edge] {
    let hosts = Hosts(nodes: nodes)
    var edges: [Edge] = []
    var seen: Set<Set<NodeID>> = []
    for pair in pairs {
      let ends = try hosts.hosts(pair, nodesOnly: true)
      guard ends.count == 2 else { throw pair.mismatch(expected: "two nodes that are linked") }
      guard seen.insert(Set(ends)).inserted else {
        throw pair.error(
          "\(quoted(nodes[ends[0].index])) and \(quoted(nodes[ends[1].index])) are linked twice; "
            + "expected it once")
      }
      edges.append(Edge(ends[0], ends[1]))
    }
    return edges
  }
}

// MARK: - Healing

extension MeshSettings {
  /// `off`, `on`, or a map of settings.
  private static func healing(_ nodes: [String]) -> Format<HealingSettings?> {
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
    return Section(
      "How nodes find and repair faults.",
      HealingSettings(
        council: spread(min(5, nodes.count), over: nodes.count), rules: Rules(timing: councilTiming),
        loop: .standard)
    ) {
      Key(
        "council", \.council, .council(nodes),
        "The nodes that decide together which nodes are out of service: their number, or a list of names."
      ).otherwise("5")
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
            "latency", \.loop.limits.latencyTime, .latency,
            "The limit for the latency of requests, and for the round-trip time of links."
          ).otherwise("based on earlier latencies")
        })
      Key("remedies", \.loop.remedies, .remedies, "The remedies that nodes may use.").otherwise("all")
      Key("cooldown", \.loop.cooldown, time, "The minimum time before a remedy is repeated on the same node.")
      Key(
        "remedy_timeout", \.loop.remedyTimeout, time, "How long a remedy has to help before the next one is tried.")
      Key("well_for", \.loop.wellFor, time, "How long a node must be healthy before it returns to service.")
    } check: { healing, fields throws(ScenarioError) in
      try healing.rules.timing.check(fields)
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

extension Format<RemedySet> {
  fileprivate static var remedies: Format {
    let names = ["restart", "reroute", "throttle", "failover", "quarantine", "release"]
    return Format(
      read: { field throws(ScenarioError) in
        var remedies: RemedySet = []
        for element in try field.list("a list of remedies, such as [restart, failover]") {
          let word = try element.word(of: names)
          if let place = names.firstIndex(of: word), let remedy = Remedy(rawValue: UInt8(place)) {
            remedies.insert(RemedySet(remedy))
          }
        }
        return remedies
      },
      write: { remedies in
        Spelling.list(Remedy.allCases.filter { remedies.contains($0) }.map { names[Int($0.rawValue)] })
      },
      schema: ["type": "array", "items": ["enum": .words(names)]])
  }
}

extension Format<Nanoseconds> {
  /// A duration up to the highest latency that the nodes can measure.
  fileprivate static var latency: Format {
    let longest = Nanoseconds(Metric.latency.ceiling)
    return Format(
      read: { field throws(ScenarioError) in
        let latency = try field.positiveDuration()
        guard latency <= longest else { throw field.mismatch(expected: "a time of at most \(Units.text(longest))") }
        return latency
      },
      write: Units.text, schema: ScenarioSchema.reference("duration"))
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
