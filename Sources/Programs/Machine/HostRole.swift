import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineWorld

/// What runs on a host in one incarnation. A role that throws a `ProcessFailure` or `AllowedExit` ends the incarnation.
protocol HostRole: AnyObject {
  var status: Status { get }
  /// The settings with which commands run beside it; nil for the default ones.
  var program: ServerSettings.Program? { get }
  func service(on host: MachineHost) -> Service
  func details(on host: MachineHost) -> [(name: StaticText, value: Detail)]
  /// When `advance` has to be called, on the host's monotonic clock.
  var deadline: Instant { get }
  /// - Parameter probe: nil for an operation of the workload.
  func begin(_ operation: Operation, _ request: RequestID, _ probe: Probe?, on host: MachineHost) throws
  func receive(_ line: LineMessage, from sender: Endpoint, on host: MachineHost, _ context: inout StepContext)
  /// Starts and ends processes, and takes their output. It is called at the deadline, and after each turn of the machine.
  func advance(on host: MachineHost) throws
}

extension HostRole {
  var status: Status { Status(tags: 0, epoch: 0) }
  var deadline: Instant { .never }
  var program: ServerSettings.Program? { nil }
  func service(on host: MachineHost) -> Service { .ready }

  func details(on host: MachineHost) -> [(name: StaticText, value: Detail)] {
    let peers = host.network.stack.connections.map { "\($0.local.port) ↔ \(host.cluster.name(of: $0.remote))" }
    return (status.has(0) ? [("role", .word("leader"))] : [])
      + [
        ("connections", .text(peers.joined(separator: ", "))), ("last output", .text(host.recentOutput.last ?? "")),
      ]
  }

  func begin(_ operation: Operation, _ request: RequestID, _ probe: Probe?, on host: MachineHost) {
    preconditionFailure("only clients are given operations")
  }
  func receive(_ line: LineMessage, from sender: Endpoint, on host: MachineHost, _ context: inout StepContext) {}
  func advance(on host: MachineHost) {}
}

final class IdleRole: HostRole {
  func begin(_ operation: Operation, _ request: RequestID, _ probe: Probe?, on host: MachineHost) {
    host.effects.append(.reply(request, .failed("the client does not run")))
  }
}

/// Something that runs on a host beside its role, such as the command of an action.
protocol HostTask: AnyObject {
  var deadline: Instant { get }
  /// It is called as that of a role is. Returns whether the task goes on.
  func advance(on host: MachineHost) throws -> Bool
  /// The incarnation of the host ends.
  func end(on host: MachineHost)
}

extension HostTask {
  func end(on host: MachineHost) {}
}

/// What the programs of a host have said about themselves in a step.
struct Statements {
  var assertions: [ProgramAssertion] = []
  var scrapes: [Scrape] = []
  var spans: [Value] = []
  /// For each health check that has ended, why it has failed; nil if it has passed.
  var health: [String?] = []
  /// How a server has ended that is going to be restarted.
  var exit: (reason: ProcessExit.Reason, detail: String)?
  /// How a command has ended that is not restarted.
  var finish: String?
  var hasStartedServer = false
  /// Why something could not be understood, in words that follow the name of the host.
  var complaints: [String] = []
}

/// A program has exited, and was allowed to.
struct AllowedExit: Error {}
