import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSockets

/// Describes what the processes of a stuck system are waiting for.
struct WaitAnalysis {
  private static let maxProcesses = 3

  private let hosts: [MachineHost]

  init(_ hosts: [MachineHost]) { self.hosts = hosts }

  /// Returns the remote addresses of the host's outgoing connections that no longer exist on the peer.
  func halfOpenConnections(of host: MachineHost) -> [SocketAddress] {
    host.network.stack.rows.compactMap { row in
      guard row.state == .established, let remote = row.remote, let peer = host.cluster.owner(of: remote.ip),
        host.network.stack.listener(on: row.local.port) == nil,
        host.network.stack.connections.contains(where: { $0.local.port == row.local.port && $0.remote == remote })
      else { return nil }
      let isKnown = hosts[peer].networks.flatMap(\.stack.rows).contains {
        $0.local.port == remote.port && $0.remote?.port == row.local.port
      }
      return isKnown ? nil : remote
    }
  }

  /// A description of each host that has a half-open connection, such as `app has a connection to db:6379 that the
  /// peer no longer has (python3 waits in recvfrom)`.
  var halfOpen: [String] {
    hosts.compactMap { host in
      halfOpenConnections(of: host).first.map { peer in
        "\(host.name) has a connection to \(host.cluster.name(of: peer)) that the peer no longer has"
          + (blockedProcesses(of: host).map { " (\($0))" } ?? "")
      }
    }
  }

  /// Describes a host's blocked processes, such as `on n1, python3 waits in pause`. Returns nil if none is blocked.
  func describe(_ host: MachineHost) -> String? { blockedProcesses(of: host).map { "on \(host.name), \($0)" } }

  private func blockedProcesses(of host: MachineHost) -> String? {
    // Omit shells that are only waiting for a child.
    let blocked = (host.virtual?.processes ?? []).filter { ![[], ["wait4"]].contains($0.blockingCalls) }
    let clauses = Set(blocked.map { "\(host.secrets.sanitized($0.name)) waits in \($0.blockingCalls.listed)" })
      .sorted()
    return clauses.isEmpty ? nil : clauses.prefix(Self.maxProcesses).joined(separator: ", ")
  }
}
