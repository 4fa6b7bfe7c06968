import FaultlineNode
import FaultlinePrimitives

/// The program `gossip`: each node periodically sends all rumors that it knows to a few random peers, until all nodes
/// know them (rumor mongering as in Demers et al., "Epidemic algorithms for replicated database maintenance", 1987,
/// section 1.4, in its push form and without loss of interest).
public struct Gossip: Program {
  public typealias Message = GossipMessage
  public typealias Record = GossipRecord
  public typealias Requests = RumorSource

  static let roundTimer = TimerID(0)
  static let rumorsFile = FileID(0)
  /// A backup of `rumorsFile`, used if a sector of the original is damaged.
  static let copyFile = FileID(1)

  public static let layout = DiskLayout(mirrors: [(rumorsFile, copyFile)], replicated: [], impaired: nil)

  public let id: NodeID
  let settings: GossipSettings
  /// The IDs of all rumors that this node knows, in ascending order.
  public private(set) var known: [UInt64] = []
  private var writes: UInt64 = 0
  /// The sequence number of the last completed disk write. It equals `writes` if no write is in progress.
  private var durable: UInt64 = 0
  private var pendingRequests: [(token: WriteToken, request: RequestID)] = []

  public init(id: NodeID, settings: GossipSettings) {
    self.id = id
    self.settings = settings
  }

  public mutating func step(_ input: Input<Gossip>, context: inout StepContext, effects: inout Effects<Gossip>) {
    switch input {
    case .started(let recovered):
      recover(from: recovered, &effects)
      scheduleRound(&context, &effects)
    case .request(let request, let rumor):
      learn([rumor.number], &effects)
      // The reply waits until no crash can undo the operation. If the rumor was known before, it may be durable
      // already, and there is no write to wait for.
      if writes == durable {
        effects.append(.reply(request, .begun))
      } else {
        pendingRequests.append((WriteToken(writes), request))
      }
    case .message(let message, _): learn(message.rumors, &effects)
    case .timerFired:
      sendRumors(&context, &effects)
      scheduleRound(&context, &effects)
    case .writeCompleted(let token):
      durable = max(durable, token.rawValue)
      while let first = pendingRequests.first, first.token <= token {
        effects.append(.reply(first.request, .begun))
        pendingRequests.removeFirst()
      }
    case .writeFailed: effects.append(.exit("write failed"))
    case .connectionClosed, .undelivered, .workDone, .resources, .admin: break
    }
  }

  /// Recovers the rumors from the copies stored on disk. If both copies are readable, uses the longer one, which
  /// must be newer because a node never forgets a rumor.
  private mutating func recover(from disk: Recovered<GossipRecord>, _ effects: inout Effects<Gossip>) {
    let copies = [Self.rumorsFile, Self.copyFile].map { file -> [UInt64] in
      guard disk[file].count > 0, case .intact(let record) = disk[file][0] else { return [] }
      return record.rumors
    }
    known = copies[0].count >= copies[1].count ? copies[0] : copies[1]
    // Otherwise the node would send a rumor that only one copy has, and one damaged sector could make it forget that.
    if copies[0] != copies[1] { store(&effects) }
  }

  private mutating func learn(_ rumors: [UInt64], _ effects: inout Effects<Gossip>) {
    let before = known.count
    for rumor in rumors {
      let index = known.firstIndex { $0 >= rumor } ?? known.count
      if index == known.count || known[index] != rumor { known.insert(rumor, at: index) }
    }
    if known.count > before { store(&effects) }
  }

  private mutating func store(_ effects: inout Effects<Gossip>) {
    writes += 1
    effects.append(.replace(Self.rumorsFile, with: GossipRecord(rumors: known)))
    effects.append(.replace(Self.copyFile, with: GossipRecord(rumors: known)))
    effects.append(.sync(WriteToken(writes), directory: true))
  }

  private func sendRumors(_ context: inout StepContext, _ effects: inout Effects<Gossip>) {
    guard !known.isEmpty, settings.nodes > 1 else { return }
    for _ in 0..<settings.fanout {
      let other = context.choose(.gossipPeer, slot: 0, below: UInt64(settings.nodes - 1))
      let peer = NodeID(UInt32(other < UInt64(id.rawValue) ? other : other + 1))
      // A node must not forget a rumor that it has sent, so the message waits for the write that contains it.
      effects.send(GossipMessage(rumors: known), to: Endpoint(peer), after: writes == 0 ? nil : WriteToken(writes))
    }
  }

  private func scheduleRound(_ context: inout StepContext, _ effects: inout Effects<Gossip>) {
    // Add ±12.5 % jitter, so that nodes that started together do not send in lockstep.
    let least = settings.interval - settings.interval / 8
    let pause = context.choose(
      .gossipPause, slot: 1, from: .uniform(least, least + settings.interval / 4 + Nanoseconds(1)))
    effects.append(.setTimer(Self.roundTimer, after: pause))
  }
}

extension Purpose {
  static let gossipPeer = Purpose(66, "gossip-peer")
  static let gossipPause = Purpose(67, "gossip-pause")
}
