import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRuntime

/// The role of a host that uses the system under test. There are three kinds: built-in clients and programs that speak
/// the line protocol, both driven by `WorkloadClient`, and tests. The others are adapters.
package protocol Client: HostRole {
  /// Whether the client runs programs. If not, its host creates a machine only when a task needs one.
  var startsProcesses: Bool { get }
  /// Starts an operation. `probe` is nil for a regular workload operation.
  func begin(_ operation: Operation, _ request: RequestID, _ probe: Probe?, on host: HostContext) throws
}

extension Client {
  package var startsProcesses: Bool { true }

  package func begin(_ operation: Operation, _ request: RequestID, _ probe: Probe?, on host: HostContext) {
    preconditionFailure("this client chooses its own operations")
  }
}

/// An operation that a client sends in addition to the workload.
package struct Probe {
  package let request: RequestID
  package let operation: Operation
  package let timeout: Nanoseconds
  /// Whether the client must close its connections before sending the probe.
  package let reconnects: Bool

  package init(request: RequestID, operation: Operation, timeout: Nanoseconds, reconnects: Bool) {
    self.request = request
    self.operation = operation
    self.timeout = timeout
    self.reconnects = reconnects
  }
}

/// The settings and the target servers of one client machine.
package struct ClientSetup: Sendable {
  package var client: ClientSettings
  /// The indices of the nodes that the client sends requests to.
  package let servers: [Int]
  /// The zero-based index of this client among the clients that share its settings.
  package var number = 0
  /// Whether the client selects the server for each operation. Servers cannot be assigned in advance if nodes can
  /// join or leave, or if there are several client configurations.
  package var choosesServers = false
  /// Whether the client propagates trace context, which it does if any server exports traces.
  package var passesContext = false
  /// The host names that the client can resolve, and whether it resolves them through the name server.
  package var hosts: [(name: String, ip: UInt32)] = []
  package var usesNameServer = false

  package init(_ client: ClientSettings, servers: [Int]) {
    precondition(!servers.isEmpty, "a client needs a server")
    self.client = client
    self.servers = servers
  }

  /// Selects the node for an operation that does not specify one.
  ///
  /// - Parameter choice: an index into the candidate nodes, taken modulo their count.
  package func server(choice: UInt64, on host: HostContext) -> String {
    let serving = choosesServers ? servers.filter(host.lifecycle.servesClients) : []
    let candidates = serving.isEmpty ? servers : serving
    return host.cluster.names[candidates[Int(choice % UInt64(candidates.count))]]
  }

  /// Selects the node for a request to a node, an alias or a role.
  package func server(named name: String, choice: UInt64, on host: HostContext) -> String {
    let named = hosts.filter { $0.name == name }.compactMap { host.cluster.owner(of: $0.ip) }
    let ofRole = (0..<host.cluster.nodes).filter { Hosts.role(of: host.cluster.names[$0]) == name }
    var setup = ClientSetup(client, servers: named.isEmpty ? ofRole : named)
    setup.choosesServers = true
    return setup.server(choice: choice, on: host)
  }
}

extension HostContext {
  private var clientNumber: Int { index - cluster.nodes }

  /// The timeout of a client's operations during a burst; nil if there is no burst.
  var burstTimeout: Nanoseconds? { faults.burst?.timeout(of: clientNumber) }

  /// Counts an operation of a burst, and returns its server. Returns nil if there is no burst, or if the client
  /// cannot use any of the servers that the burst needs.
  func takeBurstServer(for request: RequestID, among servers: [Int]) -> String? {
    guard let burst = faults.burst else { return nil }
    let action = FaultAction(burst)
    observer.notifications.append(.effect(.burstOperations, of: action))
    let selected = action.sides[0].map(\.index)
    let avoidsSelected = burst.reads && !burst.isReader(clientNumber)
    let targets = servers.filter { selected.contains($0) != avoidsSelected }
    return targets.isEmpty ? nil : cluster.names[targets[Int(avalanche(request.rawValue) % UInt64(targets.count))]]
  }

  /// Completes an operation. Secrets in its error message are masked.
  package func complete(_ request: RequestID, with outcome: Outcome) {
    outbox.effects.append(.reply(request, secrets.masked(outcome)))
  }
}
