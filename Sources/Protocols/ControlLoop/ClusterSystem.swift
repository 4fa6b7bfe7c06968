// The declarations of a consensus cluster. They are in this module because planners refer to them.

extension Metric {
  /// The seconds since the node last responded to anyone.
  public static var silence: Metric { Metric(16) }
  /// The seconds for which a live node has been behind the leader.
  public static var lag: Metric { Metric(17) }
  /// The seconds that the node needs for a round trip to a majority.
  public static var roundTrip: Metric { Metric(18) }
  /// The leader's delays, as a multiple of those of its successor. It is at most `speedup`, if that is known.
  public static var slowness: Metric { Metric(19) }
  /// The number of live members that the node cannot reach.
  public static var unreachablePeers: Metric { Metric(20) }
  /// How many more members the best connected healthy voter reaches than the leader does.
  public static var isolation: Metric { Metric(21) }
  /// The seconds that a disk sync takes.
  public static var syncTime: Metric { Metric(22) }
  /// The number of failed disk writes in the last minute.
  public static var writeErrors: Metric { Metric(23) }
  /// 1 while the node recovers lost log entries by itself, and 2 if it has lost its vote and needs help.
  public static var dataLoss: Metric { Metric(24) }
  /// The number of restarts in the last minute.
  public static var restarts: Metric { Metric(25) }
  /// The fraction of the CPU that other processes use.
  public static var foreignCPU: Metric { Metric(26) }
  /// The elapsed fraction of the lifetime of the node's certificate.
  public static var identityAge: Metric { Metric(27) }
  /// 1 if the node's identity is revoked.
  public static var revoked: Metric { Metric(28) }
  /// How many voters the cluster lacks. The leader has this value.
  public static var missingVoters: Metric { Metric(29) }
  /// The seconds for which the loop has seen no working service. The node that runs the loop has this value.
  public static var unserved: Metric { Metric(30) }
  /// The number of clients with which the node exchanges messages.
  public static var callers: Metric { Metric(31) }
  /// The median seconds that these clients need for a round trip to the node.
  public static var callerRoundTrip: Metric { Metric(32) }
  /// The median seconds that the clients report for their requests.
  public static var callerLatency: Metric { Metric(33) }
  /// The fraction of the clients whose requests mostly fail.
  public static var failingCallers: Metric { Metric(34) }
  /// How many times faster the leader's successor is expected to serve the clients; 0 if no client reports.
  public static var speedup: Metric { Metric(35) }
  /// How many times slower the clients are served than before a recent leadership transfer. The leader has this value.
  public static var regression: Metric { Metric(36) }
}

extension Cause {
  public static var memberDown: Cause { Cause(16, "member_down") }
  public static var memberLagging: Cause { Cause(17, "member_lagging") }
  public static var slowLeader: Cause { Cause(18, "slow_leader") }
  public static var halfConnectedLeader: Cause { Cause(19, "half_connected_leader") }
  public static var slowDisk: Cause { Cause(20, "slow_disk") }
  public static var fullDisk: Cause { Cause(21, "full_disk") }
  public static var damagedDisk: Cause { Cause(22, "damaged_disk") }
  public static var crashLoop: Cause { Cause(23, "crash_loop") }
  public static var cpuStarved: Cause { Cause(24, "cpu_starved") }
  public static var identityExpiring: Cause { Cause(25, "identity_expiring") }
  public static var identityRevoked: Cause { Cause(26, "identity_revoked") }
  public static var tooFewVoters: Cause { Cause(27, "too_few_voters") }
  public static var serviceDown: Cause { Cause(28, "service_down") }
  public static var harmfulTransfer: Cause { Cause(30, "harmful_transfer") }
}

extension Remediation {
  /// Moves leadership from the subject to the best other voter.
  public static var transferLeadership: Remediation { Remediation(16, "transfer_leadership") }
  /// Adds a spare as a learner, waits until it has caught up, promotes it, and removes the subject.
  public static var replace: Remediation { Remediation(17, "replace") }
  /// Removes the subject without a replacement.
  public static var remove: Remediation { Remediation(18, "remove") }
  /// Adds a spare as a learner, waits until it has caught up, and promotes it.
  public static var addVoter: Remediation { Remediation(19, "add_voter") }
  /// Restores the subject's data from the leader's snapshot and log.
  public static var rebuild: Remediation { Remediation(20, "rebuild", .disruptive) }
  /// Gets a new certificate for the subject.
  public static var renewIdentity: Remediation { Remediation(21, "renew_identity") }
}

extension ManagedSystem {
  /// A consensus cluster.
  public static let cluster = {
    var system = ManagedSystem(
      sensors: [
        Sensor(.silence, "silence", unit: "s", above: 15, .memberDown),
        Sensor(.lag, "lag", unit: "s", above: 15, .memberLagging),
        Sensor(.roundTrip, "round_trip", unit: "s"),
        Sensor(.slowness, "slowness", above: 2, .slowLeader),
        Sensor(.unreachablePeers, "unreachable_peers"),
        Sensor(.isolation, "isolation", above: 0, .halfConnectedLeader),
        Sensor(.syncTime, "sync_time", unit: "s", above: 0.1, .slowDisk),
        Sensor(.writeErrors, "write_errors", above: 1, .fullDisk),
        Sensor(.dataLoss, "data_loss", above: 1, .damagedDisk),
        Sensor(.restarts, "restarts", above: 3, .crashLoop),
        Sensor(.foreignCPU, "foreign_cpu", above: 0.8, .cpuStarved),
        Sensor(.identityAge, "identity_age", above: 0.75, .identityExpiring),
        Sensor(.revoked, "revoked", above: 0, .identityRevoked),
        Sensor(.missingVoters, "missing_voters", above: 0, .tooFewVoters),
        Sensor(.unserved, "unserved", unit: "s", above: 3, severe: Metric.unserved.sample(5), .serviceDown),
        Sensor(.callers, "callers"), Sensor(.callerRoundTrip, "caller_round_trip", unit: "s"),
        Sensor(.callerLatency, "caller_latency", unit: "s"), Sensor(.failingCallers, "failing_callers"),
        Sensor(.speedup, "speedup"),
        Sensor(.regression, "regression", above: 2, .harmfulTransfer),
      ],
      remediations: [.transferLeadership, .restart, .rebuild, .replace, .remove, .addVoter, .renewIdentity],
      playbook: [
        Entry(.memberDown, [.replace, .remove, .restart]),
        Entry(.memberLagging, [.restart, .replace]),
        Entry(.slowLeader, [.transferLeadership]),
        Entry(.halfConnectedLeader, [.transferLeadership]),
        Entry(.slowDisk, [.transferLeadership, .replace]),
        Entry(.fullDisk, [.transferLeadership, .replace]),
        Entry(.damagedDisk, [.rebuild, .replace]),
        Entry(.crashLoop, [.transferLeadership, .replace]),
        Entry(.cpuStarved, [.transferLeadership, .restart, .replace]),
        Entry(.identityExpiring, [.renewIdentity, .replace]),
        Entry(.identityRevoked, [.renewIdentity, .transferLeadership, .replace]),
        Entry(.tooFewVoters, [.addVoter]),
        Entry(.serviceDown, [.transferLeadership]),
        Entry(.harmfulTransfer, [.transferLeadership]),
      ])
    system.rounds = nil
    return system
  }()
}
