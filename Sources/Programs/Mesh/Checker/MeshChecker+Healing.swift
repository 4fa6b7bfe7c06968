import FaultlineCRDT
import FaultlineControlLoop
import FaultlinePolicies
import FaultlinePrimitives

/// Something that a node's control loop has reported.
package struct HealingEvent: Hashable, Sendable {
  package enum Kind: Hashable, Sendable {
    case diagnosed(Cause, NodeID)
    /// What was measured, once for the diagnosis and again before the incident is closed.
    case observed([Observation])
    /// An incident is over if it is healed (`closed`), if it does no harm while its fault lasts (`contained`), or if it
    /// no longer belongs to this node (`withdrawn`).
    case closed(Cause, NodeID)
    case contained(Cause, NodeID)
    case withdrawn(Cause, NodeID)
    case began(Remedy, NodeID, against: Cause, of: NodeID)
    case ended(Remedy, NodeID, ActionOutcome)
    case handedOver(HandOver)
    /// A remedy was not sufficient, or a contained incident does harm again.
    case escalated
    /// The host stopped while the incident was open.
    case lost(Cause, NodeID)
  }

  package let at: Instant
  /// The node for which the loop runs, and the node on which it runs. They differ if a supervisor runs the loop.
  package let node: NodeID
  package let host: NodeID
  /// The incident's number in this loop, which is unique until the host restarts.
  package let incident: Incident.ID
  package let kind: Kind

  package init(at: Instant, node: NodeID, host: NodeID? = nil, incident: Incident.ID, kind: Kind) {
    self.at = at
    self.node = node
    self.host = host ?? node
    self.incident = incident
    self.kind = kind
  }
}

/// What the control loops have reported, and what the nodes know of their common decisions and lessons.
struct HealingView: Sendable {
  struct NodeView: Sendable {
    /// The version of the node's registry.
    var version: UInt64 = 0
    var known = VersionVector()
    /// Incidents that are not closed yet.
    var open: [(node: NodeID, id: Incident.ID, cause: Cause, subject: NodeID)] = []
  }

  var isOn = false
  var nodes: ContiguousArray<NodeView>
  var events: [HealingEvent] = []
  /// The registry that was first seen in each version. Never iterated: the order would not be deterministic.
  var registries: [UInt64: Registry] = [:]
  /// For each set of known lessons, the digest of their content. Never iterated: the order would not be deterministic.
  var lessons: [Digest: Digest] = [:]
  var messages: UInt64 = 0
  var bytes: UInt64 = 0
  /// The versions of the registry that were the latest one, each from the time at which a node first had it.
  var history: [(from: Instant, registry: Registry)] = []

  init(nodes: Int) { self.nodes = ContiguousArray(repeating: NodeView(), count: nodes) }

  mutating func count(_ message: MeshMessage) {
    messages += 1
    bytes += UInt64(message.wireSize)
  }

  /// The time for which these nodes were in service, summed over all of them.
  func spareTime(of spares: [NodeID], until end: Instant) -> Nanoseconds {
    zip(history, history.dropFirst().map(\.from) + [end]).reduce(.zero) { sum, period in
      sum + (period.1 - period.0.from) * Int64(spares.count { period.0.registry[$0] != .spare })
    }
  }

  /// Reports all open incidents of a stopped process as lost, and resets its view.
  mutating func end(_ process: Int, at now: Instant) {
    for incident in nodes[process].open {
      events.append(
        HealingEvent(
          at: now, node: incident.node, host: NodeID(UInt32(process)), incident: incident.id,
          kind: .lost(incident.cause, incident.subject)))
    }
    nodes[process] = NodeView()
  }
}

// Optional chaining would copy the whole `Healing`.
extension Mesh {
  fileprivate var reports: [(report: Report, node: NodeID)] { healing.reports }
  fileprivate var policyFailure: String? { healing.policyFailure }
  fileprivate var knownLessons: VersionVector { healing.learning.lessons.known }
}

extension MeshChecker {
  /// Whether the nodes run control loops.
  package var watchesHealing: Bool { healing.isOn }
  package var healingEvents: [HealingEvent] { healing.events }
  package var healingMessages: UInt64 { healing.messages }
  package var healingBytes: UInt64 { healing.bytes }

  /// The number of these nodes that lack a lesson that another one of them has.
  package func lessonsMissing(_ live: [Int]) -> Int {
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
        MeshInvariant.registryMovesOn, process, now,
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

  /// Records what the node's control loop has reported in this step, and which lessons the node has learned.
  mutating func follow(_ program: borrowing Mesh, _ process: Int, _ now: Instant) {
    if !healing.isOn { requests.learner = program.settings.value.healing?.loop.policy.base as? ExternalPolicy }
    healing.isOn = true
    if let failure = program.policyFailure,
      !violations.contains(where: { $0.invariant == MeshInvariant.policyAnswers })
    {
      record(MeshInvariant.policyAnswers, process, now, failure + ".")
    }
    for (report, node) in program.reports { note(report, of: node, process, now) }
    if program.knownLessons != healing.nodes[process].known {
      healing.nodes[process].known = program.knownLessons
      compareLessons(program, process, now)
    }
  }

  /// Checks that nodes that know the same lessons have learned the same.
  private mutating func compareLessons(_ program: borrowing Mesh, _ process: Int, _ now: Instant) {
    guard program.heals else { return }
    let lessons = program.healing.learning.lessons
    var known = Digest()
    var content = Digest()
    lessons.known.fold(into: &known)
    lessons.fold(into: &content)
    guard let other = healing.lessons[known] else {
      healing.lessons[known] = content
      return
    }
    if other != content {
      record(
        MeshInvariant.lessonsAgree, process, now,
        "n\(process + 1) has the same set of lessons as another node, but with different content.")
    }
  }

  private mutating func note(_ report: Report, of node: NodeID, _ process: Int, _ now: Instant) {
    func add(_ id: Incident.ID, _ kind: HealingEvent.Kind) {
      healing.events.append(
        HealingEvent(at: now, node: node, host: NodeID(UInt32(process)), incident: id, kind: kind))
    }
    func close(_ id: Incident.ID) { healing.nodes[process].open.removeAll { $0.node == node && $0.id == id } }
    switch report {
    case .diagnosed(let id, let cause, let subject):
      healing.nodes[process].open.append((node, id, cause, subject))
      add(id, .diagnosed(cause, subject))
    case .closed(let id, let cause, let subject, _):
      close(id)
      add(id, .closed(cause, subject))
    case .withdrawn(let id, let cause, let subject):
      close(id)
      add(id, .withdrawn(cause, subject))
    case .contained(let id, let cause, let subject, _): add(id, .contained(cause, subject))
    case .began(_, let remedy, let subject, let id):
      guard let incident = healing.nodes[process].open.first(where: { $0.node == node && $0.id == id }) else {
        return
      }
      add(id, .began(remedy, subject, against: incident.cause, of: incident.subject))
    case .ended(_, let remedy, let subject, let outcome, let id): add(id, .ended(remedy, subject, outcome))
    case .observed(let id, let observations): add(id, .observed(observations))
    case .handedOver(let id, let reason): add(id, .handedOver(reason))
    case .escalated(let id, _): add(id, .escalated)
    case .checked, .changedMode, .threshold: break
    }
  }
}
