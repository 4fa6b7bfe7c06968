import FaultlineEngine
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSockets

/// A device between a host and the network, which applies the host's `ConnectionFault`s. It outlasts the host's crashes.
package struct Middlebox {
  /// One connection, as the host sees it.
  private struct Flow: Hashable {
    let local, remote: SocketAddress
    let id: UInt64

    init(_ packet: Packet, isIncoming: Bool) {
      local = isIncoming ? packet.destination : packet.source
      remote = isIncoming ? packet.source : packet.destination
      id = packet.connection
    }
  }

  private struct ActiveRule {
    let action: FaultAction
    let rule: MiddleboxRule
    /// Nil until the host has taken a step, because its clock is out of date between steps.
    var since: Instant?
    /// The number of requests or responses that the rule has dropped.
    var losses = 0
    var lastUsed: [Flow: Instant] = [:]
    /// The sequence number at which each connection is cut.
    var limits: [Flow: Int64] = [:]
    /// The beginning of each request whose response is to be dropped.
    var requests: [Flow: String] = [:]
    var splitters: [Flow: RequestSplitter] = [:]
    /// The number of matching requests so far, and what the `nth` of them looked like.
    var requestCount = 0
    var selected: String?
  }

  /// What happens to a packet.
  struct Decision {
    /// The packet, or the part of it that arrives.
    var forwarded: Packet?
    /// A packet that goes back to the sender.
    var reply: Packet?
    /// Whether the host then resets the connection. The peer notices unless the connection has gone silent.
    var resets = false
  }

  /// An effect of a fault, and the sentence for the log, if any.
  typealias Event = (effect: FaultRecord.Effect, action: FaultAction, note: String?)

  private static let maxQuotedBytes = 80
  /// The receive window of an error response, so that the caller can finish sending its request.
  private static let discardedBytes: Int64 = 1 << 30

  private let cluster: MachineCluster
  private var rules: [ActiveRule] = []
  /// The connections that no longer work, and whether their packets cause a reset.
  private var broken: [Flow: Bool] = [:]
  /// The error response on each connection whose request was rejected.
  private var rejections: [Flow: Packet] = [:]
  private var events: [Event] = []

  init(_ cluster: MachineCluster) { self.cluster = cluster }

  var isIdle: Bool { rules.isEmpty && broken.isEmpty }

  mutating func takeEvents() -> [Event] { exchange(&events, with: []) }

  /// Replaces the active faults. Returns whether the host must take a step to start their clocks.
  mutating func update(to actions: [FaultAction]) -> Bool {
    rules = actions.compactMap { action in
      rules.first { $0.action == action }
        ?? (action.fault as? any ConnectionFault).map { ActiveRule(action: action, rule: $0.rule) }
    }
    return rules.contains { $0.rule.idle != nil && $0.since == nil }
  }

  package mutating func startClocks(at now: Instant) {
    for index in rules.indices where rules[index].since == nil { rules[index].since = now }
  }

  /// Forgets open connections, each of which is given as a packet that the host could send.
  mutating func forget(_ connections: [Packet], by action: FaultAction) {
    guard let rule = (action.fault as? any ConnectionFault)?.rule else { return }
    for flow in connections.map({ Flow($0, isIncoming: false) }) where matches(flow, rule) {
      forget(flow, rule, by: action)
    }
  }

  private mutating func forget(_ flow: Flow, _ rule: MiddleboxRule, by action: FaultAction) {
    guard broken[flow] == nil else { return }
    broken[flow] = rule.resets
    events.append(
      (.connectionsForgotten, action, "the connection from port \(flow.local.port) to \(flow.remote) is forgotten"))
  }

  private func matches(_ flow: Flow, _ rule: MiddleboxRule) -> Bool {
    let hasPort = rule.port.map { $0 == flow.local.port || rule.kind == .forget && $0 == flow.remote.port } ?? true
    return hasPort && (rule.peers.isEmpty || rule.peers.contains { $0.index == cluster.owner(of: flow.remote.ip) })
  }

  /// Whether a packet would be dropped, and so gets no reset while the host's process is down.
  package func silences(incoming packet: Packet) -> Bool {
    let flow = Flow(packet, isIncoming: true)
    return broken[flow] == false
      || rules.contains { $0.rule.kind == .block && !$0.rule.resets && matches(flow, $0.rule) }
  }

  /// Decides what happens to a packet.
  ///
  /// - Parameter isAccepted: whether the host is the server of the packet's connection.
  mutating func pass(_ packet: Packet, isIncoming: Bool, isAccepted: Bool, at now: Instant) -> Decision {
    guard packet.isTCP else { return Decision(forwarded: packet) }
    let flow = Flow(packet, isIncoming: isIncoming)
    for index in rules.indices where broken[flow] == nil && matches(flow, rules[index].rule) {
      let hasData = isAccepted && packet.kind == .data
      let decision: Decision? =
        switch rules[index].rule.kind {
        case .forget: expire(flow, packet, by: index, at: now)
        case .block: block(packet, by: index)
        case .cut: hasData ? cut(flow, packet, isRequest: isIncoming, by: index) : nil
        case .loseRequest: hasData ? loseRequest(flow, packet, isRequest: isIncoming, by: index) : nil
        case .loseResponse: hasData ? loseResponse(flow, packet, isRequest: isIncoming, by: index) : nil
        }
      if let decision { return decision }
    }
    // A caller reads the response only after it has sent all of its request.
    if isIncoming, packet.kind == .data, var response = rejections[flow] {
      response.acknowledged = max(response.acknowledged, packet.sequence + Int64(packet.payload.count))
      rejections[flow] = response
      return Decision(reply: response)
    }
    guard let resets = broken[flow] else { return Decision(forwarded: packet) }
    return resets && packet.kind == .reset ? Decision(forwarded: packet) : Decision(resets: resets)
  }

  private mutating func expire(_ flow: Flow, _ packet: Packet, by index: Int, at now: Instant) -> Decision? {
    let active = rules[index]
    let unused = packet.kind == .syn ? .zero : now - (active.lastUsed[flow] ?? active.since ?? now)
    rules[index].lastUsed[flow] = now
    if let idle = active.rule.idle, unused >= idle { forget(flow, active.rule, by: active.action) }
    return nil
  }

  private mutating func block(_ packet: Packet, by index: Int) -> Decision? {
    let resets = rules[index].rule.resets
    guard !resets || packet.kind != .reset else { return nil }
    events.append((.messagesCut, rules[index].action, nil))
    return Decision(resets: resets)
  }

  private mutating func cut(_ flow: Flow, _ packet: Packet, isRequest: Bool, by index: Int) -> Decision? {
    let rule = rules[index].rule
    guard isRequest == (rule.direction == .requests) else { return nil }
    let limit = rules[index].limits[flow] ?? packet.sequence + Int64(rule.bytes)
    rules[index].limits[flow] = limit
    guard packet.sequence + Int64(packet.payload.count) >= limit else { return nil }
    var last = packet
    last.payload = Array(packet.payload.prefix(Int(max(0, limit - packet.sequence))))
    broken[flow] = true
    events.append((.connectionsCut, rules[index].action, "the connection from \(flow.remote) is cut"))
    return Decision(forwarded: last.payload.isEmpty ? nil : last, resets: true)
  }

  private mutating func loseRequest(_ flow: Flow, _ packet: Packet, isRequest: Bool, by index: Int) -> Decision? {
    guard selects(packet, on: flow, isRequest: isRequest, by: index) else { return nil }
    let request = RequestText.printable(packet.payload.prefix(Self.maxQuotedBytes))
    guard let status = rules[index].rule.status else {
      return lose(flow, .requestsLost, "the request “\(request)” is lost", by: index)
    }
    var response = Packet(.data, from: packet.destination, to: packet.source, connection: packet.connection)
    response.sequence = packet.acknowledged
    response.acknowledged = packet.sequence + Int64(packet.payload.count)
    response.windowEnd = response.acknowledged + Self.discardedBytes
    response.payload = Self.errorResponse(status)
    rejections[flow] = response
    var decision = lose(flow, .requestsLost, "the request “\(request)” is rejected with \(status)", by: index)
    decision.reply = response
    return decision
  }

  private mutating func loseResponse(_ flow: Flow, _ packet: Packet, isRequest: Bool, by index: Int) -> Decision? {
    if selects(packet, on: flow, isRequest: isRequest, by: index), rules[index].requests[flow] == nil {
      rules[index].requests[flow] = RequestText.printable(packet.payload.prefix(Self.maxQuotedBytes))
    }
    let rule = rules[index].rule
    // The server has not executed a request to which it says `100 Continue`.
    let isInterim = packet.payload.starts(with: "HTTP/1.1 100 ".utf8)
    guard !isRequest, !isInterim, rules[index].losses < rule.times,
      let request = rules[index].requests.removeValue(forKey: flow)
    else { return nil }
    let fate = rule.status.map { "is replaced by \($0)" } ?? "is lost"
    var decision = lose(flow, .responsesLost, "the response to “\(request)” \(fate)", by: index)
    var replacement = packet
    if let status = rule.status {
      replacement.payload = Self.errorResponse(status)
      decision.forwarded = replacement
    } else if rule.closes {
      replacement.kind = .fin
      replacement.payload = []
      decision = Decision(forwarded: replacement)
    }
    return decision
  }

  /// The caller closes the connection after this response, so it never notices that the server's end is gone.
  private static func errorResponse(_ status: Int) -> [UInt8] {
    Array(HTTPMessage.bytes("HTTP/1.1 \(status) Injected Error", ["Content-Length: 0", "Connection: close"]))
  }

  /// Takes each data packet of a connection, and returns whether it is a request that the rule fails.
  private mutating func selects(_ packet: Packet, on flow: Flow, isRequest: Bool, by index: Int) -> Bool {
    let rule = rules[index].rule
    guard isRequest else {
      rules[index].splitters[flow]?.observeResponse()
      return false
    }
    let isFirstPacket = rules[index].splitters[flow, default: RequestSplitter()].beginsRequest(packet)
    guard rules[index].losses < rule.times else { return false }
    if case .matching(let pattern) = rule.request, !Self.isMatch(packet, pattern) { return false }
    if case .position(let nth) = rule.request {
      guard isFirstPacket else { return false }
      // A retry looks like the request that it repeats.
      let name = RequestText.name(of: packet.payload)
      let appearance = name.isEmpty ? "\(packet.payload.count)" : name
      rules[index].requestCount += 1
      if rules[index].requestCount == nth { rules[index].selected = appearance }
      guard rules[index].selected == appearance else { return false }
    }
    return rule.status == nil || RequestText.isHTTP(packet.payload)
  }

  /// Whether a packet matches a pattern as it is, without its unprintable bytes, or by its name.
  private static func isMatch(_ packet: Packet, _ pattern: TextPattern) -> Bool {
    pattern.matchesQuickly(String(decoding: packet.payload, as: UTF8.self))
      || pattern.matchesQuickly(RequestText.printable(packet.payload[...]))
      || pattern.matchesQuickly(RequestText.name(of: packet.payload))
  }

  private mutating func lose(_ flow: Flow, _ effect: FaultRecord.Effect, _ note: String, by index: Int) -> Decision
  {
    let rule = rules[index].rule
    rules[index].losses += 1
    // A reset could overtake an error response.
    broken[flow] = rule.resets && rule.status == nil
    events.append((effect, rules[index].action, note))
    return Decision(resets: rule.resets || rule.status != nil)
  }
}
