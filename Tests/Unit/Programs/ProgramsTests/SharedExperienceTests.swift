import FaultlineCRDT
import FaultlineControlLoop
import FaultlineHealing
import FaultlineMeshProgram
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("Shared experience of mesh nodes")
struct SharedExperienceTests {
  /// A node's shared experience and its clock.
  struct Learner {
    let replica: ReplicaID
    var clock = HybridClock()
    var sharedExperience = SharedExperience()
    let wall: Instant

    /// Creates a learner. The clocks of different nodes are hours apart.
    init(_ node: UInt32) {
      replica = ReplicaID(NodeID(node))
      wall = .zero + .seconds(Int64(node) * 3_600)
    }

    mutating func learn(_ report: Report) -> SharedExperience? {
      var clock = self.clock
      let wall = self.wall
      let replica = self.replica
      let delta = sharedExperience.learn(report, as: replica, at: { clock.tick(wall, replica) })
      self.clock = clock
      return delta
    }
  }

  /// Every kind of report that updates the shared experience, some of them more than once.
  static let reports: [Report] = [
    .diagnosed(Incident.ID(0), .linkLoss, NodeID(1)), .diagnosed(Incident.ID(1), .runaway, NodeID(0)),
    .closed(Incident.ID(0), .linkLoss, NodeID(1), after: .seconds(3)),
    .withdrawn(Incident.ID(1), .runaway, NodeID(0)),
    .checked(.runaway, .restart, success: true, took: .milliseconds(1_500)),
    .checked(.runaway, .restart, success: false, took: .seconds(9)),
    .checked(.linkLoss, .reroute, success: true, took: .zero),
    .threshold(.loss, ppmOfDefault: 950_000), .threshold(.loss, ppmOfDefault: 990_000),
    .threshold(.cpu, ppmOfDefault: 900_000),
  ]

  /// A group of learners, with every state and delta that they produced.
  struct LearnerGroup {
    var learners: [Learner]
    var deltas: [SharedExperience] = []
    var reached: Set<SharedExperience> = [SharedExperience()]

    init(_ count: Int) { learners = (0..<count).map { Learner(UInt32($0)) } }

    mutating func move(_ rng: inout SeededRandom) {
      let who = Int(rng.below(UInt64(learners.count)))
      if rng.below(3) > 0 {
        let before = learners[who].sharedExperience
        let report = reports[Int(rng.below(UInt64(reports.count)))]
        if let delta = learners[who].learn(report) {
          #expect(
            before.merged(with: delta) == learners[who].sharedExperience,
            "a delta has the same effect as its change")
          #expect(
            before.merged(with: learners[who].sharedExperience) == learners[who].sharedExperience,
            "changes are inflationary")
          deltas.append(delta)
        } else {
          #expect(before == learners[who].sharedExperience, "a report without a delta changes nothing")
        }
      } else {
        let other = Int(rng.below(UInt64(learners.count)))
        learners[who].sharedExperience.merge(learners[other].sharedExperience)
        if let last = learners[other].sharedExperience.latestTimestamp { learners[who].clock.receive(last) }
      }
      reached.insert(learners[who].sharedExperience)
    }
  }

  @Test(
    "Shared experience is a semilattice, and merging all deltas in any order gives the full state",
    arguments: sampled(1...20))
  func laws(seed: UInt64) {
    var rng = SeededRandom(seed: seed)
    var learnerGroup = LearnerGroup(2 + Int(seed % 3))
    for _ in 0..<40 { learnerGroup.move(&rng) }
    let states = Array(learnerGroup.reached)
    for one in states {
      #expect(one.merged(with: one) == one, "merging is idempotent")
      #expect(
        one.merged(with: SharedExperience()) == one && SharedExperience().merged(with: one) == one,
        "bottom is the identity")
      for other in states {
        let both = one.merged(with: other)
        #expect(both == other.merged(with: one), "merging is commutative")
        var changed = one
        #expect(changed.merge(other) == (both != one), "merge reports whether the state changed")
        #expect(
          one.merged(with: other.subtracting(one)) == both, "the difference has the same effect as the full state")
        #expect(other.subtracting(both) == SharedExperience(), "the difference from a merged state is empty")
      }
    }
    func any() -> SharedExperience { states[Int(rng.below(UInt64(states.count)))] }
    for _ in 0..<200 {
      let a = any()
      let b = any()
      let c = any()
      #expect(a.merged(with: b).merged(with: c) == a.merged(with: b.merged(with: c)), "merging is associative")
    }
    let full = learnerGroup.learners.reduce(SharedExperience()) { $0.merged(with: $1.sharedExperience) }
    var fromDeltas = SharedExperience()
    var waiting = learnerGroup.deltas + learnerGroup.deltas
    while !waiting.isEmpty { fromDeltas.merge(waiting.remove(at: Int(rng.below(UInt64(waiting.count))))) }
    #expect(fromDeltas == full, "the merged deltas equal the full state")
    for state in states {
      var writer = WireWriter()
      state.encode(into: &writer)
      #expect(writer.bytes.count == state.wireSize)
      var reader = WireReader(writer.bytes)
      #expect((try? SharedExperience.decode(from: &reader)) == state && reader.remaining == 0)
    }
  }

  @Test("An incident is open from its diagnosis until it is closed or withdrawn")
  func incidents() {
    var learner = Learner(3)
    _ = learner.learn(Self.reports[0])
    _ = learner.learn(Self.reports[1])
    #expect(learner.sharedExperience.open.elements.count == 2 && learner.sharedExperience.balance.value == 2)
    let latest = learner.sharedExperience.latest.value
    #expect(latest.map { learner.sharedExperience.open.contains($0) } == true)
    _ = learner.learn(Self.reports[2])
    #expect(learner.sharedExperience.open.elements.count == 1 && learner.sharedExperience.balance.value == 1)
    #expect(learner.learn(Self.reports[2]) == nil, "an incident closes only once")
    _ = learner.learn(Self.reports[3])
    #expect(learner.sharedExperience.open.elements.isEmpty && learner.sharedExperience.balance.value == 0)
    #expect(learner.sharedExperience.latest.value == latest, "the latest incident is the last one opened")
  }

  @Test("The results of remediations that several nodes have tried are added up")
  func experience() {
    var one = Learner(0)
    var other = Learner(1)
    _ = one.learn(Self.reports[4])
    _ = one.learn(Self.reports[5])
    _ = other.learn(Self.reports[4])
    _ = other.learn(Self.reports[6])
    one.sharedExperience.merge(other.sharedExperience)
    let experience = one.sharedExperience.experience(of: .mesh)
    #expect(experience[.runaway, .restart] == Experience.Record(tries: 3, successes: 2, milliseconds: 3_000))
    #expect(experience[.linkLoss, .reroute] == Experience.Record(tries: 1, successes: 1, milliseconds: 0))
    #expect(experience[.runaway, .throttle] == Experience.Record())
  }

  @Test("The latest threshold for a metric wins, and one out of range is clamped")
  func thresholds() {
    var one = Learner(0)
    var other = Learner(1)
    _ = other.learn(.threshold(.loss, ppmOfDefault: 990_000))
    _ = one.learn(.threshold(.loss, ppmOfDefault: 950_000))
    _ = one.learn(.threshold(.cpu, ppmOfDefault: -7))
    one.sharedExperience.merge(other.sharedExperience)
    #expect(
      one.sharedExperience.experience(of: .mesh).thresholds[.loss] == 990_000, "the other's clock is an hour ahead")
    #expect(one.sharedExperience.experience(of: .mesh).thresholds[.cpu] == 900_000)
    #expect(one.sharedExperience.experience(of: .mesh).thresholds[.memory] == 1_000_000)
  }

  @Test("Reports that concern only the local control loop are not shared")
  func localReports() {
    var learner = Learner(0)
    let reports: [Report] = [
      .contained(Incident.ID(0), .linkLoss, NodeID(1), after: .zero), .alerted(Incident.ID(0), .exhausted),
      .began(Ticket(0), .restart, NodeID(0), for: Incident.ID(0)), .changedMode(.critical),
      .ended(Ticket(0), .restart, NodeID(0), .done, for: Incident.ID(0)), .escalated(Incident.ID(0), level: 1),
    ]
    for report in reports { #expect(learner.learn(report) == nil) }
    #expect(learner.sharedExperience == SharedExperience())
  }
}

@Suite("Replication of shared experience")
struct ExperienceReplicaTests {
  /// Delivers one node's pending updates to the other, and the acknowledgement back.
  static func tell(_ other: inout ExperienceReplica, by one: inout ExperienceReplica, _ from: UInt32, _ to: UInt32)
  {
    guard let parcel = one.parcel(for: NodeID(to)) else { return }
    guard let (number, incarnation) = other.take(parcel.content, from: NodeID(from)) else { return }
    one.acknowledge(number, of: parcel.content.incarnation, by: NodeID(to), in: incarnation)
  }

  static let diagnosis = Report.diagnosed(Incident.ID(5), .runaway, NodeID(0))

  @Test("A neighbor receives each missing update once, and sends none of them back")
  func once() {
    var one = ExperienceReplica(id: NodeID(0), incarnation: 0)
    var other = ExperienceReplica(id: NodeID(1), incarnation: 0)
    one.learn(Self.diagnosis, at: .zero)
    Self.tell(&other, by: &one, 0, 1)
    #expect(other.sharedExperience == one.sharedExperience && one.parcel(for: NodeID(1)) == nil)
    Self.tell(&one, by: &other, 1, 0)
    #expect(other.parcel(for: NodeID(0)) == nil)
    one.learn(SharedExperienceTests.reports[4], at: .zero)
    #expect(one.parcel(for: NodeID(1)).map { $0.content.receiver == 0 } == true, "only the delta is sent")
    Self.tell(&other, by: &one, 0, 1)
    #expect(other.experience[.runaway, .restart].tries == 1 && other.sharedExperience == one.sharedExperience)
  }

  @Test("A node forwards only the updates that were new to it")
  func forwardsOnlyNewUpdates() throws {
    var nodes = (0..<3).map { ExperienceReplica(id: NodeID($0), incarnation: 0) }
    func tell(_ from: Int, _ to: Int) {
      var sender = nodes[from]
      Self.tell(&nodes[to], by: &sender, UInt32(from), UInt32(to))
      nodes[from] = sender
    }
    for report in SharedExperienceTests.reports { nodes[0].learn(report, at: .zero) }
    tell(0, 1)
    tell(1, 2)
    // A new neighbor sends its full state, in which one update is new.
    var newcomer = ExperienceReplica(id: NodeID(3), incarnation: 0)
    Self.tell(&newcomer, by: &nodes[0], 0, 3)
    newcomer.learn(SharedExperienceTests.reports[4], at: .zero)
    Self.tell(&nodes[1], by: &newcomer, 3, 1)
    var alone = SharedExperienceTests.Learner(3)
    #expect(
      try #require(nodes[1].parcel(for: NodeID(2))).content.state == alone.learn(SharedExperienceTests.reports[4]))
  }

  @Test("A restarted node abandons the open incidents of its earlier incarnation", arguments: [true, false])
  func orphans(restarts: Bool) {
    var one = ExperienceReplica(id: NodeID(0), incarnation: 0)
    var other = ExperienceReplica(id: NodeID(1), incarnation: 0)
    one.learn(Self.diagnosis, at: .zero)
    other.learn(Self.diagnosis, at: .zero)
    Self.tell(&other, by: &one, 0, 1)
    if restarts { one = ExperienceReplica(id: NodeID(0), incarnation: 1) }
    one.learn(.diagnosed(Incident.ID(6), .linkLoss, NodeID(1)), at: .zero)
    Self.tell(&one, by: &other, 1, 0)
    // Incidents of the earlier incarnation are closed; later ones and the other node's stay open.
    #expect(one.sharedExperience.open.elements.count == (restarts ? 2 : 3))
    #expect(one.sharedExperience.balance.value == (restarts ? 2 : 3))
    Self.tell(&other, by: &one, 0, 1)
    #expect(other.sharedExperience == one.sharedExperience)
  }

  @Test("A delta for an earlier incarnation is ignored, and the full state is sent instead")
  func incarnations() {
    var one = ExperienceReplica(id: NodeID(0), incarnation: 0)
    var other = ExperienceReplica(id: NodeID(1), incarnation: 0)
    one.learn(Self.diagnosis, at: .zero)
    Self.tell(&other, by: &one, 0, 1)
    one.learn(SharedExperienceTests.reports[4], at: .zero)
    let stale = one.parcel(for: NodeID(1))
    other = ExperienceReplica(id: NodeID(1), incarnation: 1)
    let taken = stale.flatMap { other.take($0.content, from: NodeID(0)) }
    #expect(stale != nil && taken == nil && other.sharedExperience == SharedExperience())
    // An acknowledgement from the new incarnation shows that it lacks everything.
    one.acknowledge(0, of: 0, by: NodeID(1), in: 1)
    Self.tell(&other, by: &one, 0, 1)
    #expect(other.sharedExperience == one.sharedExperience)
  }

  private struct InFlightUpdate {
    let from: Int
    let to: Int
    let parcel: ExperienceParcel
  }

  @Test(
    "Nodes with the same updates have the same state, despite faulty links and restarts",
    arguments: sampled(1...30))
  func agreement(seed: UInt64) {
    var rng = SeededRandom(seed: seed)
    var incarnations: [UInt32] = [0, 0, 0, 0]
    var nodes = incarnations.indices.map { ExperienceReplica(id: NodeID(UInt32($0)), incarnation: 0) }
    var letters: [InFlightUpdate] = []
    var held: [VersionVector: SharedExperience] = [:]
    func pick(_ bound: Int) -> Int { Int(rng.below(UInt64(bound))) }
    func deliver(_ inFlight: InFlightUpdate, receipt: Bool) {
      let sender = NodeID(UInt32(inFlight.from))
      let receiver = NodeID(UInt32(inFlight.to))
      guard let (number, incarnation) = nodes[inFlight.to].take(inFlight.parcel.content, from: sender), receipt
      else {
        return
      }
      nodes[inFlight.from].acknowledge(
        number, of: inFlight.parcel.content.incarnation, by: receiver, in: incarnation)
    }
    func send(_ from: Int, _ to: Int) -> InFlightUpdate? {
      nodes[from].parcel(for: NodeID(UInt32(to))).map { InFlightUpdate(from: from, to: to, parcel: $0) }
    }
    func compare(_ node: Int) {
      let sharedExperience = nodes[node].sharedExperience
      #expect(
        held[sharedExperience.known, default: sharedExperience] == sharedExperience,
        "equal versions imply equal states")
      held[sharedExperience.known] = sharedExperience
    }
    for round in 0..<600 {
      let who = pick(4)
      switch pick(16) {
      case 0:
        incarnations[who] += 1
        nodes[who] = ExperienceReplica(id: NodeID(UInt32(who)), incarnation: incarnations[who])
      case 1...5:
        nodes[who].learn(
          SharedExperienceTests.reports[pick(SharedExperienceTests.reports.count)],
          at: .zero + .seconds(Int64(round * who)))
      case 6...10:
        // The nodes form a ring.
        if let inFlight = send(who, (who + (rng.below(2) == 0 ? 1 : 3)) % 4) {
          for _ in 0..<pick(3) { letters.append(inFlight) }
        }
      default:
        guard !letters.isEmpty else { continue }
        let inFlight = letters.remove(at: pick(letters.count))
        deliver(inFlight, receipt: rng.below(2) == 0)
        compare(inFlight.to)
      }
      compare(who)
    }
    // The links work again.
    for _ in 0..<12 {
      for who in 0..<4 {
        for to in [(who + 1) % 4, (who + 3) % 4] {
          if let inFlight = send(who, to) { deliver(inFlight, receipt: true) }
          compare(to)
        }
      }
    }
    #expect(Set(nodes.map(\.sharedExperience)).count == 1)
    for who in 0..<4 { #expect(send(who, (who + 1) % 4) == nil, "there is nothing left to send") }
  }
}
