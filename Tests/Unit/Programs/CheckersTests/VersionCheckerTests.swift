import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftKVProgram
import FaultlineTestTraits
import Testing

@Suite("Wire version checker")
struct VersionCheckerTests {
  static let one = WireVersion(rawValue: 1)
  static let two = WireVersion(rawValue: 2)

  private static func harness() -> RaftHarness { RaftHarness(versions: [one, two, two]) }

  private static func heartbeat(in version: WireVersion) -> Input<RaftKV> {
    let message = AppendEntries(term: 1, previousIndex: 0, previousTerm: 0, commit: 0, entries: [])
    let header = WireHeader(version: version, highest: two)
    return .message(.raft(.appendEntries(message), header), from: Endpoint(NodeID(1)))
  }

  @Test("Acting on a message in an unsupported version violates speaks-what-is-understood", arguments: [0, 1, 2])
  func accepting(_ change: Int) {
    var harness = Self.harness()
    var other = Self.harness()
    other.step(0, Self.heartbeat(in: Self.one))
    let obeyed = other.servers[0]
    harness.step(0, Self.heartbeat(in: Self.two), showing: change == 1 ? obeyed : nil) { effects in
      if change == 2 { effects.append(.setTimer(TimerID(0), after: .zero)) }
    }
    #expect(harness.violatedNames == (change == 0 ? [] : ["speaks-what-is-understood"]))
    #expect(harness.checker.versionRefusals == 1)
  }

  @Test("A message in a supported version is checked as usual", arguments: [0, 2])
  func known(_ process: Int) {
    var harness = Self.harness()
    harness.step(process, Self.heartbeat(in: process == 0 ? Self.one : Self.two))
    #expect(harness.servers[process].serverStatus.term == 1)
    #expect(harness.violatedNames.isEmpty && harness.checker.versionRefusals == 0)
  }

  @Test(
    "Writing or announcing an unsupported version violates speaks-what-is-understood",
    arguments: [(1, 1), (1, 2), (2, 2)] as [(UInt8, UInt8)])
  func writing(_ version: UInt8, _ highest: UInt8) {
    var harness = Self.harness()
    harness.step(0, Self.heartbeat(in: Self.one)) { effects in
      effects = rewritten(effects, in: WireVersion(rawValue: version), announcing: WireVersion(rawValue: highest))
    }
    #expect(harness.violatedNames == (highest == 1 ? [] : ["speaks-what-is-understood"]))
  }
}

@Suite("Clusters with mixed wire versions under random schedules")
struct MixedVersionTests {
  private static func cluster(seed: UInt64, versions: [UInt8]) -> Cluster<RaftChecker> {
    RandomScheduleTests.cluster(seed: seed, versions: versions.map { WireVersion(rawValue: $0) })
  }

  /// Runs three servers, of which only the last has version 1, and returns its last log index.
  private static func runMixed(_ seed: UInt64, always: Bool) -> (checker: RaftChecker, last: LogIndex) {
    var cluster = cluster(seed: seed, versions: [2, 2, 1])
    if always {
      cluster.tamper = { effects, _ in
        effects = rewritten(effects, in: WireVersion(rawValue: 2), announcing: WireVersion(rawValue: 2))
      }
    }
    cluster.run(steps: 20_000)
    return (cluster.checker, cluster.processes[2].program.serverStatus.lastIndex)
  }

  @Test(
    "Servers with versions 1 and 2 elect leaders and replicate entries together", .slow,
    arguments: 0..<20 as Range<UInt64>
  )
  func mixed(_ seed: UInt64) {
    let (checker, last) = Self.runMixed(seed, always: false)
    #expect(checker.violations.first == nil)
    #expect(last > 20)
  }

  @Test(
    "If all servers always write version 2, a version 1 server receives no entries", .slow,
    arguments: [0, 1] as [UInt64])
  func always(_ seed: UInt64) {
    let (checker, last) = Self.runMixed(seed, always: true)
    #expect(last == 0)
    #expect(checker.versionRefusals > 0)
    #expect(Set(checker.violations.map { "\($0.invariant)" }) == ["speaks-what-is-understood"])
  }
}

/// Replaces the header of every server-to-server message in the effects.
private func rewritten(
  _ effects: ContiguousArray<Effect<RaftKV>>, in version: WireVersion, announcing highest: WireVersion
) -> ContiguousArray<Effect<RaftKV>> {
  ContiguousArray(
    effects.map { effect in
      guard case .send(.raft(let message, _), let peer, let token, let span) = effect else { return effect }
      let header = WireHeader(version: version, highest: highest)
      return .send(.raft(message, header), to: peer, after: token, under: span)
    })
}
