import FaultlineControlLoop
import FaultlineHealing
import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting

/// Work that a live host runs on a background thread. It may produce a record that the program is expected to write
/// to `file`. The `handOver` callback delivers the result to the program.
package typealias BackgroundWork<P: Program> =
  @Sendable () -> (record: P.Record?, file: FileID, handOver: @Sendable (inout P) -> Void)

/// Support for running the program on a live host.
extension RaftKV {
  /// Creates a server from the settings of a `raft` section, whose `healing` must be `prepared`.
  package init(server id: NodeID, of servers: Int, _ section: RaftSettings) {
    var settings = RaftKVSettings(
      servers: servers, rules: section.rules, sessions: section.sessions, wireVersion: section.wireVersion,
      snapshots: section.snapshots, voters: section.voters)
    settings.initialCandidate = section.begin.leader
    settings.healing = section.healing.map(Boxed.init)
    self.init(server: id, settings: settings)
  }

  /// This server's settings in the form of a scenario's `raft` section, or nil if this process is a client.
  package var section: RaftSettings? {
    guard let settings = boxedServer?.value.settings else { return nil }
    var section = RaftSettings(
      rules: settings.rules, sessions: settings.sessions, snapshots: settings.snapshots, wireVersion: wireVersion)
    section.voters = settings.voters
    section.begin.leader = settings.initialCandidate
    section.healing = settings.healing?.value
    return section
  }

  /// The external program that acts as this server's healing policy; nil if there is none.
  package var policyProcesses: PolicyProcesses? { boxedServer?.value.settings.healing?.value.policyProcesses }

  /// Hands the host the task of building a snapshot, so that it can run in the background. The last step must have
  /// requested the task with a `work` effect. If the host does not call this method, the server builds an identical
  /// snapshot itself when the work completes, so replays are unaffected.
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
  /// Returns up to `limit` key-value pairs whose keys start with `prefix` and sort after `after`, in lexicographic
  /// order. Visits every key, because the store is a hash table.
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
