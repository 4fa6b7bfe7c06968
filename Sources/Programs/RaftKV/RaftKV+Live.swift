import FaultlinePrimitives

/// What a real host needs of the program besides its steps.
extension RaftKV {
  /// A server with the settings of a `raft` section.
  package init(server id: NodeID, of servers: Int, _ section: RaftSettings) {
    var settings = RaftKVSettings(
      servers: servers, rules: section.rules, sessions: section.sessions, wireVersion: section.wireVersion,
      snapshots: section.snapshots, voters: section.voters)
    settings.campaignsAtOnce = section.begin.leader
    self.init(server: id, settings: settings)
  }

  /// The section that gives this server; nil for a client.
  package var section: RaftSettings? {
    guard let settings = boxedServer?.value.settings else { return nil }
    var section = RaftSettings(
      rules: settings.rules, sessions: settings.sessions, snapshots: settings.snapshots, wireVersion: wireVersion)
    section.voters = settings.voters
    section.begin.leader = settings.campaignsAtOnce
    return section
  }
}

extension KVServer {
  /// The first `limit` keys with this prefix that come after `after`, in the order of their bytes. The store is a hash table,
  /// so this visits every key.
  package func scan(prefix: [UInt8], after: [UInt8]?, limit: Int) -> some Collection<(key: [UInt8], value: [UInt8])>
  {
    var found: [(key: [UInt8], value: KVStore.Value)] = []
    for value in store.values.places.map({ store.values[$0] }) + store.others.values {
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
