import FaultlineControlLoop
import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

/// The SVIDs that the servers have sent, and the invariants about them.
package struct IssuanceRecord: Sendable {
  private(set) var issued: [UInt64: SymbolicSVID] = [:]
  package private(set) var violations: [Violation] = []

  package init() {}

  package mutating func add(_ svid: SymbolicSVID, isBanned: Bool, at now: Instant) {
    func report(_ invariant: StaticText, _ detail: String) {
      guard violations.count < Violation.most else { return }
      violations.append(Violation(invariant: invariant, at: now, process: Int(svid.subject), detail: detail))
    }
    if issued.updateValue(svid, forKey: svid.serial) ?? svid != svid {
      report("unique-serials", "two SVIDs have the serial number \(svid.serial)")
    }
    if isBanned { report("banned-agents", "the SVID \(svid.serial) was issued to a banned agent") }
  }
}

/// Watches the simulated SPIRE, and knows each SVID that was issued and each that is revoked.
struct IssuanceChecker: Checker {
  typealias Watched = Spire

  /// A committed change, and when the first server applied it.
  struct Change {
    let order: Call
    let index: UInt64
    let at: Instant

    var isRevocation: Bool { order.kind == .evict || order.kind == .ban }
  }

  private(set) var record = IssuanceRecord()
  private(set) var changes: [Change] = []
  private(set) var withdrawals = Withdrawals()
  /// The serial number of the last SVID of each workload; nil before its first one.
  private var serials: [UInt64?]
  /// Since when each agent has waited for its workload's SVID.
  private var waiting: [Instant?]
  private var renewals: [(at: Instant, took: Nanoseconds)] = []
  private var remedies = Remedy.allCases.map { _ in 0.0 }

  init(_ agents: [Agent]) {
    (serials, waiting) = (agents.map { _ in nil }, agents.map { _ in nil })
    for reply in agents.flatMap(\.firstReplies) {
      if let svid = reply.svid { record.add(svid, isBanned: false, at: .zero) }
      withdrawals.note(reply)
    }
  }

  var violations: [Violation] { record.violations }
  var isViolated: Bool { !violations.isEmpty }

  /// The change that has revoked an SVID; nil if none has.
  func revocation(of svid: SymbolicSVID) -> Change? {
    changes.first { $0.isRevocation && $0.order.host == svid.subject && $0.index > svid.serial }
  }

  /// Whether the workload of a host had no registration entry when a command was applied.
  func lacksEntry(_ host: UInt32, before index: UInt64) -> Bool {
    changes.last { $0.order.kind == .setEntry && $0.order.host == host && $0.index < index }?.order.value == 0
  }

  /// Whether an administrator wants a host to have no SVID.
  func isExcluded(_ host: UInt32) -> Bool {
    isBanned(host, before: .max) || lacksEntry(host, before: .max)
  }

  private func isBanned(_ host: UInt32, before index: UInt64) -> Bool {
    changes.last { $0.isRevocation && $0.order.host == host && $0.index < index }?.order.kind == .ban
  }

  mutating func observe(
    _ input: Input<Spire>, effects: borrowing Effects<Spire>, program: borrowing Spire, process: Int,
    at now: Instant
  ) {
    if process >= serials.count {
      for (index, order) in program.server?.authority.changes.dropFirst(changes.count) ?? [] {
        changes.append(Change(order: order, index: index, at: now))
      }
    } else {
      for remedy in program.agent?.healing?.begun ?? [] { remedies[Int(remedy.rawValue)] += 1 }
      if let serial = program.agent?.held.workload?.svid.serial, serial > serials[process] ?? 0 {
        if let since = waiting[process].take() { renewals.append((now, now - since)) }
        serials[process] = serial
      }
      let isDue = serials[process] != nil && program.agent?.renewingSince != nil
      waiting[process] = isDue ? waiting[process] ?? now : nil
    }
    effects.items.lendEach { effect in
      guard case .send(let message, _, _, _) = effect else { return }
      if case .statement(let statement) = message, let authority = program.server?.authority {
        withdrawals.note(statement, knowing: authority.changes.last?.index ?? 0)
      }
      guard case .reply(let reply) = message else { return }
      withdrawals.note(reply)
      if let svid = reply.svid {
        record.add(svid, isBanned: isBanned(svid.subject, before: svid.serial), at: now)
      }
    }
  }

  mutating func observeCrash(process: Int, at now: Instant) {
    if process < waiting.count { waiting[process] = nil }
  }
  mutating func observeForgetting(process: Int) {}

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
      Figures(.reattestations, [remedies[Int(Remedy.reattest.rawValue)]]),
      Figures(.peerQuarantines, [remedies[Int(Remedy.quarantine.rawValue)]]),
    ]
  }
}
