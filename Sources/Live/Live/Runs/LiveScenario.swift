#if Live
import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineScenarios

/// A scenario restricted to the features that real processes and TCP proxies support.
package struct LiveScenario: Sendable {
  package private(set) var scenario: Scenario
  /// The scenario features that the live run omits. A run with omissions cannot pass.
  package private(set) var omissions: [String] = []
  /// Descriptions of how the live run differs from a simulation, such as disks running at their real speed.
  package private(set) var differences = ["disks run at their real speed"]
  let raft: RaftSettings

  package init(_ original: Scenario, file: String, seed: UInt64?) throws(ScenarioError) {
    guard let raft = original.cluster.raft else {
      throw ScenarioError(
        at: FileLocation(file: file),
        "found the program \(original.cluster.program.name); only raft-kv supports live runs")
    }
    guard original.identity == nil else {
      throw ScenarioError(
        at: FileLocation(file: file), "`identity` requires simulation; use 'faultline live sim run'")
    }
    guard original.cluster.nodes.count <= 15, original.workload?.clients ?? 0 <= 128,
      original.duration <= .seconds(3_600)
    else {
      throw ScenarioError(
        at: FileLocation(file: file), "a live run is limited to 15 nodes, 128 clients and a duration of 1h")
    }
    scenario = original
    self.raft = raft
    scenario.seed = seed ?? original.seed
    scenario.choices = []
    scenario.sweep = nil
    scenario.faults = original.faults.compactMap { supportedPart(of: $0) }
    let network = original.network
    let links = [network.base] + network.exceptions.map { $0.change.applied(to: network.base) }
    let hosts = original.processNames.count
    omit("datagrams or per-message drops and corruption", if: links.contains(where: \.needsMessages))
    omit("start date", if: original.clockStart != nil)
    omit("clock errors", if: original.clocks.profiles(hosts).contains { $0 != .exact })
    omit(
      "disk failures",
      if: original.disks.profiles(hosts).contains {
        !$0.failure.isZero || !$0.lost.isZero || !$0.misdirected.isZero
      })
    omit("pinned choices", if: !original.choices.isEmpty)
    omit("initial logs from `initial_state`", if: raft.mix.hasInitialLogs)
    let kinds = scenario.faults.flatMap(\.actions).map(\.kind)
    if kinds.contains(where: Self.killingFaults.contains) {
      differences.append("crashes use SIGKILL, which causes no torn writes and preserves the page cache")
    }
    if links.contains(where: { !$0.connectsInstantly }) {
      differences.append("connections use the timeout and backoff of live nodes")
    }
    if raft.requestWork != nil { differences.append("requests take their real CPU time") }
    if original.schedule != .earliest || original.ties != .sequence {
      differences.append("the operating system determines the event order")
    }
  }

  package func advancingSeed(by offset: UInt64) -> LiveScenario {
    var live = self
    live.scenario.seed &+= offset
    return live
  }

  private static let killingFaults = [
    Crash.key, Restart.key, PowerLoss.key, Wipe.key, RollingRestart.key, Reconfiguration.key,
  ]

  private mutating func omit(_ what: String, if isNeeded: Bool) {
    if isNeeded, !omissions.contains(what) { omissions.append(what) }
  }

  private mutating func supportedPart(of fault: PlannedFault) -> PlannedFault? {
    guard case .repeating(var nemesis) = fault.schedule else { return supports(fault.actions[0]) ? fault : nil }
    var fault = fault
    nemesis.branches = nemesis.branches.filter { supports($0.action) }
    fault.schedule = .repeating(nemesis)
    return nemesis.branches.isEmpty ? nil : fault
  }

  private mutating func supports(_ action: FaultAction) -> Bool {
    let kinds =
      Self.killingFaults + [Pause.key, Partition.key, LinkFault.key, AddedLatency.key]
      + RaftSettings.about.faults.map { $0.key }
    var link = LinkProfile.standard
    action.fault.change(&link)
    let needsMessages = link.needsMessages || action.fault.messageKinds != .max
    omit("`\(action.kind)` faults", if: !kinds.contains(action.kind))
    omit("`\(action.kind)` faults on individual messages", if: needsMessages)
    return kinds.contains(action.kind) && !needsMessages
  }
}

extension LinkProfile {
  /// Whether the link profile acts on individual messages. A proxy cannot apply such a profile, because it sees
  /// only a byte stream, which may be encrypted.
  fileprivate var needsMessages: Bool {
    transport == .datagram || ![drop, corruption, duplication, reordering].allSatisfy(\.isZero)
  }
}
#endif
