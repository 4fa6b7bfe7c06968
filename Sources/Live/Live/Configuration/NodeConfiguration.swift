#if Live
import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineEngine
import FaultlineHealing
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineRecordings
import FaultlineScenarioLanguage
import FaultlineSystem
import FaultlineTelemetry

/// The contents of a node's configuration file.
package struct NodeConfiguration: Sendable {
  /// The maximum size of a message batch in bytes, large enough for any client request or AppendEntries message.
  static let batchLimit = 16 << 20

  var name = ""
  var access = ClusterAccess()
  var data = ""
  var listen: Addresses?
  var clients: [String]?
  var maxConnections = 900
  var compresses: Bool?
  var record: String?
  var recordLimit = 256 << 20
  var seed: UInt64?
  var otlp: String?
  var otlpProtocol = OTLPProtocol.protobuf
  var sampler = TelemetrySettings().sampler
  var propagators: [Propagator] = [.b3, .traceContext]
  var raft = RaftSettings()
  var size: Int?
  var zones: [ClusterLayout.Zone] = []
  var actions = HealingActions()

  var id: NodeID { NodeID(UInt32(access.names.firstIndex(of: name) ?? 0)) }
  var addresses: Addresses { listen ?? access.members[id.index].addresses }
  var voters: [NodeID] { raft.voters ?? access.members.indices.map { NodeID(UInt32($0)) } }

  /// Returns the settings of the control loop, without the remediations that this node cannot carry out.
  func preparedHealing() -> ClusterHealingSettings? {
    guard var healing = raft.healing else { return nil }
    for remediation in actions.missing { healing.loop.remediations.remove(RemediationSet(remediation)) }
    return ClusterLayout(size: size ?? voters.count, zones: zones).prepare(healing, nodes: access.names)
  }

  /// A Markdown table of all configuration keys.
  package static var table: String {
    (["| key | default | meaning |", "|---|---|---|"] + keys.rows.map(\.markdown)).map { $0 + "\n" }.joined()
  }

  static let keys = Section("The configuration of a live node.", NodeConfiguration()) {
    Key("name", \.name, .name, "The name of this node, as listed in `members`.").required
    ClusterAccess.keys.keys.map { $0.within(\.access) }
    Key("data", \.data, .path, "The directory in which the node stores its Raft log and snapshots.").required
    Key(
      "listen", \.listen, Addresses.keys.format,
      "The addresses to listen on. Non-loopback addresses require `tls` or `token_file`."
    )
    .otherwise("as in `members`")
    Key(
      "clients", \.clients, .names,
      "The clients that may connect, by DNS name (`tls`) or SPIFFE ID (`spiffe`). Nodes may always connect."
    ).otherwise("all")
    Key(
      "max_connections", \.maxConnections, .integer(16...1_000_000),
      "The limit on incoming connections. When it is exceeded, the oldest unauthenticated connection is closed.")
    Key("compression", \.compresses, .flag, "Whether to compress log entry batches of 4 KiB or more.").otherwise(
      "off on loopback")
    Key(
      "record", \.record, .path,
      "The directory in which the node records its inputs for replay. Recordings include all keys and values.")
    Key("record_limit", \.recordLimit, .size(1_024...3 << 30), "The file size at which input recording stops.")
    Key(
      "seed", \.seed, .integer(0 ... .max), "The random seed for election timeouts. It must differ between nodes."
    )
    .otherwise("random")
    Key(
      "otlp", \.otlp, .receiver,
      "The URL of an OTLP receiver for spans and metrics. If unset, no spans are recorded.")
    Key(
      "otlp_protocol", \.otlpProtocol, .word,
      "The telemetry export protocol: `http/protobuf`, `http/json` or `grpc`.")
    Key("sampler", \.sampler, .sampler, "The sampler that selects the trace spans to record.").otherwise(
      "the caller's decision, or all"
    )
    .page(
      "reference/telemetry.md")
    Key(
      "propagation", \.propagators, .propagators,
      "The trace context formats accepted in requests. If several are present, the last one wins.")
    Key(
      "raft", \.raft, { RaftSettings.keys($0?.access.names ?? []).format },
      "The Raft settings, as in a scenario's `cluster.raft`. `voters` is the initial voter set; never change it."
    ).otherwise("as in a scenario").page("reference/scenarios.md")
    Key("size", \.size, .integer(1...256), "The number of voters that `raft.healing` maintains.")
      .otherwise("that of `raft.voters`")
    Key(
      "zones", \.zones, { .zones(of: $0?.access.names ?? []) },
      "The zones over which `raft.healing` spreads the voters, such as `{east: [n1, n4], west: [n2, n5]}`."
    ).otherwise("none").written { !$0.zones.isEmpty }
    Key("actions", \.actions, HealingActions.keys.format, HealingActions.keys.explanation)
      .listing(HealingActions.keys).otherwise("none").written { $0.raft.healing != nil }
  } check: { node, fields throws(ScenarioError) in
    try ClusterAccess.keys.check(&node.access, fields)
    _ = try fields.required("name").word(of: node.access.names)
    if !node.access.usesTLS, let clients = fields.optional("clients") {
      throw clients.keyError("client names require `tls`")
    }
    if !node.access.usesTLS, node.access.tokenFile == nil,
      let open = [node.addresses.grpc, node.addresses.http].first(where: { !$0.isLoopback })
    {
      throw try fields.required(node.listen == nil ? "members" : "listen")
        .keyError("\(open) is not a loopback address; set `tls` or `token_file`")
    }
    if let size = node.size, size > node.access.members.count {
      throw try fields.required("size").mismatch(
        expected: "at most \(node.access.members.count), the number of `members`")
    }
    guard let raft = fields.optional("raft") else { return }
    if node.raft.randomizes || node.raft.begin.term > 0 {
      throw raft.error("`randomize` and `initial_state` are only supported in scenarios")
    }
    if max(node.raft.rules.limits.bytesPerMessage, node.raft.rules.limits.snapshotChunkBytes) > 4 << 20 {
      throw raft.error("expected at most 4MiB for `batch_size` and `snapshots.chunk_size`")
    }
  }

  static func fields(of path: String) throws(ScenarioError) -> FieldReader {
    guard let tree = try YAMLTree.read(text: SourceText.read(path: path), file: path) else {
      throw ScenarioError(
        at: FileLocation(file: path),
        "the file is empty; expected a configuration as written by 'faultline live init'")
    }
    return try FieldReader(
      tree, name: "", keys: keys.names, whole: "the configuration")
  }
}

extension NodeConfiguration {
  package init(path: String) throws(ScenarioError) {
    self = try TrustBoundary.enclose { () throws(ScenarioError) in
      // The user has named the file, so it may contain commands.
      TrustBoundary.current.trust(source: path)
      return try Self.keys.read(Self.fields(of: path))
    }
  }
}

extension Format<[String]> {
  fileprivate static let names = Format(
    read: { field throws(ScenarioError) in
      try field.list("a list of names").map { name throws(ScenarioError) in try name.text("a name") }
    }, write: { Tree.list($0.map(Tree.string)) }, schema: ["type": "array"])
}

extension Format<[ClusterLayout.Zone]> {
  fileprivate static func zones(of names: [String]) -> Format {
    let list = Format<[NodeID]>.nodes(names)
    return Format(
      read: { field throws(ScenarioError) in
        guard let entries = field.entries else { throw field.mismatch(expected: "a map of zones and their nodes") }
        var zones: [ClusterLayout.Zone] = []
        for (name, members) in entries {
          guard ScenarioReader.isName(name, limit: 64) else {
            throw members.keyError("expected a name using a-z, 0-9 and -")
          }
          let nodes = try list.read(members)
          if let node = zones.flatMap(\.nodes).first(where: nodes.contains) {
            throw members.error("found \(names[node.index]) in two zones; expected at most one")
          }
          zones.append(.init(name: name, nodes: nodes))
        }
        return zones
      },
      write: { Tree.map($0.map { ($0.name, list.write($0.nodes)) }, quoting: CanonicalYAML.isAmbiguous) },
      schema: ["type": "object"])
  }
}

extension Format<String> {
  fileprivate static let receiver = Format.text.checked { url, field throws(ScenarioError) in
    guard url.wholeMatch(of: /https?:\/\/[^\s?#@]+/) != nil else {
      throw field.mismatch(expected: "a URL such as http://127.0.0.1:4318")
    }
  }
}
#endif
