import FaultlineConfiguration
import FaultlinePrimitives

/// A fault that suspends one thread of a real program: the thread that fired the fault's trigger.
package struct HoldThread: HostFault {
  package static let key = "hold_thread"
  package static let blank = HoldThread(hosts: .random)
  package var hosts: Selector

  package static func keys(_ context: FaultContext) -> [Key<HoldThread>] {
    onlyHosts(
      "Suspends the thread or goroutine that fires the `when` trigger in a real program. All other threads "
        + "keep running. A repeating fault chooses a trigger at random.",
      context
    ).map { $0.page("how-to/crashes.md#triggers") }
  }

  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    try context.requireRealPrograms(field)
  }

  package var preferredTriggers: [FaultTrigger.Event?] {
    [.after([.read]), .after([.read]), .after(FaultTrigger.Call.changes), .before([.send])]
  }
  package var endsWithProcess: Bool { true }
  package func change(_ host: inout HostState) { host.holdsThreads = true }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts where simulation.plan.system?.holdThread(of: host.index) == true {
      simulation.faults.credit(.threadsHeld, fault: Int32(fault.index))
    }
  }
}

/// A fault that makes a real program's file system calls fail.
package struct CallError: HostFault {
  package enum Outcome: String, CaseIterable, Sendable {
    case inputOutput = "EIO"
    case noSpace = "ENOSPC"
    case short
  }

  package static let key = "io_error"
  package static let blank = CallError(hosts: .random)
  package var hosts: Selector
  package var calls: [FaultTrigger.Call] = [.write]
  package var path: String?
  package var outcome = Outcome.inputOutput

  package static func keys(_ context: FaultContext) -> [Key<CallError>] {
    settings("Makes a real program's file system calls fail.") {
      nodes("The hosts on which file system calls fail.", context)
      Key(
        "calls", \.calls, .calls,
        "The system calls that fail: any of `write`, `truncate`, `sync`, `create`, `rename`, `remove` and `read`.")
      Key(
        "path", \.path, .text,
        "The files on which system calls fail, as a glob for the path or name, such as `*.wal`.")
      Key(
        "error", \.outcome, .word,
        "How the system calls fail: `EIO`, `ENOSPC`, or `short` to write only half of the bytes.")
    } check: { fault, fields throws(ScenarioError) in
      if fault.calls.contains(.send) { throw try fields.required("calls").mismatch(expected: "file system calls") }
      guard fault.outcome == .short, fault.calls != [.write] else { return }
      throw try fields.required("calls").mismatch(expected: "only `write`, because `short` applies only to writes")
    }
  }

  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    try context.requireRealPrograms(field)
  }

  package static var showsSettings: Bool { true }
  package var effects: [FaultRecord.Effect] { [.callsFailed] }
  package func change(_ host: inout HostState) { host.callErrors.append(self) }
}

extension FaultContext {
  /// Rejects `field` unless the scenario runs real programs.
  package func requireRealPrograms(_ field: Field) throws(ScenarioError) {
    guard !hosts.program.isReal else { return }
    throw field.keyError("this key requires a real program, but '\(hosts.program.name)' is simulated; remove it")
  }
}

// MARK: - Hunts

extension HoldThread: HuntedFault {
  package static func traits(in space: FaultSpace) -> HuntTraits? {
    space.isReal ? HuntTraits(weight: space.isSingleNode ? 3 : 1, .immediate, trigger: .always) : nil
  }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    [.holdThread(target)]
  }
}

extension CallError: HuntedFault {
  package static var isDestructive: Bool { true }
  package static func traits(in space: FaultSpace) -> HuntTraits? { HuntTraits(weight: 3, revealedBy: .power) }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    guard source.space.isReal else {
      // A simulated program makes no system calls, so its disk fails instead.
      return [.disk(source.widened(target), \.failure, Ratio(UInt64(source.draws.logarithmic(2...50)), 100))]
    }
    return [source.draws.one(of: variants(on: target, source)).action]
  }

  package static func variants(on target: Selector, _ source: FaultSource) -> [(name: String, action: FaultAction)]
  {
    guard source.space.isReal else { return [] }
    let calls = FaultTrigger.Call.allCases.filter { $0 != .send }
    let errors =
      calls.map { CallError(hosts: target, calls: [$0]) }
      + Outcome.allCases.filter { $0 != blank.outcome }.map { CallError(hosts: target, outcome: $0) }
    return errors.map { ("\($0.outcome.rawValue) on \($0.calls[0].rawValue)", FaultAction($0)) }
  }
}

extension FaultAction {
  package static func holdThread(_ hosts: Selector) -> FaultAction { FaultAction(HoldThread(hosts: hosts)) }

  package static func callError(_ hosts: Selector, _ call: FaultTrigger.Call, path: String) -> FaultAction {
    FaultAction(CallError(hosts: hosts, calls: [call], path: path))
  }
}
