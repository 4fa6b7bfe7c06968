import FaultlineNode
import FaultlinePrimitives
import FaultlineReplication
import FaultlineTelemetry

/// The `crdt` program: replicas of a few shared objects. Each replica changes the objects independently, and gossip
/// distributes the changes. A replica responds as soon as the relevant state is durable on its own disk, even if it
/// cannot reach any peer. A response may therefore miss recent changes from other replicas.
public struct Replica: Program {
  public typealias Message = ReplicaMessage
  public typealias Record = ReplicaRecord
  public typealias Requests = ReplicaSource

  static let roundTimer = TimerID(0)
  /// The file that stores a snapshot, followed by the deltas since that snapshot.
  static let changesFile = FileID(0)
  /// The number of records in `changesFile` at which the file is compacted into a single snapshot.
  static let maxRecords = 64

  public let id: NodeID
  let settings: ReplicaSettings
  package private(set) var replicator: Replicator<SharedObjects>
  private var records = 0
  private var writes: UInt64 = 0
  /// The sequence number of the last completed disk write; equal to `writes` if no write is in flight.
  private var durable: UInt64 = 0
  /// The sequence number of the last write that replaced the changes file with a snapshot. Until that write
  /// completes, the disk may still have the old file.
  private var replacement: UInt64 = 0
  private var pendingRequests: [(token: WriteToken, request: RequestID, outcome: ReplicaOutcome)] = []
  /// The telemetry state; nil if telemetry is disabled.
  private var trace: ReplicaTrace?

  public init(id: NodeID, settings: ReplicaSettings) {
    self.id = id
    self.settings = settings
    replicator = Replicator(ReplicaID(id), members: [id])
  }

  /// The replica ID for this node's changes. Each incarnation has a new ID, so that the sequence numbers of changes
  /// lost in a crash are never reused.
  package var replica: ReplicaID { replicator.id }
  package var objects: SharedObjects { replicator.state }
  package var known: VersionVector { replicator.snapshot.known }
  var changes: UInt64 { known.entries.reduce(0) { $0 + $1.count } }

  public var details: [(name: StaticText, value: Detail)] {
    [("changes", .number(changes))] + objects.details(of: settings.objects)
      + [
        ("tombstones", .number(UInt64(objects.tombstones))),
        ("unconfirmed", .text(replicator.unconfirmed.map(\.name).joined(separator: " "))),
      ]
  }

  public mutating func step(_ input: Input<Replica>, context: inout StepContext, effects: inout Effects<Replica>) {
    switch input {
    case .started(let recovered):
      if context.telemetry { trace = ReplicaTrace() }
      begin(recovered, &effects)
      scheduleRound(&context, &effects)
    case .request(let request, let operation): perform(operation, request, &context, &effects)
    case .message(let message, let sender): receive(message.content, from: sender, at: context.monotonic, &effects)
    case .timerFired:
      if let delta = replicator.collect(at: context.monotonic) { store(delta, &effects) }
      gossip(&context, &effects)
      scheduleRound(&context, &effects)
    case .writeCompleted(let token):
      durable = max(durable, token.rawValue)
      while let first = pendingRequests.first, first.token <= token {
        effects.append(.reply(first.request, first.outcome))
        pendingRequests.removeFirst()
      }
    case .writeFailed: effects.append(.exit("write failed"))
    case .connectionClosed, .undelivered, .workDone, .resources, .admin: break
    }
    trace?.endStep(durable: durable, &effects)
  }

  private mutating func begin(_ recovered: Recovered<ReplicaRecord>, _ effects: inout Effects<Replica>) {
    // An unreadable change leaves a gap. The changes that were stored after it are useless without it.
    let file = recovered[Self.changesFile]
    let prefix = file.prefix
    records = prefix.count
    replicator = Replicator(
      ReplicaID(id, incarnation: UInt32(truncatingIfNeeded: recovered.restarts)),
      members: (0..<settings.nodes).map { NodeID(UInt32($0)) }, settings: settings.replication,
      stored: prefix.map(\.content))
    guard file.count > records else { return }
    effects.append(.truncate(Self.changesFile, keeping: records))
    writes += 1
    effects.append(.sync(WriteToken(writes), directory: false))
  }

  private mutating func perform(
    _ operation: ReplicaOperation, _ request: RequestID, _ context: inout StepContext,
    _ effects: inout Effects<Replica>
  ) {
    if operation != .read, let delta = replicator.change(at: context.wall, { $0.perform(operation, at: $1) }) {
      store(delta, &effects)
    }
    let outcome: ReplicaOutcome = operation == .read ? .read(objects.reading) : .done
    // Reads wait too, because no crash may undo the state that they have returned.
    if writes == durable {
      effects.append(.reply(request, outcome))
    } else {
      pendingRequests.append((WriteToken(writes), request, outcome))
    }
  }

  private mutating func receive(
    _ message: SyncMessage<SharedObjects>, from sender: Endpoint, at now: Instant, _ effects: inout Effects<Replica>
  ) {
    let before = settings.replication.collectAfter == nil ? nil : objects
    let (delta, reply) = replicator.receive(message)
    if let delta { store(delta, &effects) }
    if let before, delta != nil { repair(since: before, &effects) }
    switch message.content {
    case .parcel where reply != nil: trace?.merged(isNew: delta != nil, until: writes, &effects)
    case .acknowledgement(let number, of: replica.incarnation):
      trace?.acknowledged(number, by: sender.host, at: now, &effects)
    default: break
    }
    if let reply { send(reply, to: sender.host, at: now, &effects) }
  }

  /// Writes back the map keys that disappeared in a merge because the peer had neither a value nor a tombstone for
  /// them. This mimics repair in Cassandra, which has no causal context and so cannot tell whether the peer
  /// garbage-collected a removal or missed a write.
  private mutating func repair(since before: SharedObjects, _ effects: inout Effects<Replica>) {
    let missing = before.map.keys.filter { objects.map.timestamp(of: $0) == nil }
    let delta = replicator.change(\.map, at: .zero) { map, timestamp in
      missing.reduce(into: .init()) { $0.merge(map.write(before.map[$1], under: $1, at: timestamp)) }
    }
    if let delta { store(delta, &effects) }
  }

  /// Sends a message once the last write is durable, so that a crash cannot lose changes that peers have seen.
  private mutating func send(
    _ message: SyncMessage<SharedObjects>, to peer: NodeID, at now: Instant, _ effects: inout Effects<Replica>
  ) {
    var span: SpanKey?
    if case .parcel(let parcel) = message.content { span = trace?.sending(parcel, to: peer, at: now, &effects) }
    effects.send(
      ReplicaMessage(message), to: Endpoint(peer),
      after: writes == 0 ? nil : WriteToken(writes), under: span)
  }

  private mutating func store(_ delta: Versioned<SharedObjects>, _ effects: inout Effects<Replica>) {
    // If a replacement fails, changes that were appended after it would follow the old content, with a gap in between.
    // Until the replacement is durable, each change replaces the file again.
    if records >= Self.maxRecords || replacement > durable {
      effects.append(.replace(Self.changesFile, with: ReplicaRecord(replicator.snapshot)))
      records = 1
      replacement = writes + 1
    } else {
      effects.append(.append(ReplicaRecord(delta), to: Self.changesFile))
      records += 1
    }
    writes += 1
    effects.append(.sync(WriteToken(writes), directory: true))
  }

  private mutating func gossip(_ context: inout StepContext, _ effects: inout Effects<Replica>) {
    guard settings.nodes > 1 else { return }
    var contacted: Set<NodeID> = []
    while contacted.count < min(settings.fanout, settings.nodes - 1) {
      let other = context.choose(.replicaPeer, slot: 0, below: UInt64(settings.nodes - 1))
      let peer = NodeID(UInt32(other < UInt64(id.rawValue) ? other : other + 1))
      guard contacted.insert(peer).inserted else { continue }
      send(replicator.message(for: peer), to: peer, at: context.monotonic, &effects)
    }
  }

  private func scheduleRound(_ context: inout StepContext, _ effects: inout Effects<Replica>) {
    // Adds ±12.5 % jitter, so that replicas that started together do not send in lockstep.
    let minDelay = settings.interval - settings.interval / 8
    let pause = context.choose(
      .replicaPause, slot: 1, from: .uniform(minDelay, minDelay + settings.interval / 4 + Nanoseconds(1)))
    effects.append(.setTimer(Self.roundTimer, after: pause))
  }
}

extension SharedObjects {
  var reading: ReplicaReading {
    ReplicaReading(
      counter: counter.value, balance: balance.value, elements: set.count, register: register.value,
      keys: map.keys.count)
  }
}
