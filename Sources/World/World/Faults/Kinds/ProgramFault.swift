import FaultlineLanguage
import FaultlinePrimitives

/// One thread of a real program stands still at a place.
package struct HoldThread: HostFault {
  package static let key = "hold_thread"
  package static let blank = HoldThread(hosts: .random)
  package var hosts: Selector

  package static func keys(_ context: FaultContext) -> [Key<HoldThread>] {
    onlyHosts(
      "The thread or goroutine of a real program that has reached the place in `when` stands still, and the others go on. A repeating fault chooses a place itself.",
      context
    ).map { $0.page("how-to/crashes.md#faults-at-a-place") }
  }

  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    try context.requireRealPrograms(field)
  }

  package var preferredPlaces: [FaultPlace.Event?] {
    [.after([.read]), .after([.read]), .after(FaultPlace.Call.changes), .before([.send])]
  }
  package var endsWithProcess: Bool { true }
  package func change(_ host: inout HostState) { host.holdsThreads = true }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts where simulation.plan.system?.holdThread(of: host.index) == true {
      simulation.faults.credit(.threadsHeld, fault: Int32(fault.index))
    }
  }
}

/// System calls of a real program fail.
package struct CallError: HostFault {
  package enum Outcome: String, CaseIterable, Sendable {
    case inputOutput = "EIO"
    case noSpace = "ENOSPC"
    case short
  }

  package static let key = "io_error"
  package static let blank = CallError(hosts: .random)
  package var hosts: Selector
  package var calls: [FaultPlace.Call] = [.write]
  package var path: String?
  package var outcome = Outcome.inputOutput

  package static func keys(_ context: FaultContext) -> [Key<CallError>] {
    settings("System calls of a real program about files fail.") {
      nodes("The hosts whose calls fail.", context)
      Key(
        "calls", \.calls, .calls,
        "One or more of `write`, `truncate`, `sync`, `create`, `rename`, `remove` and `read`.")
      Key("path", \.path, .text, "Only calls about a file whose path or name matches this pattern fail: `*.wal`.")
      Key("error", \.outcome, .word, "`EIO`, `ENOSPC`, or `short` for writes that take half of their bytes.")
    } check: { fault, fields throws(ScenarioError) in
      if fault.calls.contains(.send) { throw try fields.required("calls").mismatch(expected: "calls about files") }
      guard fault.outcome == .short, fault.calls != [.write] else { return }
      throw try fields.required("calls").mismatch(expected: "only `write`, because no other call can be short")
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
  /// Rejects a key that simulated programs have no use for.
  package func requireRealPrograms(_ field: Field) throws(ScenarioError) {
    guard !hosts.program.isReal else { return }
    throw field.keyError("this is for real programs, and '\(hosts.program.name)' is simulated; remove it")
  }
}
