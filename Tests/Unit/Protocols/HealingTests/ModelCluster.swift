import FaultlineControlLoop
import FaultlineHealing
import FaultlinePrimitives

/// A healer and a cluster that carries out each step at once. Like etcd, the cluster has no joint consensus.
struct ModelCluster {
  var roles: [ClusterView.Role]
  var leader = 0
  var down: Set<Int> = []
  /// The nodes that are behind the leader, but advance.
  var behind: Set<Int> = []
  var incarnations: [Int: UInt64] = [:]
  var sensors: [Int: [Metric: Double]] = [:]
  var commitsDecisions = true
  private(set) var steps: [String] = []
  private(set) var refusals: [String] = []
  private(set) var alerts = 0
  private var healer: ClusterHealer
  private var cycles: UInt64 = 0

  /// Creates three voters and some spares. `zones` has the zone of each node.
  init(spares: Int = 2, zones: [String] = [], _ configure: (inout ClusterHealingSettings) -> Void = { _ in }) {
    roles = [.voter, .voter, .voter] + Array(repeating: .spare, count: spares)
    var settings = ClusterHealingSettings()
    configure(&settings)
    let nodes = roles.indices.map { NodeID(UInt32($0)) }
    let groups = Set(zones).sorted().map { name in
      HostGroup(name: name, hosts: zip(zones, nodes).filter { $0.0 == name }.map(\.1))
    }
    let prepared = settings.prepared(size: 3, nodes: nodes.map(\.name), domains: FailureDomains(zones: groups))
    healer = ClusterHealer(id: nodes[0], settings: Boxed(prepared))
  }

  private var now: Instant { .zero + .seconds(Int64(cycles)) }

  mutating func restartHealer() { healer = ClusterHealer(id: NodeID(0), settings: healer.settings) }

  /// Runs one cycle per second, and stops early once `stepLimit` steps have been taken in total.
  mutating func run(seconds: Int, stepLimit: Int = .max) {
    for _ in 0..<seconds where steps.count < stepLimit {
      cycles += 1
      healer.cycle(view, decides: true, at: now) { _ in 0 }
      while let output = healer.outputs.popFirst() {
        switch output {
        case .decide(let decision): if commitsDecisions { healer.committed(decision, at: now) }
        case .step(let step): perform(step)
        case .refused(_, let reason, _): refusals.append(reason)
        case .report(.alerted): alerts += 1
        case .report: break
        }
      }
    }
  }

  private var view: ClusterView {
    let commit = cycles * 10
    let members = roles.enumerated().map { index, role in
      var member = ClusterView.Member(NodeID(UInt32(index)), role, isReachable: !down.contains(index))
      if member.isReachable, role != .spare { member.logIndex = behind.contains(index) ? cycles : commit }
      member.incarnation = incarnations[index] ?? 0
      for (metric, value) in sensors[index] ?? [:] { member[metric] = value }
      return member
    }
    var view = ClusterView(members: members, leader: NodeID(UInt32(leader)))
    view.commit = commit
    return view
  }

  private mutating func perform(_ step: HealingStep) {
    switch step {
    case .transferLeadership(let node):
      leader = node.index
      steps.append("transfer to \(node.name)")
    case .addLearner(let node):
      roles[node.index] = .learner
      steps.append("add \(node.name)")
    case .promote(let node, _):
      roles[node.index] = .voter
      steps.append("promote \(node.name)")
    case .remove(let node):
      roles[node.index] = .spare
      steps.append("remove \(node.name)")
    case .run(let remediation, let node):
      steps.append("\(remediation) \(node.name)")
      healer.finished(.done, at: now)
    }
  }
}
