import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios

/// Checks availability separately for each server, client and key in a run of real programs, because overall
/// success can hide a partial outage.
struct ServiceAudit {
  typealias Operation = ClientMeasures.Operation

  /// The operations of one server, client or key, in completion order.
  struct OperationGroup {
    let name: String
    var operations: [Operation]

    /// Whether operations were attempted and none succeeded.
    var isUnserved: Bool {
      operations.contains { $0.outcome != nil } && !operations.contains(where: \.isServed)
    }
  }

  /// The minimum number of consecutive failures that is considered significant.
  static let minSignificantFailures = 3

  private let clients: ClientMeasures
  private let operations: [Operation]
  /// The start time of the first fault; nil if no fault was injected.
  private let firstFault: Instant?

  /// Creates an audit. Returns nil unless the nodes are real processes.
  init?(_ clients: ClientMeasures, _ operations: [Operation]? = nil) {
    guard clients.scenario.cluster.program.kind.usesRealProcesses else { return nil }
    self.clients = clients
    self.operations = operations ?? clients.operations
    firstFault = clients.recording.faults.flatMap(\.occurrences).map(\.from).min()
  }

  /// Groups operations by name, in natural sort order. Skips operations without a name.
  private func parts(of operations: [Operation], by name: (Operation) -> String?) -> [OperationGroup] {
    var parts: [String: [Operation]] = [:]
    for operation in operations {
      if let name = name(operation) { parts[name, default: []].append(operation) }
    }
    return parts.map(OperationGroup.init).sorted { ($0.name.count, $0.name) < ($1.name.count, $1.name) }
  }

  /// Returns the name of the server that an operation was sent to. Returns nil if the server is unknown, or if it
  /// was retired and is therefore not required to serve requests.
  private func server(_ operation: Operation) -> String? {
    let name = clients.field("server", of: operation)
    return clients.recording.absent.contains { clients.recording.processes[$0.index] == name } ? nil : name
  }

  private func client(_ operation: Operation) -> String {
    clients.recording.processes[clients.recording.history[operation.invocation].process]
  }

  // MARK: Groups that never succeeded

  private var unservedServers: [OperationGroup] { parts(of: operations, by: server).filter(\.isUnserved) }

  private var unservedClients: [OperationGroup] {
    let machines = parts(of: operations, by: client).filter(\.isUnserved)
    let threads = parts(of: operations) { operation in
      guard !machines.contains(where: { $0.name == client(operation) }) else { return nil }
      return clients.field("thread", of: operation).map { "process \($0) of \(client(operation))" }
    }
    return machines + threads.filter { $0.isUnserved && !isReplacement($0) }
  }

  /// Returns whether a client thread merely replaces an earlier thread. Jepsen histories assign a new thread ID
  /// after each unknown outcome, so during a fault many IDs have only one operation.
  private func isReplacement(_ thread: OperationGroup) -> Bool {
    guard let firstFault, let first = thread.operations.first, first.ended >= firstFault else { return false }
    return !thread.operations.dropLast().contains { $0.outcome == .info }
      && thread.operations.last?.outcome != .fail
  }

  /// The history indices of the invocations that involve an unserved server or client, meaning one for which no
  /// operation ever succeeded.
  var operationsOfUnserved: Set<Int> {
    guard operations.contains(where: \.isServed) else { return [] }
    return Set((unservedServers + unservedClients).flatMap(\.operations).map(\.invocation))
  }

  private func lastError(of operations: [Operation]) -> String {
    let failed = operations.filter { $0.outcome != nil && !$0.isServed }.max { $0.ended < $1.ended }
    return failed.flatMap(clients.error(of:)).map { "; the last error was: \($0)" } ?? ""
  }

  /// The reasons why the cluster's availability could not be determined, one sentence each.
  var inconclusiveReasons: [String] {
    guard let workload = clients.scenario.workload, !workload.isSuite else { return [] }
    guard operations.contains(where: \.isServed) else {
      return [
        operations.isEmpty ? "no client began an operation" : "no operation succeeded" + lastError(of: operations)
      ]
    }
    let planned = operations.filter(clients.isPlanned)
    guard planned.isEmpty || planned.contains(where: \.isServed) || workload.only != nil else {
      return [notServing ?? "no operation succeeded before the settle phase" + lastError(of: planned)]
    }
    var inconclusiveReasons: [String] = []
    func note(_ parts: [OperationGroup], _ phrase: (_ names: String, _ count: String) -> String) {
      guard !parts.isEmpty else { return }
      let operations = parts.flatMap(\.operations)
      let names = parts.count > 6 ? parts.prefix(5).map(\.name) + ["\(parts.count - 5) more"] : parts.map(\.name)
      inconclusiveReasons.append(
        phrase(names.listed, HumanFormat.count(UInt64(operations.count), "operation")) + lastError(of: operations))
    }
    note(unservedServers) { "\($0) served none of \($1)" }
    note(unservedClients) { "\($0) had no success in \($1)" }
    let kinds = parts(of: operations) { "`\($0.name)`" }
    note(kinds.filter { $0.isUnserved && $0.operations.count >= Self.minSignificantFailures }) {
      "\($0) never succeeded in \($1)"
    }
    if !workload.isGenerated {
      let names = clients.recording.processes.dropFirst(clients.scenario.cluster.nodes.count).prefix(
        workload.clients)
      let active = Set(operations.map(client))
      let silent = names.filter { !active.contains($0) }
      if !silent.isEmpty { inconclusiveReasons.append("\(silent.listed) reported no operation") }
    }
    if inconclusiveReasons.isEmpty,
      let inconclusiveReason = notServing ?? failureStreaks(.all).first?.sentence ?? stoppedClient
    {
      inconclusiveReasons.append(inconclusiveReason)
    }
    return inconclusiveReasons
  }

  /// A message about a user-supplied client that gave up: its last operation failed before the faults were healed,
  /// and it sent no more. The value is nil if no client gave up.
  private var stoppedClient: String? {
    guard clients.scenario.workload?.isGenerated == false, let heal = clients.lastHeal else { return nil }
    for part in parts(of: operations, by: client) {
      guard let last = part.operations.last, !last.isServed, last.ended < heal else { continue }
      return
        "\(part.name) stopped after a failure at \(HumanFormat.moment(last.ended.nanoseconds)), before the last heal"
        + lastError(of: [last])
    }
    return nil
  }

  /// Describes the server or operation class that was already failing when the first fault started; nil if there
  /// was none.
  var notServing: String? {
    guard let firstFault else { return nil }
    let ignored = operationsOfUnserved
    let before = operations.filter { $0.ended < firstFault && !ignored.contains($0.invocation) }
    let classes = parts(of: before) {
      $0.isRead ? "the cluster was not serving reads" : "the cluster was not serving writes"
    }
    let servers = parts(of: before) { server($0).map { "\($0) was not serving" } }
    // If operations fail sporadically, as on a lossy network, a few consecutive failures are not significant.
    let part = (classes + servers).first { part in
      let failures = part.operations.reversed().prefix { !$0.isServed }.count
      return part.isUnserved || failures >= Self.minSignificantFailures && !failsSporadically(part.operations)
    }
    return part.map {
      "\($0.name) before the first fault, at \(HumanFormat.moment(firstFault.nanoseconds))"
        + lastError(of: $0.operations)
    }
  }

  /// Whether an operation failed between two successes.
  private func failsSporadically(_ operations: [Operation]) -> Bool {
    operations.drop { !$0.isServed }.drop(while: \.isServed).contains(where: \.isServed)
  }

  // MARK: Groups that stopped succeeding

  /// An unbroken series of failed operations at the end of a run, while no fault was active. The series may affect
  /// the whole cluster, one server or one key.
  struct FailureStreak {
    let sentence: String
    let lastError: FailureReason?
    let length: Nanoseconds
    let hasServed: Bool
  }

  func failureStreaks(_ kinds: Scenario.Operations) -> [FailureStreak] {
    guard let heal = clients.lastHeal else { return [] }
    let ignored = operationsOfUnserved
    let all = operations.filter {
      $0.outcome != nil && kinds.contains($0.name.description) && !ignored.contains($0.invocation)
    }
    let classes = parts(of: all) { "of type `\($0.operationClass)`" }
    let groups = classes + parts(of: all) { server($0).map { "on \($0)" } }
    let keys = parts(of: all) { clients.field("key", of: $0).map { "on key \($0)" } }
    func streak(of part: OperationGroup, comparedWith baseline: (_ failures: ArraySlice<Operation>) -> [Operation])
      -> FailureStreak?
    {
      let count = part.operations.reversed().prefix { !$0.isServed && $0.invoked >= heal }.count
      let failures = part.operations.suffix(count)
      guard count >= Self.minSignificantFailures, let first = failures.first, let last = failures.last,
        Self.isImprobable(count, given: baseline(failures))
      else { return nil }
      let from = HumanFormat.moment(first.invoked.nanoseconds)
      return FailureStreak(
        sentence: "the last \(count) operations \(part.name) failed, starting at \(from), while no fault was active"
          + lastError(of: [last]), lastError: clients.error(of: last),
        length: last.ended - first.invoked, hasServed: part.operations.contains(where: \.isServed))
    }
    // A group is compared with its own past. A key is compared with the others at the same time, because clients may use it
    // only for a while.
    return groups.compactMap { part in
      streak(of: part) { failures in
        let earlier = part.operations.dropLast(failures.count)
        let healed = earlier.filter { $0.invoked >= heal }
        return healed.contains(where: \.isServed) ? healed : Array(earlier)
      }
    }
      + keys.compactMap { part in
        streak(of: part) { failures in
          let own = Set(failures.map(\.invocation))
          let span = failures[failures.startIndex].ended...failures[failures.endIndex - 1].ended
          return all.filter { span.contains($0.ended) && !own.contains($0.invocation) }
        }
      }
  }

  /// Whether `failures` consecutive failures are too many to be chance: at the failure rate of the `baseline`
  /// operations, their probability is below 1 in 10,000.
  private static func isImprobable(_ failures: Int, given baseline: [Operation]) -> Bool {
    // Laplace's rule of succession prevents a rate of zero for small samples.
    let share = Double(baseline.count { !$0.isServed } + 1) / Double(baseline.count + 2)
    return repeatElement(share, count: failures).reduce(1, *) < 1e-4
  }

  // MARK: Recovery of each group

  /// A server, key or operation type that is required to recover, because it worked at some point before the last
  /// fault healed.
  struct RecoveryTarget {
    /// A description of the target, such as `on n2`. Failure messages append it to "no operation".
    let phrase: String
    let isServer: Bool
    /// The target's recovery time; nil if it received no request after the last fault healed.
    let wait: ClientMeasures.RecoveryTime?
  }

  /// The number of failures needed to conclude that a server or key did not recover.
  private var failureThreshold: Int {
    let ignored = operationsOfUnserved
    let beforeFaults = operations.filter { $0.ended < firstFault ?? .never && !ignored.contains($0.invocation) }
    return parts(of: beforeFaults) { server($0) ?? "" }.contains { failsSporadically($0.operations) }
      ? Self.minSignificantFailures : 1
  }

  /// Returns the targets whose recovery definitely took longer than `bound`.
  func late(_ targets: [RecoveryTarget], beyond bound: Nanoseconds) -> [RecoveryTarget] {
    let threshold = failureThreshold
    return targets.filter { part in
      part.wait.map { $0.lower > bound && ($0.failures == 0 || $0.failures >= threshold) } ?? false
    }
  }

  /// Returns the targets, such as keys and servers, that must recover after the faults heal. A key has recovered
  /// once both a read and a write succeed. A server needs only one successful operation, because a replica may
  /// legitimately reject writes.
  func recoveryTargets(_ kinds: Scenario.Operations, after heal: Instant) -> [RecoveryTarget] {
    let served = operations.filter { $0.isServed && $0.invoked < heal && kinds.contains($0.name.description) }
    let requests = clients.afterHeal(kinds).filter { $0.invoked >= heal }
    func targets(isServer: Bool, _ phrase: (Operation) -> String?) -> [RecoveryTarget] {
      let later = Dictionary(uniqueKeysWithValues: parts(of: requests, by: phrase).map { ($0.name, $0.operations) })
      return parts(of: served, by: phrase).map {
        RecoveryTarget(
          phrase: $0.name, isServer: isServer, wait: clients.wait(for: later[$0.name] ?? [], after: heal))
      }
    }
    return targets(isServer: true) { server($0).map { "on \($0)" } }
      + targets(isServer: false) { operation in
        clients.field("key", of: operation).map { "that \(operation.isRead ? "reads" : "writes") the key \($0)" }
      }
      + targets(isServer: false) { "`\($0.name)`" }
  }
}
