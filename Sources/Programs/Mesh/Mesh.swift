import FaultlineHealing
import FaultlineMembership
import FaultlineNode
import FaultlinePrimitives
import FaultlineRouting
import FaultlineTelemetry

/// The `mesh` program: a partially connected network whose nodes compute routes, detect failed nodes, and forward
/// requests to the owners of their keys. If healing is configured, the nodes also repair the faults that they
/// detect.
///
/// Hellos between neighbors show which links work, and a link-state protocol distributes this to all nodes (`Routing`).
/// Probes over the resulting routes detect failed nodes (`Membership`). A control loop in each node (`ControlLoop`)
/// supervises the node and its links. Decisions that concern all nodes are made by the members of a coordinator group, which
/// agree by Raft (`CoordinatorGroup`).
public struct Mesh: Program {
  public typealias Message = MeshMessage
  public typealias Record = MeshRecord
  public typealias Requests = MeshSource

  static let helloTimer = TimerID(0)
  static let routingTimer = TimerID(1)
  static let requestTimer = TimerID(2)
  /// The first of the three timer IDs reserved for `Membership`.
  static let membershipTimers: UInt8 = 3
  /// The timer that starts each SWIM protocol period.
  package static let periodTimer = TimerID(membershipTimers + Membership.Timer.period.rawValue)
  static let cycleTimer = TimerID(6)
  static let loopTimer = TimerID(7)
  // Timers 8 to 10 belong to the coordinator group.
  static let proposalTimer = TimerID(11)
  static let advisorTimer = TimerID(12)
  static let dependencyTimer = TimerID(13)
  static let retryTimer = TimerID(15)

  public let id: NodeID
  package let settings: Boxed<MeshSettings>
  package internal(set) var members: Membership
  package internal(set) var routes: LinkState
  let neighbors: Neighbors
  var linkMonitor: LinkMonitor
  private var phiDetectors = PhiDetectors()
  /// The load that this node reports in its heartbeats; zero if healing is disabled.
  var load = NodeLoad()
  /// The retry state; nil if retries are disabled.
  package internal(set) var retries: Boxed<Retries>?
  var pendingRequests = PendingRequests()
  /// Unused if healing is disabled.
  var calls = CallCounter()
  var serving: RequestQueue
  /// The latest key ownership registry that this node has received.
  package internal(set) var registry: Registry
  /// The state of the node's dependencies; nil if none are configured.
  package internal(set) var dependencies: Boxed<Dependencies>?
  /// The number of disk syncs started since the node last booted.
  var writes: UInt64 = 0
  /// The self-healing state. Boxed because it is large and most steps do not need it.
  private var boxedHealing: Boxed<Healing>?
  /// Whether the last step ran the healing logic, and whether the next step must run it regardless of its input.
  package private(set) var ranHealing = false
  private var mustRunHealing = false
  var trace = MeshTrace()
  /// The node's role and term in the coordinator group. Stored, because the simulator reads it after every step.
  public internal(set) var status = Status(tags: 0, epoch: 0)

  public init(id: NodeID, settings: Boxed<MeshSettings>) {
    self.id = id
    self.settings = settings
    let topology = settings.value.topology
    members = Membership(id: id, members: topology.nodes, settings: settings.value.membership)
    routes = LinkState(id: id, topology: topology, settings: settings.value.routing)
    neighbors = topology.neighbors(of: id)
    let links = settings.value.hello == nil ? 0 : neighbors.count
    linkMonitor = LinkMonitor(links: links)
    serving = RequestQueue(capacity: settings.value.queue)
    registry = Registry(spares: settings.value.healing?.spares ?? [])
    dependencies = settings.value.dependencies.map { Boxed(Dependencies(id: id, settings: $0)) }
    retries = settings.value.retry.map { Boxed(Retries($0)) }
    boxedHealing = settings.value.healing.map { Boxed(Healing(id: id, settings: $0)) }
  }

  /// Whether healing is configured.
  package var heals: Bool { boxedHealing != nil }

  #if DEBUG
  // Without optimization, Swift 6.3 destroys a copy of a large value through the frame of a `_read` accessor after it has freed that frame.
  package internal(set) var healing: Healing {
    get { boxedHealing!.value }
    _modify { yield &boxedHealing!.value }
  }
  #else
  /// The self-healing state. Not an optional, because reading a member of an optional copies the whole value.
  ///
  /// - Precondition: `heals`.
  package internal(set) var healing: Healing {
    @inline(__always) _read { yield boxedHealing!.value }
    @inline(__always) _modify { yield &boxedHealing!.value }
  }
  #endif

  /// The owner of a key, according to this node's registry.
  package func owner(of key: UInt64) -> NodeID { registry.owner(of: key, nodes: settings.value.topology.nodes) }

  /// A description of the links that are down or lossy, such as `n4 down, 5 of 64 lost`.
  private var linkDescription: String {
    guard settings.value.hello != nil else { return "" }
    return neighbors.enumerated().compactMap { link, neighbor in
      let lost = linkMonitor.loss(over: link) * 64 / 1_000_000
      guard lost > 0 || !linkMonitor.isUp(link) else { return nil }
      return "\(neighbor.name) \(linkMonitor.isUp(link) ? "up" : "down"), \(lost) of 64 lost"
    }.joined(separator: "; ")
  }

  public var details: [(name: StaticText, value: Detail)] {
    func names(_ status: Membership.Status) -> String {
      members.deviations.filter { $0.status == status }.map { $0.node.name }.joined(separator: " ")
    }
    return [
      ("incarnation", .number(UInt64(members.incarnation))), ("suspects", .text(names(.suspect))),
      ("dead", .text(names(.dead))), ("adverts", .number(UInt64(routes.adverts.count))),
      ("requests", .number(UInt64(pendingRequests.count))), ("work", .number(UInt64(serving.jobs.count))),
      ("registry", .text(registry.summary)), ("links", .text(linkDescription)),
    ] + (heals ? healing.details(isCoordinator: isCoordinator) + [("service", .text(registry[id].label))] : [])
  }

  public mutating func step(_ input: Input<Mesh>, context: inout StepContext, effects: inout Effects<Mesh>) {
    ranHealing = heals && (mustRunHealing || !isRoutine(input))
    if ranHealing { healing.beginStep(context) }
    trace.isOn = context.telemetry
    trace.isTraced = context.isTraced
    switch input {
    case .started(let recovered): begin(recovered, &context, &effects)
    case .message(let message, let sender): receive(message, from: sender.host, &context, &effects)
    case .timerFired(Self.helloTimer): helloTimerFired(&context, &effects)
    case .timerFired(Self.retryTimer): retry(at: context.monotonic, &effects)
    case .timerFired(Self.routingTimer): withRouting(&effects) { $0.timerFired(&$1) }
    case .timerFired(Self.requestTimer): expireRequests(at: context.monotonic, &effects)
    case .timerFired(Self.dependencyTimer): callsTimedOut(at: context.monotonic, &effects)
    case .timerFired(let timer):
      if timer.rawValue >= Self.cycleTimer.rawValue {
        healingTimerFired(timer, &context, &effects)
      } else if let timer = Membership.Timer(rawValue: timer.rawValue - Self.membershipTimers) {
        let now = context.monotonic
        probe(&context, &effects) { $0.fired(timer, at: now, &$1, &$2) }
      }
    case .request(let request, let operation):
      retries?.value.admit(request, operation)
      ask(request, operation, at: context.monotonic, &effects)
    case .workDone(let work): finish(work, at: context.monotonic, &effects)
    case .resources(let reading): cycle(reading, &context, &effects)
    case .admin: if heals { leave(at: context.monotonic, &effects) }
    case .writeCompleted(let token):
      logWasWritten(token, at: context.monotonic, &effects)
      writeCompleted(token, &context, &effects)
    case .writeFailed: effects.append(.exit("write failed"))
    case .connectionClosed, .undelivered: break
    }
    if retries != nil { planRetries(&context, &effects) }
    guard ranHealing else { return }
    endStep(&context, &effects)
    mustRunHealing = healing.restart.pending != nil || !healing.reports.isEmpty || healing.hasRepairEvents
    if trace.isOn { traceLoop(after: input, at: context.monotonic, &effects) }
  }

  public mutating func prefetch(for message: borrowing MeshMessage) {
    neighbors.prefetch()
    if let node = nextDestination(after: message) { routes.prefetchHop(to: node) }
  }

  public mutating func prefetchAgain(for message: borrowing MeshMessage, from sender: NodeID) -> NodeID? {
    let destination = nextDestination(after: message)
    if let link = neighbors.position(of: sender) { linkMonitor.prefetch(link, forHello: destination == nil) }
    return destination.flatMap { routes.knownHop(to: $0) }
  }

  /// Returns the likely destination of the next packet: a forwarded packet's destination, or the source of a packet
  /// addressed to this node.
  private func nextDestination(after message: borrowing MeshMessage) -> NodeID? {
    switch message {
    case .packet(let packet): packet.destination == id ? packet.source : packet.destination
    default: nil
    }
  }

  /// Returns whether the input concerns only links, routes, probes or requests. Such inputs make up nearly all of
  /// the traffic in a large mesh, so they bypass the healing logic unless they change the membership.
  private func isRoutine(_ input: borrowing Input<Mesh>) -> Bool {
    switch input {
    case .message(.hello, _), .message(.routing, _): true
    case .message(.packet(let packet), _): packet.destination != id || !packet.isHealingTraffic
    case .timerFired(let timer): timer.rawValue < Self.cycleTimer.rawValue || timer == Self.retryTimer
    case .request, .workDone: true
    default: false
    }
  }

  /// Records a membership change and forces the healing logic to run in this step.
  mutating func noteMembersChanged() {
    if heals {
      healing.membersHaveChanged = true
      ranHealing = true
    }
  }

  /// Returns whether `members.deviations` equals `deviations`. Lets the checker compare them without copying
  /// `members`.
  @inline(never)
  package func deviationsEqual(_ deviations: ContiguousArray<Membership.Update>) -> Bool {
    members.deviations == deviations
  }

  // MARK: Start

  private mutating func begin(
    _ recovered: Recovered<MeshRecord>, _ context: inout StepContext, _ effects: inout Effects<Mesh>
  ) {
    withRouting(&effects) { $0.start(&$1) }
    let now = context.monotonic
    probe(&context, &effects) { $0.start(at: now, &$1, &$2) }
    if heals { beginHealing(recovered, &context, &effects) }
    guard let hello = settings.value.hello else { return }
    if settings.value.phi != nil {
      // A neighbor's first hello may take two rounds: one until it starts, and one for its phase.
      let detector = PhiAccrual(interval: hello, minDeviation: max(hello / 10, Nanoseconds(1)), at: now + hello)
      phiDetectors.start(detector, links: neighbors.count)
    }
    // The first round starts at a random time, so that different nodes do not send their hellos at the same time.
    let phase = context.choose(.meshPhase, slot: 1, from: .uniform(Nanoseconds(1), hello + Nanoseconds(1)))
    effects.append(.setTimer(Self.helloTimer, after: phase))
  }

  // MARK: Links

  private mutating func helloTimerFired(_ context: inout StepContext, _ effects: inout Effects<Mesh>) {
    guard var pause = settings.value.hello else { return }
    if phiDetectors.polls == 0 { endRound(context.monotonic, &effects) }
    if let phi = settings.value.phi {
      suspectSilent(above: Double(phi) / 1_000, &context, &effects)
      pause = phiDetectors.endPoll(round: pause)
    }
    effects.append(.setTimer(Self.helloTimer, after: pause))
  }

  private mutating func endRound(_ now: Instant, _ effects: inout Effects<Mesh>) {
    let neighbors = neighbors
    var changes: [LinkChange] = []
    linkMonitor.endRound(at: now) { link, isUp in
      changes.append(isUp ? .up(neighbors[link]) : .down(neighbors[link]))
    }
    if !changes.isEmpty { withRouting(&effects) { $0.linksChanged(changes, &$1) } }
    for (link, neighbor) in neighbors.enumerated() {
      var hello = linkMonitor.hello(over: link, registry: registry.version, at: now)
      hello.load = load
      effects.send(.hello(hello), to: Endpoint(neighbor))
    }
  }

  /// Marks each neighbor as suspect if its φ accrual suspicion level exceeds the threshold.
  private mutating func suspectSilent(
    above phi: Double, _ context: inout StepContext, _ effects: inout Effects<Mesh>
  ) {
    let now = context.monotonic
    for (link, neighbor) in neighbors.enumerated() where phiDetectors.poll(link, threshold: phi, at: now) {
      probe(&context, &effects) { members, _, actions in members.suspect(neighbor, at: now, &actions) }
    }
  }

  // MARK: Messages

  private mutating func receive(
    _ message: MeshMessage, from sender: NodeID, _ context: inout StepContext, _ effects: inout Effects<Mesh>
  ) {
    if linkMonitor.hasLinks, let link = neighbors.position(of: sender) {
      linkMonitor.hear(link)
      if case .hello(let hello) = message {
        linkMonitor.hear(hello, over: link, at: context.monotonic)
        phiDetectors.hearHello(over: link, at: context.monotonic)
      }
    }
    switch message {
    case .hello(let hello):
      if hello.registry < registry.version { effects.send(.registry(registry), to: Endpoint(sender)) }
    case .routing(let message): withRouting(&effects) { $0.receive(message, from: sender, &$1) }
    case .packet(let packet) where packet.destination == id: take(packet, &context, &effects)
    case .packet(let packet): forwardPacket(packet, &effects)
    case .registry(let registry): adopt(registry, from: sender, &effects)
    case .sharedExperience(let parcel): learn(parcel, from: sender, &effects)
    case .learned(let number, let incarnation, let own):
      if heals { healing.experienceReplica.acknowledge(number, of: incarnation, by: sender, in: own) }
      if trace.isOn { trace.experience.acknowledged(number, by: sender, at: context.monotonic, &effects.telemetry) }
    }
  }

  private mutating func take(
    _ packet: MeshPacket, _ context: inout StepContext, _ effects: inout Effects<Mesh>
  ) {
    switch packet.content {
    case .membership(let message):
      let now = context.monotonic
      probe(&context, &effects) { members, _, actions in
        members.receive(message, from: packet.source, at: now, &actions)
      }
    case .ask(let request, let operation): serve(request, operation, packet, at: context.monotonic, &effects)
    case .answer(let request): completeRequest(request, .served(by: packet.source), &effects)
    case .rejection(let request): completeRequest(request, .overloaded, &effects)
    case .coordinators(let message):
      if heals { receive(message, fromCoordinator: packet.source, &context, &effects) }
    case .call(isResponse: false): send(.call(isResponse: true), to: packet.source, &effects)
    case .call(isResponse: true): if heals { healing.hear(from: packet.source, at: context.monotonic) }
    case .proposal(let decision): propose(decision, from: packet.source, &effects)
    case .failures(let report): if heals { receive(report, from: packet.source, at: context.monotonic) }
    case .dependency(let message): receive(message, from: packet.source, at: context.monotonic, &effects)
    }
  }
}

// MARK: - Sending

extension Mesh {
  // MARK: Packets

  /// Sends a packet to the next hop toward `destination`. Returns false if there is no route.
  @discardableResult
  mutating func send(
    _ content: MeshPacket.Content, to destination: NodeID, under span: SpanKey? = nil,
    _ effects: inout Effects<Mesh>
  ) -> Bool {
    guard let hop = routes.nextHop(to: destination) else { return false }
    effects.send(.packet(MeshPacket(from: id, to: destination, content)), to: Endpoint(hop), under: span)
    return true
  }

  mutating func forwardPacket(_ packet: MeshPacket, _ effects: inout Effects<Mesh>) {
    var span: SpanKey?
    if trace.isOn, case .ask = packet.content { span = SpanKey(.forward) }
    if trace.isTraced, packet.isHealingTraffic { span = SpanKey(.forward) }
    if let span { effects.report(.start(span, parent: .incoming)) }
    // Every route has fewer hops than there are nodes, so a packet with this many hops is in a routing loop.
    guard Int(packet.hops) < settings.value.topology.nodes, let hop = routes.nextHop(to: packet.destination) else {
      if let span { effects.report(.end(span, .error("no route"))) }
      return
    }
    var packet = packet
    packet.hops += 1
    effects.send(.packet(packet), to: Endpoint(hop), under: span)
    if let span { effects.report(.end(span, .ok)) }
  }

  // MARK: Routing and membership actions

  mutating func withRouting(
    _ effects: inout Effects<Mesh>, _ body: (inout LinkState, inout Outbox<FaultlineRouting.Action>) -> Void
  ) {
    var actions = Outbox<FaultlineRouting.Action>()
    body(&routes, &actions)
    while let action = actions.popFirst() {
      switch action {
      case .send(let message, let neighbor): effects.send(.routing(message), to: Endpoint(neighbor))
      case .setTimer(let length): effects.append(.setTimer(Self.routingTimer, after: length))
      case .routesChanged: break
      }
    }
  }

  mutating func probe(
    _ context: inout StepContext, _ effects: inout Effects<Mesh>,
    _ body: (inout Membership, inout ContextDraws, inout Outbox<Membership.Action>) -> Void
  ) {
    var actions = Outbox<Membership.Action>()
    var draws = ContextDraws(context: context)
    body(&members, &draws, &actions)
    context = draws.context
    while let action = actions.popFirst() {
      switch action {
      case .send(let message, let peer): send(.membership(message), to: peer, &effects)
      case .setTimer(let timer, let length): effects.append(.setTimer(Self.timer(timer), after: length))
      case .cancelTimer(let timer): effects.append(.cancelTimer(Self.timer(timer)))
      case .confirmed, .alive: noteMembersChanged()
      case .suspected, .refuted: break
      }
    }
  }

  private static func timer(_ timer: Membership.Timer) -> TimerID { TimerID(membershipTimers + timer.rawValue) }

  /// Adapts the step context's random choices to the failure detector's interface.
  struct ContextDraws: DrawSource {
    var context: StepContext

    mutating func draw(below bound: UInt64) -> UInt64 { context.choose(.meshProbe, slot: 0, below: bound) }
  }
}
