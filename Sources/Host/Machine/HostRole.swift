import FaultlineEngine
import FaultlineHealing
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineSystem
import FaultlineTelemetry

/// The main activity of a host during one incarnation, such as a server or a client. Throwing `ProcessFailure` or
/// `AllowedExit` ends the incarnation.
protocol HostRole: AnyObject {
  var status: Status { get }
  /// The settings for auxiliary commands that run alongside the role, or nil for the defaults.
  var program: ServerSettings.Program? { get }
  /// Whether the role runs programs. If not, the host creates its machine only when a task needs one.
  var startsProcesses: Bool { get }
  func service(on host: MachineHost) -> ServerPhase
  func details(on host: MachineHost) -> [(name: StaticText, value: Detail)]
  /// The time at which `advance` must be called next, on the host's monotonic clock.
  var deadline: Instant { get }
  /// Starts a client operation. `probe` is nil for a regular workload operation.
  func begin(_ operation: Operation, _ request: RequestID, _ probe: Probe?, on host: MachineHost) throws
  func receive(_ line: LineMessage, from sender: Endpoint, on host: MachineHost, _ context: inout StepContext)
  /// Starts and terminates processes and reads their output. Called when the role's deadline is reached, and after
  /// each time that the machine's processes run.
  func advance(on host: MachineHost) throws
}

extension HostRole {
  var status: Status { Status(tags: 0, epoch: 0) }
  var deadline: Instant { .never }
  var program: ServerSettings.Program? { nil }
  var startsProcesses: Bool { true }
  func service(on host: MachineHost) -> ServerPhase { .ready }

  func details(on host: MachineHost) -> [(name: StaticText, value: Detail)] {
    let peers = host.network.stack.connections.map { "\($0.local.port) ↔ \(host.cluster.name(of: $0.remote))" }
    let values = host.values.details()
    let hasRole = values.contains { $0.name == "role" }
    return (status.has(0) && !hasRole ? [("role", .word("leader"))] : []) + values
      + [
        ("connections", .text(peers.joined(separator: ", "))),
        ("last output", .text(host.output.recent.last ?? "")),
      ]
  }

  func begin(_ operation: Operation, _ request: RequestID, _ probe: Probe?, on host: MachineHost) {
    preconditionFailure("only clients can perform operations")
  }
  func receive(_ line: LineMessage, from sender: Endpoint, on host: MachineHost, _ context: inout StepContext) {}
  func advance(on host: MachineHost) {}
}

final class IdleRole: HostRole {
  let program: ServerSettings.Program?

  init(_ program: ServerSettings.Program? = nil) { self.program = program }

  func begin(_ operation: Operation, _ request: RequestID, _ probe: Probe?, on host: MachineHost) {
    let outcome = Outcome(.fail, because: .init("the client does not run", code: "client-is-down"))
    host.effects.append(.reply(request, outcome))
  }
}

/// A background task, such as the command of an operator action, that runs on a host in addition to the host's main
/// `HostRole`.
protocol HostTask: AnyObject {
  var deadline: Instant { get }
  /// Advances the task. The host calls this method whenever it calls `HostRole.advance`. Returns false once the
  /// task is finished.
  func advance(on host: MachineHost) throws -> Bool
  /// Releases the task's resources when the host's incarnation ends.
  func end(on host: MachineHost)
}

extension HostTask {
  func end(on host: MachineHost) {}
}

extension MachineHost {
  enum Kind {
    /// An isolated machine with its own file system, user and network. The closure builds the image for a program.
    case isolated((ServerSettings.Program) throws -> MachineImage)
    /// A host whose processes share the file system and network of the physical machine.
    case shared(ScratchDirectory)
    case realTime(ScratchDirectory, RealTimeMachine.Start)
    /// A host whose role is fully simulated and starts no process.
    case simulated
  }

  /// What the machine reported in one step, for the checker.
  struct StepResult {
    var failure: ProcessFailure?
    var startedFiles: [String] = []
    var approximations: [(process: String, sentence: String)] = []
  }
}

/// The assertions, telemetry and lifecycle events that a host's programs reported during one step.
struct StepObservations {
  var assertions: [ProgramAssertion] = []
  var values: [ValueEvent] = []
  var scrapes: [Scrape] = []
  var spans: [Value] = []
  var health: [RepeatingCommand.Result] = []
  /// The reason and description of the server's exit, if it exited and will be restarted.
  var exit: (reason: ProcessExit.Reason, detail: String, clues: [Clue])?
  /// A description of how the host's command exited, if it exited and will not be restarted.
  var finish: String?
  var hasStartedServer = false
  var healing: [HealerOutput] = []
  var policyFailure: String?
  /// Error messages for output that could not be parsed. The host name is prepended to each message.
  var parseErrors: [String] = []
}

/// Thrown to end the host's current incarnation when its program exits in a way that does not count as a violation.
struct AllowedExit: Error {}
