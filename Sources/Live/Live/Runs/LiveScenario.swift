#if Live
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineScenarios
import FaultlineWorld

/// A scenario without what real processes and TCP proxies cannot do.
package struct LiveScenario: Sendable {
  package private(set) var scenario: Scenario
  /// What the scenario asks for and the run lacks. Such a run cannot pass.
  package private(set) var omissions: [String] = []
  /// What the real machine decides in the place of the scenario.
  package private(set) var differences = ["disks have their real speed"]
  let raft: RaftSettings

  package init(_ original: Scenario, file: String, seed: UInt64?) throws(ScenarioError) {
    guard let raft = original.cluster.raft else {
      throw ScenarioError(
        at: Place(file: file), "found the program \(original.cluster.program.name); only raft-kv runs live")
    }
    guard original.identity == nil else {
      throw ScenarioError(at: Place(file: file), "`identity` is only simulated; use 'faultline-live sim run'")
    }
    guard original.cluster.nodes.count <= 15, original.workload?.clients ?? 0 <= 128,
      original.duration <= .seconds(3_600)
    else {
      throw ScenarioError(
        at: Place(file: file), "a live run has at most 15 nodes and 128 clients, and lasts at most 1h")
    }
    scenario = original
    self.raft = raft
    scenario.seed = seed ?? original.seed
    scenario.choices = []
    scenario.sweep = nil
    scenario.faults = original.faults.compactMap { possiblePart(of: $0) }
    let network = original.network
    let links = [network.base] + network.exceptions.map { $0.change.applied(to: network.base) }
    let hosts = original.processNames.count
    omit("datagrams, and single messages that are dropped or corrupted", if: links.contains(where: \.needsMessages))
    omit("the latency matrix", if: network.matrix != nil)
    scenario.network.matrix = nil
    omit("the date", if: original.clockStart != .zero)
    omit("clock errors", if: original.clocks.profiles(hosts).contains { $0 != .exact })
    omit(
      "disk failures",
      if: original.disks.profiles(hosts).contains {
        !$0.failure.isZero || !$0.lost.isZero || !$0.misdirected.isZero
      })
    omit("pinned choices", if: !original.choices.isEmpty)
    omit("the logs in `begin`", if: raft.begin.term > 0)
    let kinds = scenario.faults.flatMap(\.actions).map(\.kind)
    if kinds.contains(where: Self.killing.contains) {
      differences.append("processes are killed, which tears no sector and keeps the page cache")
    }
    if links.contains(where: { !$0.opensAtOnce }) {
      differences.append("connections have the timeout and the backoff of real nodes")
    }
    if original.schedule != .plan(.earliest) || original.ties != .sequence {
      differences.append("the operating system orders the events")
    }
  }

  private static let killing = [
    Crash.key, Restart.key, PowerLoss.key, Wipe.key, RollingRestart.key, Reconfiguration.key,
  ]

  private mutating func omit(_ what: String, if isNeeded: Bool) {
    if isNeeded, !omissions.contains(what) { omissions.append(what) }
  }

  private mutating func possiblePart(of fault: PlannedFault) -> PlannedFault? {
    guard case .repeating(var nemesis) = fault.schedule else { return admits(fault.actions[0]) ? fault : nil }
    var fault = fault
    nemesis.branches = nemesis.branches.filter { admits($0.action) }
    fault.schedule = .repeating(nemesis)
    return nemesis.branches.isEmpty ? nil : fault
  }

  private mutating func admits(_ action: FaultAction) -> Bool {
    let kinds =
      Self.killing + [Pause.key, Partition.key, LinkFault.key, AddedLatency.key]
      + RaftSettings.about.faults.map { $0.key }
    var link = LinkProfile.standard
    action.fault.change(&link)
    let needsMessages = link.needsMessages || action.fault.messageKinds != .max
    omit("`\(action.kind)` faults", if: !kinds.contains(action.kind))
    omit("`\(action.kind)` faults for single messages", if: needsMessages)
    return kinds.contains(action.kind) && !needsMessages
  }
}

extension LinkProfile {
  /// Whether it acts on single messages. A proxy sees only the bytes of a connection, which may be encrypted.
  fileprivate var needsMessages: Bool {
    transport == .datagram || ![drop, corruption, duplication, reordering].allSatisfy(\.isZero)
  }
}
#endif
