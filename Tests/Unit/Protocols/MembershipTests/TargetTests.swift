import FaultlineMembership
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("Selection of probe targets (sections 3.1 and 4.3)")
struct TargetTests {
  /// Returns the targets that member `id` probes in the given number of periods. All targets respond.
  static func targets(
    _ periods: Int, id: UInt32, members: Int, _ selection: Membership.TargetSelection, seed: UInt64,
    dead: [UInt32] = []
  ) throws -> [NodeID] {
    var draws = SeededRandom(seed)
    var actions = Outbox<Membership.Action>()
    var member = Membership(id: n(id), members: members, settings: settings(selection))
    member.start(at: .zero, &draws, &actions)
    let claims = dead.map { Membership.Update(n($0), .dead, incarnation: 0) }
    let teller = n(id == 0 ? 1 : 0)
    member.receive(
      Membership.Message(.ack, sequence: 0, initiator: n(id), target: teller, updates: claims), from: teller,
      at: .zero, &actions)
    var targets: [NodeID] = []
    for _ in 0..<periods {
      actions.removeAll()
      member.fired(.period, at: .zero, &draws, &actions)
      guard let ping = actions.compactMap(\.message).first else { continue }
      targets.append(ping.target)
      member.receive(
        Membership.Message(.ack, sequence: ping.sequence, initiator: n(id), target: ping.target), from: ping.target,
        at: .zero, &actions)
    }
    return targets
  }

  @Test(
    "With round-robin each member is probed once per pass, at most 2n − 1 periods apart", .slow,
    arguments: [2, 3, 4, 7, 16, 17, 50])
  func roundRobin(members: Int) throws {
    var longest = 0
    for seed in UInt64(0)..<200 {
      let id = UInt32(seed) % UInt32(members)
      let others = (UInt32(0)..<UInt32(members)).map(n).filter { $0 != n(id) }
      let targets = try Self.targets(6 * others.count, id: id, members: members, .roundRobin, seed: seed)
      for pass in 0..<6 {
        #expect(targets[(pass * others.count)..<((pass + 1) * others.count)].sorted() == others)
      }
      for other in others {
        let turns = targets.indices.filter { targets[$0] == other }
        longest = max(longest, zip(turns, turns.dropFirst()).map { $1 - $0 }.max() ?? 0)
      }
    }
    // The paper's bound is 2m − 1 for a list of length m, here n − 1. The bound is tight.
    #expect(longest <= 2 * (members - 1) - 1)
    if members < 10 { #expect(longest == 2 * (members - 1) - 1) }
  }

  @Test("With round-robin each pass has a different order")
  func passes() throws {
    let targets = try Self.targets(200, id: 0, members: 21, .roundRobin, seed: 1)
    let passes = (0..<10).map { Array(targets[($0 * 20)..<($0 * 20 + 20)]) }
    #expect(Set(passes).count == 10)
  }

  @Test(
    "Dead members are not probed, and no member is probed if all others are dead",
    arguments: Membership.TargetSelection.allCases)
  func dead(selection: Membership.TargetSelection) throws {
    let targets = try Self.targets(300, id: 4, members: 10, selection, seed: 2, dead: [0, 1, 5, 9])
    #expect(targets.count == 300)
    #expect(Set(targets) == [n(2), n(3), n(6), n(7), n(8)])
    #expect(try Self.targets(20, id: 1, members: 4, selection, seed: 3, dead: [0, 2, 3]).isEmpty)
  }

  /// Chi-square with 8 degrees of freedom: above 26.1 with a probability of 0.001.
  @Test(
    "With random selection all live members are equally likely targets", arguments: [[], [2, 3, 9]] as [[UInt32]])
  func uniform(dead: [UInt32]) throws {
    let targets = try Self.targets(20_000, id: 5, members: 10, .random, seed: 4, dead: dead)
    let others = (UInt32(0)..<10).filter { $0 != 5 && !dead.contains($0) }.map(n)
    let expected = 20_000 / Double(others.count)
    let chiSquare = others.reduce(0) { sum, other in
      let deviation = Double(targets.count { $0 == other }) - expected
      return sum + deviation * deviation / expected
    }
    #expect(chiSquare < 26.1)
  }

  @Test("Proxies are distinct members other than the prober and the target")
  func proxies() throws {
    for members in 2...7 {
      for seed in UInt64(0)..<50 {
        var draws = SeededRandom(seed)
        var actions = Outbox<Membership.Action>()
        var member = Membership(id: n(1), members: members)
        member.start(at: .zero, &draws, &actions)
        member.fired(.period, at: .zero, &draws, &actions)
        let target = try #require(actions.compactMap(\.message).first).target
        actions.removeAll()
        member.fired(.probeTimeout, at: .zero, &draws, &actions)
        let asked = actions.compactMap { action -> NodeID? in
          if case .send(let message, let proxy) = action, message.form == .pingRequest { proxy } else { nil }
        }
        #expect(asked.count == min(3, members - 2) && Set(asked).count == asked.count)
        #expect(!asked.contains(target) && !asked.contains(n(1)))
      }
    }
  }

  @Test("Members that start together spread the start of their periods over one period")
  func phases() {
    var draws = SeededRandom(1)
    var phases: [Nanoseconds] = []
    for id in UInt32(0)..<200 {
      var actions = Outbox<Membership.Action>()
      var member = Membership(id: n(id), members: 200)
      member.start(at: .zero, &draws, &actions)
      if case .setTimer(.period, let phase)? = actions.popFirst(), actions.isEmpty { phases.append(phase) }
    }
    #expect(Set(phases).count == 200 && phases.allSatisfy { (.zero ..< .seconds(1)).contains($0) })
    let mean = phases.reduce(.zero, +) / 200
    #expect(mean > .milliseconds(400) && mean < .milliseconds(600))
  }
}
