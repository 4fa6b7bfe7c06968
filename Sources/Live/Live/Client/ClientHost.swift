#if Live
import FaultlineLiveHost
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftKVProgram
import Foundation

/// Runs the simulator's client program, including its sessions, redirects and retries, against live nodes.
final class ClientHost: Sendable {
  let host: RealHost<RaftKV>
  let links: [Link]
  private let tasks: [Task<Void, Never>]

  /// Starts the client program and creates a link to each node.
  ///
  /// - Parameters:
  ///   - attemptTimeout: the client program's timeout for one attempt.
  ///   - reply: the completion callback, called on the host's thread.
  init(
    _ host: RealHost<RaftKV>, _ access: ClusterAccess, _ credentials: Credentials, attemptTimeout: Nanoseconds,
    reply: @escaping @Sendable (RequestID, KVOutcome) -> Void
  ) {
    let links = access.members.indices.map { node in
      var header = Batch.Header()
      header.to = NodeID(UInt32(node))
      header.cluster = access.fingerprint([header.to])
      return Link(header, host, access, credentials, attemptTimeout: attemptTimeout)
    }
    self.host = host
    self.links = links
    tasks = links.map { link in Task { await link.run() } }
    host.start(Recovered(files: [], restarts: 0, isNewDisk: false)) { outputs in
      for case .send(let message, let to, let context) in outputs { links[to.host.index].add((message, context)) }
      for link in links { link.flush() }
      var replies = 0
      for case .reply(let request, let outcome) in outputs {
        reply(request, outcome)
        replies += 1
      }
      // Callers that complete together send their next requests at almost the same time. Wait briefly to batch
      // them, because a batch costs far more than an additional request.
      if replies >= 4 { usleep(300) }
    }
  }

  func stop() {
    host.stop()
    for task in tasks { task.cancel() }
  }
}
#endif
