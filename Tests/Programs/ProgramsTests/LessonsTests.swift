import FaultlineCRDT
import FaultlineControlLoop
import FaultlineMeshProgram
import FaultlinePrimitives
import Testing

@Suite("Lessons that mesh nodes share")
struct LessonsTests {
  /// A node that learns, and its clock.
  struct Pupil {
    let replica: ReplicaID
    var clock = HybridClock()
    var sharedExperience = SharedExperience()
    let wall: Instant

    /// The pupils' clocks are hours apart.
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

  /// Every kind of report that creates a lesson, some of them more than once.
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

  /// Some pupils, every state that they have reached, and every delta.
  struct School {
    var pupils: [Pupil]
    var deltas: [SharedExperience] = []
    var reached: Set<SharedExperience> = [SharedExperience()]

    init(_ count: Int) { pupils = (0..<count).map { Pupil(UInt32($0)) } }

    mutating func move(_ dice: inout Dice) {
      let who = Int(dice.below(UInt64(pupils.count)))
      if dice.below(3) > 0 {
        let before = pupils[who].sharedExperience
        let report = reports[Int(dice.below(UInt64(reports.count)))]
        if let delta = pupils[who].learn(report) {
          #expect(before.merged(with: delta) == pupils[who].sharedExperience, "a delta does what the change did")
          #expect(before.merged(with: pupils[who].sharedExperience) == pupils[who].sharedExperience, "a change goes upwards")
          deltas.append(delta)
        } else {
          #expect(before == pupils[who].sharedExperience, "what nobody learns from changes nothing")
        }
      } else {
        let other = Int(dice.below(UInt64(pupils.count)))
        pupils[who].sharedExperience.merge(pupils[other].sharedExperience)
        if let last = pupils[other].sharedExperience.latestTimestamp { pupils[who].clock.receive(last) }
      }
      reached.insert(pupils[who].sharedExperience)
    }
  }

  @Test("Lessons form a semilattice, and merging all deltas in any order gives the full state", arguments: 1...20)
  func laws(seed: UInt64) {
    var dice = Dice(seed: seed)
    var school = School(2 + Int(seed % 3))
    for _ in 0..<40 { school.move(&dice) }
    let states = Array(school.reached)
    for one in states {
      #expect(one.merged(with: one) == one, "merging is idempotent")
      #expect(one.merged(with: SharedExperience()) == one && SharedExperience().merged(with: one) == one, "the bottom adds nothing")
      for other in states {
        let both = one.merged(with: other)
        #expect(both == other.merged(with: one), "merging is commutative")
        var changed = one
        #expect(changed.merge(other) == (both != one), "whether something came by it is told")
        #expect(one.merged(with: other.subtracting(one)) == both, "the new part has the effect of the whole")
        #expect(other.subtracting(both) == SharedExperience(), "nothing of a merged state is new")
      }
    }
    func any() -> SharedExperience { states[Int(dice.below(UInt64(states.count)))] }
    for _ in 0..<200 {
      let a = any()
      let b = any()
      let c = any()
      #expect(a.merged(with: b).merged(with: c) == a.merged(with: b.merged(with: c)), "merging is associative")
    }
    let full = school.pupils.reduce(SharedExperience()) { $0.merged(with: $1.sharedExperience) }
    var fromDeltas = SharedExperience()
    var waiting = school.deltas + school.deltas
    while !waiting.isEmpty { fromDeltas.merge(waiting.remove(at: Int(dice.below(UInt64(waiting.count))))) }
    #expect(fromDeltas == full, "the deltas are the full state")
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
    var pupil = Pupil(3)
    _ = pupil.learn(Self.reports[0])
    _ = pupil.learn(Self.reports[1])
    #expect(pupil.sharedExperience.open.elements.count == 2 && pupil.sharedExperience.balance.value == 2)
    let latest = pupil.sharedExperience.latest.value
    #expect(latest.map { pupil.sharedExperience.open.contains($0) } == true)
    _ = pupil.learn(Self.reports[2])
    #expect(pupil.sharedExperience.open.elements.count == 1 && pupil.sharedExperience.balance.value == 1)
    #expect(pupil.learn(Self.reports[2]) == nil, "it is over once")
    _ = pupil.learn(Self.reports[3])
    #expect(pupil.sharedExperience.open.elements.isEmpty && pupil.sharedExperience.balance.value == 0)
    #expect(pupil.sharedExperience.latest.value == latest, "the last one that was begun")
  }

  @Test("The results of remedies that several nodes have tried are added up")
  func experience() {
    var one = Pupil(0)
    var other = Pupil(1)
    _ = one.learn(Self.reports[4])
    _ = one.learn(Self.reports[5])
    _ = other.learn(Self.reports[4])
    _ = other.learn(Self.reports[6])
    one.sharedExperience.merge(other.sharedExperience)
    let experience = one.sharedExperience.experience
    #expect(experience[.runaway, .restart] == Experience.Record(tries: 3, successes: 2, milliseconds: 3_000))
    #expect(experience[.linkLoss, .reroute] == Experience.Record(tries: 1, successes: 1, milliseconds: 0))
    #expect(experience[.runaway, .throttle] == Experience.Record())
  }

  @Test("The latest threshold for a metric wins, and one out of range is clamped")
  func thresholds() {
    var one = Pupil(0)
    var other = Pupil(1)
    _ = other.learn(.threshold(.loss, ppmOfDefault: 990_000))
    _ = one.learn(.threshold(.loss, ppmOfDefault: 950_000))
    _ = one.learn(.threshold(.cpu, ppmOfDefault: -7))
    one.sharedExperience.merge(other.sharedExperience)
    #expect(one.sharedExperience.experience.thresholds[.loss] == 990_000, "the other's clock is an hour ahead")
    #expect(one.sharedExperience.experience.thresholds[.cpu] == 900_000)
    #expect(one.sharedExperience.experience.thresholds[.memory] == 1_000_000)
  }

  @Test("Reports that concern only the local control loop create no lessons")
  func noLessons() {
    var pupil = Pupil(0)
    let reports: [Report] = [
      .contained(Incident.ID(0), .linkLoss, NodeID(1), after: .zero), .handedOver(Incident.ID(0), .exhausted),
      .began(Ticket(0), .restart, NodeID(0), for: Incident.ID(0)), .changedMode(.critical),
      .ended(Ticket(0), .restart, NodeID(0), .done, for: Incident.ID(0)), .escalated(Incident.ID(0), level: 1),
    ]
    for report in reports { #expect(pupil.learn(report) == nil) }
    #expect(pupil.sharedExperience == SharedExperience())
  }
}

@Suite("How lessons spread")
struct LearningTests {
  /// Delivers everything that one node has for the other, and the acknowledgement.
  static func tell(_ other: inout ExperienceReplica, by one: inout ExperienceReplica, _ from: UInt32, _ to: UInt32) {
    guard let parcel = one.parcel(for: NodeID(to)) else { return }
    guard let (number, incarnation) = other.take(parcel.content, from: NodeID(from)) else { return }
    one.acknowledge(number, of: parcel.content.incarnation, by: NodeID(to), in: incarnation)
  }

  static let diagnosis = Report.diagnosed(Incident.ID(5), .runaway, NodeID(0))

  @Test("A neighbor receives each missing lesson once, and sends none of them back")
  func once() {
    var one = ExperienceReplica(id: NodeID(0), incarnation: 0)
    var other = ExperienceReplica(id: NodeID(1), incarnation: 0)
    one.learn(Self.diagnosis, at: .zero)
    Self.tell(&other, by: &one, 0, 1)
    #expect(other.sharedExperience == one.sharedExperience && one.parcel(for: NodeID(1)) == nil)
    Self.tell(&one, by: &other, 1, 0)
    #expect(other.parcel(for: NodeID(0)) == nil)
    one.learn(LessonsTests.reports[4], at: .zero)
    #expect(one.parcel(for: NodeID(1)).map { $0.content.receiver == 0 } == true, "the change alone")
    Self.tell(&other, by: &one, 0, 1)
    #expect(other.experience[.runaway, .restart].tries == 1 && other.sharedExperience == one.sharedExperience)
  }

  @Test("A node passes on only the part of a parcel that was new to it")
  func news() throws {
    var nodes = (0..<3).map { ExperienceReplica(id: NodeID($0), incarnation: 0) }
    func tell(_ from: Int, _ to: Int) {
      var sender = nodes[from]
      Self.tell(&nodes[to], by: &sender, UInt32(from), UInt32(to))
      nodes[from] = sender
    }
    for report in LessonsTests.reports { nodes[0].learn(report, at: .zero) }
    tell(0, 1)
    tell(1, 2)
    // A new neighbor sends its whole state, in which one lesson is new.
    var newcomer = ExperienceReplica(id: NodeID(3), incarnation: 0)
    Self.tell(&newcomer, by: &nodes[0], 0, 3)
    newcomer.learn(LessonsTests.reports[4], at: .zero)
    Self.tell(&nodes[1], by: &newcomer, 3, 1)
    var alone = LessonsTests.Pupil(3)
    #expect(try #require(nodes[1].parcel(for: NodeID(2))).content.state == alone.learn(LessonsTests.reports[4]))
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
    one.learn(LessonsTests.reports[4], at: .zero)
    let stale = one.parcel(for: NodeID(1))
    other = ExperienceReplica(id: NodeID(1), incarnation: 1)
    let taken = stale.flatMap { other.take($0.content, from: NodeID(0)) }
    #expect(stale != nil && taken == nil && other.sharedExperience == SharedExperience())
    // An acknowledgement from the new incarnation shows that it lacks everything.
    one.acknowledge(0, of: 0, by: NodeID(1), in: 1)
    Self.tell(&other, by: &one, 0, 1)
    #expect(other.sharedExperience == one.sharedExperience)
  }

  private struct Letter {
    let from: Int
    let to: Int
    let parcel: ExperienceParcel
  }

  @Test(
    "Nodes that know the same lessons have the same state, despite faulty links and restarts",
    arguments: 1...30)
  func agreement(seed: UInt64) {
    var dice = Dice(seed: seed)
    var incarnations: [UInt32] = [0, 0, 0, 0]
    var nodes = incarnations.indices.map { ExperienceReplica(id: NodeID(UInt32($0)), incarnation: 0) }
    var letters: [Letter] = []
    var held: [VersionVector: SharedExperience] = [:]
    func pick(_ bound: Int) -> Int { Int(dice.below(UInt64(bound))) }
    func deliver(_ letter: Letter, receipt: Bool) {
      let sender = NodeID(UInt32(letter.from))
      let receiver = NodeID(UInt32(letter.to))
      guard let (number, incarnation) = nodes[letter.to].take(letter.parcel.content, from: sender), receipt else {
        return
      }
      nodes[letter.from].acknowledge(number, of: letter.parcel.content.incarnation, by: receiver, in: incarnation)
    }
    func send(_ from: Int, _ to: Int) -> Letter? {
      nodes[from].parcel(for: NodeID(UInt32(to))).map { Letter(from: from, to: to, parcel: $0) }
    }
    func compare(_ node: Int) {
      let sharedExperience = nodes[node].sharedExperience
      #expect(held[sharedExperience.known, default: sharedExperience] == sharedExperience, "who knows the same holds the same")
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
          LessonsTests.reports[pick(LessonsTests.reports.count)], at: .zero + .seconds(Int64(round * who)))
      case 6...10:
        // The nodes form a ring.
        if let letter = send(who, (who + (dice.below(2) == 0 ? 1 : 3)) % 4) {
          for _ in 0..<pick(3) { letters.append(letter) }
        }
      default:
        guard !letters.isEmpty else { continue }
        let letter = letters.remove(at: pick(letters.count))
        deliver(letter, receipt: dice.below(2) == 0)
        compare(letter.to)
      }
      compare(who)
    }
    // The links work again.
    for _ in 0..<12 {
      for who in 0..<4 {
        for to in [(who + 1) % 4, (who + 3) % 4] {
          if let letter = send(who, to) { deliver(letter, receipt: true) }
          compare(to)
        }
      }
    }
    #expect(Set(nodes.map(\.sharedExperience)).count == 1)
    for who in 0..<4 { #expect(send(who, (who + 1) % 4) == nil, "there is nothing left to tell") }
  }
}
