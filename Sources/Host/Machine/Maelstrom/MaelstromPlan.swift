import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorkloads

/// The configuration shared by all hosts of a run that uses the Maelstrom protocol, one JSON message per line
/// (https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md).
final class MaelstromPlan: Sendable {
  /// The names of all hosts: the nodes, the clients, and the services.
  let names: [String]
  let nodes: Int
  let clients: Int
  /// How long a client waits for the reply to a request.
  let timeout: Nanoseconds
  /// The end of the planned duration. Measures exclude the settle and verify phases that follow.
  let end: Instant
  /// The topology sent to the nodes, or nil if the workload has none.
  let topology: BroadcastTopology?
  /// The reads that clients use to monitor propagation. Empty unless every node replicates the same data.
  let monitoringReads: [Operation]
  let isCounter: Bool
  /// The initial state of each client.
  let memory: ClientMemory
  private let numbers: [String: UInt32]

  init(_ scenario: Scenario) {
    let workload = scenario.workload?.operations.base
    names = scenario.processNames
    nodes = scenario.cluster.nodes.count
    clients = scenario.workload?.clients ?? 0
    timeout = scenario.workload?.timeout ?? .seconds(1)
    end = .zero + scenario.duration
    topology = (workload as? Broadcast)?.topology
    monitoringReads = workload is Register || workload?.needsFinalReads == true ? [] : workload?.finalReads ?? []
    memory = ClientMemory(workload ?? Register())
    isCounter = workload is Counter
    numbers = Dictionary(uniqueKeysWithValues: names.enumerated().map { ($1, UInt32($0)) })
  }

  var isReplicated: Bool { !monitoringReads.isEmpty }

  func endpoint(named name: String) -> Endpoint? { numbers[name].map { Endpoint(NodeID($0)) } }

  /// Returns the nodes to which a client sends requests. Each node has exactly one client, unless clients outnumber
  /// nodes.
  func servers(attributedToClient client: Int) -> [Int] {
    clients > nodes ? [client % nodes] : Array(stride(from: client, to: nodes, by: clients))
  }
}
