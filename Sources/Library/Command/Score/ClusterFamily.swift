/// A random self-healing Raft cluster like that of scenarios/healing/like-etcd.yaml, and its load, before a `ClusterFamily` adds faults.
struct ClusterDraft {
  /// The result of Benchmarks/tune_thresholds.py on the training set. Otherwise a loop would win by firing sooner.
  private static let tunedThresholds = "{silence: 4s, foreign_cpu: 0.5}"

  var dice: Dice
  /// The initial voters in random order. The first is the leader.
  let voters: [Int]
  /// The start and the length of the fault, in seconds.
  let start: Int
  let length: Int
  var faults: [String] = []
  private let settings: String

  var majority: Int { voters.count / 2 + 1 }

  init(_ source: Dice) {
    var dice = source
    let size = dice.pick([3, 3, 5, 5, 7])
    let nodes = max(size + dice.roll(3...7), 10)
    voters = Array(dice.shuffle(Array(1...nodes)).prefix(size))
    start = dice.roll(5...25)
    length = dice.roll(35...60)
    settings = """
      heal_at: \(Suite.seconds)s
      cluster:
        nodes: \(nodes)
        program: raft-kv
        restart_after: \(dice.roll(1...4))s
        raft:
          voters: \(nodeList(voters))
          initial_state: {leader: n\(voters[0])}
          election_timeout: 1s..2s
          heartbeat: 100ms
          blocking_sync: true
          snapshots: {entries: 200, keep: 50}
          work: \(dice.roll(1_000...2_500))us
          healing: {interval: \(dice.pick(["500ms", "1s"])), thresholds: \(Self.tunedThresholds)}
      network: {latency: 1ms..\(dice.roll(2...6))ms}
      workload: {clients: \(dice.roll(3...8)), rate: \(dice.roll(30...90))/s}
      measures: {utility: {slow_after: 80ms}}
      """
    self.dice = dice
  }

  /// Adds a fault that lasts for the scenario's fault period.
  mutating func inject(_ action: String) { faults.append("{at: \(start)s, for: \(length)s, \(action)}") }

  /// Adds permanent faults, a few seconds apart.
  mutating func stagger(_ actions: [String]) {
    let gap = dice.roll(3...10)
    faults += actions.enumerated().map { "{at: \(start + $0 * gap)s, \($1)}" }
  }

  var yaml: String { "\(settings)\nfaults:\(faults.isEmpty ? " []" : faults.map { "\n  - \($0)" }.joined())" }
}

/// A kind of incident in a Raft cluster. The examples in `Benchmarks/scoreboards/incidents` name the public reports.
enum ClusterFamily: String, CaseIterable {
  case commonCause = "common-cause", crashLoop = "crash-loop", membersDie = "members-die"
  case noisyNeighbor = "noisy-neighbor", quiet, rollingReboot = "rolling-reboot", runaway
  case slowDisks = "slow-disks", slowLeader = "slow-leader"

  var summary: String {
    switch self {
    case .commonCause: "All hosts lose most of their CPU at once, so no other member is better."
    case .crashLoop: "One voter keeps crashing, and later enough others die to make it essential."
    case .membersDie: "Voters die one after another, until a majority has been lost or replaced."
    case .noisyNeighbor: "Other tenants take the CPU of the leader and of another voter."
    case .quiet: "Nothing fails, so every remediation is a loss."
    case .rollingReboot: "An operator restarts one voter after another."
    case .runaway: "The leader's process spins until it is restarted."
    case .slowDisks: "The disks of voters slow down one after another, without failing."
    case .slowLeader: "The leader's network is slow."
    }
  }

  /// Adds the faults. Most select their victims by role, so that a policy cannot evade them by changing the leader or
  /// the voters in advance.
  func apply(to cluster: inout ClusterDraft) {
    let spin = "cpu: \(cluster.dice.roll(93...99))%"
    switch self {
    case .commonCause: cluster.inject("load: {nodes: all, cpu: \(cluster.dice.roll(82...90))%, of: host}")
    case .crashLoop:
      // A repeated fault needs a fixed victim, so it starts at once.
      let loop = "one_of: [{crash: n\(cluster.voters[1]), for: \(cluster.dice.roll(1_500...2_500))ms}]"
      cluster.faults.append("{every: 3s, between: [0s, \(Suite.seconds - 3)s], \(loop)}")
      let at = cluster.dice.roll(8...25)
      cluster.faults += (1..<cluster.majority).map { _ in "{at: \(at)s, crash: voter}" }
    case .membersDie: cluster.stagger(Array(repeating: "crash: voter", count: cluster.majority))
    case .noisyNeighbor:
      for role in ["leader", "voter"] { cluster.inject("load: {nodes: \(role), \(spin), of: host}") }
    case .quiet: break
    case .rollingReboot:
      let pace = "each: \(cluster.dice.roll(2...6))s, between: \(cluster.dice.roll(500...2_000))ms"
      cluster.faults.append("{at: 1s, rolling_restart: {nodes: \(nodeList(cluster.voters)), \(pace)}}")
    case .runaway: cluster.inject("load: {nodes: leader, \(spin)}")
    case .slowDisks:
      // The role would select the same voter each time.
      let sync = cluster.dice.roll(120...300)
      cluster.stagger(cluster.voters.suffix(cluster.majority).map { "disk: {nodes: n\($0), sync: \(sync)ms}" })
    case .slowLeader: cluster.inject("latency: {from: leader, to: others, add: \(cluster.dice.roll(50...100))ms}")
    }
  }
}
