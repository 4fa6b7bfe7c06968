import FaultlineHosted
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Runs a node of type `N` as a process of the simulation.
struct GuestNode<N: Node>: HostedNode {
  let id: Int
  let nodeCount: Int
  let make: @Sendable (Int) -> N
  /// The user's node. This property is deliberately not optional: looking up the type metadata of an optional would
  /// take a sixth of the time of each step.
  private(set) var node: N
  private var hasStarted = false
  private var host = GuestHost<N>()
  private let tags: [Tag]

  /// Creates the process for the node with index `id`.
  ///
  /// - Parameters:
  ///   - tags: the tags for `N.roles`.
  ///   - make: creates the initial state of the node with a given index.
  init(id: Int, of nodeCount: Int, tags: [Tag], make: @escaping @Sendable (Int) -> N) {
    self.id = id
    self.nodeCount = nodeCount
    self.tags = tags
    self.make = make
    node = make(id)
  }

  var usageError: String? { host.usageError }

  var status: Status {
    guard hasStarted, !tags.isEmpty else { return Status(tags: 0, epoch: 0) }
    let roles = node.roles
    let bits = tags.reduce(into: UInt32(0)) { if roles.contains($1.name.description) { $0 |= 1 << UInt32($1.bit) } }
    return Status(tags: bits, epoch: node.epoch)
  }

  var details: [(name: StaticText, value: Detail)] {
    hasStarted ? node.shownState.map { (InternedNames.intern($0.name), .text($0.value)) } : []
  }

  mutating func step(_ input: Input<Hosted>, context step: inout StepContext, effects: inout Effects<Hosted>) {
    switch input {
    case .writeCompleted(let token): return host.complete(token, &effects)
    case .writeFailed: return effects.append(.exit("a write failed"))
    case .connectionClosed, .undelivered, .workDone, .resources, .admin: return
    case .started, .message, .timerFired, .request: break
    }
    var own = Effects<Hosted>()
    swap(&own, &effects)
    var context = Context<N>(
      id: .node(id), nodeCount: nodeCount, step: step, effects: own, host: host)
    own = Effects()
    host = GuestHost()
    handle(input, &context)
    context.endWrite()
    effects = context.effects
    step = context.step
    host = context.host
  }

  private mutating func handle(_ input: Input<Hosted>, _ context: inout Context<N>) {
    switch input {
    case .started(let disk):
      context.recover(disk)
      node = make(id)
      hasStarted = true
      node.start(&context)
      context.disk = nil
    case .message(let message, let sender):
      guard let content = context.host.decode(message.content) else { return }
      guard let request = message.content.request else {
        return node.receive(content, from: .node(sender.host.index), &context)
      }
      context.host.begin(request, of: sender)
      node.receive(content, from: Peer(number: Int(request.rawValue), isClient: true), &context)
    case .request(let request, .message(let content, let expectsReply)):
      guard let message = context.host.decode(content) else { return }
      context.host.begin(request)
      node.receive(message, from: Peer(number: Int(request.rawValue), isClient: true), &context)
      if !expectsReply {
        context.endWrite()
        context.host.take(request, &context.effects)
      }
    case .timerFired(let timer): node.timerFired(context.host.timers[Int(timer.rawValue)], &context)
    default: break
    }
  }
}

/// The runtime state that Faultline maintains for a user's node: timers, writes and pending requests.
struct GuestHost<N: Node>: Sendable {
  static var stateFile: FileID { FileID(0) }
  static var logFile: FileID { FileID(1) }
  /// How many values of each kind are encoded and then decoded again to verify their serialization.
  private static var roundTripChecksPerKind: Int { 10 }

  /// The names of the node's timers, indexed by timer number.
  private(set) var timers: [String] = []
  /// Whether this step has written something that is not synced yet.
  var isWriting = false
  /// The sequence number of the most recent write.
  var writes: UInt64 = 0
  /// The sequence number of the most recent durable write.
  var durable: UInt64 = 0
  /// The replies that are held back until a write becomes durable.
  private var waiting: [(after: WriteToken, request: RequestID, reply: HostedReply)] = []
  /// The pending requests, each with its client's endpoint if it has one.
  private var open: [(request: RequestID, client: Endpoint?)] = []
  private(set) var usageError: String?
  private var checks: [String: Int] = [:]
  /// A cache of the last encoded message, keyed by its in-memory representation.
  private var last: (bits: [UInt8], encoded: HostedValue)?

  /// Records an API usage error by the node. Only the first one is reported.
  mutating func reportUsageError(_ usageError: String) {
    if self.usageError == nil { self.usageError = usageError }
  }

  mutating func number(ofTimer name: String) -> TimerID? {
    if let index = timers.firstIndex(of: name) { return TimerID(UInt8(index)) }
    guard timers.count < StepLimits.timers else {
      reportUsageError("the node has more than \(StepLimits.timers) different timers, the last one '\(name)'")
      return nil
    }
    timers.append(name)
    return TimerID(UInt8(timers.count - 1))
  }

  // MARK: Values

  mutating func encode(_ message: N.Message) -> HostedValue? {
    withUnsafeBytes(of: message) { bits in
      // Nodes often resend the same message, such as a heartbeat, and encoding dominates the cost of a step. Equal
      // bits imply equal values, because `last` retains any referenced objects, so their addresses cannot be
      // reused.
      if let last, last.bits.count == bits.count, last.bits.elementsEqual(bits) { return last.encoded }
      last = encodeNew(message).map { (Array(bits), $0) }
      return last?.encoded
    }
  }

  private mutating func encodeNew(_ message: N.Message) -> HostedValue? {
    let output = ValueEncoder.Output()
    guard let bytes = encode(message, "message", output) else { return nil }
    guard !N.messageKinds.isEmpty else { return HostedValue(bytes, message) }
    let kind = output.firstKey.flatMap { N.messageKinds.firstIndex(of: $0) } ?? N.messageKinds.count
    return HostedValue(bytes, message, kind: UInt8(min(kind, Self.maxKinds)))
  }

  mutating func encode(stored value: N.Stored) -> HostedValue? {
    encode(value, "stored value", ValueEncoder.Output()).map { HostedValue($0, value) }
  }

  private mutating func encode<Value: Codable>(
    _ value: Value, _ what: String, _ output: ValueEncoder.Output
  ) -> [UInt8]? {
    do {
      let bytes = try ValueEncoder.encode(value, into: output)
      let kind = output.firstKey ?? what
      if checks[kind, default: 0] < Self.roundTripChecksPerKind {
        checks[kind, default: 0] += 1
        let back = try ValueDecoder.decode(Value.self, from: bytes)
        guard try ValueEncoder.encode(back) == bytes, Self.isSame(value, back) else {
          reportUsageError(
            "the \(what) \(value) became \(back) after encoding and decoding; check its Codable conformance")
          return nil
        }
      }
      return bytes
    } catch {
      reportUsageError("the \(what) \(value) cannot be encoded and decoded: \(error)")
      return nil
    }
  }

  /// Whether a decoded value equals the original. Always true for types that are not `Equatable`.
  private static func isSame<Value>(_ value: Value, _ other: Value) -> Bool {
    func equals<E: Equatable>(_ value: E) -> Bool { value == other as? E }
    guard let value = value as? any Equatable else { return true }
    // Some values, such as NaN, are not equal to themselves.
    return equals(value) || "\(value)" == "\(other)"
  }

  mutating func decode(_ content: HostedValue) -> N.Message? {
    if let value = content.value { return value as? N.Message }
    // The network corrupted the message without failing its checksum, so the bytes are arbitrary.
    return try? ValueDecoder.decode(N.Message.self, from: content.bytes)
  }

  // MARK: Requests

  /// The maximum number of message kinds that a node can declare. Two more are reserved for `other` and `client`.
  static var maxKinds: Int { StepLimits.kinds - 2 }
  /// The message kind number assigned to all messages between clients and nodes.
  static var clientKind: UInt8 { UInt8(min(N.messageKinds.count, maxKinds) + 1) }

  static func message(_ content: HostedValue, for request: RequestID) -> HostedMessage {
    HostedMessage(HostedValue(content.bytes, content.value, kind: clientKind, request: request))
  }

  mutating func reply(
    to request: RequestID, _ content: HostedValue, after write: WriteToken?, _ effects: inout Effects<Hosted>
  ) {
    respond(request, .reply(content), after: write, &effects)
  }

  mutating func begin(_ request: RequestID, of client: Endpoint? = nil) { open.append((request, client)) }

  /// Completes a request that expects no reply, once its writes are durable.
  mutating func take(_ request: RequestID, _ effects: inout Effects<Hosted>) {
    respond(request, .taken, after: writes > durable ? WriteToken(writes) : nil, &effects)
  }

  private mutating func respond(
    _ request: RequestID, _ reply: HostedReply, after write: WriteToken?, _ effects: inout Effects<Hosted>
  ) {
    // A client accepts only the first reply, and only from the node that received the request.
    guard let index = open.firstIndex(where: { $0.request == request }) else { return }
    if let client = open.remove(at: index).client, case .reply(let content) = reply {
      return effects.send(Self.message(content, for: request), to: client, after: write)
    }
    guard let write else { return effects.append(.reply(request, reply)) }
    waiting.append((write, request, reply))
  }

  mutating func complete(_ token: WriteToken, _ effects: inout Effects<Hosted>) {
    durable = max(durable, token.rawValue)
    while let first = waiting.first, first.after <= token {
      effects.append(.reply(first.request, first.reply))
      waiting.removeFirst()
    }
  }
}
