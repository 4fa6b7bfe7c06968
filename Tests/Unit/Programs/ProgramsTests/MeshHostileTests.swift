import FaultlineControlLoop
import FaultlineMeshProgram
import FaultlineNode
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("A healing mesh node that receives invalid messages")
struct MeshHostileTests {
  /// A node with a simulated host: its timers, and the writes and work in progress.
  struct Hosted {
    var harness: ProgramHarness<Mesh>
    var timers: Set<UInt8> = []
    var syncs: [WriteToken] = []
    var work: [WorkID] = []
    var reads = 0
    var restarts: UInt64 = 0
    /// The number of completed writes and work items.
    var done = 0
    let settings: Boxed<MeshSettings>

    init(coordinators: [UInt32]) throws {
      var settings = try MeshTests.settings().value
      settings.work = .constant(.milliseconds(1))
      settings.queue = 8
      var loop = LoopSettings.standard
      loop.healthyInterval = .seconds(3)
      settings.healing = HealingSettings(
        coordinators: coordinators.map { NodeID($0) }, rules: .standard, loop: loop)
      self.settings = Boxed(settings)
      harness = ProgramHarness(Mesh(id: NodeID(1), settings: self.settings))
      start()
    }

    mutating func start() {
      harness.program = Mesh(id: NodeID(1), settings: settings)
      timers = []
      syncs = []
      work = []
      reads = 0
      step(.started(Recovered(files: [], restarts: restarts)))
      restarts += 1
    }

    mutating func step(_ input: Input<Mesh>, after pause: Nanoseconds = .milliseconds(1)) {
      var ends = false
      for effect in harness.step(input, after: pause) {
        switch effect {
        case .setTimer(let timer, _): timers.insert(timer.rawValue)
        case .cancelTimer(let timer): timers.remove(timer.rawValue)
        case .sync(let token, _): syncs.append(token)
        case .work(let id, _): work.append(id)
        case .readResources: reads += 1
        case .exit: ends = true
        default: break
        }
      }
      if ends { start() }
    }

    /// Gives the node one random input from its host.
    mutating func stepRandomly(_ rng: inout SeededRandom) {
      switch rng.below(5) {
      case 0 where !syncs.isEmpty:
        done += 1
        step(.writeCompleted(syncs.removeFirst()))
      case 1 where !work.isEmpty:
        done += 1
        step(.workDone(work.removeFirst()))
      case 2 where reads > 0:
        reads -= 1
        let share = rng.below(1_000_001)
        step(
          .resources(
            ResourceReading(
              busy: share, own: rng.below(share + 1), memory: rng.word(), limit: rng.below(2) == 0 ? nil : 1)))
      case 3: step(.request(RequestID(rng.word()), MeshOperation(key: rng.below(100))))
      default:
        guard let timer = timers.sorted().dropFirst(Int(rng.below(UInt64(max(1, timers.count))))).first else {
          return
        }
        timers.remove(timer)
        step(.timerFired(TimerID(timer)), after: .milliseconds(Int64(rng.below(400))))
      }
    }
  }

  static func message(_ rng: inout SeededRandom) -> MeshMessage? {
    var bytes = CodecTests.encoded(MeshCodecTests.messages[Int(rng.below(UInt64(MeshCodecTests.messages.count)))])
    for _ in 0..<rng.below(4) { bytes[Int(rng.below(UInt64(bytes.count)))] = UInt8(rng.below(256)) }
    guard let message = try? CodecTests.decoded(bytes, as: MeshMessage.self) else { return nil }
    guard case .packet(let packet) = message, rng.below(4) > 0 else { return message }
    // Otherwise hardly any packet would be addressed to this node.
    return .packet(
      MeshPacket(from: NodeID(UInt32(rng.below(5))), to: NodeID(1), hops: packet.hops, packet.content))
  }

  @Test("A node survives any decodable message, whether or not it is a coordinator", .slow, arguments: 0..<8)
  func survives(seed: UInt64) throws {
    var rng = SeededRandom(seed: seed)
    var node = try Hosted(coordinators: seed % 2 == 0 ? [0, 1, 2] : [0])
    for _ in 0..<6_000 {
      if rng.below(3) > 0, let message = Self.message(&rng) {
        node.step(.message(message, from: Endpoint(NodeID(UInt32(rng.below(4))))))
      } else {
        node.stepRandomly(&rng)
      }
      if rng.below(500) == 0 { node.start() }
    }
    #expect(node.done > 20 && !node.harness.program.details.isEmpty && !node.timers.isEmpty)
    #expect(node.harness.now > .zero + .seconds(60), "the control loop has run")
    let owner = node.harness.program.registry.owner(of: rng.word(), nodes: 4)
    #expect(owner.index < 4)
  }
}
