import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

/// Checks that clients are served whenever a majority of the intended members is up and connected.
struct AvailabilityCheck {
  private typealias Operation = ClientMeasures.Operation
  /// A period in which the service is owed, and in which no fault begins or ends.
  private typealias Window = ArraySlice<GroupState>

  /// Failed operations of one class, with no success between them.
  private struct Outage {
    let name: StaticText
    let start: Instant
    /// The time of the next success; nil if there was none in the window.
    let end: Instant?
    /// The failures in the order of their invocation; never empty.
    let failures: [Operation]
    let window: Window

    /// An operation can time out long after the service has returned, so only its invocation proves an outage.
    var provenLength: Nanoseconds { failures[failures.count - 1].invoked - start }
    var length: Nanoseconds { (end ?? min(failures.map(\.ended).max() ?? start, window.times.upperBound)) - start }
  }

  private let clients: ClientMeasures
  private let plan: GroupPlan
  private let windows: [Window]

  init(_ clients: ClientMeasures, _ plan: GroupPlan, _ states: [GroupState]) {
    self.clients = clients
    self.plan = plan
    let nodes = clients.scenario.cluster.nodes.count
    let hosts = (0..<(clients.scenario.workload?.clients ?? 0)).map { NodeID(UInt32(nodes + $0)) }
    windows = states.stretches { state in
      !state.majority.isEmpty
        && (hosts.isEmpty || hosts.contains { state.health.reaches(state.contacts, from: $0) })
    } restartingAt: {
      $0.beginsWithFaultChange(including: hosts)
    }
  }

  /// The total duration of the outages while the service was owed, including grace periods.
  var unavailability: Nanoseconds {
    // A request to a server that is down says nothing about the majority.
    let relevant = clients.operations.filter { operation in
      guard !operation.isServed, let window = windows.first(where: { $0.times.contains(operation.invoked) }) else {
        return true
      }
      return isOwed(operation, window.state(at: operation.invoked))
    }
    return clients.outages(of: relevant).reduce(.zero) { total, outage in
      windows.reduce(total) { $0 + $1.times.clamped(to: outage.start..<outage.end).length }
    }
  }

  func finding(grace: Nanoseconds) -> Finding {
    func found(_ outcome: Finding.Outcome, _ detail: String) -> Finding {
      Finding(name: "available", outcome: outcome, detail: detail)
    }
    let limit = HumanFormat.duration(grace.count)
    var outages: [Outage] = []
    var served = 0
    var checked = Nanoseconds.zero
    for window in windows {
      let times = window.times.clamped(to: (clients.scenario.operationWindow?.lowerBound ?? .zero)..<Instant.never)
      guard times.length > grace || times.upperBound == clients.end else { continue }
      let operations = clients.operations.filter {
        !$0.isLocal && $0.ended > times.lowerBound && $0.invoked < times.upperBound
      }
      for name in clients.classes(of: operations) {
        outages += self.outages(
          of: operations.filter { $0.operationClass == name }, in: window, times, grace: grace)
      }
      served += operations.count {
        $0.isServed && $0.ended >= times.lowerBound + grace && $0.ended <= times.upperBound
      }
      checked = checked + max(.zero, times.length - grace)
    }
    if let outage = outages.first(where: { $0.provenLength > grace && isSignificant($0) }) {
      return found(.violated, "\(describe(outage)); expected service within \(limit)")
    }
    for outage in outages where outage.end == nil {
      if outage.length > grace, !hasRecovered(from: outage) || outage.provenLength > grace {
        return found(
          .inconclusive, "\(describe(outage)), but too few were invoked to tell an outage from lost requests")
      }
      if isSignificant(outage), !hasRecovered(from: outage) {
        return found(.inconclusive, "\(describe(outage)), and the run ended before the grace period")
      }
    }
    guard served > 0 else {
      return found(
        .inconclusive,
        "not checked: no operation completed after a \(plan.quorumName) had been up and connected for \(limit)")
    }
    return found(
      .passed,
      "no outage with a \(plan.quorumName) exceeded \(limit) (\(HumanFormat.count(UInt64(served), "operation")) "
        + "in the \(HumanFormat.duration(checked.count)) after grace periods)")
  }

  /// Finds the outages of one class of operations, which must be in completion order.
  private func outages(of operations: [Operation], in window: Window, _ times: Range<Instant>, grace: Nanoseconds)
    -> [Outage]
  {
    let successes = operations.filter { $0.isServed && $0.ended <= times.upperBound }.map(\.ended)
    let failures = operations.filter { operation in
      let hasFailed = !operation.isServed && operation.outcome != nil && operation.ended <= times.upperBound
      let hasHung = times.clamped(to: operation.invoked..<operation.ended).length > grace
      return (hasFailed || hasHung) && isOwed(operation, window.state(at: operation.invoked))
    }
    let byNextSuccess = Dictionary(grouping: failures.sorted { $0.invoked < $1.invoked }) { failure in
      successes.indices.partitioningIndex { successes[$0] > failure.invoked }
    }
    return byNextSuccess.sorted { $0.key < $1.key }.map { next, failures in
      Outage(
        name: failures[0].operationClass, start: max(times.lowerBound, failures[0].invoked),
        end: next < successes.count ? successes[next] : nil, failures: failures, window: window)
    }
  }

  private func client(of operation: Operation) -> NodeID {
    NodeID(UInt32(clients.recording.history[operation.invocation].process))
  }

  /// Returns whether the operation could reach the majority, directly or through a node such as a proxy.
  private func isOwed(_ operation: Operation, _ state: GroupState) -> Bool {
    let client = client(of: operation)
    guard state.health.reaches(state.contacts, from: client) else { return false }
    guard let name = clients.field("server", of: operation),
      let server = clients.scenario.nodes(named: [name]).first
    else { return true }
    if plan.members.contains(server) || plan.spares.contains(server) {
      return state.majority.contains(server) && state.health.reaches(state.contacts, from: server)
    }
    return state.health.reaches(state.contacts + [client], from: server)
  }

  /// Returns whether there are too many failures to be explained by lost messages, or by clients that have yet to
  /// try each member that is down.
  private func isSignificant(_ outage: Outage) -> Bool {
    let failures = outage.failures.filter { $0.invoked >= outage.start }
    guard failures.count >= ServiceAudit.minSignificantFailures else { return false }
    if failures.allSatisfy({ clients.field("server", of: $0) != nil }) { return true }
    let state = outage.window.state(at: outage.start)
    let missing = Set(state.members + plan.members).count - state.majority.count
    return Dictionary(grouping: failures, by: client).values.contains { $0.count > missing + 1 }
  }

  private func hasRecovered(from outage: Outage) -> Bool {
    clients.operations.reversed().contains {
      $0.isServed && !$0.isLocal && $0.operationClass == outage.name && $0.ended > outage.start
    }
  }

  private func describe(_ outage: Outage) -> String {
    let state = outage.window.state(at: outage.start)
    let error = outage.failures.last.flatMap(clients.error).map { ", last error: \($0)" } ?? ""
    return "no \(outage.name) succeeded \((outage.start..<outage.start + outage.length).text) "
      + "(\(HumanFormat.count(UInt64(outage.failures.count), "attempt"))\(error)) with \(state.majority.count) of "
      + "\(state.members.count) members up and connected (\(clients.scenario.list(state.majority)))"
  }
}

extension Range<Instant> {
  var text: String {
    "from \(HumanFormat.duration(lowerBound.nanoseconds)) to \(HumanFormat.duration(upperBound.nanoseconds))"
  }
}

extension Scenario {
  private static let maxListedNodes = 7

  func list(_ nodes: [NodeID]) -> String {
    let more = nodes.count > Self.maxListedNodes ? ["\(nodes.count - Self.maxListedNodes) more"] : []
    return (nodes.prefix(Self.maxListedNodes).map { cluster.nodes[$0.index] } + more).listed
  }
}
