import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting

/// Work that a live host runs on a background thread. It may produce a record that the program is expected to write
/// to `file`. The `handOver` callback delivers the result to the program.
package typealias BackgroundWork<P: Program> =
  @Sendable () -> (record: P.Record?, file: FileID, handOver: @Sendable (inout P) -> Void)

/// Support for running the program on a live host.
extension RaftKV {
  /// Creates a server from the settings of a `raft` section.
  package init(server id: NodeID, of servers: Int, _ section: RaftSettings) {
    var settings = RaftKVSettings(
      servers: servers, rules: section.rules, sessions: section.sessions, wireVersion: section.wireVersion,
      snapshots: section.snapshots, voters: section.voters)
    settings.initialCandidate = section.begin.leader
    self.init(server: id, settings: settings)
  }

  /// The `raft` section that recreates this server, or nil for a client.
  package var section: RaftSettings? {
    guard let settings = boxedServer?.value.settings else { return nil }
    var section = RaftSettings(
      rules: settings.rules, sessions: settings.sessions, snapshots: settings.snapshots, wireVersion: wireVersion)
    section.voters = settings.voters
    section.begin.leader = settings.initialCandidate
    return section
  }

  /// Takes the snapshot build that the last step requested with a `work` effect, so that the host can run it in the
  /// background. Otherwise the server builds the same snapshot when the work completes, so a replay has the same
  /// steps.
  package mutating func takeWork() -> BackgroundWork<RaftKV>? {
    guard let build = boxedServer?.value.snapshotBuild, let limits = boxedServer?.value.settings.rules.limits else {
      return nil
    }
    boxedServer?.value.snapshotBuild = {
      preconditionFailure("the host must deliver the snapshot before completing the work")
    }
    return {
      let snapshot = build()
      let record = KVSnapshot.fits(snapshot, limits) ? RaftRecord.snapshot(snapshot) : nil
      return (record, RaftRecord.snapshotFile, { $0.boxedServer?.value.snapshotBuild = { snapshot } })
    }
  }
}

extension KVServer {
  /// The first `limit` keys with this prefix that come after `after`, in the order of their bytes. The store is a hash table,
  /// so this visits every key.
  package func scan(prefix: [UInt8], after: [UInt8]?, limit: Int) -> some Collection<(key: [UInt8], value: [UInt8])>
  {
    var found: [(key: [UInt8], value: KVStore.Value)] = []
    for value in store.values.occupiedSlots.map({ store.values[$0] }) + store.others.values {
      value.entry.withCommand { bytes in
        let key = bytes[value.key]
        if key.starts(with: prefix), after?.lexicographicallyPrecedes(key) ?? true {
          found.append((Array(key), value))
        }
      }
    }
    return found.sorted { $0.key.lexicographicallyPrecedes($1.key) }.prefix(limit).lazy.map {
      ($0.key, $0.value.bytes)
    }
  }
}
