import FaultlinePrimitives

/// One member of a failure-detecting group. Implements "SWIM: Scalable Weakly-consistent Infection-style Process
/// Group Membership Protocol", Das, Gupta and Motivala, DSN 2002. Section numbers refer to that paper.
///
/// A pure state machine: each method handles one event at the given time of the member's monotonic clock, and appends
/// actions. The caller executes the actions in order, and fires the timers that it was asked to set.
///
/// The group has a fixed number of members, numbered from 0, which all start out alive in incarnation 0. Each
/// member stores only the deviations from this initial state, and the updates that it must still gossip.
public struct Membership: Hashable, Sendable {
  public let id: NodeID
  /// The number of members in the group, this one included.
  public let members: Int
  public let settings: Settings

  /// This member's incarnation number, as defined in the SWIM paper. It never decreases while the process runs.
  /// After a restart it begins at 0, and the member learns its earlier value from the other members.
  public internal(set) var incarnation: UInt32 = 0
  var roster = Roster()
  var pendingUpdates = Dissemination()
  /// The active suspicions, sorted by deadline.
  var suspicions: ContiguousArray<Suspicion> = []
  /// When the suspicion timer fires; nil if it is not set.
  var suspicionDue: Instant?
  /// The time of the next gossip round, which shares the suspicion timer; `never` if no update is pending.
  var gossipDue = Instant.never

  /// The number of the current protocol period.
  var sequence: UInt32 = 0
  /// The current protocol period's probe; nil once it is acknowledged.
  var probe: Probe?
  /// The order in which members are probed in the current round-robin pass.
  var pass: Permutation?
  /// The number of members already visited in the current round-robin pass.
  var turn: UInt32 = 0
  /// Lifeguard's local health score: 0 is healthy, and higher is worse.
  var health = 0
  /// The number of protocol periods since this member last pinged a dead member. When the count reaches
  /// `deadContactInterval`, it stops increasing and another ping is due.
  var sinceDeadContact = 0

  struct Probe: Hashable, Sendable {
    let target: NodeID
    /// Whether proxies were asked to probe the target.
    var isIndirect = false
  }

  struct Suspicion: Hashable, Sendable {
    let node: NodeID
    let since: Instant
    /// The members known to have raised this suspicion independently.
    var accusers: [NodeID]
    var end: Instant
  }

  /// Creates a member that considers all other members alive.
  ///
  /// - Parameters:
  ///   - id: this member's number, below `members`.
  ///   - members: the number of members in the group, from 1 to 2³² − 1.
  /// - Precondition: `id` and `members` are within these ranges.
  public init(id: NodeID, members: Int, settings: Settings = .standard) {
    precondition((1...Int(UInt32.max)).contains(members), "a group must have 1 to 2^32 - 1 members")
    precondition(id.index < members, "the node must be a member of the group")
    self.id = id
    self.members = members
    self.settings = settings
  }

  // MARK: Events

  /// Starts the member. Its first period begins at a random time within the length of one period, so that members that
  /// start together do not all probe at the same time.
  public mutating func start(at now: Instant, _ draws: inout some DrawSource, _ actions: inout Outbox<Action>) {
    // Begins at a random number, so that an ack from before a restart does not match a probe of this run.
    sequence = UInt32(truncatingIfNeeded: draws.draw(below: 1 << 32))
    let phase = draws.draw(below: UInt64(settings.period.count))
    if members > 1 { actions.append(.setTimer(.period, after: Nanoseconds(Int64(phase)))) }
  }

  public mutating func fired(
    _ timer: Timer, at now: Instant, _ draws: inout some DrawSource, _ actions: inout Outbox<Action>
  ) {
    switch timer {
    case .period: beginPeriod(at: now, &draws, &actions)
    case .probeTimeout: startIndirectProbes(&draws, &actions)
    case .suspicion:
      suspicionDue = nil
      while let first = suspicions.first, first.end <= now {
        let claim = roster.claim(about: first.node)
        learn(Update(first.node, .dead, incarnation: claim.incarnation), .own, at: now, &actions)
      }
      if gossipDue <= now { gossip(&draws, &actions) }
    }
    updateSuspicionTimer(at: now, &actions)
  }

  public mutating func receive(
    _ message: Message, from sender: NodeID, at now: Instant, _ actions: inout Outbox<Action>
  ) {
    // Ignores messages that refer to a node outside the group, which indicates misconfiguration or corruption.
    guard sender != id, isMember(sender), isMember(message.initiator), isMember(message.target) else { return }
    for update in message.updates { learn(update, .heard, at: now, &actions) }
    switch message.form {
    case .ping where message.target == id, .pingRequest where message.target == id:
      send(.ack, in: message, to: sender, correcting: message.updates, &actions)
    case .ping: break
    case .pingRequest: send(.ping, in: message, to: message.target, &actions)
    case .ack where message.initiator == id: acknowledge(message, &actions)
    // Relays only acks that come from the target itself, to prevent forwarding loops.
    case .ack where sender == message.target: send(.ack, in: message, to: message.initiator, &actions)
    case .ack: break
    }
    updateSuspicionTimer(at: now, &actions)
  }

  /// Reports that an external failure detector suspects `member`. Equivalent to a failed probe.
  public mutating func suspect(_ member: NodeID, at now: Instant, _ actions: inout Outbox<Action>) {
    accuse(member, at: now, &actions)
    updateSuspicionTimer(at: now, &actions)
  }

  func isMember(_ node: NodeID) -> Bool { node.index < members }
}

// MARK: - Queries

extension Membership {
  /// Returns this member's current view of `node`, which may be this member itself.
  ///
  /// - Precondition: `node` is a member of the group.
  public func claim(about node: NodeID) -> Update {
    precondition(isMember(node), "the node must be a member of the group")
    return node == id ? Update(id, .alive, incarnation: incarnation) : roster.claim(about: node)
  }

  public func status(of node: NodeID) -> Status { claim(about: node).status }

  public var suspectCount: Int { roster.suspects }
  public var deadCount: Int { roster.dead }

  /// The records of all members whose state differs from "alive in incarnation 0", sorted by node. A member that
  /// ever refuted a claim stays in this list.
  public var deviations: ContiguousArray<Update> { roster.records }

  /// The number of updates that have not reached their retransmission limit.
  public var updatesInFlight: Int { pendingUpdates.items.count }
}

// MARK: - Probes

/// The SWIM failure detector. Sends one probe per period and falls back to indirect probes through proxies on
/// timeout (section 3.1). Also implements target selection (sections 3.1 and 4.3) and Lifeguard's local health
/// score.
extension Membership {
  // MARK: Periods

  mutating func beginPeriod(at now: Instant, _ draws: inout some DrawSource, _ actions: inout Outbox<Action>) {
    if let probe {
      // No direct or indirect ack arrived during the period.
      health = min(health + 1, settings.localHealthLimit)
      if settings.probesSuspect { accuse(probe.target, at: now, &actions) }
      self.probe = nil
    }
    sequence &+= 1
    actions.append(.setTimer(.period, after: settings.period * Int64(1 + health)))
    if let target = nextTarget(&draws) {
      probe = Probe(target: target)
      actions.append(.setTimer(.probeTimeout, after: settings.probeTimeout * Int64(1 + health)))
      send(.ping, sequence: sequence, initiator: id, target: target, to: target, &actions)
    }
    if settings.deadContactInterval > 0 { contactDead(&draws, &actions) }
  }

  /// Handles a probe timeout by asking other members to probe the target. Those members may be able to reach the
  /// target even if this member cannot.
  mutating func startIndirectProbes(_ draws: inout some DrawSource, _ actions: inout Outbox<Action>) {
    guard let probe, !probe.isIndirect, roster.claim(about: probe.target).status != .dead else { return }
    self.probe?.isIndirect = true
    for proxy in drawMembers(settings.proxies, except: [min(id, probe.target), max(id, probe.target)], &draws) {
      send(.pingRequest, sequence: sequence, initiator: id, target: probe.target, to: proxy, &actions)
    }
  }

  /// Handles an ack of this member's own probe, from the target or relayed by a proxy. The ack does not end a suspicion
  /// of the target; only a higher incarnation of the target does (section 4.2).
  mutating func acknowledge(_ ack: Message, _ actions: inout Outbox<Action>) {
    // An ack of an earlier period is too late.
    guard let probe, ack.sequence == sequence, ack.target == probe.target else { return }
    self.probe = nil
    health = max(0, health - 1)
    if !probe.isIndirect { actions.append(.cancelTimer(.probeTimeout)) }
  }

  /// Pings a random member that is considered dead, once every `deadContactInterval` periods. If that member is
  /// alive, its ack carries a refutation, and another dead member is pinged in the next period.
  private mutating func contactDead(_ draws: inout some DrawSource, _ actions: inout Outbox<Action>) {
    sinceDeadContact = min(sinceDeadContact + 1, settings.deadContactInterval)
    guard sinceDeadContact == settings.deadContactInterval, roster.dead > 0,
      let other = roster.deadMember(ranked: Int(draws.draw(below: UInt64(roster.dead))))
    else { return }
    sinceDeadContact = 0
    send(.ping, sequence: sequence, initiator: id, target: other, to: other, &actions)
  }

  // MARK: Targets

  /// The number of other members that are not considered dead.
  private var candidates: Int { members - 1 - roster.dead }

  private mutating func nextTarget(_ draws: inout some DrawSource) -> NodeID? {
    guard candidates > 0 else { return nil }
    switch settings.targetSelection {
    case .random:
      let rank = draws.draw(below: UInt64(candidates))
      if roster.dead == 0 { return other(UInt32(rank)) }
      return roster.member(ranked: Int(rank), without: [id])
    case .roundRobin:
      // The loop ends, because every full pass contains a candidate.
      while true {
        let order: Permutation
        if let pass, turn < pass.count {
          order = pass
        } else {
          order = Permutation(count: UInt32(members - 1), key: draws.draw(below: 1 << 63))
          pass = order
          turn = 0
        }
        let target = other(order[turn])
        turn += 1
        if roster.dead == 0 || roster.claim(about: target).status != .dead { return target }
      }
    }
  }

  /// Returns the member at index `rank` in the list of all members except this one.
  private func other(_ rank: UInt32) -> NodeID { NodeID(rank < id.rawValue ? rank : rank + 1) }

  /// Randomly selects up to `count` distinct members that are not considered dead, and returns them in selection order.
  ///
  /// - Parameter others: the members to exclude, in ascending order. They must not be considered dead.
  func drawMembers(_ count: Int, except others: ContiguousArray<NodeID>, _ draws: inout some DrawSource)
    -> ContiguousArray<NodeID>
  {
    var excluded = others
    var drawn: ContiguousArray<NodeID> = []
    while drawn.count < count, excluded.count < members - roster.dead {
      let left = members - roster.dead - excluded.count
      let node = roster.member(ranked: Int(draws.draw(below: UInt64(left))), without: excluded)
      drawn.append(node)
      excluded.insert(node, at: excluded.firstIndex { node < $0 } ?? excluded.count)
    }
    return drawn
  }
}

// MARK: - Updates

/// Implements piggybacked dissemination (SWIM section 4.1) and the suspicion mechanism (section 4.2).
extension Membership {
  // MARK: Learning

  mutating func learn(_ update: Update, _ source: UpdateSource, at now: Instant, _ actions: inout Outbox<Action>) {
    if update.node == id {
      handleClaimAboutSelf(update, &actions)
      return
    }
    guard isMember(update.node) else { return }
    guard let former = roster.take(update.accused(by: nil)) else { return confirm(update) }
    pendingUpdates.add(update, first: false)
    if former == .suspect {
      suspicions.removeAll { $0.node == update.node }
      // Frees the memory, since thousands of members can be idle at the same time.
      if suspicions.isEmpty { suspicions = [] }
    }
    switch update.status {
    case .alive:
      // The same partition may have hidden other members, so the next period pings another dead member.
      if former == .dead { sinceDeadContact = settings.deadContactInterval }
      if former != .alive { actions.append(.alive(update.node, after: former)) }
    case .suspect:
      // A dead member that becomes suspect in a higher incarnation has been alive in between.
      schedule(Suspicion(node: update.node, since: now, accusers: update.accuser.map { [$0] } ?? [], end: now))
      if former != .suspect { actions.append(.suspected(update.node, source)) }
    case .dead: if former != .dead { actions.append(.confirmed(update.node, source)) }
    }
  }

  /// Handles an update about the local member. If the update declares the member suspect or dead, refutes the
  /// claim.
  private mutating func handleClaimAboutSelf(_ update: Update, _ actions: inout Outbox<Action>) {
    guard update.status != .alive else {
      // The incarnation dates from before a restart, which this member does not remember.
      incarnation = max(incarnation, update.incarnation)
      return
    }
    if update.incarnation >= incarnation {
      // There is no higher incarnation to refute the claim with. Only corrupted messages can lead to this.
      guard update.incarnation < .max else { return }
      incarnation = update.incarnation + 1
      // A member that is suspected without cause is usually slow itself.
      health = min(health + 1, settings.localHealthLimit)
      actions.append(.refuted(incarnation: incarnation))
    }
    // Also sent if the claim is stale: the sender missed the earlier refutation, which may no longer be gossiped.
    pendingUpdates.add(Update(id, .alive, incarnation: incarnation), first: true)
  }

  // MARK: Suspicions

  /// Suspects a member that the local failure detector could not reach. Does not override an existing suspect or
  /// dead status.
  mutating func accuse(_ member: NodeID, at now: Instant, _ actions: inout Outbox<Action>) {
    let claim = roster.claim(about: member)
    let isFinal = settings.suspicionMultiplier == 0 && claim.status == .alive
    let isNamed = !isFinal && settings.suspicionFormula == .memberlist
    let update = Update(member, isFinal ? .dead : .suspect, incarnation: claim.incarnation)
    learn(update.accused(by: isNamed ? id : nil), .own, at: now, &actions)
  }

  /// Records an independent confirmation of an active suspicion, shortens its timeout, and gossips the
  /// confirmation.
  private mutating func confirm(_ update: Update) {
    guard let accuser = update.accuser, roster.claim(about: update.node) == update.accused(by: nil),
      let index = suspicions.firstIndex(where: { $0.node == update.node }),
      !suspicions[index].accusers.contains(accuser),
      suspicions[index].accusers.count <= settings.expectedConfirmations(members: members)
    else { return }
    var suspicion = suspicions.remove(at: index)
    suspicion.accusers.append(accuser)
    schedule(suspicion)
    pendingUpdates.add(update, first: false)
  }

  private mutating func schedule(_ suspicion: Suspicion) {
    var suspicion = suspicion
    suspicion.end =
      suspicion.since
      + settings.suspicionTimeout(members: members, confirmations: max(0, suspicion.accusers.count - 1))
    suspicions.insert(suspicion, at: suspicions.indices.partitioningIndex { suspicions[$0].end > suspicion.end })
  }

  /// Sets the suspicion timer to the earliest suspicion deadline or gossip round, or cancels the timer if there is none.
  mutating func updateSuspicionTimer(at now: Instant, _ actions: inout Outbox<Action>) {
    var due = suspicions.first?.end
    if settings.gossipInterval > .zero, !pendingUpdates.isEmpty {
      if gossipDue == .never { gossipDue = nextGossipRound(after: now) }
      due = min(due ?? gossipDue, gossipDue)
    } else {
      gossipDue = .never
    }
    guard due != suspicionDue else { return }
    suspicionDue = due
    if let due {
      actions.append(.setTimer(.suspicion, after: max(.zero, due - now)))
    } else {
      actions.append(.cancelTimer(.suspicion))
    }
  }

  // MARK: Sending

  /// Returns the time of the next round. Each member has its own phase.
  private func nextGossipRound(after now: Instant) -> Instant {
    let interval = UInt64(settings.gossipInterval.count)
    let phase = (UInt64(bitPattern: now.nanoseconds) &+ avalanche(UInt64(id.rawValue) + 1) % interval) % interval
    return now + Nanoseconds(Int64(interval - phase))
  }

  /// Sends the pending updates to random members, in pings whose target is the sender. Such a ping gets no ack.
  mutating func gossip(_ draws: inout some DrawSource, _ actions: inout Outbox<Action>) {
    gossipDue = .never
    for receiver in drawMembers(Settings.gossipFanout, except: [id], &draws) where !pendingUpdates.isEmpty {
      send(.ping, sequence: sequence, initiator: id, target: id, to: receiver, &actions)
    }
  }

  /// Sends a follow-up to `message` as part of the same probe, reusing its sequence number, initiator and target.
  mutating func send(
    _ form: Message.Form, in message: Message, to receiver: NodeID, correcting claims: [Update] = [],
    _ actions: inout Outbox<Action>
  ) {
    send(
      form, sequence: message.sequence, initiator: message.initiator, target: message.target, to: receiver,
      correcting: claims, &actions)
  }

  /// Sends a message with piggybacked updates.
  ///
  /// - Parameter claims: the claims that the receiver sent. Newer claims about the same members are added to the
  ///   message.
  mutating func send(
    _ form: Message.Form, sequence: UInt32, initiator: NodeID, target: NodeID, to receiver: NodeID,
    correcting claims: [Update] = [], _ actions: inout Outbox<Action>
  ) {
    var updates: [Update] = []
    if !pendingUpdates.isEmpty {
      updates.reserveCapacity(min(settings.updatesPerMessage, pendingUpdates.items.count + 1))
    }
    // A claim that the receiver is suspect or dead goes first, so that the receiver can refute it.
    if roster.suspects + roster.dead > 0 {
      let claim = roster.claim(about: receiver)
      if claim.status != .alive { updates.append(claim) }
    }
    // The newer claims may no longer be gossiped. Without them, the receiver could declare a member dead that
    // refuted the suspicion long ago.
    for claim in claims where isMember(claim.node) && updates.count < settings.updatesPerMessage {
      let current = self.claim(about: claim.node)
      if current.overrides(claim), !updates.contains(where: { $0.node == current.node }) { updates.append(current) }
    }
    pendingUpdates.take(
      settings.updatesPerMessage - updates.count, limit: UInt16(settings.transmissions(members: members)),
      into: &updates)
    let message = Message(form, sequence: sequence, initiator: initiator, target: target, updates: updates)
    actions.append(.send(message, to: receiver))
  }
}
