import FaultlineControlLoop
import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

extension Agent {
  /// The state of the agent's self-healing (MAPE-K) control loop, including the remediations in progress.
  struct Healing {
    fileprivate typealias Action = (ticket: Ticket, attempt: Int, remediation: Remediation, stolen: SymbolicSVID?)

    fileprivate var loop: StandardLoop
    fileprivate var loopEffects = Outbox<LoopEffect>()
    /// The remediations that are waiting for a server call to succeed.
    fileprivate var actions: [Action] = []
    /// For each suspected attacker, the most recent authentication decision that indicated an attack.
    fileprivate var suspects: [NodeID: PeerDecision] = [:]
    /// The end time of each peer's quarantine.
    fileprivate(set) var quarantined: [NodeID: UnixTime] = [:]
    /// The remediations that the agent started while handling its most recent input.
    fileprivate(set) var startedRemediations: [Remediation] = []

    init(loop: StandardLoop) { self.loop = loop }

    /// The next stolen SVID to report to the servers.
    var stolenSVID: SymbolicSVID? { actions.first { $0.stolen != nil }?.stolen }

    mutating func wake(at now: Instant) { loop.wake(at: now, LoopContext(), &loopEffects) }

    mutating func suspect(_ decision: PeerDecision, at now: Instant) {
      suspects[decision.peer] = decision
      observe(Series(.trust, decision.peer), isGood: false, at: now)
    }

    mutating func succeeded(_ call: Call, at now: Instant) {
      func isDone(_ action: Action) -> Bool {
        switch call.kind {
        case .issue: action.remediation == .renew
        case .attest, .prove: action.remediation == .reattest
        case .report: action.stolen?.serial == call.value
        default: false
        }
      }
      for action in actions where isDone(action) { complete(action, .done, at: now) }
      actions.removeAll(where: isDone)
    }

    fileprivate mutating func complete(_ action: Action, _ outcome: ActionOutcome, at now: Instant) {
      loop.completed(action.ticket, attempt: action.attempt, outcome, at: now, &loopEffects)
      loop.cycle(at: now, LoopContext(), &loopEffects)
    }

    fileprivate mutating func observe(_ series: Series, isGood: Bool, at now: Instant) {
      guard loop.analyzer.isSymptom(series) == isGood else { return }
      if isGood { loop.forget(series) } else { loop.observe(Sample(series, 0, at: now)) }
      loop.cycle(at: now, LoopContext(), &loopEffects)
    }
  }

  /// Reports the agent's SVID expiry and attestation status to its control loop, and executes the loop's commands.
  mutating func heal(_ context: inout StepContext, _ effects: inout Effects<Spire>) {
    guard deployment.settings.hasLoop else { return }
    // Warn halfway between the latest renewal time and the expiry.
    let warningFraction = (1 + deployment.settings.renewal.fraction.double) / 2
    let warning = persisted.workload.map {
      $0.svid.validity.notBefore + Int64(Double($0.svid.validity.lifetime) * warningFraction)
    }
    let isAttested = !isRevoked
    healing?.startedRemediations = []
    healing?.observe(Series(.validity, id), isGood: context.wall.unixTime < warning ?? .max, at: context.monotonic)
    healing?.observe(Series(.attestation, id), isGood: isAttested, at: context.monotonic)
    while let loopEffect = healing?.loopEffects.popFirst() {
      switch loopEffect {
      case .perform(let ticket, let remediation, let subject, let attempt):
        perform((ticket, attempt, remediation, nil), subject, &context)
      case .abandon(let ticket): healing?.actions.removeAll { $0.ticket == ticket }
      case .setTimer(let after): effects.append(.setTimer(Self.loopTimer, after: after))
      case .report(let report): if context.telemetry { trace(report, &effects) }
      case .revoke, .ask, .consult: break
      }
    }
  }

  private mutating func perform(_ action: Healing.Action, _ subject: NodeID, _ context: inout StepContext) {
    var action = action
    switch action.remediation {
    case .renew: persisted.workload?.renewAt = 0
    case .reattest: beginAttestation(&context)
    case .revoke:
      // Anyone can copy or forge a certificate. Only proof of key possession shows that its owner is compromised.
      guard let decision = healing?.suspects[subject], decision.rejection == .violates(.unexpectedID) else {
        healing?.complete(action, .refused, at: context.monotonic)
        return
      }
      action.stolen = decision.svid
    default:
      healing?.quarantined[subject] = context.wall.unixTime + deployment.settings.quarantine.wholeSeconds
      versions.trusted += 1
      healing?.observe(Series(.trust, subject), isGood: true, at: context.monotonic)
      healing?.complete(action, .done, at: context.monotonic)
    }
    healing?.startedRemediations.append(action.remediation)
    guard action.remediation != .quarantine else { return }
    healing?.actions.append(action)
    backoffUntil = .zero
  }

  private func trace(_ report: Report, _ effects: inout Effects<Spire>) {
    func span(_ id: Incident.ID, _ subject: NodeID) -> SpanKey {
      SpanKey(.identityIncident, UInt64(id.rawValue), subject.rawValue)
    }
    switch report {
    case .diagnosed(let id, let cause, let subject):
      effects.report(.start(span(id, subject)))
      effects.report(.annotate(span(id, subject), "incident.cause", .text(cause.label)))
    case .began(_, let remediation, _, _):
      effects.report(.add(SeriesKey(.identityRemediations, remediation.label)))
    case .closed(let id, _, let subject, _): effects.report(.end(span(id, subject), .ok))
    default: break
    }
  }
}
