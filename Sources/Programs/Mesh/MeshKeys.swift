import FaultlineLanguage
import FaultlineMembership
import FaultlinePrimitives
import FaultlineRouting
import FaultlineWorkloads
import FaultlineWorld

extension MeshSettings {
  /// - Parameter nodes: the names of the nodes, which some keys accept as values.
  package static func keys(_ nodes: [String]) -> Section<MeshSettings> {
    Section("The settings of the program `mesh`.", defaults(nodes.count)) {
      Key(
        "topology", .topology(nodes), "Which nodes are linked.", get: { ($0.shape, $0.shapeFile) },
        set: { mesh, value in
          mesh.shape = value.shape
          mesh.shapeFile = value.file
        }
      ).page("reference/mesh.md#shapes")
      Key(
        "routes", \.weighsLatency, .word(["latency": true, "cost": false]),
        "What routes minimize: the `latency` that `network` gives to the links, if they differ in it, or their `cost` in `topology`."
      )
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
        "How long a node is suspected before it counts as dead, as the multiplier of `suspicion_formula`.")
      Key(
        "suspicion_formula", \.membership.suspicionFormula, .word,
        "For n nodes and a `suspicion` of m, `swim` is m × ⌈log₂(n + 1)⌉ periods. `memberlist` falls from six times m × max(1, log₁₀ n) periods to once that, as m − 2 other nodes confirm the suspicion."
      ).page("reference/mesh.md#failure-detectors")
      Key(
        "local_health", \.membership.localHealthLimit, .integer(0...100),
        "Lifeguard's local health: a node whose own probes fail stretches its period and its timeout by a factor of up to 1 + this."
      )
      Key(
        "phi", \.phi, .thousandths(1_000, 1_000_000, "a number from 1 to 1000"),
        "With this, a node suspects a neighbor if the φ accrual detector rates its missing hellos higher. Failed probes then raise no suspicions."
      )
      Key(
        "phi_min_deviation", \.phiDeviation, .positiveDuration,
        "The least standard deviation that φ assumes for the time between two hellos."
      ).otherwise("a tenth of `hello`")
      Key("phi_acceptable_pause", \.phiPause, .duration, "How late a hello may be before φ begins to rise.")
        .written { $0.phi != nil }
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
      Key(
        "requests_per_node", \.requestsPerNode, .rate,
        "In the place of `requests`: its rate for each node of the mesh.")
      Key(
        "traffic", \.traffic, TrafficShape.list,
        "How the rate varies: a list of `daily`, `ramp`, `burst`, `random` and `trace`, whose factors are multiplied."
      ).written { !$0.traffic.isEmpty }.otherwise("constant").page("reference/mesh.md#traffic")
      Key(
        "keys", \.keys, .keys,
        "The number of keys, or their distribution, such as `{zipf: {count: 1000, exponent: 0.99}}`.")
      Key("timeout", \.timeout, .positiveDuration, "How long an attempt of a request waits for its answer.")
      Key("retry", \.retry, RetrySettings.keys.format, RetrySettings.keys.explanation).otherwise("one attempt")
        .listing(RetrySettings.keys).page("reference/mesh.md#retries")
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
        "dependencies", \.dependencies, DependencySettings.keys(nodes).format,
        "What the owner of a key needs to serve a request. Only with `work`."
      ).page("reference/mesh.md#dependencies").otherwise("none").listing(DependencySettings.keys(nodes))
      Key(
        "healing", \.healing, healing(nodes),
        "Whether nodes repair the faults that they find: `off`, `on`, or a map of settings."
      ).page("reference/healing.md").otherwise("`off`").listing(HealingSettings.keys(nodes))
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
    let period = fields.optional("period")
    let timeout = fields.optional("probe_timeout")
    if timeout == nil { membership.probeTimeout = min(membership.probeTimeout, membership.period / 5) }
    guard membership.probeTimeout < membership.period else {
      throw ScenarioError(
        at: (timeout ?? period)?.value.place ?? fields.place,
        "cluster.mesh: a probe is given up after \(Units.text(membership.probeTimeout)), in a period of "
          + "\(Units.text(membership.period)); expected the period to be longer")
    }
    for key in ["memory", "queue", "dependencies"] where work == nil {
      guard let field = fields.optional(key) else { continue }
      throw ScenarioError(at: field.keyPlace, "\(field.name) without 'work'; expected requests that take time")
    }
    for key in ["phi_min_deviation", "phi_acceptable_pause"] where phi == nil {
      if let field = fields.optional(key) {
        throw field.keyError("the detector is not used; expected 'phi' beside it")
      }
    }
    if requests != nil, let field = fields.optional("requests_per_node") {
      throw field.keyError("there is 'requests' too; expected one of the two")
    }
    if let field = fields.optional("traffic"), !(1...1_000_000_000).contains(rate ?? 0) {
      throw field.keyError("expected 'requests' or 'requests_per_node' beside it, or a trace of up to 1000000/s")
    }
    if let field = fields.optional("traffic"), traffic.reduce(1, { $0 * $1.highestFactor }) > 1_000 {
      throw field.keyError("the product of the highest factors is above 1000; expected at most that")
    }
    membership.probesSuspect = phi == nil
    if hello == nil, let field = fields.optional(healing == nil ? "phi" : "healing"), healing != nil || phi != nil {
      throw field.keyError("nodes without hellos see nothing of their links; expected a time for 'hello'")
    }
  }

  package static let measureKeys: Section<MeshSettings>? = Section("The definitions of measures.", defaults(1)) {
    Key("utility", \.utility, Utility.keys.format, Utility.keys.explanation).written { $0.utility != Utility() }
    Key("harm", \.measuresHarm, .flag, "Whether `harm` is measured even if no expectation needs it.").written {
      $0.measuresHarm
    }
  }

  static func defaults(_ nodes: Int) -> MeshSettings {
    do { return MeshSettings(topology: try Topology(nodes: nodes, shape: .full), shape: .full) } catch {
      preconditionFailure("any number of nodes can be linked in full")
    }
  }
}

extension DependencySettings {
  fileprivate static func keys(_ nodes: [String]) -> Section<DependencySettings> {
    Section("What the owner of a key needs to serve a request.", DependencySettings()) {
      Key(
        "upstream", \.upstream, .nodes(nodes), "The nodes from one of which the data of a key is fetched, in turn."
      )
      .written { !$0.upstream.isEmpty }.otherwise("none")
      Key(
        "name_service",
        .nodes(nodes).checked { list, field throws(ScenarioError) in
          if list.count != 1 { throw field.mismatch(expected: "one node") }
        }, "The node at which the addresses of the upstream nodes are looked up.",
        get: { $0.nameService.map { [$0] } }, set: { $0.nameService = $1.first })
      Key("ttl", \.timeToLive, .positiveDuration, "How long these addresses are valid.")
      Key("cache", \.cache, .size(0...1_000_000_000_000), "The most memory in which a node keeps fetched data.")
      Key("entry", \.entry, .size(1...1_000_000_000), "The size of one key's data.")
      Key("log", \.logs, .flag, "Whether a request is answered only once a record of it is on the owner's disk.")
      Key(
        "timeout", \.timeout, .positiveDuration,
        "How long a node waits for an upstream node, the name service or its disk.")
    } check: { settings, fields throws(ScenarioError) in
      guard settings.upstream.isEmpty, settings.nameService != nil || settings.cache > 0,
        let field = fields.optional(settings.cache > 0 ? "cache" : "name_service")
      else { return }
      throw ScenarioError(at: field.keyPlace, "\(field.name) without 'upstream'; expected nodes to fetch data from")
    }
  }
}
