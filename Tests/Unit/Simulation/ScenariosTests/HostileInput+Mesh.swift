extension HostileInput {
  /// Returns a mesh scenario with the given settings on line 4.
  private static func mesh(_ settings: String) -> String {
    cluster("{nodes: 3, program: mesh, mesh: {requests: 5/s, \(settings)}}")
  }

  /// Returns a mesh scenario with the given healing settings.
  private static func healing(_ value: String) -> String { mesh("healing: \(value)") }

  /// Returns a mesh scenario whose requests use CPU time, with `lines` starting on line 5.
  private static func working(_ lines: String, expect: String = "[{measure: false_deaths, at_most: 5}]") -> String {
    "faultline: 1\nname: a\nduration: 40s\ncluster: {nodes: 3, program: mesh, mesh: {requests: 5/s, work: 1ms}}\n"
      + lines + "\nexpect: \(expect)\n"
  }

  /// Returns a mesh scenario with the given fault, a YAML flow map, on line 5.
  private static func loaded(_ fault: String) -> String {
    working("faults: [{at: 3s, for: 1s, \(fault.dropFirst())]\nresources: {memory: 64MiB}")
  }

  /// Returns a mesh scenario with a crash and the given expectation on line 6.
  private static func crashing(_ expectation: String) -> String {
    working("faults: [{at: 3s, for: 1s, crash: n1}]", expect: "[\(expectation)]")
  }

  /// Scenarios with invalid mesh settings.
  static let meshes: [HostileInput] = [
    .init(
      "a shape that no mesh has",
      cluster("{nodes: 3, program: mesh, mesh: {topology: star}}"),
      "4:53: cluster.mesh.topology: found 'star'; expected full, ring, or a map with grid, random, tree, small_world, scale_free, links or file"
    ),
    .init(
      "a grid with more columns than nodes",
      cluster("{nodes: 3, program: mesh, mesh: {topology: {grid: {columns: 4}}}}"),
      "4:70: cluster.mesh.topology.grid.columns: found '4'; expected a whole number from 1 to 3"),
    .init(
      "a mesh of more links than pairs",
      cluster("{nodes: 3, program: mesh, mesh: {topology: {random: {degree: 3}}}}"),
      "4:53: cluster.mesh.topology: found a mean degree of 3; expected 0 to 2"),
    .init(
      "a link that is listed twice",
      cluster("{nodes: 3, program: mesh, mesh: {topology: {links: [[n1, n2], [n2, n1]]}}}"),
      "4:72: cluster.mesh.topology.links: 'n2' and 'n1' are linked twice; expected each link only once"),
    .init(
      "a link of three nodes",
      cluster("{nodes: 3, program: mesh, mesh: {topology: {links: [[n1, n2, n3]]}}}"),
      "4:62: cluster.mesh.topology.links: found a list; expected two nodes that are linked"),
    .init(
      "a probe that is waited for longer than the period lasts",
      cluster("{nodes: 3, program: mesh, mesh: {period: 1s, probe_timeout: 1s}}"),
      "4:70: cluster.mesh: found a probe timeout of 1s and a period of 1s; the period must be longer than the probe timeout"
    ),
    .init(
      "requests that wait longer than the run lasts",
      cluster("{nodes: 3, program: mesh, mesh: {requests: 5/s, timeout: 100h}}"),
      "4:10: cluster.mesh: found a request timeout of 100h in a run of 40s; increase the run's duration"),
    .init(
      "memory for requests that take nothing",
      mesh("memory: 1MiB"),
      "4:58: cluster.mesh.memory is set without 'work'; expected 'work' to be set"),
    .init(
      "a queue for requests that take nothing",
      mesh("queue: 5"),
      "4:58: cluster.mesh.queue is set without 'work'; expected 'work' to be set"),
    .init(
      "a queue of nothing",
      mesh("work: 1ms, queue: 0"),
      "4:76: cluster.mesh.queue: found '0'; expected a whole number from 1 to 1000000"),
    .init(
      "a queue of more than a million",
      mesh("work: 1ms, queue: 1000001"),
      "4:76: cluster.mesh.queue: found '1000001'; expected a whole number from 1 to 1000000"),
    .init(
      "work without a unit",
      mesh("work: 5"),
      "4:64: cluster.mesh.work: found '5'; expected a duration with a unit: ns, us, ms, s, m, h or d"),
    .init(
      "work that takes less than nothing",
      mesh("work: -1ms"),
      "4:64: cluster.mesh.work: found '-1ms'; expected a duration such as 10ms or 2s"),
    .init(
      "memory that is no size",
      mesh("work: 1ms, memory: lots"),
      "4:77: cluster.mesh.memory: found 'lots'; expected a size such as 64kB or 1MiB; valid units are B, kB, MB, GB, KiB, MiB and GiB"
    ),
    .init(
      "memory above all there is",
      mesh("work: 1ms, memory: 1000001MB"),
      "4:77: cluster.mesh.memory: found '1000001MB'; expected a size from 0B to 1000GB"),
  ]

  /// Scenarios with invalid healing settings.
  static let healings: [HostileInput] = [
    .init(
      "healing that is neither on nor off",
      healing("maybe"),
      "4:67: cluster.mesh.healing: found 'maybe'; expected off or on"),
    .init(
      "healing as a list",
      healing("[on]"),
      "4:67: cluster.mesh.healing: found a list; expected off or on"),
    .init(
      "healing with a mistyped key",
      healing("{coordinatrs: 3}"),
      "4:68: unknown key 'coordinatrs' in cluster.mesh.healing; did you mean 'coordinators'?"),
    .init(
      "a coordinator group of nobody",
      healing("{coordinators: 0}"),
      "4:82: cluster.mesh.healing.coordinators: found '0'; expected a coordinator group of 1 to 3 nodes"),
    .init(
      "a coordinator group of more nodes than there are",
      healing("{coordinators: 4}"),
      "4:82: cluster.mesh.healing.coordinators: found '4'; expected a coordinator group of 1 to 3 nodes"),
    .init(
      "a coordinator group of part of a node",
      healing("{coordinators: 1.5}"),
      "4:82: cluster.mesh.healing.coordinators: unknown node '1.5'; expected n1, n2 or n3"),
    .init(
      "a coordinator group with an unknown node",
      healing("{coordinators: [n1, n4]}"),
      "4:87: cluster.mesh.healing.coordinators: unknown node 'n4'; did you mean 'n1'?"),
    .init(
      "a coordinator group with a node twice",
      healing("{coordinators: [n1, n2, n1]}"),
      "4:91: cluster.mesh.healing.coordinators: 'n1' is listed twice; expected it once"),
    .init(
      "an empty coordinator group",
      healing("{coordinators: []}"),
      "4:82: cluster.mesh.healing.coordinators: found an empty list; expected a node name or a list of names"),
    .init(
      "a control loop interval of zero",
      healing("{interval: 0s}"),
      "4:78: cluster.mesh.healing.interval: found '0s'; expected a duration above 0"),
    .init(
      "a loop that turns once in two days",
      healing("{interval: 2d}"),
      "4:78: cluster.mesh.healing.interval: found '2d'; expected a duration from 1ms to 1d"),
    .init(
      "a loop with a mode that there is not",
      healing("{interval: {helthy: 1s}}"),
      "4:79: unknown key 'helthy' in cluster.mesh.healing.interval; did you mean 'healthy'?"),
    .init(
      "a mode whose loop turns in no time",
      healing("{interval: {critical: 0s}}"),
      "4:89: cluster.mesh.healing.interval.critical: found '0s'; expected a duration above 0"),
    .init(
      "a loop that turns too often",
      healing("{interval: {critical: 1us}}"),
      "4:89: cluster.mesh.healing.interval.critical: found '1us'; expected a duration from 1ms to 1d"),
    .init(
      "a threshold of 100%",
      healing("{thresholds: {cpu: 100%}}"),
      "4:86: cluster.mesh.healing.thresholds.cpu: found '100%'; expected a percentage from 1% to 99%"),
    .init(
      "a threshold of nearly nothing",
      healing("{thresholds: {loss: 0.5%}}"),
      "4:87: cluster.mesh.healing.thresholds.loss: found '0.5%'; expected a percentage from 1% to 99%"),
    .init(
      "a threshold without a unit",
      healing("{thresholds: {memory: 0.8}}"),
      "4:89: cluster.mesh.healing.thresholds.memory: found '0.8'; expected a percentage such as 0.1%"),
    .init(
      "a threshold of what is not measured",
      healing("{thresholds: {disk: 80%}}"),
      "4:81: unknown key 'disk' in cluster.mesh.healing.thresholds; expected cpu, memory, queue, loss, dependency or latency"
    ),
    .init(
      "a latency of nothing",
      healing("{thresholds: {latency: 0s}}"),
      "4:90: cluster.mesh.healing.thresholds.latency: found '0s'; expected a duration above 0"),
    .init(
      "a latency beyond what is measured",
      healing("{thresholds: {latency: 1001s}}"),
      "4:90: cluster.mesh.healing.thresholds.latency: found '1001s'; expected a time of at most 1000s"),
    .init(
      "a remediation that there is not",
      healing("{remediations: [restart, reboot]}"),
      "4:92: cluster.mesh.healing.remediations: found 'reboot'; expected restart, reroute, throttle, failover, quarantine, release, scale_up, scale_down, clear_cache, degrade or reweight"
    ),
    .init(
      "remediations as a word",
      healing("{remediations: restart}"),
      "4:82: cluster.mesh.healing.remediations: found 'restart'; expected a list of remediation actions, such as [restart]"
    ),
    .init(
      "a node that is well for less than nothing",
      healing("{healthy_period: -1s}"),
      "4:84: cluster.mesh.healing.healthy_period: found '-1s'; expected a duration such as 10ms or 2s"),
    .init(
      "healing by nodes that say no hello",
      mesh("hello: none, healing: on"),
      "4:71: cluster.mesh.healing: nodes cannot monitor their links without heartbeats; set 'hello' to a duration"
    ),
  ]

  /// Scenarios with invalid memory settings, CPU faults or memory faults.
  static let resources: [HostileInput] = [
    .init(
      "resources as a number",
      section("resources: 5\n"),
      "5:12: resources: found '5'; expected a map with memory or idle"),
    .init(
      "resources with a mistyped key",
      section("resources: {memry: 5MiB}\n"),
      "5:13: unknown key 'memry' in resources; did you mean 'memory'?"),
    .init(
      "memory of nothing",
      section("resources: {memory: 0B}\n"),
      "5:21: resources.memory: found '0B'; expected a size from 1B to 1000000GB"),
    .init(
      "memory without a unit",
      section("resources: {memory: 512}\n"),
      "5:21: resources.memory: found '512'; expected a size such as 64kB or 1MiB; valid units are B, kB, MB, GB, KiB, MiB and GiB"
    ),
    .init(
      "memory that an idle process fills",
      section("resources: {memory: 64MiB, idle: 64MiB}\n"),
      "5:12: resources: an idle process uses 64MiB; set a higher memory limit"),
    .init(
      "a load on a mesh whose requests take nothing",
      cluster("{nodes: 3, program: mesh}\nfaults: [{at: 3s, load: {nodes: n1, cpu: 50%}}]"),
      "5:19: faults.load: nodes of 'mesh' use no simulated CPU time in this scenario; expected program: raft-kv or mesh, with 'work' for its requests"
    ),
    .init(
      "a load as a word",
      loaded("{load: n1}"),
      "5:34: faults.load: found 'n1'; expected a map with nodes, cpu or of"),
    .init(
      "a load without nodes",
      loaded("{load: {cpu: 50%}}"),
      "5:34: faults.load has no key 'nodes'; it is required"),
    .init(
      "a load of nothing",
      loaded("{load: {nodes: n1}}"),
      "5:34: faults.load has no key 'cpu'; it is required"),
    .init(
      "a load on an unknown node",
      loaded("{load: {nodes: n4, cpu: 50%}}"),
      "5:42: faults.load.nodes: found 'n4'; expected a host name or random, majority, minority, some or all; did you mean 'n1'?"
    ),
    .init(
      "a load of all of a processor",
      loaded("{load: {nodes: n1, cpu: 100%}}"),
      "5:51: faults.load.cpu: found '100%'; expected a percentage from 1% to 99%"),
    .init(
      "a load of less than a hundredth",
      loaded("{load: {nodes: n1, cpu: 0.9999%}}"),
      "5:51: faults.load.cpu: found '0.9999%'; expected a percentage from 1% to 99%"),
    .init(
      "a load in words",
      loaded("{load: {nodes: n1, cpu: most}}"),
      "5:51: faults.load.cpu: found 'most'; expected a percentage such as 0.1%"),
    .init(
      "an unknown owner of a load",
      loaded("{load: {nodes: n1, cpu: 50%, of: hst}}"),
      "5:60: faults.load.of: found 'hst'; expected process or host; did you mean 'host'?"),
    .init(
      "a leak where nothing ends the process",
      working("faults: [{at: 3s, for: 1s, leak: {nodes: n1, rate: 1MB/s}}]"),
      "5:28: faults.leak: found no memory limit; expected one, as in resources: {memory: 512MiB}"),
    .init(
      "a leak without a rate",
      loaded("{leak: {nodes: n1}}"),
      "5:34: faults.leak has no key 'rate'; it is required"),
    .init(
      "a leak of nobody",
      loaded("{leak: {rate: 1MB/s}}"),
      "5:34: faults.leak has no key 'nodes'; it is required"),
    .init(
      "a leak of nothing",
      loaded("{leak: {nodes: n1, rate: 0B/s}}"),
      "5:52: faults.leak.rate: found '0B/s'; expected a bandwidth from 1B/s to 1000GB/s"),
    .init(
      "a leak of a size",
      loaded("{leak: {nodes: n1, rate: 1MiB}}"),
      "5:52: faults.leak.rate: found '1MiB'; expected a bandwidth such as 10MB/s; valid units are B/s, kB/s, MB/s and GB/s"
    ),
    .init(
      "a load and a leak",
      loaded("{leak: {nodes: n1, rate: 1MB/s}, load: {nodes: n1, cpu: 50%}}"),
      "5:60: faults has both 'leak' and 'load'; expected one of them"),
  ]

  /// Scenarios with invalid healing expectations.
  static let heals: [HostileInput] = [
    .init(
      "healing of raft-kv",
      expect("[{recovers: {during: [crash], within: 2s}}]"),
      "5:22: expect.recovers.during: only a mesh with 'requests' recovers during faults; found the program 'raft-kv'"
    ),
    .init(
      "healing of a mesh without requests",
      "faultline: 1\nname: a\nduration: 40s\ncluster: {nodes: 3, program: mesh}\n"
        + "faults: [{at: 3s, for: 1s, crash: n1}]\nexpect: [{recovers: {during: crash, within: 2s}}]\n",
      "6:22: expect.recovers.during: only a mesh with 'requests' recovers during faults; found the program 'mesh'"),
    .init(
      "an eventual state without a condition", crashing("{eventually: {within: 2s}}"),
      "6:23: expect.eventually has none of command or converges; expected one"),
    .init(
      "a value that a mesh does not report", crashing("{eventually: {converges: applied, within: 2s}}"),
      "6:35: expect.eventually.converges: found 'applied'; expected state"),
    .init(
      "healing of an empty list of kinds",
      crashing("{recovers: {during: [], within: 2s}}"),
      "6:30: expect.recovers.during: found an empty list; expected kinds of faults, such as [crash, load]"),
    .init(
      "healing of a kind that there is not",
      crashing("{recovers: {during: [crsh], within: 2s}}"),
      "6:31: expect.recovers.during: found 'crsh'; expected crash, restart, pause, partition, link, disk, damage, wipe, clock, slow, power, rolling_restart, reconfigure, load, leak, latency, sensor, hold_thread, io_error, membership, transfer_leadership, leave, run, signal, stop, start, retire, files, upgrade, procedure, forget, block, cut, lose_request, lose_response, dns, new_address, burst, revoke, rotate_root, renew, entry or impersonate; did you mean 'crash'?"
    ),
    .init(
      "healing of a kind twice",
      crashing("{recovers: {during: [crash, crash], within: 2s}}"),
      "6:38: expect.recovers.during: 'crash' appears twice; expected it once"),
    .init(
      "healing of a kind that no fault is of",
      crashing("{recovers: {during: [crash, pause], within: 2s}}"),
      "6:9: 'recovers': the scenario has no fault of kind 'pause'"),
    .init(
      "healing without a time",
      crashing("{recovers: {during: [crash]}}"),
      "6:21: expect.recovers has no key 'within'; it is required"),
    .init(
      "healing in no time",
      crashing("{recovers: {during: crash, within: 0s}}"),
      "6:45: expect.recovers.within: found '0s'; expected a duration above 0"),
    .init(
      "healing with another key",
      crashing("{recovers: {during: crash, within: 2s, by: n1}}"),
      "6:49: unknown key 'by' in expect.recovers; expected within, of or during"),
    .init(
      "healing twice",
      crashing("{recovers: {during: crash, within: 2s}}, {recovers: {during: crash, within: 2s}}"),
      "6:51: this expectation appears twice; expected it once"),
    .init(
      "a measure of healing that is no count",
      crashing("{measure: false_alarms, at_most: 5s}"),
      "6:43: expect.at_most: found '5s'; expected a whole number without a unit: 'false_alarms' is a count"),
    .init(
      "a measure of healing for raft-kv",
      expect("[{measure: wrong_actions, at_most: 5}]"),
      "5:20: 'wrong_actions' is not measured for the program 'raft-kv'; expected agreement_time, messages_sent, bytes_sent, leader_changes, elections, failover_time, election_time, split_vote, membership_changes, membership_changes_open, leadership_transfers, snapshots_taken, snapshots_installed, snapshot_bytes or snapshot_bytes_saved"
    ),
  ]
}
