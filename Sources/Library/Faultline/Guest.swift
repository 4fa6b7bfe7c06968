import FaultlineHosted
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Runs a node of type `N` as a process of the simulation.
struct GuestNode<N: Node>: HostedNode {
  let id: Int
  let nodeCount: Int
  let make: @Sendable (Int) -> N
  /// This is no optional, because looking up the type of one takes a sixth of the time of a step.
  private(set) var node: N
  private var hasStarted = false
  private var host = GuestHost<N>()
  private let tags: [Tag]

  /// - Parameters:
  ///   - tags: those of `N.roles`.
  ///   - make: makes the node with a given number, as it is before its first event.
  init(id: Int, of nodeCount: Int, tags: [Tag], make: @escaping @Sendable (Int) -> N) {
    self.id = id
    self.nodeCount = nodeCount
    self.tags = tags
    self.make = make
    node = make(id)
  }

  var mistake: String? { host.mistake }

  var status: Status {
    guard hasStarted, !tags.isEmpty else { return Status(tags: 0, epoch: 0) }
    let roles = node.roles
    let bits = tags.reduce(into: UInt32(0)) { if roles.contains($1.name.description) { $0 |= 1 << UInt32($1.bit) } }
    return Status(tags: bits, epoch: node.epoch)
  }

  var details: [(name: StaticText, value: Detail)] {
    hasStarted ? node.shownState.map { (Names.keep($0.name), .text($0.value)) } : []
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

/// What the host of a node keeps for it.
struct GuestHost<N: Node>: Sendable {
  static var stateFile: FileID { FileID(0) }
  static var logFile: FileID { FileID(1) }
  /// How many values of each kind are decoded again, to check that this gives the same value.
  private static var checksOfEachKind: Int { 10 }

  /// The names of the node's timers, by number.
  private(set) var timers: [String] = []
  /// Whether this step has written something that is not synced yet.
  var isWriting = false
  /// The numbers of the last write and of the last one that is durable.
  var writes: UInt64 = 0
  var durable: UInt64 = 0
  /// The replies that wait for a write.
  private var waiting: [(after: WriteToken, request: RequestID, reply: HostedReply)] = []
  /// The requests that were not answered yet, each with its client's host if it has one.
  private var open: [(request: RequestID, client: Endpoint?)] = []
  private(set) var mistake: String?
  private var checks: [String: Int] = [:]
  /// The message that was encoded last, with its bits in memory.
  private var last: (bits: [UInt8], encoded: HostedValue)?

  /// Records a mistake of the node. Only the first one is reported.
  mutating func blame(_ mistake: String) { if self.mistake == nil { self.mistake = mistake } }

  mutating func number(ofTimer name: String) -> TimerID? {
    if let place = timers.firstIndex(of: name) { return TimerID(UInt8(place)) }
    guard timers.count < StepLimits.timers else {
      blame("it has more than \(StepLimits.timers) different timers, the last one '\(name)'")
      return nil
    }
    timers.append(name)
    return TimerID(UInt8(timers.count - 1))
  }

  // MARK: Values

  mutating func encode(_ message: N.Message) -> HostedValue? {
    withUnsafeBytes(of: message) { bits in
      // Nodes often send the same message again, such as a heartbeat, and encoding it takes most of the time of a step. The
      // same bits are the same value: `last` keeps alive what they refer to, so that nothing else can be in its place.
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
    return HostedValue(bytes, message, kind: UInt8(min(kind, Self.mostKinds)))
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
      if checks[kind, default: 0] < Self.checksOfEachKind {
        checks[kind, default: 0] += 1
        let back = try ValueDecoder.decode(Value.self, from: bytes)
        guard try ValueEncoder.encode(back) == bytes, Self.isSame(value, back) else {
          blame("its \(what) \(value) is \(back) after encoding and decoding; check that it is Codable")
          return nil
        }
      }
      return bytes
    } catch {
      blame("its \(what) \(value) cannot be encoded and decoded: \(error)")
      return nil
    }
  }

  /// Whether a decoded value is the original one, as far as its type can tell.
  private static func isSame<Value>(_ value: Value, _ other: Value) -> Bool {
    func equals<E: Equatable>(_ value: E) -> Bool { value == other as? E }
    guard let value = value as? any Equatable else { return true }
    // Some values are not equal to themselves, such as a number that is none.
    return equals(value) || "\(value)" == "\(other)"
  }

  mutating func decode(_ content: HostedValue) -> N.Message? {
    if let value = content.value { return value as? N.Message }
    // The network has damaged the message in a way that its checksum did not notice, so it can be anything.
    return try? ValueDecoder.decode(N.Message.self, from: content.bytes)
  }

  // MARK: Requests

  /// The number of kinds of messages that a node can name. `other` and `client` follow them.
  static var mostKinds: Int { StepLimits.kinds - 2 }
  /// The kind of the messages between clients and nodes.
  static var clientKind: UInt8 { UInt8(min(N.messageKinds.count, mostKinds) + 1) }

  static func message(_ content: HostedValue, for request: RequestID) -> HostedMessage {
    HostedMessage(HostedValue(content.bytes, content.value, kind: clientKind, request: request))
  }

  mutating func reply(
    to request: RequestID, _ content: HostedValue, after write: WriteToken?, _ effects: inout Effects<Hosted>
  ) {
    answer(request, .reply(content), after: write, &effects)
  }

  mutating func begin(_ request: RequestID, of client: Endpoint? = nil) { open.append((request, client)) }

  /// Ends a request that expects no reply, once what it has changed is durable.
  mutating func take(_ request: RequestID, _ effects: inout Effects<Hosted>) {
    answer(request, .taken, after: writes > durable ? WriteToken(writes) : nil, &effects)
  }

  private mutating func answer(
    _ request: RequestID, _ reply: HostedReply, after write: WriteToken?, _ effects: inout Effects<Hosted>
  ) {
    // A client takes the first reply, and only from the node to which it has sent the request.
    guard let place = open.firstIndex(where: { $0.request == request }) else { return }
    if let client = open.remove(at: place).client, case .reply(let content) = reply {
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
