#if Live
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftHosting
import FaultlineRaftKVProgram

/// The simulation that schedules the faults and client operations of a live run.
typealias ControlSimulation = Simulation<ProcessStub, ActionCollector>

/// Represents a real process in the control simulation. Mirrors the process's role, so that faults can target it,
/// and forwards its replies.
struct ProcessStub: Program {
  typealias Message = KVMessage
  typealias Record = RaftRecord
  typealias Requests = KVRequests

  /// An event reported by the real process.
  enum Report: AdministratorCommand {
    case status(Status)
    case reply(RequestID, KVOutcome)
    case restart(NodeID)
    case exit

    var summary: String { "" }
    func fold(into digest: inout Digest) {}
  }

  static let tags = RaftKV.tags
  static let layout = RaftKV.layout

  var status = Status(tags: 0, epoch: 0)

  mutating func step(_ input: Input<ProcessStub>, context: inout StepContext, effects: inout Effects<ProcessStub>) {
    guard case .admin(let report as Report) = input else { return }
    switch report {
    case .status(let new): status = new
    case .reply(let request, let outcome): effects.append(.reply(request, outcome))
    case .restart(let node): effects.append(.restart(Endpoint(node)))
    case .exit: effects.append(.exit("ended"))
    }
  }
}

/// Collects the actions, such as starts and kills, that the controlling simulation performs on its process stubs,
/// so that the same actions can be applied to the real processes.
final class ActionCollector: Checker, @unchecked Sendable {
  enum ProcessAction {
    case start, kill, wipe
    case request(RequestID, KVOperation)
    case command(AdminCommand)
  }

  let isViolated = false
  let violations: [Violation] = []
  var actions: [(process: Int, action: ProcessAction)] = []

  func observe(
    _ input: Input<ProcessStub>, effects: borrowing Effects<ProcessStub>, program: borrowing ProcessStub,
    process: Int,
    at now: Instant
  ) {
    switch input {
    case .started: actions.append((process, .start))
    case .request(let request, let operation): actions.append((process, .request(request, operation)))
    case .admin(let command as AdminCommand): actions.append((process, .command(command)))
    default: break
    }
  }

  func observeCrash(process: Int, at now: Instant) { actions.append((process, .kill)) }
  func observeDataLoss(process: Int) { actions.append((process, .wipe)) }
}
#endif
