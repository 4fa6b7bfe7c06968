/// The catalog of all span types, from which exports and documentation are generated.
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
  case remediation

  /// The role of a span in a trace. The raw values match OTLP's SpanKind.
  public enum Kind: UInt8, Sendable {
    case `internal` = 1
    case server, client
  }

  public struct Definition: Sendable {
    public let name: StaticText
    public let kind: Kind
    /// The value of `rpc.method`, if the span is the client or server side of an RPC.
    public let method: StaticText?
    /// The attribute names under which the span key's `number` and `detail` are exported; nil if not exported.
    public let number, detail: StaticText?
    /// Whether the span key's `detail` is a host ID.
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
      self.number = number
      self.detail = detail ?? host
      detailIsHost = host != nil
    }
  }

  public var definition: Definition {
    switch self {
    case .operation:
      Definition(
        "operation", kind: .client, number: "operation.number",
        "A client operation, from invocation to completion. The span is named after the operation, such as `put`."
      )
    case .attempt:
      Definition(
        "client.attempt", kind: .client, method: "Request", detail: "attempt.number",
        "One attempt at an operation, from the request to its response or failure.")
    case .openSession:
      Definition(
        "client.open_session", kind: .client, method: "OpenSession", detail: "attempt.number",
        "One attempt to open a session.")
    case .connection:
      Definition(
        "connection.open", kind: .client, number: "attempt.number", host: "server.address",
        "One connection attempt, recorded if connecting takes time or can fail. Links to the span that triggered it."
      )
    case .propose:
      Definition(
        "raft.propose", kind: .server, number: "raft.index", detail: "raft.term",
        "The leader handles a client request. Ends when the request's log entry is committed.")
    case .replicate:
      Definition(
        "raft.replicate", kind: .client, method: "AppendEntries", number: "raft.index", host: "server.address",
        "Replication of an entry to one follower, until acknowledged. Spans of batched entries link to the last entry's span."
      )
    case .append:
      Definition(
        "raft.append", kind: .server, method: "AppendEntries", detail: "raft.entries",
        "A follower appends entries. Ends when they are durable.")
    case .apply: Definition("raft.apply", number: "raft.index", "The leader applies an entry to the store.")
    case .read:
      Definition(
        "raft.read", kind: .server, method: "Request",
        "A read served without a log entry. Records the server's term and last applied index.")
    case .preVote:
      Definition("raft.pre_vote", number: "raft.term", "A server checks whether it could win an election.")
    case .election:
      Definition(
        "raft.election", number: "raft.term",
        "A candidate's election attempt. Links to the leadership transfer that caused it, if any.")
    case .vote:
      Definition(
        "raft.vote", kind: .server, method: "RequestVote", detail: "raft.term",
        "A server handles a vote request. Ends when the vote is durable.")
    case .saveSnapshot:
      Definition("raft.snapshot.save", number: "raft.index", "A server takes a snapshot. Ends when it is durable.")
    case .sendSnapshot:
      Definition(
        "raft.snapshot.send", kind: .client, method: "InstallSnapshot", number: "raft.index",
        host: "server.address",
        "The leader sends a snapshot. Ends when the follower installs it.")
    case .receiveSnapshot:
      Definition(
        "raft.snapshot.receive", kind: .server, method: "InstallSnapshot", detail: "raft.snapshot.piece_size",
        "A follower handles one snapshot chunk.")
    case .membershipChange:
      Definition("raft.membership_change", "A membership change. Ends when the final configuration is committed.")
    case .leadershipTransfer:
      Definition(
        "raft.leadership_transfer", host: "raft.successor",
        "A leadership transfer. Ends when the leader steps down or gives up.")
    case .forward:
      Definition("mesh.message_forward", kind: .server, "A node forwards a request or a healing message.")
    case .serve: Definition("mesh.serve", kind: .server, "The owner of a key serves another node's request.")
    case .cycle:
      Definition(
        "mape_k.full_cycle", number: "mape_k.cycle_id", host: "mape_k.node_id",
        "One cycle of a control loop. The five phases are its children.")
    case .monitor: Self.phase("mape_k.monitor", "The control loop collects measurements.")
    case .analyze: Self.phase("mape_k.analyze", "The control loop diagnoses root causes.")
    case .plan: Self.phase("mape_k.plan", "The control loop selects remediation actions.")
    case .execute: Self.phase("mape_k.execute", "The control loop starts actions. Links to their spans.")
    case .knowledge: Self.phase("mape_k.knowledge", "The control loop records which actions were effective.")
    case .incident:
      Definition(
        "mape_k.incident", "An incident, from diagnosis until it ends. Links to the cycle that detected it.")
    case .restart: Self.action("network.adaptation.restart", "Remediation action: a node restarts.")
    case .reroute: Self.action("network.adaptation.reroute", "Remediation action: routes avoid a link.")
    case .throttle:
      Self.action("network.adaptation.throttle", "Remediation action: a node admits fewer requests.")
    case .failover:
      Self.action("network.adaptation.failover", "Remediation action: other nodes take over a node's keys.")
    case .quarantine: Self.action("network.adaptation.quarantine", "Remediation action: a node leaves service.")
    case .release: Self.action("network.adaptation.release", "Remediation action: a node returns to service.")
    case .scaleUp: Self.action("network.adaptation.scale_up", "Remediation action: a spare node enters service.")
    case .scaleDown:
      Self.action("network.adaptation.scale_down", "Remediation action: a node becomes a spare again.")
    case .clearCache:
      Self.action("network.adaptation.clear_cache", "Remediation action: a node clears its cache.")
    case .degrade:
      Self.action("network.adaptation.degrade", "Remediation action: a node stops waiting for a dependency.")
    case .reweight:
      Self.action("network.adaptation.reweight", "Remediation action: a node shifts traffic to other upstreams.")
    case .remediation:
      Self.action(
        "mape_k.remediation", "A remediation action in a consensus cluster, named by `mape_k.action_type`.")
    case .sync:
      Definition(
        "crdt.sync", kind: .client, method: "Sync", number: "crdt.sequence", host: "server.address",
        "A replica sends a delta or its full state. Ends when acknowledged.")
    case .merge:
      Definition(
        "crdt.merge", kind: .server, method: "Sync",
        "A replica merges received state. Ends when the result is durable."
      )
    case .request:
      Definition(
        "request", kind: .server,
        "Live nodes only: an API call. The name and attributes follow the semantic conventions, such as `POST /v1/put`."
      )
    case .renewal:
      Definition("spiffe.svid_renewal", "An agent renews its workload's SVID. Ends when the new SVID arrives.")
    case .identityIncident:
      Definition(
        "spiffe.incident", host: "incident.subject",
        "An incident in an agent's control loop, from diagnosis until the symptom clears.")
    case .violation:
      Definition(
        "faultline.violation",
        "A violated invariant or expectation. Links to the operations and other spans involved.")
    }
  }

  private static func phase(_ name: StaticText, _ help: StaticText) -> Definition {
    Definition(name, number: "mape_k.cycle_id", help)
  }

  private static func action(_ name: StaticText, _ help: StaticText) -> Definition {
    Definition(name, host: "mape_k.subject", help)
  }
}
