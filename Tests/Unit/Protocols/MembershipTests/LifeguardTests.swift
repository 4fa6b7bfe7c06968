import FaultlineMembership
import FaultlinePrimitives
import Testing

@Suite("Lifeguard suspicion and φ accrual")
struct LifeguardTests {
  let settings = Membership.Settings.with { ($0.suspicionFormula, $0.suspicionMultiplier) = (.memberlist, 4) }

  @Test("The suspicion timeout decays from six times its minimum to the minimum, which grows with log₁₀ n")
  func formula() {
    let times = (0...3).map { (settings.suspicionTimeout(members: 100, confirmations: $0).seconds * 100).rounded() }
    #expect(times == [4_800, 2_276, 800, 800])
    #expect(settings.suspicionTimeout(members: 3, confirmations: 0) == .seconds(4), "too few members could confirm")
  }

  @Test(
    "Only independent confirmations shorten the suspicion timeout",
    arguments: [[2, 2, 2], [2, 3, 2], [2, 3, 4]] as [[UInt32]])
  func confirmations(accusers: [UInt32]) {
    var member = Membership(id: n(0), members: 100, settings: settings)
    var actions = Outbox<Membership.Action>()
    for accuser in accusers {
      let update = Membership.Update(n(1), .suspect, incarnation: 0).accused(by: n(accuser))
      member.receive(
        Membership.Message(.ack, sequence: 1, initiator: n(0), target: n(5), updates: [update]), from: n(5),
        at: .zero, &actions)
    }
    let last = Array(actions).last { if case .setTimer = $0 { true } else { false } }
    #expect(
      last
        == .setTimer(
          .suspicion, after: settings.suspicionTimeout(members: 100, confirmations: Set(accusers).count - 1)))
  }

  @Test(
    "Other members' probes confirm a crash well before the maximum timeout",
    arguments: 1...10 as ClosedRange<UInt64>)
  func crash(seed: UInt64) {
    var cluster = Cluster(20, seed: seed, settings)
    cluster.crash(n(7))
    cluster.run(for: .seconds(22))
    #expect(
      cluster.allConsider(n(7), .dead) && settings.suspicionTimeout(members: 20, confirmations: 0) > .seconds(30))
  }

  @Test("φ is 1 at the 90th percentile of heartbeat intervals, and grows more slowly with jitter")
  func phi() {
    var regular = PhiAccrual(interval: .seconds(1), minDeviation: .milliseconds(500), at: .zero)
    var irregular = regular
    for second in 1...200 as ClosedRange<Int64> {
      regular.hear(at: .zero + .seconds(second))
      if second % 4 == 0 { for _ in 0..<4 { irregular.hear(at: .zero + .seconds(second)) } }
    }
    #expect(abs(regular.phi(at: .zero + .milliseconds(201_641)) - 1) < 0.01)
    #expect(regular.phi(at: .zero + .seconds(204)) > 8 && irregular.phi(at: .zero + .seconds(204)) < 2)
  }

  @Test(
    "A regular sender is suspected quickly, unless the minimum deviation is large",
    arguments: [(10, true), (500, false)] as [(Int64, Bool)])
  func minDeviation(deviation: Int64, isSuspected: Bool) {
    var detector = PhiAccrual(interval: .seconds(1), minDeviation: .milliseconds(deviation), at: .zero)
    for second in 1...200 as ClosedRange<Int64> { detector.hear(at: .zero + .seconds(second)) }
    #expect((detector.phi(at: .zero + .milliseconds(201_500)) > 8) == isSuspected)
  }
}
