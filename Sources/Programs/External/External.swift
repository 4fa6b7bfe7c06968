import Node
import Primitives
import Processes
import Scenarios
import Telemetry

/// The program `external`: unmodified programs of any language as the nodes, with clients that send them requests, and
/// services that they can use. All speak the protocol of Maelstrom: JSON messages, one on each line
/// (https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md).
package struct External: Program {
  package typealias Message = ExternalMessage
  package typealias Record = FolderRecord
  package typealias Requests = ExternalRequests

  private enum Part: Sendable {
    case server(ExternalServer)
    case client(ExternalClient)
    case service(ExternalService)
  }

  private var part: Part

  package init(_ server: ExternalServer) { part = .server(server) }
  package init(_ client: ExternalClient) { part = .client(client) }
  package init(_ service: ExternalService) { part = .service(service) }

  package mutating func step(
    _ input: Input<External>, context: inout StepContext, effects: inout Effects<External>
  ) {
    switch part {
    case .server(var server):
      server.step(input, &context, &effects)
      part = .server(server)
    case .client(var client):
      client.step(input, context, &effects)
      part = .client(client)
    case .service(var service):
      if case .message(let message, let sender) = input {
        service.answer(message, from: sender, &context, &effects)
      }
      part = .service(service)
    }
  }

  /// What is wrong with a node, found in the last step.
  var problem: ExternalProblem? {
    switch part {
    case .server(let server): server.problem
    case .client(let client): client.problem
    case .service: nil
    }
  }

  /// Why a repetition of the run may differ; nil if it cannot.
  var notRepeatable: String? { if case .server(let server) = part { server.notRepeatable } else { nil } }

  /// The files from which a node has started processes in the last step.
  var startedFiles: [String] { if case .server(let server) = part { server.startedFiles } else { [] } }

  /// The request of the simulator that a node has not answered yet.
  var awaited: String? { if case .server(let server) = part { server.awaited?.type } else { nil } }

  /// What a node has written to standard error in the last step.
  var newErrors: [String] { if case .server(let server) = part { server.newErrors } else { [] } }

  /// What a client has read from a node in the last step, besides its requests.
  var reading: ExternalClient.Reading? { if case .client(let client) = part { client.reading } else { nil } }

  package var details: [(name: StaticText, value: Detail)] {
    switch part {
    case .server(let server): server.details
    case .client(let client): [("open calls", .number(UInt64(client.openCalls)))]
    case .service: []
    }
  }
}

/// Why a node cannot go on.
struct ExternalProblem: Sendable {
  /// The number of the node.
  let node: Int
  let failure: ProcessFailure
}

/// What all processes of a run share.
package final class ExternalPlan: Sendable {
  let workload: ExternalWorkload
  /// The names of all hosts: the nodes, the clients, and the services.
  let names: [String]
  let nodes: Int
  let clients: Int
  /// How long a client waits for the reply to a request.
  let timeout: Nanoseconds
  /// The keys of the workload `kafka`.
  let logs: [String]
  let topology: BroadcastTopology
  private let numbers: [String: UInt32]

  init(
    workload: ExternalWorkload, names: [String], nodes: Int, clients: Int, timeout: Nanoseconds, logs: Int,
    topology: BroadcastTopology
  ) {
    self.topology = topology
    self.workload = workload
    self.names = names
    self.nodes = nodes
    self.clients = clients
    self.timeout = timeout
    self.logs = (0..<logs).map(Self.log)
    numbers = Dictionary(uniqueKeysWithValues: names.enumerated().map { ($1, UInt32($0)) })
  }

  static func log(_ number: Int) -> String { "\(number)" }

  func endpoint(named name: String) -> Endpoint? { numbers[name].map { Endpoint(NodeID($0)) } }

  /// The nodes to which a client sends its requests. Each node belongs to one client, if there are not more clients.
  func servers(ofClient client: Int) -> [Int] {
    clients > nodes ? [client % nodes] : stride(from: client, to: nodes, by: clients).map { $0 }
  }
}
