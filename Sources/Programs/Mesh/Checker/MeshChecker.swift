import FaultlineMembership
import FaultlineNode
import FaultlinePrimitives
import FaultlineRouting
import FaultlineScenarios
import FaultlineTelemetry

/// A failure detector false positive: `observer` declared `member` dead while it was up.
struct FalseDeath: Sendable {
  let observer, member: NodeID
  let at: Instant
}

/// Checks the invariants of a mesh. Unlike the nodes, the checker knows which nodes are actually up. To measure
/// detection and convergence times, it records when each node's view of each member became correct.
public struct MeshChecker: Checker {
  public typealias Watched = Mesh

  let nodes: Int
  /// The actual liveness state of each member, and which nodes know that state.
  private var truths: ContiguousArray<Truth>
  private var views: ContiguousArray<View>
  var requests = RequestsView()
  var healing: HealingView
  /// The checker of the coordinator group; nil if healing is disabled.
  var coordinators: CoordinatorChecker?
  var detectors: ContiguousArray<DetectorView>
  var step = DetectorInput()
  /// For each crash, the time until the first node considered the member suspect or dead.
  package private(set) var detections: [Nanoseconds] = []
  private(set) var falsePositives: ContiguousArray<FalseDeath> = []
  package var falseDeaths: UInt64 { UInt64(falsePositives.count) }
  public private(set) var violations: [Violation] = []

  private struct Truth {
    var isUp = true
    /// The highest incarnation that the member has had.
    var incarnation: UInt32 = 0
    /// Whether any node has noticed that the member is down.
    var isDetected = false
    /// Tracks which nodes know the member's current state. To save memory, this stays nil until some node has an
    /// incorrect view of the member; most members of a large mesh never fail.
    var spread: Spread?
  }

  /// A node's membership view after its last step, excluding members that are "alive in incarnation 0".
  private struct View {
    var deviations: ContiguousArray<Membership.Update> = []
  }

  /// Creates a checker for a mesh whose nodes are the processes `0..<nodes`.
  public init(nodes: Int, healing settings: HealingSettings? = nil) {
    coordinators = settings.map { CoordinatorChecker(nodes: nodes, settings: $0) }
    self.nodes = nodes
    views = ContiguousArray(repeating: View(), count: nodes)
    truths = ContiguousArray(repeating: Truth(), count: nodes)
    healing = HealingView(nodes: nodes)
    detectors = ContiguousArray(repeating: DetectorView(), count: nodes)
  }

  @inlinable
  public var isViolated: Bool { !violations.isEmpty }

  /// For each member, the time at which it entered its current state and the time at which each node learned of
  /// that state. A member is omitted if every node's view of it was always correct. Earlier states are not tracked,
  /// because nodes need not learn of them.
  package var spreads: [Spread] { truths.compactMap(\.spread) }

  public mutating func observe(
    _ input: Input<Mesh>, effects: borrowing Effects<Mesh>, program: borrowing Mesh, process: Int, at now: Instant
  ) {
    guard process < nodes else { return }
    if case .started = input { recordStart(process, now) }
    truths[process].incarnation = max(truths[process].incarnation, program.members.incarnation)
    recordDetectorInput(input, process)
    if program.settings.value.phi != nil { noteHello(input, process, now) }
    if !program.deviationsEqual(views[process].deviations) { compare(program, process, now) }
    checkDetector(effects, program, process, now)
    take(input, program, process)
    if !effects.items.isEmpty { checkEffects(effects, program, process, now) }
    if program.ranHealing {
      coordinators?.observe(input, effects, program, at: now)
      while let violation = coordinators?.takeViolation() {
        record(violation.invariant, process, now, violation.detail)
      }
    }
    if program.registry.version != healing.nodes[process].version { compareRegistry(program, process, now) }
    if program.ranHealing { recordHealing(program, process, now) }
  }

  public func prefetch(process: Int) {
    truths.prefetch(process)
    views.prefetch(process)
    detectors.prefetch(process)
    healing.nodes.prefetch(process)
  }

  public mutating func observeCrash(process: Int, at now: Instant) {
    guard process < nodes else { return }
    truths[process].isUp = false
    views[process] = View()
    healing.end(process, at: now)
    coordinators?.crash(process, at: now)
    begin(of: process, now)
    // Some nodes may have considered the member suspect or dead before it crashed. Their view is now correct.
    let isSuspected = (0..<nodes).contains { truths[$0].isUp && status(of: process, at: $0) != .alive }
    truths[process].isDetected = isSuspected
    if isSuspected { detections.append(.zero) }
  }

  public mutating func observeDataLoss(process: Int) {
    if process < nodes { coordinators?.safety.loseData(of: process) }
  }

  mutating func record(_ invariant: StaticText, _ process: Int, _ now: Instant, _ detail: String) {
    guard violations.count < Violation.maxRecorded else { return }
    violations.append(Violation(invariant: invariant, at: now, process: process, detail: detail))
  }

  // MARK: Actual states

  private mutating func recordStart(_ process: Int, _ now: Instant) {
    // A node that starts considers all members alive.
    views[process] = View()
    detectors[process] = DetectorView()
    for member in 0..<nodes where truths[member].spread != nil { note(.alive, of: member, at: process, now) }
    guard !truths[process].isUp else { return }
    truths[process].isUp = true
    begin(of: process, now)
  }

  /// Starts tracking how a member's new state propagates through the mesh. Nodes whose view already matches the new
  /// state count as informed immediately.
  private mutating func begin(of member: Int, _ now: Instant) {
    var spread = Spread(number: UInt64(member) + 1, begunAt: now, nodes: nodes)
    spread.describesLiveNode = truths[member].isUp
    for node in 0..<nodes where isTrue(status(of: member, at: node), of: member) { spread.knownAt[node] = now }
    truths[member].spread = spread
  }

  /// Whether `status` matches the member's actual state. Suspecting a live member counts as correct, because the
  /// member can still refute the suspicion.
  private func isTrue(_ status: Membership.Status, of member: Int) -> Bool {
    (status == .dead) != truths[member].isUp
  }

  private func status(of member: Int, at node: Int) -> Membership.Status {
    let deviations = views[node].deviations
    let index = deviations.indices.partitioningIndex { deviations[$0].node.index >= member }
    return index < deviations.count && deviations[index].node.index == member ? deviations[index].status : .alive
  }

  /// Records a new status for `member` in the view of `node`.
  private mutating func note(_ status: Membership.Status, of member: Int, at node: Int, _ now: Instant) {
    let isUp = truths[member].isUp
    if !isUp, status != .alive, !truths[member].isDetected, let spread = truths[member].spread {
      truths[member].isDetected = true
      detections.append(now - spread.begunAt)
    }
    guard isTrue(status, of: member) else {
      if truths[member].spread == nil {
        // The member has been up from the beginning, and all nodes knew this.
        var spread = Spread(number: UInt64(member) + 1, begunAt: .zero, nodes: nodes)
        spread.describesLiveNode = true
        spread.knownAt = Array(repeating: .zero, count: nodes)
        truths[member].spread = spread
      }
      truths[member].spread?.knownAt[node] = nil
      return
    }
    if truths[member].spread?.knownAt[node] == nil { truths[member].spread?.knownAt[node] = now }
  }

  /// Checks each difference between the node's previous and current membership views. Both are sorted, so one pass
  /// suffices.
  private mutating func compare(_ program: borrowing Mesh, _ process: Int, _ now: Instant) {
    let before = views[process].deviations
    let after = program.members.deviations
    views[process].deviations = after
    var next = 0
    for update in after {
      while next < before.count, before[next].node < update.node {
        forget(before[next], program, process, now)
        next += 1
      }
      let former = next < before.count && before[next].node == update.node ? before[next] : nil
      if former != nil { next += 1 }
      if update != former { check(update, after: former, program, process, now) }
    }
    for former in before[next...] { forget(former, program, process, now) }
  }

  /// Checks the removal of a member's record from a node's view. A removal is treated as an update to the default
  /// state, alive in incarnation 0.
  private mutating func forget(
    _ former: Membership.Update, _ program: borrowing Mesh, _ process: Int, _ now: Instant
  ) {
    check(Membership.Update(former.node, .alive, incarnation: 0), after: former, program, process, now)
  }

  private mutating func check(
    _ update: Membership.Update, after former: Membership.Update?, _ program: borrowing Mesh, _ process: Int,
    _ now: Instant
  ) {
    let member = update.node.index
    let before = former ?? Membership.Update(update.node, .alive, incarnation: 0)
    checkClaim(update, after: before, program, process, now)
    if update.incarnation > truths[member].incarnation {
      record(
        MeshInvariant.incarnationIsOwn, process, now,
        """
        n\(process + 1) considers n\(member + 1) to be in incarnation \(update.incarnation), but its highest \
        incarnation so far is \(truths[member].incarnation).
        """)
    }
    if let former, former.status == .dead, update.status != .dead, update.incarnation <= former.incarnation {
      record(
        MeshInvariant.deathIsFinal, process, now,
        """
        n\(process + 1) considered n\(member + 1) dead in incarnation \(former.incarnation) and now considers it \
        \(update.status) without a higher incarnation.
        """)
    }
    if update.status == .dead, former?.status != .dead, truths[member].isUp {
      falsePositives.append(FalseDeath(observer: NodeID(UInt32(process)), member: update.node, at: now))
    }
    if update.status != former?.status ?? .alive { note(update.status, of: member, at: process, now) }
  }
}
