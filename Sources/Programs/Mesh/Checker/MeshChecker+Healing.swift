import FaultlineCRDT
import FaultlineControlLoop
import FaultlineHealing
import FaultlineIncidents
import FaultlinePolicies
import FaultlinePrimitives

/// The checker's record of control loop reports, and of each node's registry version and shared experience.
struct HealingView: Sendable {
  struct NodeView: Sendable {
    /// The version of the node's registry.
    var version: UInt64 = 0
    var known = VersionVector()
  }

  var isOn = false
  var nodes: ContiguousArray<NodeView>
  var log = HealingLog()
  /// The first registry observed with each version number. Must not be iterated, because the order is
  /// nondeterministic.
  var registries: [UInt64: Registry] = [:]
  /// Maps the digest of a version vector to the digest of the shared experience at that version. Never iterated:
  /// the order would not be deterministic.
  var sharedExperience: [Digest: Digest] = [:]
  var messages: UInt64 = 0
  var bytes: UInt64 = 0
  /// The history of registry versions, each with the time at which it first appeared on any node.
  var history: [(from: Instant, registry: Registry)] = []

  init(nodes: Int) { self.nodes = ContiguousArray(repeating: NodeView(), count: nodes) }

  mutating func count(_ message: MeshMessage) {
    messages += 1
    bytes += UInt64(message.wireSize)
  }

  /// Returns the total time that the given spare nodes spent in service.
  func spareTime(of spares: [NodeID], until end: Instant) -> Nanoseconds {
    zip(history, history.dropFirst().map(\.from) + [end]).reduce(.zero) { sum, period in
      sum + (period.1 - period.0.from) * Int64(spares.count { period.0.registry[$0] != .spare })
    }
  }

  /// Reports all open incidents of a stopped process as lost, and resets its view.
  mutating func end(_ process: Int, at now: Instant) {
    log.recordCrash(of: NodeID(UInt32(process)), at: now)
    nodes[process] = NodeView()
  }
}

// Inlined into a mutating method of the checker, each of these would copy the whole `Healing`.
extension Mesh {
  @inline(never) fileprivate var reports: [Report] { healing.reports }
  @inline(never) fileprivate var policyFailure: String? { healing.advisor.failure }
  @inline(never) fileprivate var experienceVersion: VersionVector {
    healing.experienceReplica.sharedExperience.known
  }
}

extension MeshChecker {
  /// Whether the nodes run control loops.
  package var watchesHealing: Bool { healing.isOn }
  package var healingEvents: [HealingEvent] { healing.log.events }
  package var healingMessages: UInt64 { healing.messages }
  package var healingBytes: UInt64 { healing.bytes }

  /// Returns the number of nodes in `live` whose `SharedExperience` is missing an update known to another live
  /// node.
  package func staleExperience(_ live: [Int]) -> Int {
    var all = VersionVector()
    for node in live { all.merge(healing.nodes[node].known) }
    return live.count { healing.nodes[$0].known != all }
  }

  /// Checks that equal versions of the registry have the same content, and that a node's version never decreases.
  mutating func compareRegistry(_ program: borrowing Mesh, _ process: Int, _ now: Instant) {
    let registry = program.registry
    let before = healing.nodes[process].version
    healing.nodes[process].version = registry.version
    if registry.version < before {
      record(
        MeshInvariant.registryMonotonicity, process, now,
        "n\(process + 1) went back from version \(before) of the registry to version \(registry.version).")
    }
    guard let known = healing.registries[registry.version] else {
      healing.registries[registry.version] = registry
      if registry.version > healing.history.last?.registry.version ?? 0 { healing.history.append((now, registry)) }
      return
    }
    if known != registry {
      record(
        MeshInvariant.registryAgrees, process, now,
        "n\(process + 1)'s registry (\(registry.summary)) differs from another node's (\(known.summary)).")
    }
  }

  /// Records the control loop reports of this step and any change to the node's shared experience.
  @inline(never)
  mutating func recordHealing(_ program: borrowing Mesh, _ process: Int, _ now: Instant) {
    if !healing.isOn { requests.learner = program.settings.value.healing?.loop.policy.processes }
    healing.isOn = true
    if let failure = program.policyFailure,
      !violations.contains(where: { $0.invariant == MeshInvariant.policyAnswers })
    {
      record(MeshInvariant.policyAnswers, process, now, failure + ".")
    }
    for report in program.reports {
      healing.log.record(report, of: NodeID(UInt32(process)), at: now)
    }
    if program.experienceVersion != healing.nodes[process].known {
      healing.nodes[process].known = program.experienceVersion
      compareExperience(program, process, now)
    }
  }

  /// Checks that nodes with the same version vector have the same shared experience.
  private mutating func compareExperience(_ program: borrowing Mesh, _ process: Int, _ now: Instant) {
    guard program.heals else { return }
    let sharedExperience = program.healing.experienceReplica.sharedExperience
    var known = Digest()
    var content = Digest()
    sharedExperience.known.fold(into: &known)
    sharedExperience.fold(into: &content)
    guard let other = healing.sharedExperience[known] else {
      healing.sharedExperience[known] = content
      return
    }
    if other != content {
      record(
        MeshInvariant.experienceConverges, process, now,
        "n\(process + 1) received the same experience updates as another node, but its state differs.")
    }
  }
}
