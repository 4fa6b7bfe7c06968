// The declarations of a service mesh. They are in this module because they are the loop's defaults, and because the
// analyzer correlates the resource and link metrics.

extension Metric {
  /// This node's total CPU utilization, including other processes, in ppm.
  @inlinable public static var cpu: Metric { Metric(0, .fraction) }
  /// This node's CPU utilization from the program's own work, in ppm.
  @inlinable public static var ownCPU: Metric { Metric(1, .fraction) }
  /// This node's memory usage, in ppm of its memory limit.
  @inlinable public static var memory: Metric { Metric(2, .fraction) }
  /// The number of requests in progress on this node, in ppm of the admission limit.
  @inlinable public static var queue: Metric { Metric(3, .fraction) }
  /// Latency in ns: the request latency if the subject is this node, otherwise the round-trip time of the link to
  /// the subject.
  @inlinable public static var latency: Metric { Metric(4, .duration) }
  /// The packet loss rate on the link from a neighbor, in ppm.
  @inlinable public static var loss: Metric { Metric(5, .fraction) }
  /// Whether a peer is alive: 1 if it is, 0 if it is dead. The value is reported whenever it changes, so the latest
  /// sample never becomes stale.
  @inlinable public static var liveness: Metric { Metric(6, .condition) }
  /// The fraction of this node's requests that succeeded in time, in ppm. Covers both the requests that the node
  /// made and those that it served.
  @inlinable public static var service: Metric { Metric(7, .fraction) }
  /// The fraction of calls to a dependency that failed or were too slow, in ppm. For `disk`, the calls are this
  /// node's disk syncs.
  @inlinable public static var upstream: Metric { Metric(11, .fraction) }
  @inlinable public static var nameService: Metric { Metric(12, .fraction) }
  @inlinable public static var disk: Metric { Metric(13, .fraction) }
  /// Whether this node is needed. The value is 0 for a spare node that is in service but no longer needed, and 1
  /// otherwise.
  @inlinable public static var demand: Metric { Metric(14, .condition) }
  /// Whether a key owner responds to its callers. The value is 0 if many of them report that it does not, although it
  /// is not dead. Only the leader of the coordinator group observes it.
  @inlinable public static var responsiveness: Metric { Metric(15, .condition) }
}

extension Cause {
  /// This node's own work saturates its CPU or queue: demand exceeds capacity.
  public static var cpuSaturation: Cause { Cause(0, "cpu_saturation") }
  /// This node's CPU is busy with something other than the node's own work.
  public static var runaway: Cause { Cause(1, "runaway") }
  public static var memoryPressure: Cause { Cause(2, "memory_pressure") }
  /// The link from a neighbor drops messages. The neighbor is the subject of the diagnosis.
  public static var linkLoss: Cause { Cause(3, "link_loss") }
  /// The link to a neighbor is slow. The neighbor is the subject of the diagnosis.
  public static var linkLatency: Cause { Cause(4, "link_latency") }
  /// At least half of this node's links, and at least two, are lossy or slow. The fault is therefore in the node and
  /// not in the links.
  public static var nodeDegraded: Cause { Cause(5, "node_degraded") }
  /// A peer is dead, and this node is responsible for the remediation.
  public static var nodeDown: Cause { Cause(6, "node_down") }
  /// This node is out of service, and has been healthy for long enough to return.
  public static var recovered: Cause { Cause(7, "recovered") }
  /// Calls to an upstream node (the subject) fail or are too slow.
  public static var upstreamFailure: Cause { Cause(11, "upstream_failure") }
  /// Name service lookups fail or are too slow.
  public static var nameServiceFailure: Cause { Cause(12, "name_service_failure") }
  /// This node's disk is too slow.
  public static var diskPressure: Cause { Cause(13, "disk_pressure") }
  /// This node was added by a scale-up and is no longer needed.
  public static var idle: Cause { Cause(14, "idle") }
  /// A `LoopController` requested a remediation without giving a cause.
  public static var policyDecision: Cause { Cause(15, "policy_decision") }
  /// A key owner (the subject) fails its callers without being declared dead. It answers probes but not requests,
  /// or it keeps crashing or stalling.
  public static var unresponsive: Cause { Cause(29, "unresponsive") }
}

extension Remediation {
  public static var restart: Remediation { Remediation(0, "restart", .disruptive) }
  public static var reroute: Remediation { Remediation(1, "reroute", .workaround) }
  public static var throttle: Remediation { Remediation(2, "throttle", .revocable) }
  public static var failover: Remediation { Remediation(3, "failover", .disruptive) }
  public static var quarantine: Remediation { Remediation(4, "quarantine", .disruptive) }
  public static var release: Remediation { Remediation(5, "release") }
  /// Scaling remediations: `scaleUp` puts a spare node into service, and `scaleDown` turns this node back into a
  /// spare.
  public static var scaleUp: Remediation { Remediation(9, "scale_up") }
  public static var scaleDown: Remediation { Remediation(10, "scale_down") }
  public static var clearCache: Remediation { Remediation(11, "clear_cache") }
  /// Degrades gracefully: this node stops waiting for the failing dependency (the subject).
  public static var degrade: Remediation { Remediation(12, "degrade", .workaround) }
  /// Redirects this node's calls from a failing upstream node to the other upstream nodes.
  public static var reweight: Remediation { Remediation(13, "reweight", .workaround) }
}

extension ManagedSystem {
  /// A node of a service mesh.
  public static let mesh = ManagedSystem(
    sensors: [
      Sensor(.cpu, "cpu", severe: 950_000), Sensor(.ownCPU, "own_cpu"), Sensor(.memory, "memory"),
      Sensor(.queue, "queue"),
      Sensor(.latency, "latency"), Sensor(.loss, "loss"), Sensor(.liveness, "liveness"),
      Sensor(.service, "service"),
      Sensor(.upstream, "upstream_failures", severe: 300_000, .upstreamFailure),
      Sensor(.nameService, "name_service_failures", severe: 300_000, .nameServiceFailure),
      Sensor(.disk, "disk_failures", .diskPressure), Sensor(.demand, "demand", .idle),
      Sensor(.responsiveness, "responsiveness", .unresponsive),
    ],
    remediations: [
      .restart, .reroute, .throttle, .failover, .quarantine, .release, .scaleUp, .scaleDown, .clearCache, .degrade,
      .reweight,
    ],
    playbook: [
      // A failover removes capacity from a mesh that is already overloaded.
      Entry(.cpuSaturation, [.throttle, .scaleUp], risky: [.failover]),
      Entry(.runaway, [.restart, .failover], risky: [.throttle]),
      Entry(.memoryPressure, [.clearCache, .restart], risky: [.throttle, .failover]),
      Entry(.linkLoss, [.reroute]),
      Entry(.linkLatency, [.reroute]),
      Entry(.nodeDegraded, [.quarantine]),
      Entry(.nodeDown, [.failover, .restart]),
      Entry(.recovered, [.release]),
      Entry(.upstreamFailure, [.reweight, .degrade]),
      Entry(.nameServiceFailure, [.degrade]),
      Entry(.diskPressure, [.degrade, .failover]),
      Entry(.idle, [.scaleDown]),
      Entry(.unresponsive, [.quarantine]),
    ])
}
