/// A random self-healing Raft cluster and its load, before a `ClusterFamily` adds faults.
struct ClusterDraft {
  var dice: Dice
  /// The initial voters in random order. The first is the leader.
  let voters: [Int]
  /// The start and the length of the fault, in seconds.
  let start: Int
  let length: Int
  var faults: [String] = []
  private let settings: String

  var leader: String { "n\(voters[0])" }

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
          snapshots: {entries: 200, keep: 50}
          work: \(dice.roll(1_000...2_500))us
          healing: {interval: \(dice.pick(["500ms", "1s"])), thresholds: {silence: \(dice.roll(6...15))s, lag: 10s}}
      network: {latency: 1ms..\(dice.roll(2...6))ms}
      workload: {clients: \(dice.roll(3...8)), rate: \(dice.roll(30...90))/s}
      measures: {utility: {slow_after: 80ms}}
      """
    self.dice = dice
  }

  /// Adds a fault that lasts for the scenario's fault period.
  mutating func inject(_ action: String) { faults.append("{at: \(start)s, for: \(length)s, \(action)}") }

  /// Adds a permanent fault for each node, a few seconds apart.
  mutating func stagger(_ numbers: [Int], _ action: (_ node: String) -> String) {
    let gap = dice.roll(3...12)
    for (position, number) in numbers.enumerated() {
      faults.append("{at: \(start + position * gap)s, \(action("n\(number)"))}")
    }
  }

  var yaml: String { "\(settings)\nfaults:\(faults.isEmpty ? " []" : faults.map { "\n  - \($0)" }.joined())" }
}

/// A kind of incident in a Raft cluster. The examples in `scenarios/healing/incidents` name the public reports.
enum ClusterFamily: String, CaseIterable {
  case commonCause = "common-cause", crashLoop = "crash-loop", membersDie = "members-die"
  case noisyNeighbor = "noisy-neighbor", quiet, rollingReboot = "rolling-reboot", runaway
  case slowDisks = "slow-disks", slowLeader = "slow-leader"

  var summary: String {
    switch self {
    case .commonCause: "All hosts lose most of their CPU at once, so no other member is better."
    case .crashLoop: "One voter keeps crashing, and later enough others die to make it essential."
    case .membersDie: "A majority of the original voters dies, one after another."
    case .noisyNeighbor: "Other tenants take the CPU of the leader and of another voter."
    case .quiet: "Nothing fails, so every remediation is a loss."
    case .rollingReboot: "An operator restarts one voter after another."
    case .runaway: "The leader's process spins until it is restarted."
    case .slowDisks: "The disks of a majority slow down one after another, without failing."
    case .slowLeader: "The leader's network is slow."
    }
  }

  func apply(to cluster: inout ClusterDraft) {
    let majority = Array(cluster.dice.shuffle(cluster.voters).prefix(cluster.voters.count / 2 + 1))
    let spin = "cpu: \(cluster.dice.roll(93...99))%"
    switch self {
    case .commonCause: cluster.inject("load: {nodes: all, cpu: \(cluster.dice.roll(82...90))%, of: host}")
    case .crashLoop:
      let loop = "one_of: [{crash: n\(majority[0]), for: \(cluster.dice.roll(1_500...2_500))ms}]"
      cluster.faults.append("{every: 3s, between: [\(cluster.start)s, \(Suite.seconds - 3)s], \(loop)}")
      cluster.faults.append(
        "{at: \(cluster.start + cluster.dice.roll(8...25))s, crash: \(nodeList(majority[1...]))}")
    case .membersDie:
      cluster.stagger(majority) { "crash: \($0)" }
    case .noisyNeighbor: cluster.inject("load: {nodes: \(nodeList(cluster.voters.prefix(2))), \(spin), of: host}")
    case .quiet: break
    case .rollingReboot:
      let pace = "each: \(cluster.dice.roll(2...6))s, between: \(cluster.dice.roll(500...2_000))ms"
      cluster.faults.append(
        "{at: \(cluster.start)s, rolling_restart: {nodes: \(nodeList(cluster.voters)), \(pace)}}")
    case .runaway: cluster.inject("load: {nodes: \(cluster.leader), \(spin)}")
    case .slowDisks:
      let sync = cluster.dice.roll(120...300)
      cluster.stagger(majority) { "disk: {nodes: \($0), sync: \(sync)ms}" }
    case .slowLeader:
      cluster.inject("latency: {from: \(cluster.leader), to: others, add: \(cluster.dice.roll(50...100))ms}")
    }
  }
}
