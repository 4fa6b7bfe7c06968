import FaultlineConfiguration
import FaultlineEngine
import FaultlineMembership
import FaultlinePrimitives
import FaultlineRouting
import FaultlineScenarios
import FaultlineWorkloads

extension MeshSettings {
  /// Returns the scenario keys of the `mesh` program.
  ///
  /// - Parameter nodes: the names of the nodes, which some keys accept as values.
  package static func keys(_ nodes: [String]) -> Section<MeshSettings> {
    Section("The settings of the `mesh` program.", defaults(nodes.count)) {
      Key(
        "topology", .topology(nodes), "The network topology, which defines the direct links between nodes.",
        get: { ($0.shape, $0.shapeFile) },
        set: { mesh, value in
          mesh.shape = value.shape
          mesh.shapeFile = value.file
        }
      ).page("reference/mesh.md#topologies")
      Key(
        "hello", \.hello, Format<Nanoseconds>.positiveDuration.orNil("none"),
        "The interval between hellos (heartbeats) to each neighbor. With `none`, every link is assumed to be up."
      )
      Key(
        "period", \.membership.period, .duration(.microseconds(1) ... .seconds(86_400)),
        "The SWIM protocol period. Each node probes one other node per period.")
      Key(
        "probe_timeout", \.membership.probeTimeout, .positiveDuration,
        "How long a node waits for a probe's ack before it starts indirect probes."
      ).otherwise("`200ms`, at most a fifth of `period`")
      Key(
        "suspicion", \.membership.suspicionMultiplier, .integer(0...1_000),
        "How long a node is suspected before it is declared dead. The value is the multiplier in `suspicion_formula`."
      )
      Key(
        "suspicion_formula", \.membership.suspicionFormula, .word,
        "How the suspicion timeout is computed from the node count n and the `suspicion` multiplier m. With "
          + "`swim`, it is m × ⌈log₂(n + 1)⌉ periods. With `memberlist`, it starts at 6t and falls to "
          + "t = m × max(1, log₁₀ n) periods after m − 2 other nodes confirm the suspicion."
      ).page("reference/mesh.md#failure-detectors")
      Key(
        "max_suspicion_factor", \.membership.maxSuspicionFactor, .integer(1...100),
        "With the `memberlist` formula, the ratio of an unconfirmed suspicion's timeout to the minimum."
      ).written { $0.membership.maxSuspicionFactor != Membership.Settings.standard.maxSuspicionFactor }
      Key(
        "gossip_interval", \.membership.gossipInterval, .duration(.zero ... .seconds(3_600)),
        "How often a node sends membership updates to three random nodes. With `0s`, only probes carry updates."
      ).written { $0.membership.gossipInterval > .zero }
      Key(
        "local_health", \.membership.localHealthLimit, .integer(0...100),
        "How much a node slows its probing when its probes fail (Lifeguard's maximum local health score). "
          + "`period` and `probe_timeout` grow by a factor of up to 1 plus this value."
      )
      Key(
        "phi", \.phi, .thousandths(1_000, 1_000_000, "a number from 1 to 1000"),
        "The suspicion threshold of the φ accrual failure detector. If set, nodes are suspected because of "
          + "missing heartbeats instead of failed probes."
      )
      Key(
        "targets", \.membership.targetSelection, .word(["random": .random, "round_robin": .roundRobin]),
        "How probe targets are chosen: `random` picks any node, and `round_robin` probes each node once per pass."
      )
      Key(
        "dead_contact", \.membership.deadContactInterval, .integer(0...1_000_000),
        "How often nodes that are considered dead are pinged, in protocol periods. 0 disables these pings.")
      Key(
        "refresh", \.routing.refreshInterval, .duration(.milliseconds(1) ... .seconds(3_600)),
        "How often a node compares its link-state database with one of its neighbors.")
      Key(
        "requests", \.requests, .rate,
        "The total request rate. Each request is for a random key and arrives at a random live node.")
      Key(
        "traffic", \.traffic, TrafficShape.list,
        "How the request rate varies over time, as a list of traffic shapes: `daily`, `ramp`, `burst`, `random` "
          + "or `trace`. The factors of all shapes are multiplied."
      ).written { !$0.traffic.isEmpty }.otherwise("constant").page("reference/mesh.md#traffic")
      Key(
        "keys", \.keys, .keys,
        "Which keys clients request: a key count or a distribution such as `{zipf: {count: 1000, exponent: 0.99}}`."
      )
      Key("timeout", \.timeout, .positiveDuration, "The timeout for each request attempt.")
      Key(
        "reconnect", \.reconnectTime, .duration(.zero ... .seconds(86_400)),
        "How long the clients of a stopped node lose their requests before they reconnect to another node."
      ).otherwise("`0s`, and `10s` in a score")
      Key("retry", \.retry, RetrySettings.keys.format, RetrySettings.keys.explanation).otherwise("one attempt")
        .listing(RetrySettings.keys).page("reference/mesh.md#retries")
      Key("work", \.work, .distribution, "The CPU time that a request takes on the node that owns its key.")
      Key(
        "memory", \.memory, .size(0...1_000_000_000_000),
        "The memory that each in-progress request uses on the node that owns its key. Requires `work`."
      ).written { $0.work != nil }
      Key(
        "queue", \.queue, .integer(1...1_000_000),
        "The maximum number of requests in progress on a node. Excess requests are rejected. Requires `work`."
      ).written { $0.work != nil }
      Key(
        "dependencies", \.dependencies, DependencySettings.keys(nodes).format,
        "The services that a key's owner depends on to serve a request. Requires `work`."
      ).page("reference/mesh.md#dependencies").otherwise("none").listing(DependencySettings.keys(nodes))
      Key(
        "healing", \.healing, healing(nodes),
        "Whether nodes repair the faults that they find: `off`, `on`, or a map of settings."
      ).page("reference/healing.md").otherwise("`off`").listing(HealingSettings.keys(nodes))
    } check: { mesh, fields throws(ScenarioError) in
      try mesh.check(fields, nodes: nodes.count)
    }
  }

  /// Validates the constraints between keys, and fills in defaults that depend on other keys.
  private mutating func check(_ fields: FieldReader, nodes: Int) throws(ScenarioError) {
    do { topology = try Topology(nodes: nodes, shape: shape) } catch {
      throw ScenarioError(
        at: fields.optional("topology")?.value.location ?? fields.location, "cluster.mesh.topology: \(error)")
    }
    let period = fields.optional("period")
    let timeout = fields.optional("probe_timeout")
    if timeout == nil { membership.probeTimeout = min(membership.probeTimeout, membership.period / 5) }
    guard membership.probeTimeout < membership.period else {
      throw ScenarioError(
        at: (timeout ?? period)?.value.location ?? fields.location,
        "cluster.mesh: found a probe timeout of \(Units.text(membership.probeTimeout)) and a period of "
          + "\(Units.text(membership.period)); the period must be longer than the probe timeout")
    }
    for key in ["memory", "queue", "dependencies"] where work == nil {
      guard let field = fields.optional(key) else { continue }
      throw ScenarioError(at: field.keyLocation, "\(field.name) is set without 'work'; expected 'work' to be set")
    }
    if let field = fields.optional("traffic"), !(1...1_000_000_000).contains(rate ?? 0) {
      throw field.keyError(
        "no valid base rate; set 'requests', or use a trace of up to 1000000/s")
    }
    if let field = fields.optional("traffic"), traffic.reduce(1, { $0 * $1.highestFactor }) > 1_000 {
      throw field.keyError("the combined peak traffic multiplier is above 1000; reduce the multipliers")
    }
    membership.probesSuspect = phi == nil
    if hello == nil, let field = fields.optional(healing == nil ? "phi" : "healing"), healing != nil || phi != nil {
      throw field.keyError("nodes cannot monitor their links without heartbeats; set 'hello' to a duration")
    }
  }

  package static let measureKeys: Section<MeshSettings>? = Section("How measures are computed.", defaults(1)) {
    ServiceScoring.keys.map { $0.within(\MeshSettings.scoring) }
  }

  static func defaults(_ nodes: Int) -> MeshSettings {
    do { return MeshSettings(topology: try Topology(nodes: nodes, shape: .full), shape: .full) } catch {
      preconditionFailure("a full topology must be valid for any node count")
    }
  }
}

extension DependencySettings {
  fileprivate static func keys(_ nodes: [String]) -> Section<DependencySettings> {
    Section("The services that a key's owner depends on to serve a request.", DependencySettings()) {
      Key(
        "upstream", \.upstream, .nodes(nodes), "The nodes from which data is fetched, in round-robin order."
      )
      .written { !$0.upstream.isEmpty }.otherwise("none")
      Key(
        "name_service",
        .nodes(nodes).checked { list, field throws(ScenarioError) in
          if list.count != 1 { throw field.mismatch(expected: "one node") }
        }, "The node that resolves the addresses of the upstream nodes.",
        get: { $0.nameService.map { [$0] } }, set: { $0.nameService = $1.first })
      Key("ttl", \.timeToLive, .positiveDuration, "How long resolved addresses are cached.")
      Key(
        "address_lifetime", \.addressLifetime, .duration(.milliseconds(1) ... .seconds(86_400)),
        "How long after their expiry half of the resolved addresses are wrong. A call to a wrong address times out."
      ).otherwise("never wrong, and `2m` in a score")
      Key("cache", \.cache, .size(0...1_000_000_000_000), "The capacity of each node's cache of fetched data.")
      Key("entry", \.entry, .size(1...1_000_000_000), "The size of each cache entry, which holds one key's data.")
      Key("log", \.logs, .flag, "Whether a key's owner durably logs each request before it responds.")
    } check: { settings, fields throws(ScenarioError) in
      guard settings.upstream.isEmpty, settings.nameService != nil || settings.cache > 0,
        let field = fields.optional(settings.cache > 0 ? "cache" : "name_service")
      else { return }
      throw ScenarioError(
        at: field.keyLocation, "\(field.name) is set without 'upstream'; add at least one upstream node")
    }
  }
}
