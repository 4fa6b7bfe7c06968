#if Live
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import FaultlineWorld

/// The simulation that controls a live run.
typealias ControlSimulation = Simulation<StandIn, OrderBook>

/// Represents a real process in the controlling simulation: it has that process's role, so that faults can select it, and gives its replies.
struct StandIn: Program {
  typealias Message = KVMessage
  typealias Record = RaftRecord
  typealias Requests = KVRequests

  /// What the real process has done.
  enum Report: AdministratorCommand {
    case status(Status)
    case reply(RequestID, KVOutcome)
    case exit

    var summary: String { "" }
    func fold(into digest: inout Digest) {}
  }

  static let tags = RaftKV.tags
  static let layout = RaftKV.layout

  var status = Status(tags: 0, epoch: 0)

  mutating func step(_ input: Input<StandIn>, context: inout StepContext, effects: inout Effects<StandIn>) {
    guard case .admin(let report as Report) = input else { return }
    switch report {
    case .status(let new): status = new
    case .reply(let request, let outcome): effects.append(.reply(request, outcome))
    case .exit: effects.append(.exit("ended"))
    }
  }
}

/// Collects what the controlling simulation does to the stand-ins, so that it can be done to the real processes.
final class OrderBook: Checker, @unchecked Sendable {
  enum Order {
    case start, kill, wipe
    case request(RequestID, KVOperation)
    case command(AdminCommand)
  }

  let isViolated = false
  let violations: [Violation] = []
  var orders: [(process: Int, order: Order)] = []

  func observe(
    _ input: Input<StandIn>, effects: borrowing Effects<StandIn>, program: borrowing StandIn, process: Int,
    at now: Instant
  ) {
    switch input {
    case .started: orders.append((process, .start))
    case .request(let request, let operation): orders.append((process, .request(request, operation)))
    case .admin(let command as AdminCommand): orders.append((process, .command(command)))
    default: break
    }
  }

  func observeCrash(process: Int, at now: Instant) { orders.append((process, .kill)) }
  func observeForgetting(process: Int) { orders.append((process, .wipe)) }
}
#endif
