import FaultlineControlLoop
import FaultlineHealing
import FaultlineObservation
import FaultlinePrimitives
import FaultlineRuntime

/// Runs a `ClusterHealer` on the manager's node. All of its state is lost when the node crashes.
final class HealingTask: HostTask {
  private struct RunningStep {
    let title: String
    let sequence: ActionSequence
    /// The decision that ends with this step; nil if the loop waits to see the step's effect.
    let completes: HealingDecision?
  }

  private let run: HealingRun
  private unowned let manager: ClusterHost
  private let members: [MemberSensors]
  private var healer: ClusterHealer
  private var experience: ExperienceReplica
  private var tracer = HealerTracer()
  private var known = KnownMembership()
  private var nextCycle = Instant.zero
  /// The timeout of the probes in progress; `never` if there are none.
  private var probesEnd = Instant.never
  /// Whether a step was running when the probes began, so that they may have missed its effect.
  private var areProbesStale = false
  private var step: RunningStep?
  private var draws: UInt64 = 0

  init(_ run: HealingRun, on manager: ClusterHost) {
    let id = NodeID(UInt32(manager.index))
    self.manager = manager
    self.run = run
    members = run.membership.candidates.map { MemberSensors(of: $0, run) }
    healer = ClusterHealer(id: id, settings: Boxed(run.settings.healer))
    experience = ExperienceReplica(id: id, incarnation: 0, system: run.settings.healer.loop.system)
  }

  var deadline: Instant { min(nextCycle, probesEnd, step?.sequence.deadline ?? .never) }

  func advance(on host: HostContext) throws -> Bool {
    guard host.lifecycle.isReady else {
      nextCycle = .never
      return true
    }
    if run.recordsTelemetry, nextCycle == .zero || nextCycle == .never {
      HealerTracer.initializeCounters(run.settings.healer.loop.system, &manager.telemetry)
    }
    let isDue = nextCycle <= host.clock || nextCycle == .never
    if probesEnd != .never, try pollProbes(on: host) || probesEnd <= host.clock { cycle(on: host) }
    repeat {
      while let output = healer.outputs.popFirst() { take(output, on: host) }
      pollStep(on: host)
    } while !healer.outputs.isEmpty
    if isDue { try beginProbes(on: host) }
    return true
  }

  func end(on host: HostContext) {
    for member in members { member.close(on: host) }
    step?.sequence.cancel()
  }

  // MARK: Monitor

  private func beginProbes(on host: HostContext) throws {
    nextCycle = host.clock + run.settings.healer.interval
    areProbesStale = step != nil
    // The rest of the interval is for a step, so that the next probes can see its effect.
    let timeout = run.settings.healer.interval * 3 / 4
    probesEnd = host.clock + timeout
    for member in members { try member.begin(known, until: probesEnd, manager.lifecycle.control, on: host) }
  }

  private func pollProbes(on host: HostContext) throws -> Bool { try members.count { try !$0.poll(on: host) } == 0 }

  private func cycle(on host: HostContext) {
    probesEnd = .never
    for member in members {
      guard let reading = member.reading else { continue }
      known.take(reading, from: member.node)
      run.record(failure: reading.failure, of: HealingRun.membershipSubject)
    }
    var view = ClusterView(
      members: members.map { $0.member(in: known, at: host.clock) }, leader: known.leader.map { NodeID(UInt32($0)) }
    )
    view.commit = known.logIndex
    view.isChanging = areProbesStale
    view.needsLeader = true
    view.canWipeNodes = true
    healer.cycle(view, decides: true, at: host.clock) { bound in
      draws += 1
      return avalanche(host.processes.seeds.incarnationSeed &+ draws) % bound
    }
    manager.events.policyFailure = healer.policyFailure
  }

  // MARK: Execute

  private func take(_ output: HealerOutput, on host: HostContext) {
    manager.events.healing.append(output)
    if run.recordsTelemetry { tracer.record(output, of: healer, at: host.clock, &manager.telemetry) }
    let names = host.cluster.names
    switch output {
    case .decide(let decision):
      log("decided to \(decision.remediation) \(names[decision.subject.index])", on: host)
      healer.committed(decision, at: host.clock)
    case .step(let next): begin(next, on: host)
    case .refused(let decision, let reason, _):
      log("refused to \(decision.remediation) \(names[decision.subject.index]): \(reason)", on: host)
    case .report(let report):
      experience.learn(report, at: host.wall)
      healer.experience = experience.experience
      switch report {
      case .diagnosed(_, let cause, let node): log("diagnosed \(cause) on \(names[node.index])", on: host)
      case .closed(_, let cause, let node, _): log("resolved \(cause) on \(names[node.index])", on: host)
      case .alerted(_, .blocked(let reason)) where !reason.isEmpty:
        log("needs an operator: \(reason)", on: host)
      case .alerted: log("needs an operator", on: host)
      default: break
      }
    }
  }

  private func begin(_ next: HealingStep, on host: HostContext) {
    let (name, node) = next.nameAndNode
    guard step == nil, let actions = run.settings.actions(named: name) else {
      return healer.finished(.failed, at: host.clock)
    }
    let title = "\(name) \(host.cluster.names[node.index])"
    let deadline = host.clock + run.settings.healer.loop.actionLimit
    let completes: HealingDecision? = if case .run = next { healer.currentDecision } else { nil }
    step = RunningStep(
      title: title,
      sequence: ActionSequence(
        actions, for: node.index, known, until: deadline, manager.lifecycle.control, on: host),
      completes: completes)
    log("began \(title)", on: host)
  }

  private func pollStep(on host: HostContext) {
    guard let outcome = step?.sequence.poll(on: host), let ended = step.take() else { return }
    switch outcome {
    case .done: log("completed \(ended.title)", on: host)
    case .failed(let reason): log("failed \(ended.title): \(reason)", on: host)
    }
    guard ended.completes != nil, ended.completes == healer.currentDecision else { return }
    healer.finished(outcome == .done ? .done : .failed, at: host.clock)
  }

  private func log(_ text: String, on host: HostContext) {
    let line = "[healing] \(text)"
    host.log.announce(line)
    host.observer.observe(line: line)
  }
}

extension HealingStep {
  /// The step's key in a scenario, and the node that it applies to.
  fileprivate var nameAndNode: (String, NodeID) {
    switch self {
    case .transferLeadership(let node): ("transfer_leadership", node)
    case .addLearner(let node): ("add_learner", node)
    case .promote(let node, _): ("promote", node)
    case .remove(let node): ("remove", node)
    case .run(let remediation, let node): (remediation.word, node)
    }
  }
}
