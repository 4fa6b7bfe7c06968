/// The list of all spans, from which files and documentation are generated.
public enum SpanType: UInt8, CaseIterable, Hashable, Sendable {
  case operation, attempt, openSession, connection
  case propose, replicate, append, apply, read, preVote, election, vote
  case saveSnapshot, sendSnapshot, receiveSnapshot, membershipChange, leadershipTransfer
  case forward, serve
  case cycle, monitor, analyze, plan, execute, knowledge, incident
  case restart, reroute, throttle, failover, quarantine, release
  case scaleUp, scaleDown, clearCache, degrade, reweight
  case sync, merge
  case violation
  case request
  case renewal, identityIncident

  /// The relation of a span to its parent's work. The numbers are those of OTLP's SpanKind.
  public enum Kind: UInt8, Sendable {
    case `internal` = 1
    case server, client
  }

  public struct Definition: Sendable {
    public let name: StaticText
    public let kind: Kind
    /// The value of `rpc.method`, if the span is one end of a call.
    public let method: StaticText?
    /// The attributes that hold the numbers of the span's key; nil if a number only tells spans apart.
    public let number, detail: StaticText?
    /// Whether the key's detail is the number of a host.
    public let detailIsHost: Bool
    public let help: StaticText

    fileprivate init(
      _ name: StaticText, kind: Kind = .internal, method: StaticText? = nil, number: StaticText? = nil,
      detail: StaticText? = nil, host: StaticText? = nil, _ help: StaticText
    ) {
      self.name = name
      self.kind = kind
      self.method = method
      self.help = help
      (self.number, self.detail, detailIsHost) = (number, detail ?? host, host != nil)
    }
  }

  public var definition: Definition {
    switch self {
    case .operation:
      Definition(
        "operation", kind: .client, number: "operation.number",
        "A client's operation, from its invocation to its outcome. The span has the operation's own name, such as `put`."
      )
    case .attempt:
      Definition(
        "client.attempt", kind: .client, method: "Request", detail: "attempt.number",
        "One attempt of an operation, from the request to its answer or failure.")
    case .openSession:
      Definition(
        "client.open_session", kind: .client, method: "OpenSession", detail: "attempt.number",
        "One attempt to open a session.")
    case .connection:
      Definition(
        "connection.open", kind: .client, number: "attempt.number", host: "server.address",
        "One attempt to open a connection, if that takes time or can fail. It links to the span whose message needed it."
      )
    case .propose:
      Definition(
        "raft.propose", kind: .server, number: "raft.index", detail: "raft.term",
        "A request at the leader, until its entry is committed.")
    case .replicate:
      Definition(
        "raft.replicate", kind: .client, method: "AppendEntries", number: "raft.index", host: "server.address",
        "An entry on its way to one follower, until the acknowledgment. If one message has several entries, their spans link to that of the last one."
      )
    case .append:
      Definition(
        "raft.append", kind: .server, method: "AppendEntries", detail: "raft.entries",
        "A follower stores entries, until they are durable.")
    case .apply: Definition("raft.apply", number: "raft.index", "The leader applies an entry to the store.")
    case .read:
      Definition(
        "raft.read", kind: .server, method: "Request",
        "A read that needs no entry. It has the server's term and the index of its last applied entry.")
    case .preVote:
      Definition("raft.pre_vote", number: "raft.term", "A server asks whether it could win an election.")
    case .election:
      Definition(
        "raft.election", number: "raft.term",
        "A candidacy. It links to the leadership transfer that caused it, if one did.")
    case .vote:
      Definition(
        "raft.vote", kind: .server, method: "RequestVote", detail: "raft.term",
        "A server handles a vote request, until its vote is durable.")
    case .saveSnapshot:
      Definition("raft.snapshot.save", number: "raft.index", "A server takes a snapshot, until it is durable.")
    case .sendSnapshot:
      Definition(
        "raft.snapshot.send", kind: .client, method: "InstallSnapshot", number: "raft.index",
        host: "server.address",
        "The leader sends a snapshot, until the follower has installed it.")
    case .receiveSnapshot:
      Definition(
        "raft.snapshot.receive", kind: .server, method: "InstallSnapshot", detail: "raft.snapshot.piece_size",
        "A follower handles one piece of a snapshot.")
    case .membershipChange:
      Definition("raft.membership_change", "A membership change, until the final configuration is committed.")
    case .leadershipTransfer:
      Definition(
        "raft.leadership_transfer", host: "raft.successor",
        "A leadership transfer, until the leader steps down or gives up.")
    case .forward: Definition("mesh.message_forward", kind: .server, "A node passes a request on to the next hop.")
    case .serve: Definition("mesh.serve", kind: .server, "The owner of a key serves another node's request.")
    case .cycle:
      Definition(
        "mape_k.full_cycle", number: "mape_k.cycle_id", host: "mape_k.node_id",
        "One cycle of a control loop. The five phases are its children.")
    case .monitor: Self.phase("mape_k.monitor", "The loop reads its measurements.")
    case .analyze: Self.phase("mape_k.analyze", "The loop looks for causes.")
    case .plan: Self.phase("mape_k.plan", "The loop chooses remedies.")
    case .execute: Self.phase("mape_k.execute", "The loop begins actions, and links to their spans.")
    case .knowledge: Self.phase("mape_k.knowledge", "The loop records which remedies have helped.")
    case .incident:
      Definition(
        "mape_k.incident", "An incident, from its diagnosis to its end. It links to the cycle that found it.")
    case .restart: Self.action("network.adaptation.restart", "An incident's action: a node restarts.")
    case .reroute: Self.action("network.adaptation.reroute", "An incident's action: routes avoid a link.")
    case .throttle:
      Self.action("network.adaptation.throttle", "An incident's action: a node admits fewer requests.")
    case .failover:
      Self.action("network.adaptation.failover", "An incident's action: other nodes take a node's keys.")
    case .quarantine: Self.action("network.adaptation.quarantine", "An incident's action: a node leaves service.")
    case .release: Self.action("network.adaptation.release", "An incident's action: a node returns to service.")
    case .scaleUp: Self.action("network.adaptation.scale_up", "An incident's action: a spare node enters service.")
    case .scaleDown:
      Self.action("network.adaptation.scale_down", "An incident's action: a node becomes a spare again.")
    case .clearCache:
      Self.action("network.adaptation.clear_cache", "An incident's action: a node empties its cache.")
    case .degrade:
      Self.action("network.adaptation.degrade", "An incident's action: a node stops waiting for a dependency.")
    case .reweight:
      Self.action("network.adaptation.reweight", "An incident's action: a node calls other upstream nodes.")
    case .sync:
      Definition(
        "crdt.sync", kind: .client, method: "Sync", number: "crdt.sequence", host: "server.address",
        "A replica sends changes or its whole state, until the acknowledgment.")
    case .merge:
      Definition(
        "crdt.merge", kind: .server, method: "Sync", "A replica merges what it has received, until that is durable."
      )
    case .request:
      Definition(
        "request", kind: .server,
        "Live nodes only: a call of the API. The span has the name and the attributes that the semantic conventions give it, such as `POST /v1/put`."
      )
    case .renewal:
      Definition("spiffe.svid_renewal", "From when an agent finds its workload's SVID due until it has a new one.")
    case .identityIncident:
      Definition(
        "spiffe.incident", host: "incident.subject",
        "An incident of an agent's control loop, from the diagnosis until the symptom is gone.")
    case .violation:
      Definition(
        "faultline.violation",
        "A violated invariant or expectation. It links to the operations and other work that were involved.")
    }
  }

  private static func phase(_ name: StaticText, _ help: StaticText) -> Definition {
    Definition(name, number: "mape_k.cycle_id", help)
  }

  private static func action(_ name: StaticText, _ help: StaticText) -> Definition {
    Definition(name, host: "mape_k.subject", help)
  }
}
