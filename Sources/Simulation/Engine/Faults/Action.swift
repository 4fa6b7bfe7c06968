import FaultlineNode
import FaultlinePrimitives

/// A fault that executes instructions one after another, and ends after the last one.
package protocol Procedure: HostFault {
  var instructions: [Instruction] { get }
  /// Whether each host completes all instructions before the next host starts. If false, all hosts execute each
  /// instruction together.
  var isRolling: Bool { get }
  /// Whether the fault stays active for its full duration. If so, any servers that it stopped remain stopped until
  /// it ends.
  var lasts: Bool { get }
}

/// An operator action on real servers. Unlike other procedures, it can fail, and its duration serves as a timeout.
package protocol Action: Procedure {
  /// Whether the action leaves its servers suspended by `SIGSTOP`.
  var suspendsServers: Bool { get }
}

package struct Instruction: Sendable {
  package enum Kind: Sendable {
    /// Sends the host an `ActionCommand`. The instruction completes when the host reports the result.
    case order(any AdministratorCommand, endsServer: Bool)
    case stop(ServerStop)
    /// Starts the server. The instruction completes when the server is ready.
    case start(variant: Int?)
    case retire
    case wait(Nanoseconds)
    /// Crashes the process, optionally switches it to another variant, and keeps it down for a while. Without
    /// a downtime, a process that was running starts again immediately.
    case crash(variant: Int?, downFor: Nanoseconds)
    /// Lets a crashed process start. The instruction completes when one incarnation has been up for the given time.
    case boot(upFor: Nanoseconds)
  }

  let kind: Kind
  /// The hosts that execute the instruction; nil for the procedure's current target hosts.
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

/// The input that tells a host to execute one instruction of an action.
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

/// The execution state of a procedure.
struct ProcedureProgress: Hashable, Sendable {
  /// The remaining batches of target hosts, starting with the current batch.
  var turns: [[NodeID]]
  /// The index of the current instruction; -1 before the first one.
  var position = -1
  /// The hosts that are still executing the current instruction, each with the incarnation that it applies to.
  var pending: [NodeID: UInt32] = [:]
  var resumesAt = Instant.zero
  /// Whether any host received a command. Even a failed command may have taken effect.
  var hasSentCommand = false
  /// Whether a resumed action is waiting for servers to stop. Any servers that the action had stopped before it was
  /// interrupted must be stopped again before it continues.
  var awaitsStop = false
}

extension Procedure {
  package var isRolling: Bool { true }
  package var lasts: Bool { false }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    guard !fault.action.isInstant else { return simulation.execute(instructions, of: fault) }
    let progress = ProcedureProgress(turns: isRolling ? fault.hosts.map { [$0] } : [fault.hosts])
    simulation.changeFault(fault.number) {
      $0.progress = progress
      $0.hosts = []
    }
    endPhase(of: fault, in: &simulation)
  }

  package func endPhase<P, J>(of fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    simulation.continueProcedure(fault.number)
  }
}

extension Action {
  package var suspendsServers: Bool { false }
  /// Whether the action retires a node, changing the cluster's membership.
  package var retires: Bool { instructions.contains { if case .retire = $0.kind { true } else { false } } }
  /// Whether the action terminates a server, which may then lose unpersisted state.
  package var endsServers: Bool {
    instructions.contains { instruction in
      switch instruction.kind {
      case .stop, .crash, .retire, .order(_, endsServer: true): true
      case .start, .boot, .wait, .order: false
      }
    }
  }
  /// Whether any instruction has a host selector, which may involve a random choice.
  package var makesChoices: Bool { instructions.contains { $0.hosts != nil } }
  package var preferredTriggers: [FaultTrigger.Event?] { [] }

  /// Marks the host's server as stopped, so that it is not restarted. This is applied only to hosts on which the
  /// action stopped the server.
  package func change(_ host: inout HostState) {
    for instruction in instructions { if case .stop(let stop) = instruction.kind { host.stop = stop } }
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
  mutating func continueActions() {
    for fault in faults.active where fault.isActionInProgress { continueProcedure(fault.number) }
  }

  /// Executes an instantaneous procedure, whose instructions neither wait nor fail.
  fileprivate mutating func execute(_ instructions: [Instruction], of fault: ActiveFault) {
    for host in fault.hosts {
      for instruction in instructions {
        let failure = begin(instruction.kind, on: host, for: host, by: fault)
        precondition(failure == nil, "an instantaneous procedure cannot fail")
      }
    }
  }

  /// Starts the instructions of a procedure that are due.
  fileprivate mutating func continueProcedure(_ number: UInt32) {
    while advanceProcedure(number) {}
  }

  /// Advances a procedure if its current instruction is complete. Returns true if a new instruction started.
  private mutating func advanceProcedure(_ number: UInt32) -> Bool {
    guard let fault = faults.active.first(where: { $0.number == number }), var progress = fault.progress,
      let procedure = fault.action.fault as? any Procedure, now >= progress.resumesAt
    else { return false }
    for (host, incarnation) in progress.pending.sorted(by: { $0.key < $1.key }) {
      switch procedure.instructions[progress.position].kind {
      case .order where !isUp(host.index) || processes[host.index].incarnation != incarnation:
        fail(number, on: host, "it went down meanwhile")
        return false
      case .stop where plan.system?.service(of: host.index) == .stopped: continue
      case .start where plan.system?.service(of: host.index) == .ready: continue
      // After a core of the cluster is healed, the fault keeps its host down permanently.
      case .crash where core.isEmpty: continue
      case .boot where isUp(host.index) && processes[host.index].incarnation == incarnation: continue
      default: return false
      }
    }
    if progress.awaitsStop, fault.hosts.contains(where: { plan.system?.service(of: $0.index) != .stopped }) {
      return false
    }
    progress.awaitsStop = false
    progress.pending = [:]
    progress.position += 1
    if progress.position == procedure.instructions.count {
      progress.turns.removeFirst()
      progress.position = 0
    }
    guard let subjects = progress.turns.first else {
      changeFault(number) { $0.progress = nil }
      if !procedure.lasts { endFault(number) }
      return false
    }
    let instruction = procedure.instructions[progress.position]
    changeFault(number) { $0.progress = progress }
    guard let hosts = instruction.hosts.map({ targets(fault.choiceKey).hosts($0, besides: subjects) }) ?? subjects
    else {
      fail(number, on: subjects[0], "action \(progress.position + 1) found no host")
      return false
    }
    // A command for `others` runs only once, on one of those hosts.
    let isOnce = if case .order = instruction.kind { instruction.hosts == .others } else { false }
    for host in isOnce ? [hosts.first { isUp($0.index) } ?? hosts[0]] : hosts {
      guard let failureReason = begin(instruction.kind, on: host, for: subjects[0], by: fault) else { continue }
      fail(number, on: host, failureReason)
      return false
    }
    return true
  }

  /// Starts an instruction on a host. Returns nil on success, or the reason why it cannot be executed.
  private mutating func begin(
    _ instruction: Instruction.Kind, on host: NodeID, for subject: NodeID, by fault: ActiveFault
  )
    -> String?
  {
    let index = host.index
    let isAbsent = absent.contains(host)
    let unavailable = isAbsent ? "it is absent" : isUp(index) ? nil : "it is down"
    switch instruction {
    case .wait(let time):
      suspend(fault, for: time)
      return nil
    case .crash(let variant, let time):
      let wasRunning = processes[index].state != .down
      changeFault(fault.number) { $0.hosts.append(host) }
      reconfigure(host, as: variant, by: fault)
      crash(host, by: fault)
      if time > .zero {
        update(host)
        awaitIncarnation(of: host, for: time, by: fault)
      } else if wasRunning {
        scheduleStart(of: index, at: now)
      }
      return nil
    case .boot(let time):
      changeFault(fault.number) {
        $0.hosts.removeAll { $0 == host }
        $0.progress?.pending[host] = ActiveFault.none
      }
      update(host)
      // If another fault keeps the process down, `watchStart` continues.
      if !processes[index].isKeptDown { awaitIncarnation(of: host, for: time, by: fault) }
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
      reconfigure(host, as: variant, by: fault)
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

  /// Switches a process to another program variant, effective at its next start. Nil keeps the current variant.
  private mutating func reconfigure(_ host: NodeID, as variant: Int?, by fault: ActiveFault) {
    let index = host.index
    guard let variant, processes[index].variant != variant else { return }
    processes[index].variant = variant
    faults.credit(.processesReconfigured, fault: Int32(fault.index))
    // A process that is down already holds its next program, which must be replaced.
    guard processes[index].state == .down else { return }
    processes[index].program = plan.program(of: index, variant: variant)
    processes[index].status = processes[index].program.status
  }

  private mutating func suspend(_ fault: ActiveFault, for time: Nanoseconds) {
    let end = now + time
    changeFault(fault.number) { $0.progress?.resumesAt = end }
    queue.push(.faultPhaseEnds(fault.number), at: end)
  }

  /// Applies the current instruction to the host's current incarnation, and checks it again after `time`.
  private mutating func awaitIncarnation(of host: NodeID, for time: Nanoseconds, by fault: ActiveFault) {
    let incarnation = processes[host.index].incarnation
    changeFault(fault.number) { $0.progress?.pending[host] = incarnation }
    suspend(fault, for: time)
  }

  /// Called when a process has started. If a procedure waits for the process to stay up, the wait starts over.
  mutating func watchStart(of index: Int) {
    // The process may have exited in its first step.
    guard processes[index].state != .down else { return }
    let host = NodeID(UInt32(index))
    for fault in faults.active {
      guard let progress = fault.progress, let awaited = progress.pending[host],
        awaited != processes[index].incarnation, let procedure = fault.action.fault as? any Procedure,
        case .boot(let time) = procedure.instructions[progress.position].kind
      else { continue }
      awaitIncarnation(of: host, for: time, by: fault)
    }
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

  /// Fails an action that timed out before completing its last instruction.
  mutating func abandon(_ fault: ActiveFault) {
    guard let progress = fault.progress, let action = fault.action.fault as? any Action else { return }
    let host = progress.pending.keys.min() ?? progress.turns[0][0]
    let awaited =
      switch action.instructions[max(0, progress.position)].kind {
      case _ where !isUp(host.index): "it was down"
      case .order(let task, _): "it was still to \(task.summary)"
      case .stop: "it had not stopped"
      case .start, .boot: "it was not ready"
      case .retire, .wait, .crash: "actions were left"
      }
    let last = plan.system?.lastError(of: host.index).map { " (\($0))" } ?? ""
    noteFailure(of: fault, on: host, "when its time (`for`) was over, \(awaited)\(last)")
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
