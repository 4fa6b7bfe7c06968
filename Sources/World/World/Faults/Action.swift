import FaultlineNode
import FaultlinePrimitives

/// What an operator does to real servers. It is a fault of several steps, each of which begins when the one before it is done. The
/// fault ends with its last step, and its duration is the time limit.
package protocol Action: HostFault {
  var steps: [ActionStep] { get }
  /// Whether the hosts take all steps one after another, instead of each step together.
  var takesTurns: Bool { get }
  /// Whether the fault lasts for its whole duration, so that stopped servers stay so.
  var lasts: Bool { get }
}

package struct ActionStep: Sendable {
  package enum Kind: Sendable {
    /// The host gets it in an `Order`, and reports its end.
    case order(any AdministratorCommand, endsServer: Bool)
    case stop(ServerStop)
    /// It is done when the server is ready.
    case start(variant: Int?)
    case retire
    case wait(Nanoseconds)
  }

  let kind: Kind
  /// nil for the hosts whose turn it is.
  let hosts: Selector?

  package init(_ kind: Kind, on hosts: Selector?) {
    self.kind = kind
    self.hosts = hosts
  }
}

/// How a server is stopped while its machine goes on.
package struct ServerStop: Hashable, Sendable {
  package let signal: Int32
  /// After this time, the server is killed.
  package let within: Nanoseconds

  package init(signal: Int32, within: Nanoseconds) {
    self.signal = signal
    self.within = within
  }
}

/// A step of an action, as the input of a host.
package struct Order: AdministratorCommand {
  /// That of the occurrence of the fault.
  package let number: UInt32
  /// The first of the hosts whose turn it is.
  package let subject: NodeID
  /// nil cancels the order with this number.
  package let task: (any AdministratorCommand)?

  package var summary: String { task?.summary ?? "cancel a command" }
  package func fold(into digest: inout Digest) { task?.fold(into: &digest) }
}

/// How far an action has come.
struct ActionProgress: Hashable, Sendable {
  /// The hosts whose turn it is, followed by those of the later turns.
  var turns: [[NodeID]]
  /// The index of the current step; -1 before the first one.
  var step = -1
  /// The hosts that have not finished it, each with the incarnation in which it began.
  var pending: [NodeID: UInt32] = [:]
  var resumesAt = Instant.zero
  /// Whether a host has received an order. A command that fails may still have had its effect.
  var hasGivenOrder = false
  /// Whether the action was resumed, and waits until the servers that it had stopped have stopped again.
  var awaitsStop = false
}

extension Action {
  /// Whether it changes which nodes belong to the cluster.
  package var retires: Bool { steps.contains { if case .retire = $0.kind { true } else { false } } }
  /// Whether a server ends by it, and may so lose what it has not stored.
  package var endsServers: Bool {
    steps.contains { step in
      switch step.kind {
      case .stop, .retire, .order(_, endsServer: true): true
      case .start, .wait, .order: false
      }
    }
  }
  /// Later steps choose hosts of their own.
  package var makesChoices: Bool { steps.contains { $0.hosts != nil } }
  package var preferredPlaces: [FaultPlace.Event?] { [] }

  /// The fault acts only on the hosts whose servers it has stopped.
  package func change(_ host: inout HostState) {
    for step in steps { if case .stop(let stop) = step.kind { host.stop = stop } }
  }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    let progress = ActionProgress(turns: takesTurns ? fault.hosts.map { [$0] } : [fault.hosts])
    simulation.changeFault(fault.number) { ($0.progress, $0.hosts) = (progress, []) }
    simulation.continueActions()
  }

  package func endPhase<P, J>(of fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    simulation.continueActions()
  }
}

extension FaultRecord.Occurrence {
  /// Whether no other fault was active at the same time. `all` includes this occurrence.
  func isAlone(among all: [Self]) -> Bool {
    all.count { $0.from <= until ?? .never && from <= $0.until ?? .never } == 1
  }
}

extension Recording {
  /// One sentence for each fault with an action that never succeeded. That of a repeating fault is excused if another fault was
  /// active during each attempt.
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
  /// Takes all steps that are due.
  mutating func continueActions() {
    for fault in faults.active where fault.progress != nil {
      while continueAction(fault.number) {}
    }
  }

  /// Returns whether a step has begun.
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
    // A command is meant to run once, on any of the others.
    let isOnce = if case .order = step.kind { step.hosts == .others } else { false }
    for host in isOnce ? [hosts.first { isUp($0.index) } ?? hosts[0]] : hosts {
      guard let obstacle = begin(step.kind, on: host, for: subjects[0], by: fault) else { continue }
      fail(number, on: host, obstacle)
      return false
    }
    return true
  }

  /// Returns why the step is impossible; nil if it has begun.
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
      changeFault(fault.number) { $0.progress?.hasGivenOrder = true }
      give(Order(number: fault.number, subject: subject, task: task), to: host, by: fault, hasEffect: false)
    case .stop:
      guard unavailable == nil else { return unavailable }
      changeFault(fault.number) { $0.hosts.append(host) }
      faults.credit(.serversStopped, fault: Int32(fault.index))
    case .start(let variant):
      guard isAbsent || fault.hosts.contains(host) else { return "it is neither absent nor stopped by this action" }
      if let variant { reconfigure(host, as: variant, by: fault) }
      // The host takes the program only when it starts its server.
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

  /// A host has carried out its order.
  mutating func finishOrder(of number: UInt32, on host: NodeID, failure: String?) {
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

  /// The time of an action is over before its last step.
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
      give(Order(number: fault.number, subject: other, task: nil), to: other, by: fault, hasEffect: false)
    }
    faults.credit(.actionsFailed, fault: Int32(fault.index))
    // A resumed action that fails again keeps its first reason.
    let failure =
      faults.records[fault.index].occurrences[fault.occurrence].failure ?? "on \(plan.names[host.index]): \(reason)"
    faults.records[fault.index].occurrences[fault.occurrence].failure = failure
    noteInterruption(of: fault, failure: failure)
    write("(the action “\(fault.action.kind)” fails: \(reason))", isHighlighted: true, by: host.index)
  }
}
