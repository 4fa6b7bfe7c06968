import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// What runs on a host in one incarnation. A role that throws a `ProcessFailure` or `AllowedExit` ends the incarnation.
protocol HostRole: AnyObject {
  var status: Status { get }
  func details(on host: MachineHost) -> [(name: StaticText, value: Detail)]
  /// When `advance` has to be called, on the host's monotonic clock.
  var deadline: Instant { get }
  func begin(_ operation: Operation, _ request: RequestID, on host: MachineHost) throws
  func receive(_ line: LineMessage, from sender: Endpoint, on host: MachineHost, _ context: inout StepContext)
  /// Starts and ends processes, and takes their output. It is called at the deadline, and after each turn of the machine.
  func advance(on host: MachineHost) throws
}

extension HostRole {
  var status: Status { Status(tags: 0, epoch: 0) }
  var deadline: Instant { .never }

  func details(on host: MachineHost) -> [(name: StaticText, value: Detail)] {
    let peers = host.network.stack.connections.map { "\($0.local.port) ↔ \(host.cluster.name(of: $0.remote))" }
    return (status.has(0) ? [("role", .word("leader"))] : [])
      + [
        ("connections", .text(peers.joined(separator: ", "))), ("last output", .text(host.recentOutput.last ?? "")),
      ]
  }

  func begin(_ operation: Operation, _ request: RequestID, on host: MachineHost) {
    preconditionFailure("only clients are given operations")
  }
  func receive(_ line: LineMessage, from sender: Endpoint, on host: MachineHost, _ context: inout StepContext) {}
  func advance(on host: MachineHost) {}
}

/// A program has exited, and was allowed to.
struct AllowedExit: Error {}
