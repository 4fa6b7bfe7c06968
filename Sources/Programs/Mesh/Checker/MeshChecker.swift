import FaultlineMembership
import FaultlineNode
import FaultlinePrimitives
import FaultlineRouting
import FaultlineScenarios
import FaultlineTelemetry

/// A node began to consider a member dead that was up.
struct FalseDeath: Sendable {
  let observer, member: NodeID
  let at: Instant
}

/// Checks a mesh. The checker knows which nodes are up, while the nodes have to find that out. It records since when
/// each node has been right about each other one, which is how detection and agreement are measured.
public struct MeshChecker: Checker {
  public typealias Watched = Mesh

  let nodes: Int
  /// For each member: its actual state, and how far the news of it has spread.
  private var truths: ContiguousArray<Truth>
  private var views: ContiguousArray<View>
  var requests = RequestsView()
  var healing: HealingView
  var detectors: ContiguousArray<DetectorView>
  var step = DetectorInput()
  /// For each crash, the time until the first node considered the member suspect or dead.
  package private(set) var detections: [Nanoseconds] = []
  private(set) var wrongClaims: ContiguousArray<FalseDeath> = []
  package var falseDeaths: UInt64 { UInt64(wrongClaims.count) }
  public private(set) var violations: [Violation] = []

  private struct Truth {
    var isUp = true
    /// The highest incarnation that the member has had.
    var incarnation: UInt32 = 0
    /// Whether any node has noticed that the member is down.
    var isDetected = false
    /// nil as long as no node has ever been wrong about the member. Most meshes are large, and most of their nodes
    /// never fail.
    var spread: Spread?
  }

  /// What one node believed after its last step, without the members that are "alive in incarnation 0".
  private struct View {
    var deviations: ContiguousArray<Membership.Update> = []
  }

  /// - Parameter nodes: the number of nodes, which are the processes `0..<nodes`.
  public init(nodes: Int) {
    self.nodes = nodes
    views = ContiguousArray(repeating: View(), count: nodes)
    truths = ContiguousArray(repeating: Truth(), count: nodes)
    healing = HealingView(nodes: nodes)
    detectors = ContiguousArray(repeating: DetectorView(), count: nodes)
  }

  @inlinable
  public var isViolated: Bool { !violations.isEmpty }

  /// The current state of each member about which any node has ever been wrong: since when it has been in this state,
  /// and since when each node has known this. Nodes need not learn of earlier states.
  package var spreads: [Spread] { truths.compactMap(\.spread) }

  public mutating func observe(
    _ input: Input<Mesh>, effects: borrowing Effects<Mesh>, program: borrowing Mesh, process: Int, at now: Instant
  ) {
    guard process < nodes else { return }
    if case .started = input { rise(process, now) }
    truths[process].incarnation = max(truths[process].incarnation, program.members.incarnation)
    hear(input, process)
    if program.settings.value.phi != nil { noteHello(input, process, now) }
    if !program.deviationsEqual(views[process].deviations) { compare(program, process, now) }
    checkDetector(effects, program, process, now)
    take(input, program, process)
    if !effects.items.isEmpty { survey(effects, program, process, now) }
    if program.registry.version != healing.nodes[process].version { compareRegistry(program, process, now) }
    if program.hasHealed { follow(program, process, now) }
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
    begin(of: process, now)
    // Some nodes may have considered the member suspect or dead before it crashed. From now on they are right.
    let isSuspected = (0..<nodes).contains { truths[$0].isUp && status(of: process, at: $0) != .alive }
    truths[process].isDetected = isSuspected
    if isSuspected { detections.append(.zero) }
  }

  public mutating func observeForgetting(process: Int) {}

  mutating func record(_ invariant: StaticText, _ process: Int, _ now: Instant, _ detail: String) {
    guard violations.count < Violation.most else { return }
    violations.append(Violation(invariant: invariant, at: now, process: process, detail: detail))
  }

  // MARK: Actual states

  private mutating func rise(_ process: Int, _ now: Instant) {
    // A node that starts considers all members alive.
    views[process] = View()
    detectors[process] = DetectorView()
    for member in 0..<nodes where truths[member].spread != nil { note(.alive, of: member, at: process, now) }
    guard !truths[process].isUp else { return }
    truths[process].isUp = true
    begin(of: process, now)
  }

  /// Records that the member has changed its state. Some nodes may have believed in the new state already.
  private mutating func begin(of member: Int, _ now: Instant) {
    var spread = Spread(number: UInt64(member) + 1, begunAt: now, nodes: nodes)
    spread.isOfLiving = truths[member].isUp
    for node in 0..<nodes where isTrue(status(of: member, at: node), of: member) { spread.knownAt[node] = now }
    truths[member].spread = spread
  }

  /// To suspect a member that is up is no error yet, because the member can refute the suspicion.
  private func isTrue(_ status: Membership.Status, of member: Int) -> Bool {
    (status == .dead) != truths[member].isUp
  }

  private func status(of member: Int, at node: Int) -> Membership.Status {
    let deviations = views[node].deviations
    let place = deviations.indices.partitioningIndex { deviations[$0].node.index >= member }
    return place < deviations.count && deviations[place].node.index == member ? deviations[place].status : .alive
  }

  /// Records that the node now believes that the member has this status.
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
        spread.isOfLiving = true
        spread.knownAt = Array(repeating: .zero, count: nodes)
        truths[member].spread = spread
      }
      truths[member].spread?.knownAt[node] = nil
      return
    }
    if truths[member].spread?.knownAt[node] == nil { truths[member].spread?.knownAt[node] = now }
  }

  /// Compares what the node believed with what it believes now. Both are ascending, so one pass is enough.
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

  /// The node considers the member alive in incarnation 0 again.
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
      wrongClaims.append(FalseDeath(observer: NodeID(UInt32(process)), member: update.node, at: now))
    }
    if update.status != former?.status ?? .alive { note(update.status, of: member, at: process, now) }
  }
}
