import FaultlineNode
import FaultlinePrimitives

/// An operator action on real servers, modeled as a fault with sequential steps. The fault ends after its last
/// step; its duration serves as a timeout.
package protocol Action: HostFault {
  var steps: [ActionStep] { get }
  /// Whether each host completes all steps of the action before the next host starts. If false, all hosts run each
  /// step together.
  var isRolling: Bool { get }
  /// Whether the fault stays active for its full duration. If so, any servers that it stopped remain stopped until
  /// it ends.
  var lasts: Bool { get }
  /// Whether the action leaves its servers suspended by `SIGSTOP`.
  var suspendsServers: Bool { get }
}

package struct ActionStep: Sendable {
  package enum Kind: Sendable {
    /// Sends the host an `ActionCommand`. The step completes when the host reports the result.
    case order(any AdministratorCommand, endsServer: Bool)
    case stop(ServerStop)
    /// Starts the server. The step completes when the server is ready.
    case start(variant: Int?)
    case retire
    case wait(Nanoseconds)
  }

  let kind: Kind
  /// The hosts that run the step; nil for the action's current target hosts.
  let hosts: Selector?

  package init(_ kind: Kind, on hosts: Selector?) {
    self.kind = kind
    self.hosts = hosts
  }
}

/// Specifies how to stop a server while its host keeps running.
package struct ServerStop: Hashable, Sendable {
  package let signal: Int32
  /// The grace period after which the server is killed.
  package let within: Nanoseconds

  package init(signal: Int32, within: Nanoseconds) {
    self.signal = signal
    self.within = within
  }
}

/// The input that tells a host to run one step of an action.
package struct ActionCommand: AdministratorCommand {
  /// The ID of the fault occurrence that issued the command.
  package let number: UInt32
  /// The host that the command is about: the first host in the action's current batch of targets.
  package let subject: NodeID
  /// The task to run; nil cancels the running command with the same `number`.
  package let task: (any AdministratorCommand)?

  package var summary: String { task?.summary ?? "cancel a command" }
  package func fold(into digest: inout Digest) { task?.fold(into: &digest) }
}

/// The execution state of a multi-step action.
struct ActionProgress: Hashable, Sendable {
  /// The remaining batches of target hosts, starting with the current batch.
  var turns: [[NodeID]]
  /// The index of the current step; -1 before the first one.
  var step = -1
  /// The hosts that are still running the current step, each with its incarnation when the step began.
  var pending: [NodeID: UInt32] = [:]
  var resumesAt = Instant.zero
  /// Whether any host received a command. Even a failed command may have taken effect.
  var hasSentCommand = false
  /// Whether a resumed action is waiting for servers to stop. Any servers that the action had stopped before it was
  /// interrupted must be stopped again before it continues.
  var awaitsStop = false
}

extension Action {
  package var suspendsServers: Bool { false }
  /// Whether the action retires a node, changing the cluster's membership.
  package var retires: Bool { steps.contains { if case .retire = $0.kind { true } else { false } } }
  /// Whether the action terminates a server, which may then lose unpersisted state.
  package var endsServers: Bool {
    steps.contains { step in
      switch step.kind {
      case .stop, .retire, .order(_, endsServer: true): true
      case .start, .wait, .order: false
      }
    }
  }
  /// Whether any step has a host selector, which may involve a random choice.
  package var makesChoices: Bool { steps.contains { $0.hosts != nil } }
  package var preferredTriggers: [FaultTrigger.Event?] { [] }

  /// Marks the host's server as stopped, so that it is not restarted. This is applied only to hosts on which the
  /// action stopped the server.
  package func change(_ host: inout HostState) {
    for step in steps { if case .stop(let stop) = step.kind { host.stop = stop } }
  }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    let progress = ActionProgress(turns: isRolling ? fault.hosts.map { [$0] } : [fault.hosts])
    simulation.changeFault(fault.number) {
      $0.progress = progress
      $0.hosts = []
    }
    simulation.continueActions()
  }

  package func endPhase<P, J>(of fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    simulation.continueActions()
  }
}

extension FaultRecord.Occurrence {
  /// Returns true if this fault occurrence did not overlap in time with any other. `all` must list all occurrences,
  /// including this one.
  func isAlone(among all: [Self]) -> Bool {
    all.count { $0.from <= until ?? .never && from <= $0.until ?? .never } == 1
  }
}

extension Recording {
  /// An error message for each fault whose operator action never succeeded. A repeating fault is omitted if every
  /// attempt overlapped with another fault, because that other fault may have caused the failures.
  package var failedActions: [String] {
    let all = faults.flatMap(\.occurrences)
    return faults.compactMap { fault in
      let failed = fault.occurrences.first { one in
        one.failure != nil && !fault.occurrences.contains { $0.branch == one.branch && $0.failure == nil }
          && (fault.timed || one.isAlone(among: all))
      }
      return failed?.failure.map { "“\(fault.name)” \(fault.timed ? "failed" : "never succeeded:") \($0)" }
    }
  }
}

extension Simulation {
  /// Starts all action steps that are due.
  mutating func continueActions() {
    for fault in faults.active where fault.progress != nil {
      while continueAction(fault.number) {}
    }
  }

  /// Advances an action if its current step is complete. Returns true if a new step started.
  private mutating func continueAction(_ number: UInt32) -> Bool {
    guard let fault = faults.active.first(where: { $0.number == number }), var progress = fault.progress,
      let action = fault.action.fault as? any Action, now >= progress.resumesAt
    else { return false }
    for (host, incarnation) in progress.pending.sorted(by: { $0.key < $1.key }) {
      switch action.steps[progress.step].kind {
      case .order where !isUp(host.index) || processes[host.index].incarnation != incarnation:
        fail(number, on: host, "it went down meanwhile")
        return false
      case .stop where plan.system?.service(of: host.index) == .stopped: continue
      case .start where plan.system?.service(of: host.index) == .ready: continue
      default: return false
      }
    }
    if progress.awaitsStop, fault.hosts.contains(where: { plan.system?.service(of: $0.index) != .stopped }) {
      return false
    }
    progress.awaitsStop = false
    progress.pending = [:]
    progress.step += 1
    if progress.step == action.steps.count {
      progress.turns.removeFirst()
      progress.step = 0
    }
    guard let subjects = progress.turns.first else {
      changeFault(number) { $0.progress = nil }
      if !action.lasts { endFault(number) }
      return false
    }
    let step = action.steps[progress.step]
    changeFault(number) { $0.progress = progress }
    guard let hosts = step.hosts.map({ targets(fault.choiceKey).hosts($0, besides: subjects) }) ?? subjects else {
      fail(number, on: subjects[0], "step \(progress.step + 1) found no host")
      return false
    }
    // A command for `others` runs only once, on one of those hosts.
    let isOnce = if case .order = step.kind { step.hosts == .others } else { false }
    for host in isOnce ? [hosts.first { isUp($0.index) } ?? hosts[0]] : hosts {
      guard let failureReason = begin(step.kind, on: host, for: subjects[0], by: fault) else { continue }
      fail(number, on: host, failureReason)
      return false
    }
    return true
  }

  /// Starts a step on a host. Returns nil on success, or the reason why the step cannot run.
  private mutating func begin(_ step: ActionStep.Kind, on host: NodeID, for subject: NodeID, by fault: ActiveFault)
    -> String?
  {
    let index = host.index
    let isAbsent = absent.contains(host)
    let unavailable = isAbsent ? "it is absent" : isUp(index) ? nil : "it is down"
    switch step {
    case .wait(let time):
      let end = now + time
      changeFault(fault.number) { $0.progress?.resumesAt = end }
      queue.push(.faultPhaseEnds(fault.number), at: end)
      return nil
    case .order(let task, _):
      guard unavailable == nil else { return unavailable }
      changeFault(fault.number) { $0.progress?.hasSentCommand = true }
      dispatch(
        ActionCommand(number: fault.number, subject: subject, task: task), to: host, by: fault, hasEffect: false)
    case .stop:
      guard unavailable == nil else { return unavailable }
      changeFault(fault.number) { $0.hosts.append(host) }
      faults.credit(.serversStopped, fault: Int32(fault.index))
    case .start(let variant):
      guard isAbsent || fault.hosts.contains(host) else { return "it is neither absent nor stopped by this action" }
      if let variant { reconfigure(host, as: variant, by: fault) }
      // The new program takes effect only when the host starts its server.
      processes[index].program = plan.program(of: index, variant: processes[index].variant)
      absent.removeAll { $0 == host }
      changeFault(fault.number) { $0.hosts.removeAll { $0 == host } }
      faults.credit(.serversStarted, fault: Int32(fault.index))
    case .retire:
      guard !isAbsent else { return unavailable }
      absent.append(host)
      if isUp(index) { crash(index, "was retired", keepsSectors: false) }
      update(host)
      faults.credit(.nodesRetired, fault: Int32(fault.index))
      return nil
    }
    update(host)
    let incarnation = processes[index].incarnation
    changeFault(fault.number) { $0.progress?.pending[host] = incarnation }
    return nil
  }

  /// Records that a host finished an action's command, and fails the action if the command failed.
  mutating func finishCommand(of number: UInt32, on host: NodeID, failure: String?) {
    guard let fault = changeFault(number, { $0.progress?.pending[host] = nil }) else { return }
    if let failure { return fail(number, on: host, failure) }
    faults.credit(.commandsGiven, fault: Int32(fault.index))
  }

  private mutating func fail(_ number: UInt32, on host: NodeID, _ reason: String) {
    guard let fault = faults.active.first(where: { $0.number == number }) else { return }
    noteFailure(of: fault, on: host, reason)
    changeFault(number) { $0.progress = nil }
    endFault(number)
  }

  /// Fails an action that timed out before completing its last step.
  mutating func abandon(_ fault: ActiveFault) {
    guard let progress = fault.progress, let action = fault.action.fault as? any Action else { return }
    let host = progress.pending.keys.min() ?? progress.turns[0][0]
    let awaited =
      switch action.steps[max(0, progress.step)].kind {
      case _ where !isUp(host.index): "it was down"
      case .order(let task, _): "it was still to \(task.summary)"
      case .stop: "it had not stopped"
      case .start: "it was not ready"
      case .retire, .wait: "steps were left"
      }
    let last = plan.system?.lastError(of: host.index).map { " (\($0))" } ?? ""
    noteFailure(of: fault, on: host, "when the time was over, \(awaited)\(last)")
  }

  private mutating func noteFailure(of fault: ActiveFault, on host: NodeID, _ reason: String) {
    for other in fault.progress?.pending.keys.sorted() ?? [] {
      dispatch(
        ActionCommand(number: fault.number, subject: other, task: nil), to: other, by: fault, hasEffect: false)
    }
    faults.credit(.actionsFailed, fault: Int32(fault.index))
    // A resumed action that fails again keeps its first reason.
    let failure =
      faults.records[fault.index].occurrences[fault.occurrence].failure ?? "on \(plan.names[host.index]): \(reason)"
    faults.records[fault.index].occurrences[fault.occurrence].failure = failure
    noteInterruption(of: fault, failure: failure)
    note("the action “\(fault.action.kind)” fails: \(reason)", on: host.index)
  }
}
