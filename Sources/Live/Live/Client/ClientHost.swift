#if Live
import Foundation
import FaultlineLiveHost
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftKVProgram

/// Runs the client program of the simulation, with its sessions, redirects and retries, against real nodes.
final class ClientHost: Sendable {
  let host: RealHost<RaftKV>
  let links: [Link]
  private let tasks: [Task<Void, Never>]

  /// - Parameters:
  ///   - patience: the program's timeout for one attempt.
  ///   - reply: is called on the host's thread.
  init(
    _ host: RealHost<RaftKV>, _ access: ClusterAccess, _ credentials: Credentials, patience: Nanoseconds,
    reply: @escaping @Sendable (RequestID, KVOutcome) -> Void
  ) {
    let links = access.members.indices.map { node in
      var header = Batch.Header()
      header.to = NodeID(UInt32(node))
      header.cluster = access.fingerprint([header.to])
      return Link(header, host, access, credentials, patience: patience)
    }
    (self.host, self.links, tasks) = (host, links, links.map { link in Task { await link.run() } })
    host.start(Recovered(files: [], restarts: 0, isNewDisk: false)) { outputs in
      for case .send(let message, let to, let context) in outputs { links[to.host.index].add((message, context)) }
      for link in links { link.flush() }
      var replies = 0
      for case .reply(let request, let outcome) in outputs {
        reply(request, outcome)
        replies += 1
      }
      // Callers that were answered together send their next requests within moments. A batch costs far more than a request in it.
      if replies >= 4 { usleep(300) }
    }
  }

  func stop() {
    host.stop()
    for task in tasks { task.cancel() }
  }
}
#endif
