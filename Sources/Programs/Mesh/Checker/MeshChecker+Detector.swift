import FaultlineMembership
import FaultlineNode
import FaultlinePrimitives

/// The checker's record of one node's failure detector since the node started.
struct DetectorView: Sendable {
  struct Probe: Sendable {
    let target: NodeID
    let sequence: UInt32
    var isAnswered = false
  }

  /// The node's own SWIM incarnation number.
  var incarnation: UInt32 = 0
  /// The probe of the current period; nil if there was no route to the target.
  var probe: Probe?
  /// When the node began to suspect each member. Never iterated: the order would not be deterministic.
  var suspectedAt: [NodeID: Instant] = [:]
  /// The arrival time of each neighbor's last hello message. Tracked only if the φ accrual detector is enabled.
  var helloAt: [NodeID: Instant] = [:]
}

/// The parts of a step's input that are relevant to the failure detector.
struct DetectorInput: Sendable {
  /// The membership updates that the node received in this step.
  var receivedClaims: [Membership.Update] = []
  /// Whether a protocol period ended in this step.
  var isPeriod = false
}

/// Checks each step of the failure detector against the rules of SWIM, sections 3.1, 4.1 and 4.2.
extension MeshChecker {
  /// Records the failure detector's input for this step. Must be called before the node's membership view is
  /// compared with its previous view.
  mutating func recordDetectorInput(_ input: Input<Mesh>, _ process: Int) {
    if !step.receivedClaims.isEmpty || step.isPeriod { step = DetectorInput() }
    switch input {
    case .timerFired(Mesh.periodTimer): step.isPeriod = true
    case .message(.packet(let packet), _):
      let me = NodeID(UInt32(process))
      guard packet.destination == me, case .membership(let message) = packet.content else { return }
      step.receivedClaims =
        message.updates.contains { $0.accuser != nil }
        ? message.updates.map { $0.accused(by: nil) } : message.updates
      if message.form == .ack, message.initiator == me, let probe = detectors[process].probe,
        message.sequence == probe.sequence, message.target == probe.target
      {
        detectors[process].probe?.isAnswered = true
      }
    default: break
    }
  }

  mutating func noteHello(_ input: Input<Mesh>, _ process: Int, _ now: Instant) {
    if case .message(.hello, let sender) = input { detectors[process].helloAt[sender.host] = now }
  }

  /// Returns whether `member` is a neighbor from which no hello message arrived for at least half a hello interval.
  /// Half an interval is enough because the node's clock may run up to twice as fast as virtual time.
  private func isSilent(_ member: NodeID, _ settings: MeshSettings, _ process: Int, _ now: Instant) -> Bool {
    settings.topology.contains(link: NodeID(UInt32(process)), member)
      && now - (detectors[process].helloAt[member] ?? .zero) >= (settings.hello ?? .zero) / 2
  }

  /// Checks the node's incarnation and its handling of received membership updates. Must be called after the node's
  /// membership view is compared with its previous view.
  mutating func checkDetector(
    _ effects: borrowing Effects<Mesh>, _ program: borrowing Mesh, _ process: Int, _ now: Instant
  ) {
    if !step.receivedClaims.isEmpty || program.members.incarnation != detectors[process].incarnation {
      checkIncarnation(program.members.incarnation, process, now)
    }
    for claim in step.receivedClaims where claim.node.index != process {
      checkReceivedClaim(claim, program.members.claim(about: claim.node), process, now)
    }
    if step.isPeriod { detectors[process].probe = probe(in: effects, of: NodeID(UInt32(process)), program) }
  }

  /// Returns the probe that the node started in this step: its first ping to a member that it does not consider
  /// dead.
  private func probe(
    in effects: borrowing Effects<Mesh>, of me: NodeID, _ program: borrowing Mesh
  ) -> DetectorView.Probe? {
    var probe: DetectorView.Probe?
    var pinged: [(NodeID, UInt32)] = []
    effects.items.forEachBorrowed { effect in
      guard case .send(.packet(let packet), _, _, _) = effect, packet.source == me,
        case .membership(let message) = packet.content, message.form == .ping, message.initiator == me
      else { return }
      pinged.append((message.target, message.sequence))
    }
    for (target, sequence) in pinged where probe == nil && program.members.status(of: target) != .dead {
      probe = DetectorView.Probe(target: target, sequence: sequence)
    }
    return probe
  }

  private mutating func checkIncarnation(_ incarnation: UInt32, _ process: Int, _ now: Instant) {
    let before = detectors[process].incarnation
    detectors[process].incarnation = incarnation
    let claims = step.receivedClaims.filter { $0.node.index == process }
    if incarnation < before {
      record(
        MeshInvariant.incarnationGrows, process, now,
        "n\(process + 1) went back from incarnation \(before) to incarnation \(incarnation).")
    }
    if incarnation > before, !claims.contains(where: { $0.incarnation >= before }) {
      record(
        MeshInvariant.incarnationNeedsClaim, process, now,
        """
        n\(process + 1) went from incarnation \(before) to \(incarnation) without having received a claim about itself.
        """)
    }
    // The highest possible incarnation cannot be exceeded.
    if let claim = claims.first(where: { $0.status != .alive && $0.incarnation >= incarnation }),
      claim.incarnation < .max
    {
      record(
        MeshInvariant.refutationOutbids, process, now,
        """
        n\(process + 1) received the claim that it is \(claim.status) in incarnation \(claim.incarnation), and is now \
        in incarnation \(incarnation); expected a higher incarnation that refutes the claim.
        """)
    }
  }

  /// Checks that the node applied a received membership update, unless it has an update that supersedes it.
  private mutating func checkReceivedClaim(
    _ claim: Membership.Update, _ current: Membership.Update, _ process: Int, _ now: Instant
  ) {
    guard claim.overrides(current) else { return }
    record(
      MeshInvariant.laterClaimsWin, process, now,
      """
      n\(process + 1) still considers \(claim.node.name) \(current.status) in incarnation \(current.incarnation) \
      after receiving a superseding update (\(claim.status) in incarnation \(claim.incarnation)).
      """)
  }

  /// Checks a change in the node's view of a member.
  mutating func checkClaim(
    _ update: Membership.Update, after former: Membership.Update, _ program: borrowing Mesh, _ process: Int,
    _ now: Instant
  ) {
    guard update.overrides(former) else {
      // If a dead member becomes alive again, `deathIsFinal` applies instead.
      if former.status == .dead, update.status != .dead { return }
      record(
        MeshInvariant.laterClaimsWin, process, now,
        """
        n\(process + 1) replaced the claim that \(update.node.name) is \(former.status) in incarnation \
        \(former.incarnation) with a stale claim (\(update.status) in incarnation \(update.incarnation)).
        """)
      return
    }
    if !step.receivedClaims.contains(update) { checkOwn(update, after: former, program, process, now) }
    detectors[process].suspectedAt[update.node] = update.status == .suspect ? now : nil
  }

  /// Checks a membership change that the node made without receiving an update. The change must result from a
  /// failed probe or an expired suspicion timeout.
  private mutating func checkOwn(
    _ update: Membership.Update, after former: Membership.Update, _ program: borrowing Mesh, _ process: Int,
    _ now: Instant
  ) {
    let settings = program.settings.value.membership
    let hasFailed =
      settings.probesSuspect
      ? step.isPeriod && detectors[process].probe.map { $0.target == update.node && !$0.isAnswered } ?? true
      : isSilent(update.node, program.settings.value, process, now)
    let name = update.node.name
    switch update.status {
    case .alive:
      record(
        MeshInvariant.laterClaimsWin, process, now,
        """
        n\(process + 1) considers \(name) alive in incarnation \(update.incarnation) without having received that \
        claim, which only \(name) can make.
        """)
    case .suspect where !hasFailed:
      record(
        MeshInvariant.suspicionNeedsFailedProbe, process, now,
        "n\(process + 1) suspects \(name) without a failed probe of its own or a suspicion from another node.")
    case .dead where settings.suspicionMultiplier == 0 && hasFailed: break
    case .dead:
      let length = settings.suspicionTimeout(members: nodes)
      // A node's clock may run up to twice as fast as the simulation's, so the timeout can expire after half of its
      // length.
      if former.status == .suspect, let since = detectors[process].suspectedAt[update.node],
        now - since >= length / 2
      {
        return
      }
      record(
        MeshInvariant.deathNeedsSuspicion, process, now,
        """
        n\(process + 1) declared \(name) dead before the \(HumanFormat.duration(length.count)) suspicion timeout \
        expired, although no other node had reported the death.
        """)
    case .suspect: break
    }
  }
}
