#if Live
import FaultlineLiveHost
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftKVProgram
import Synchronization

/// Manages a node's communication with its peers. Holds one outgoing link per peer and traffic lane, and tracks the
/// sequence numbers of incoming batches.
final class Peers: Sendable {
  /// The cluster fingerprints used in message batches, indexed by peer. The entry at this node's own index holds
  /// the fingerprint used with clients.
  private let fingerprints: [UInt64]
  private let id: NodeID
  /// The outgoing links, indexed by destination node and then by traffic lane. The local node's entry is empty.
  private let links: [[Link]]
  private let received: Mutex<[[(incarnation: UInt64, sequence: UInt64)]]>
  private let names: [String]
  private let heartbeat: Nanoseconds

  init(_ config: NodeConfiguration, _ host: RealHost<RaftKV>, _ credentials: Credentials) {
    id = config.id
    names = config.access.names
    heartbeat = config.raft.rules.timing.heartbeat
    let fingerprints = names.indices.map { NodeID(UInt32($0)) }.map { peer in
      config.access.fingerprint(peer == config.id ? [peer] : [peer, config.id].sorted() + config.voters)
    }
    self.fingerprints = fingerprints
    var header = Batch.Header()
    header.from = config.id
    // Use a random value, because the restart count could be reused after a restore from backup.
    header.incarnation = .random(in: 1 ... .max)
    links = names.indices.map { peer in
      header.to = NodeID(UInt32(peer))
      header.cluster = fingerprints[peer]
      let compresses = config.compresses ?? !config.access.address(of: header.to).isLoopback
      return (header.to == config.id ? [] : [Batch.Lane.control, .entries, .snapshots]).map { lane in
        header.lane = lane
        // Snapshots are compressed already.
        return Link(header, host, config.access, credentials, compresses: compresses && lane == .entries)
      }
    }
    received = Mutex(links.map { $0.map { _ in (0, 0) } })
  }

  func add(_ item: Batch.Item, to peer: NodeID) {
    func link(_ lane: Batch.Lane) -> Link { links[peer.index][Int(lane.rawValue)] }
    switch item.message {
    case .raft(.installSnapshot(let message), _) where !message.chunk.isEmpty: link(.snapshots).add(item)
    // A follower rejects a heartbeat that overtakes entries, which makes the leader resend them. Heartbeats
    // therefore use the control lane only if the entries lane is idle or stalled.
    case .raft(.appendEntries(let message), _)
    where !message.entries.isEmpty || link(.entries).isFlowing(within: heartbeat):
      link(.entries).add(item)
    default: link(.control).add(item)
    }
  }

  func flush() {
    for link in links.joined() { link.flush() }
  }

  /// Returns the cluster fingerprint expected in a received batch, or nil if the sender is unknown.
  func fingerprint(of header: Batch.Header) -> UInt64? {
    if header.lane == .client { return fingerprints[id.index] }
    return header.from != id && header.from.index < fingerprints.count ? fingerprints[header.from.index] : nil
  }

  /// Records a received batch's sequence number. Returns false if the same sender process already delivered this
  /// batch or a later one on the same lane. Batches from another incarnation of the sender are accepted, because
  /// Raft itself ignores stale messages.
  func isNew(_ header: Batch.Header) -> Bool {
    received.withLock { received in
      let peer = header.from.index
      let lane = Int(header.lane.rawValue)
      let last = received[peer][lane]
      guard header.incarnation != last.incarnation || header.sequence > last.sequence else { return false }
      received[peer][lane] = (header.incarnation, header.sequence)
      return true
    }
  }

  func run() async throws {
    try await withThrowingDiscardingTaskGroup { group in
      defer { group.cancelAll() }
      for link in links.joined() { group.addTask(operation: link.run) }
      var problems = links.map { _ in LiveError.Code?.none }
      while true {
        for (peer, lanes) in links.enumerated() {
          // Keep followers connected to each other so that elections are not delayed by handshakes.
          for link in lanes.prefix(2) { link.flush(connects: true) }
          let failure = lanes.first?.failure
          guard exchange(&problems[peer], with: failure?.code) != failure?.code else { continue }
          if let failure {
            log("peer_unreachable", ["peer": names[peer], "reason": failure])
          } else {
            log("peer_reachable", ["peer": names[peer]])
          }
        }
        try await Task.sleep(for: .milliseconds(500))
      }
    }
  }
}
#endif
