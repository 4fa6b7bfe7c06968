import FaultlineControlLoop
import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

/// Records the SVIDs issued by the SPIRE servers. Checks that serial numbers are unique and that banned agents
/// receive no SVIDs.
package struct IssuanceRecord: Sendable {
  private(set) var issued: [UInt64: SymbolicSVID] = [:]
  package private(set) var violations: [Violation] = []

  package init() {}

  package mutating func add(_ svid: SymbolicSVID, isBanned: Bool, at now: Instant) {
    func report(_ invariant: StaticText, _ detail: String) {
      guard violations.count < Violation.maxRecorded else { return }
      violations.append(Violation(invariant: invariant, at: now, process: Int(svid.subject), detail: detail))
    }
    if issued.updateValue(svid, forKey: svid.serial) ?? svid != svid {
      report("unique-serials", "two SVIDs have the serial number \(svid.serial)")
    }
    if isBanned { report("banned-agents", "the SVID \(svid.serial) was issued to a banned agent") }
  }
}

/// Observes the SPIRE simulation and tracks every issued and revoked SVID.
struct IssuanceChecker: Checker {
  typealias Watched = Spire

  /// A committed command that changed the SPIRE server state, and the time at which a server first applied it.
  struct Change {
    let command: Call
    let index: UInt64
    let at: Instant

    var isRevocation: Bool { command.kind == .evict || command.kind == .ban }
  }

  private(set) var record = IssuanceRecord()
  private(set) var changes: [Change] = []
  private(set) var withdrawals = TrustWithdrawals()
  /// The serial number of each workload's latest SVID, or nil if it has none yet.
  private var serials: [UInt64?]
  /// The time each agent started waiting for its workload's SVID renewal.
  private var waiting: [Instant?]
  private var renewals: [(at: Instant, took: Nanoseconds)] = []
  private var remediations: [Remediation: Double] = [:]

  init(_ agents: [Agent]) {
    serials = agents.map { _ in nil }
    waiting = agents.map { _ in nil }
    for reply in agents.flatMap(\.initialReplies) {
      if let svid = reply.svid { record.add(svid, isBanned: false, at: .zero) }
      withdrawals.observe(reply)
    }
  }

  var violations: [Violation] { record.violations }
  var isViolated: Bool { !violations.isEmpty }

  /// Returns the eviction or ban that revoked an SVID, or nil if the SVID is not revoked.
  func revocation(of svid: SymbolicSVID) -> Change? {
    changes.first { $0.isRevocation && $0.command.host == svid.subject && $0.index > svid.serial }
  }

  /// Returns true if a host's workload had no registration entry when the command at `index` was applied.
  func lacksEntry(_ host: UInt32, before index: UInt64) -> Bool {
    changes.last { $0.command.kind == .setEntry && $0.command.host == host && $0.index < index }?.command.value == 0
  }

  /// Returns true if an administrator banned the host's agent or deleted its workload's registration entry.
  func isExcluded(_ host: UInt32) -> Bool {
    isBanned(host, before: .max) || lacksEntry(host, before: .max)
  }

  private func isBanned(_ host: UInt32, before index: UInt64) -> Bool {
    changes.last { $0.isRevocation && $0.command.host == host && $0.index < index }?.command.kind == .ban
  }

  mutating func observe(
    _ input: Input<Spire>, effects: borrowing Effects<Spire>, program: borrowing Spire, process: Int,
    at now: Instant
  ) {
    if process >= serials.count {
      for (index, command) in program.server?.authority.changes.dropFirst(changes.count) ?? [] {
        changes.append(Change(command: command, index: index, at: now))
      }
    } else {
      for remediation in program.agent?.healing?.startedRemediations ?? [] {
        remediations[remediation, default: 0] += 1
      }
      if let serial = program.agent?.persisted.workload?.svid.serial, serial > serials[process] ?? 0 {
        if let since = waiting[process].take() { renewals.append((now, now - since)) }
        serials[process] = serial
      }
      let isDue = serials[process] != nil && program.agent?.renewingSince != nil
      waiting[process] = isDue ? waiting[process] ?? now : nil
    }
    effects.items.forEachBorrowed { effect in
      guard case .send(let message, _, _, _) = effect else { return }
      if case .statement(let statement) = message, let authority = program.server?.authority {
        withdrawals.observe(statement, appliedIndex: authority.changes.last?.index ?? 0)
      }
      guard case .reply(let reply) = message else { return }
      withdrawals.observe(reply)
      if let svid = reply.svid {
        record.add(svid, isBanned: isBanned(svid.subject, before: svid.serial), at: now)
      }
    }
  }

  mutating func observeCrash(process: Int, at now: Instant) {
    if process < waiting.count { waiting[process] = nil }
  }
  mutating func observeDataLoss(process: Int) {}

  func figures(until end: Instant) -> [Figures] {
    let open = waiting.indices.filter { !isExcluded(UInt32($0)) }.compactMap { waiting[$0] }
    let peak = renewals.indices.map { last in
      last + 1 - renewals.indices.partitioningIndex { renewals[last].at - renewals[$0].at < .seconds(1) }
    }.max()
    return [
      Figures(.svidRenewals, [Double(renewals.count)]), Figures(.renewalPeak, [Double(peak ?? 0)]),
      Figures(
        .renewalTime, renewals.map { Double($0.took.count) }, unfinished: open.map { Double((end - $0).count) }),
      Figures(.revocations, [Double(changes.count(where: \.isRevocation))]),
      Figures(.reattestations, [remediations[.reattest] ?? 0]),
      Figures(.peerQuarantines, [remediations[.quarantine] ?? 0]),
    ]
  }
}
