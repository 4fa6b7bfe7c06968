import FaultlineMembership
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("Suspicion, refutation and rejoining (section 4.2)")
struct RefutationTests {
  @Test("Message loss causes suspicions, but no member is declared dead", .slow, arguments: UInt64(1)...5)
  func loss(seed: UInt64) throws {
    var cluster = Cluster(20, seed: seed)
    cluster.lossPerThousand = 100
    cluster.run(for: .seconds(300))
    #expect(cluster.suspicions > 20 && cluster.refutations > 5)
    #expect(cluster.confirmations == 0)
    cluster.lossPerThousand = 0
    cluster.run(for: .seconds(60))
    #expect(cluster.allConsiderAllAlive)
    #expect(cluster.members.allSatisfy { $0.updatesInFlight == 0 })
  }

  @Test(
    "A member declared dead during a long pause is considered alive again after it resumes",
    arguments: [2, 3, 10, 50])
  func paused(count: Int) throws {
    var cluster = Cluster(count, seed: 3)
    cluster.run(for: .seconds(3))
    cluster.pause(n(1))
    cluster.run(for: .seconds(90))
    #expect(cluster.members.allSatisfy { $0.id == n(1) || $0.status(of: n(1)) == .dead })
    cluster.resume(n(1))
    #expect(cluster.run(until: cluster.now + .seconds(30)) { $0.allConsiderAllAlive })
    #expect(cluster.members[1].incarnation >= 1)
    #expect(cluster.members.allSatisfy { $0.claim(about: n(1)).incarnation == cluster.members[1].incarnation })
    cluster.run(for: .seconds(60))
    #expect(cluster.allConsiderAllAlive)
  }

  @Test("A restarted member learns its old incarnation and rejoins with the next one")
  func restart() throws {
    var cluster = Cluster(12, seed: 4)
    for incarnation in UInt32(1)...3 {
      cluster.run(for: .seconds(3))
      cluster.crash(n(5))
      cluster.run(for: .seconds(60))
      #expect(cluster.allConsider(n(5), .dead))
      cluster.restart(n(5))
      #expect(cluster.members[5].incarnation == 0)
      #expect(cluster.run(until: cluster.now + .seconds(30)) { $0.allConsiderAllAlive })
      #expect(cluster.members[5].incarnation == incarnation)
    }
    let returned = cluster.observations.filter { $0.action == .alive(n(5), after: .dead) }
    #expect(returned.count == 3 * 11)
  }

  @Test("A member that restarts unnoticed can still refute a suspicion of its old incarnation")
  func quickRestart() throws {
    var cluster = Cluster(6, seed: 5)
    cluster.pause(n(2))
    cluster.run(for: .seconds(60))
    cluster.resume(n(2))
    cluster.run(for: .seconds(30))
    let incarnation = cluster.members[2].incarnation
    #expect(incarnation >= 1 && cluster.allConsiderAllAlive)
    cluster.crash(n(2))
    cluster.restart(n(2))
    cluster.run(for: .seconds(30))
    // No member had sent its old incarnation; a suspicion of that incarnation is still refuted.
    #expect(cluster.allConsiderAllAlive)
    var actions = Outbox<Membership.Action>()
    let suspicion = Membership.Update(n(2), .suspect, incarnation: incarnation)
    cluster.members[2].receive(
      Membership.Message(.ping, sequence: 1, initiator: n(0), target: n(2), updates: [suspicion]), from: n(0),
      at: cluster.now, &actions)
    #expect(actions.popFirst() == .refuted(incarnation: incarnation + 1))
    #expect(
      actions.popFirst()?.message?.updates == [Membership.Update(n(2), .alive, incarnation: incarnation + 1)])
  }

  @Test("A member answers an outdated claim about itself without raising its incarnation again")
  func staleClaim() {
    var member = Membership(id: n(0), members: 4)
    var actions = Outbox<Membership.Action>()
    for incarnation: UInt32 in [4, 2] {
      let claim = Membership.Update(n(0), .dead, incarnation: incarnation)
      member.receive(
        Membership.Message(.ack, sequence: 0, initiator: n(0), target: n(1), updates: [claim]), from: n(1),
        at: .zero, &actions)
    }
    #expect(Array(actions) == [.refuted(incarnation: 5)])
    #expect(member.incarnation == 5 && member.updatesInFlight == 1)
  }

  @Test("The ack of a ping with an outdated claim carries the newer claim, even after dissemination ends")
  func correction() throws {
    var member = Membership(id: n(0), members: 8)
    var actions = Outbox<Membership.Action>()
    func answer(to claims: [Membership.Update]) throws -> [Membership.Update] {
      actions.removeAll()
      member.receive(
        Membership.Message(.ping, sequence: 1, initiator: n(1), target: n(0), updates: claims), from: n(1),
        at: .zero,
        &actions)
      return try #require(actions.compactMap(\.message).first).updates
    }
    let refutation = Membership.Update(n(5), .alive, incarnation: 3)
    #expect(try answer(to: [refutation]) == [refutation])
    while member.updatesInFlight > 0 { #expect(try answer(to: []) == [refutation]) }
    #expect(try answer(to: [refutation]).isEmpty)
    #expect(try answer(to: [Membership.Update(n(5), .dead, incarnation: 2)]) == [refutation])
  }

  @Test(
    "A member that missed a refutation does not declare the peer dead, even if it is unreachable",
    arguments: UInt64(1)...5)
  func missedRefutation(seed: UInt64) {
    var cluster = Cluster(12, seed: seed, .with { $0.proxies = 0 })
    cluster.pause(n(1))
    cluster.run(until: .zero + .seconds(30)) { $0.suspicions > 0 }
    cluster.resume(n(1))
    cluster.run(for: .seconds(60))
    #expect(cluster.allConsiderAllAlive && cluster.members[1].incarnation > 0)
    #expect(cluster.members.allSatisfy { $0.updatesInFlight == 0 })
    // Without its memory the member considers the other one to be in incarnation 0 again.
    cluster.crash(n(0))
    cluster.restart(n(0))
    cluster.cut = [(n(0), n(1))]
    cluster.run(for: .seconds(120))
    #expect(cluster.observations.contains { $0.by == n(0) && $0.action == .suspected(n(1), .own) })
    #expect(cluster.confirmations == 0)
  }

  @Test("A suspicion of a later incarnation restarts the suspicion timeout")
  func renewed() {
    var member = Membership(id: n(0), members: 2)
    var draws = SeededRandom(1)
    var actions = Outbox<Membership.Action>()
    for (second, incarnation) in [(Int64(0), UInt32(0)), (4, 1)] {
      let claim = Membership.Update(n(1), .suspect, incarnation: incarnation)
      member.receive(
        Membership.Message(.ack, sequence: 0, initiator: n(0), target: n(1), updates: [claim]), from: n(1),
        at: .zero + .seconds(second), &actions)
    }
    #expect(
      Array(actions) == [
        .suspected(n(1), .heard), .setTimer(.suspicion, after: .seconds(6)),
        .setTimer(.suspicion, after: .seconds(6)),
      ])
    member.fired(.suspicion, at: .zero + .seconds(6), &draws, &actions)
    #expect(member.status(of: n(1)) == .suspect)
    member.fired(.suspicion, at: .zero + .seconds(10), &draws, &actions)
    #expect(member.claim(about: n(1)) == Membership.Update(n(1), .dead, incarnation: 1))
  }

  @Test(
    "Partitions that declared each other dead merge again only if members contact dead ones",
    arguments: [0, 5])
  func partition(interval: Int) throws {
    var cluster = Cluster(8, seed: 6, .with { $0.deadContactInterval = interval })
    for left in UInt32(0)..<4 { for right in UInt32(4)..<8 { cluster.cut.append((n(left), n(right))) } }
    cluster.run(for: .seconds(120))
    #expect(cluster.members.allSatisfy { $0.deadCount == 4 && $0.suspectCount == 0 })
    cluster.cut = []
    cluster.run(for: .seconds(60))
    #expect(cluster.allConsiderAllAlive == (interval > 0))
  }

  @Test(
    "A dead member is contacted every fifth period, or in the next one if the last contact was alive")
  func contacts() throws {
    var member = Membership(id: n(0), members: 9, settings: .with { $0.deadContactInterval = 5 })
    var draws = SeededRandom(1)
    var actions = Outbox<Membership.Action>()
    func tell(_ claims: [Membership.Update], from sender: NodeID) {
      member.receive(
        Membership.Message(.ack, sequence: 0, initiator: n(0), target: sender, updates: claims), from: sender,
        at: .zero, &actions)
    }
    tell((UInt32(1)..<9).map { Membership.Update(n($0), .dead, incarnation: 0) }, from: n(1))
    var periods: [Int] = []
    for period in 1...17 {
      actions.removeAll()
      member.fired(.period, at: .zero, &draws, &actions)
      let targets = actions.compactMap(\.message).map(\.target)
      guard let target = targets.first(where: { member.status(of: $0) == .dead }) else { continue }
      periods.append(period)
      // The first two targets respond.
      if periods.count <= 2 { tell([Membership.Update(target, .alive, incarnation: 1)], from: target) }
    }
    #expect(periods == [5, 6, 7, 12, 17])
  }

  @Test("With local health enabled, a member whose acks are lost suspects others less often")
  func localHealth() throws {
    func ownSuspicions(_ limit: Int) throws -> Int {
      var cluster = Cluster(10, seed: 7, .with { $0.localHealthLimit = limit })
      // All but one of its links are cut: its direct probes of the other members fail.
      cluster.cut = (UInt32(2)..<10).map { (n(0), n($0)) }
      cluster.lossPerThousand = 300
      cluster.run(for: .seconds(300))
      return cluster.observations.count {
        if $0.by == n(0), case .suspected(_, .own) = $0.action { true } else { false }
      }
    }
    #expect(try ownSuspicions(8) * 2 < ownSuspicions(0))
  }

  @Test("Each failed probe raises the local health counter by one, and each successful one lowers it")
  func healthSteps() throws {
    var member = Membership(id: n(0), members: 9, settings: .with { $0.localHealthLimit = 2 })
    var draws = SeededRandom(1)
    var actions = Outbox<Membership.Action>()
    func period(answered: Bool) throws -> [Membership.Action] {
      actions.removeAll()
      member.fired(.period, at: .zero, &draws, &actions)
      let timers = actions.filter {
        switch $0 {
        case .setTimer(.period, _), .setTimer(.probeTimeout, _): true
        default: false
        }
      }
      let ping = try #require(actions.compactMap(\.message).first)
      if answered {
        member.receive(
          Membership.Message(.ack, sequence: ping.sequence, initiator: n(0), target: ping.target),
          from: ping.target,
          at: .zero, &actions)
      }
      return timers
    }
    let answered = [false, false, false, true, true, true, true]
    for (answer, factor) in zip(answered, [1, 2, 3, 3, 2, 1, 1] as [Int64]) {
      #expect(
        try period(answered: answer) == [
          .setTimer(.period, after: .seconds(factor)), .setTimer(.probeTimeout, after: .milliseconds(200 * factor)),
        ])
    }
  }

  @Test("A member that learns of a higher incarnation of itself adopts it")
  func forgotten() {
    var member = Membership(id: n(0), members: 4)
    var actions = Outbox<Membership.Action>()
    for (status, incarnation) in [(Membership.Status.alive, UInt32(6)), (.suspect, 5)] {
      let claim = Membership.Update(n(0), status, incarnation: incarnation)
      member.receive(
        Membership.Message(.ack, sequence: 0, initiator: n(0), target: n(1), updates: [claim]), from: n(1),
        at: .zero, &actions)
    }
    #expect(actions.isEmpty && member.incarnation == 6 && member.updatesInFlight == 1)
  }
}
