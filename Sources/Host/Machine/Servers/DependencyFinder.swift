import FaultlineEngine
import FaultlineObservation
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineScenarios

/// Derives who depends on whom from the calls of a run.
struct DependencyFinder {
  /// The caller is nil for the clients.
  private struct Edge: Hashable {
    let caller: Int?
    let callee: Int
    let port: UInt16
  }

  let settings: ServerSettings
  let log: CallLog
  let hosts: [ClusterHost]
  /// The time from when the cluster was ready to the end of the run.
  let period: Range<Instant>

  /// The dependencies in the order of their first use. Callers with the same role count once.
  var dependencies: [Dependency] {
    let edges = log.calls.filter { $0.callee < settings.nodes.count }.grouped(by: edge)
    var seen: Set<String> = []
    return edges.compactMap { edge, calls in
      let late = calls.filter { $0.at >= period.lowerBound }
      let isInUse = !late.isEmpty || calls.contains { log.isConnected($0.caller, to: $0.callee, port: $0.port) }
      let isTested = edge.caller.map { role($0) != role(edge.callee) } ?? settings.keepsClients
      guard isInUse, isTested, calls.contains(where: \.isAnswered), settings.hasServer(edge.callee),
        seen.insert("\(edge.caller.map(role) ?? "") \(edge.callee) \(edge.port)").inserted
      else { return nil }
      var dependency = Dependency(
        caller: edge.caller.map { settings.nodes[$0] }, callee: settings.nodes[edge.callee], port: edge.port)
      let inbound = log.calls.filter { $0.callee == edge.caller && $0.request != nil }
      dependency.calls = CallPattern(calls, inbound: inbound, period: period).distinctCalls
      dependency.attemptsPerSecond =
        Double(late.count) * 1e9 / Double(max(1, (period.upperBound - period.lowerBound).count))
      dependency.usesName = hosts[calls[0].caller].context.interface.lookups.resolvedHosts.contains(edge.callee)
      dependency.canCalleeMove = canMove(edge.callee)
      return dependency
    }
  }

  private func edge(of call: ServiceCall) -> Edge {
    Edge(caller: call.caller < settings.nodes.count ? call.caller : nil, callee: call.callee, port: call.port)
  }

  private func role(_ node: Int) -> String { Hosts.role(of: settings.nodes[node]) }

  /// Whether all callers find the node by name. Peers are not trusted to, because they exchange addresses.
  private func canMove(_ node: Int) -> Bool {
    guard !settings.needsAddress(of: node) else { return false }
    return Set(log.calls.filter { $0.callee == node }.map(\.caller)).allSatisfy { caller in
      let isNode = caller < settings.nodes.count
      let usesPublishedPort = !isNode && !settings.program(of: node).ports.isEmpty
      let usesName = hosts[caller].context.interface.lookups.resolvedHosts.contains(node)
      return (usesName || usesPublishedPort) && !(isNode && role(caller) == role(node))
    }
  }
}

extension ServerSettings {
  /// Whether the clients are code under test, and not only tools that test the servers.
  var keepsClients: Bool { clients.contains(where: \.setup.client.isKept) }

  package var hasServices: Bool {
    // Roles that elect one leader together, such as a primary and its replicas, are one system.
    let isOneSystem =
      Hosts.roles(of: nodes).count == 1 || nodes.indices.allSatisfy { program(of: $0).leader != nil }
    return !isOneSystem || keepsClients
  }

  /// Whether the scenario ties a node to its first address.
  fileprivate func needsAddress(of node: Int) -> Bool {
    let own = program(of: node)
    let stored = Array(own.files.values) + (own.setup?.arguments ?? [])
    let isMentioned = allPrograms.flatMap(\.texts).contains {
      $0.contains("${\(nodes[node]).ip}") || $0.contains("%ip")
    }
    return own.address != nil || own.leader != nil || networkOwners.values.contains(node) || isMentioned
      || stored.contains { $0.contains("${ip}") }
  }
}

extension ServerSettings.Program {
  /// The settings through which a program can learn an address.
  fileprivate var texts: [String] {
    let commands =
      [command, setup, client.command].compactMap(\.self) + processes.values
      + client.operations.values.map(\.command)
    return commands.flatMap(\.arguments) + files.values + environment.values + client.options.values
  }
}
