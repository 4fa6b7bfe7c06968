import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorkloads

/// What all hosts of a run share whose nodes speak the protocol of Maelstrom: JSON messages, one on each line
/// (https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md).
final class MaelstromPlan: Sendable {
  /// The names of all hosts: the nodes, the clients, and the services.
  let names: [String]
  let nodes: Int
  let clients: Int
  /// How long a client waits for the reply to a request.
  let timeout: Nanoseconds
  /// When the planned duration is over. Measures do not count the settle and verify phases.
  let end: Instant
  /// nil unless the nodes are told their neighbors.
  let topology: BroadcastTopology?
  /// The reads with which clients watch changes spread; empty unless each node has a copy of the same data.
  let watchingReads: [Operation]
  let isCounter: Bool
  /// That of a client that has just started.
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
    watchingReads = workload is Register || workload?.needsFinalReads == true ? [] : workload?.finalReads ?? []
    memory = ClientMemory(workload ?? Register())
    isCounter = workload is Counter
    numbers = Dictionary(uniqueKeysWithValues: names.enumerated().map { ($1, UInt32($0)) })
  }

  var isReplicated: Bool { !watchingReads.isEmpty }

  func endpoint(named name: String) -> Endpoint? { numbers[name].map { Endpoint(NodeID($0)) } }

  /// The nodes to which a client sends its requests. Each node belongs to one client, if there are not more clients.
  func servers(ofClient client: Int) -> [Int] {
    clients > nodes ? [client % nodes] : Array(stride(from: client, to: nodes, by: clients))
  }
}
