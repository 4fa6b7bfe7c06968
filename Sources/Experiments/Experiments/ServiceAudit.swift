import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

/// Looks at each server, client and key of real programs. One success anywhere proves nothing about the rest.
struct ServiceAudit {
  typealias Operation = ClientMeasures.Operation

  /// The operations of one server, client or key, in the order in which they ended.
  struct Part {
    let name: String
    var operations: [Operation]

    /// Whether it was tried, and never with success.
    var isUnserved: Bool {
      operations.contains { $0.outcome != nil } && !operations.contains(where: \.isServed)
    }
  }

  /// How many failures in a row are no accident.
  static let fewFailures = 3

  private let clients: ClientMeasures
  private let operations: [Operation]
  /// nil if no fault was injected.
  private let firstFault: Instant?

  /// nil unless the nodes are real processes.
  init?(_ clients: ClientMeasures, _ operations: [Operation]? = nil) {
    guard clients.scenario.cluster.program.kind.usesRealProcesses else { return nil }
    self.clients = clients
    self.operations = operations ?? clients.operations
    firstFault = clients.recording.faults.flatMap(\.occurrences).map(\.from).min()
  }

  /// In the natural order of their names. Operations without a name belong to no part.
  private func parts(of operations: [Operation], by name: (Operation) -> String?) -> [Part] {
    var parts: [String: [Operation]] = [:]
    for operation in operations {
      if let name = name(operation) { parts[name, default: []].append(operation) }
    }
    return parts.map(Part.init).sorted { ($0.name.count, $0.name) < ($1.name.count, $1.name) }
  }

  /// nil also for a node that was retired, which owes nothing.
  private func server(_ operation: Operation) -> String? {
    let name = clients.field("server", of: operation)
    return clients.recording.absent.contains { clients.recording.processes[$0.index] == name } ? nil : name
  }

  private func client(_ operation: Operation) -> String {
    clients.recording.processes[clients.recording.history[operation.invocation].process]
  }

  // MARK: Parts that never served

  private var unservedServers: [Part] { parts(of: operations, by: server).filter(\.isUnserved) }

  private var unservedClients: [Part] {
    let machines = parts(of: operations, by: client).filter(\.isUnserved)
    let threads = parts(of: operations) { operation in
      guard !machines.contains(where: { $0.name == client(operation) }) else { return nil }
      return clients.field("thread", of: operation).map { "process \($0) of \(client(operation))" }
    }
    return machines + threads.filter { $0.isUnserved && !isReplacement($0) }
  }

  /// In Jepsen's histories, a thread gets a new number after each unknown outcome. During a fault, many numbers then have a
  /// single operation.
  private func isReplacement(_ thread: Part) -> Bool {
    guard let firstFault, let first = thread.operations.first, first.ended >= firstFault else { return false }
    return !thread.operations.dropLast().contains { $0.outcome == .info }
      && thread.operations.last?.outcome != .fail
  }

  /// The indices in the history of the invocations that went to a server, or came from a client, without any success.
  var operationsOfUnserved: Set<Int> {
    guard operations.contains(where: \.isServed) else { return [] }
    return Set((unservedServers + unservedClients).flatMap(\.operations).map(\.invocation))
  }

  private func lastError(of operations: [Operation]) -> String {
    let failed = operations.filter { $0.outcome != nil && !$0.isServed }.max { $0.ended < $1.ended }
    return failed.flatMap(clients.error(of:)).map { "; the last error was: \($0)" } ?? ""
  }

  /// Why the run proves too little about the cluster, one sentence each.
  var doubts: [String] {
    guard let workload = clients.scenario.workload else { return [] }
    guard operations.contains(where: \.isServed) else {
      return [
        operations.isEmpty ? "no client began an operation" : "no operation succeeded" + lastError(of: operations)
      ]
    }
    let planned = operations.filter(clients.isPlanned)
    guard planned.isEmpty || planned.contains(where: \.isServed) || workload.only != nil else {
      return [notServing ?? "no operation succeeded before the settle phase" + lastError(of: planned)]
    }
    var doubts: [String] = []
    func note(_ parts: [Part], _ words: (_ names: String, _ count: String) -> String) {
      guard !parts.isEmpty else { return }
      let operations = parts.flatMap(\.operations)
      let names = parts.count > 6 ? parts.prefix(5).map(\.name) + ["\(parts.count - 5) more"] : parts.map(\.name)
      doubts.append(
        words(names.listed, HumanFormat.count(UInt64(operations.count), "operation")) + lastError(of: operations))
    }
    note(unservedServers) { "\($0) served none of \($1)" }
    note(unservedClients) { "\($0) had no success in \($1)" }
    let kinds = parts(of: operations) { "`\($0.name)`" }
    note(kinds.filter { $0.isUnserved && $0.operations.count >= Self.fewFailures }) {
      "\($0) never succeeded, in \($1)"
    }
    if !workload.isGenerated {
      let names = clients.recording.processes.dropFirst(clients.scenario.cluster.nodes.count).prefix(
        workload.clients)
      let active = Set(operations.map(client))
      let silent = names.filter { !active.contains($0) }
      if !silent.isEmpty { doubts.append("\(silent.listed) reported no operation") }
    }
    if doubts.isEmpty, let doubt = notServing ?? lapses(.all).first?.sentence ?? gaveUp { doubts.append(doubt) }
    return doubts
  }

  /// Names a client of the user's own whose last operation failed before the last heal; nil if there is none.
  private var gaveUp: String? {
    guard clients.scenario.workload?.isGenerated == false, let heal = clients.lastHeal else { return nil }
    for part in parts(of: operations, by: client) {
      guard let last = part.operations.last, !last.isServed, last.ended < heal else { continue }
      return
        "\(part.name) stopped after a failure at \(HumanFormat.moment(last.ended.nanoseconds)), before the last heal"
        + lastError(of: [last])
    }
    return nil
  }

  /// Says what was not serving when the first fault began; nil if all was, or if nothing was tried before.
  var notServing: String? {
    guard let firstFault else { return nil }
    let ignored = operationsOfUnserved
    let before = operations.filter { $0.ended < firstFault && !ignored.contains($0.invocation) }
    let classes = parts(of: before) {
      $0.isRead ? "the cluster was not serving reads" : "the cluster was not serving writes"
    }
    let servers = parts(of: before) { server($0).map { "\($0) was not serving" } }
    // If a share of all operations fails, as in a bad network, a few failures in a row say nothing.
    let part = (classes + servers).first { part in
      let failures = part.operations.reversed().prefix { !$0.isServed }.count
      return part.isUnserved || failures >= Self.fewFailures && !failsSporadically(part.operations)
    }
    return part.map {
      "\($0.name) before the first fault, at \(HumanFormat.moment(firstFault.nanoseconds))"
        + lastError(of: $0.operations)
    }
  }

  /// Whether an operation has failed between two successes.
  private func failsSporadically(_ operations: [Operation]) -> Bool {
    operations.drop { !$0.isServed }.drop(while: \.isServed).contains(where: \.isServed)
  }

  // MARK: Parts that have stopped serving

  /// The last operations of the cluster, of a server or of a key, which all failed although no fault was active.
  struct Lapse {
    let sentence: String
    let length: Nanoseconds
    let hasServed: Bool
  }

  func lapses(_ kinds: Scenario.Operations) -> [Lapse] {
    guard let heal = clients.lastHeal else { return [] }
    let ignored = operationsOfUnserved
    let all = operations.filter {
      $0.outcome != nil && kinds.contains($0.name.description) && !ignored.contains($0.invocation)
    }
    let classes = parts(of: all) { "of the kind `\($0.operationClass)`" }
    let groups = classes + parts(of: all) { server($0).map { "on \($0)" } }
    let keys = parts(of: all) { clients.field("key", of: $0).map { "on the key \($0)" } }
    func lapse(of part: Part, comparedWith usual: (_ failures: ArraySlice<Operation>) -> [Operation]) -> Lapse? {
      let count = part.operations.reversed().prefix { !$0.isServed && $0.invoked >= heal }.count
      let failures = part.operations.suffix(count)
      guard count >= Self.fewFailures, let first = failures.first, let last = failures.last,
        Self.isImprobable(count, given: usual(failures))
      else { return nil }
      let from = HumanFormat.moment(first.invoked.nanoseconds)
      return Lapse(
        sentence: "the last \(count) operations \(part.name) failed, from \(from) on, while no fault was active"
          + lastError(of: [last]),
        length: last.ended - first.invoked, hasServed: part.operations.contains(where: \.isServed))
    }
    // A group is compared with its own past. A key is compared with the others at the same time, because clients may use it
    // only for a while.
    return groups.compactMap { part in
      lapse(of: part) { failures in
        let earlier = part.operations.dropLast(failures.count)
        let healed = earlier.filter { $0.invoked >= heal }
        return healed.contains(where: \.isServed) ? healed : Array(earlier)
      }
    }
      + keys.compactMap { part in
        lapse(of: part) { failures in
          let own = Set(failures.map(\.invocation))
          let span = failures[failures.startIndex].ended...failures[failures.endIndex - 1].ended
          return all.filter { span.contains($0.ended) && !own.contains($0.invocation) }
        }
      }
  }

  /// Whether so many failures in a row have a chance below 1 in 10,000 at the usual share of failures.
  private static func isImprobable(_ failures: Int, given usual: [Operation]) -> Bool {
    // Laplace's rule of succession keeps a small sample from giving a share of zero.
    let share = Double(usual.count { !$0.isServed } + 1) / Double(usual.count + 2)
    return repeatElement(share, count: failures).reduce(1, *) < 1e-4
  }

  // MARK: Recovery of each part

  /// A server, a key or a kind of operation that answered before the last heal.
  struct Owed {
    /// Follows "no operation": `on n2`.
    let words: String
    let isServer: Bool
    /// nil if no client asked it after the heal.
    let wait: ClientMeasures.Wait?
  }

  /// How many failures of one server or key show that it has not recovered.
  private var failuresThatCount: Int {
    let ignored = operationsOfUnserved
    let calm = operations.filter { $0.ended < firstFault ?? .never && !ignored.contains($0.invocation) }
    return parts(of: calm) { server($0) ?? "" }.contains { failsSporadically($0.operations) } ? Self.fewFailures : 1
  }

  /// Those that have certainly taken longer than `bound`.
  func late(_ owed: [Owed], beyond bound: Nanoseconds) -> [Owed] {
    let enough = failuresThatCount
    return owed.filter { part in
      part.wait.map { $0.least > bound && ($0.failures == 0 || $0.failures >= enough) } ?? false
    }
  }

  /// Any success counts for a server, because a replica may rightly refuse writes. A key owes both reads and writes.
  func owed(_ kinds: Scenario.Operations, after heal: Instant) -> [Owed] {
    let served = operations.filter { $0.isServed && $0.invoked < heal && kinds.contains($0.name.description) }
    let asked = clients.afterHeal(kinds).filter { $0.invoked >= heal }
    func owed(isServer: Bool, _ words: (Operation) -> String?) -> [Owed] {
      let later = Dictionary(uniqueKeysWithValues: parts(of: asked, by: words).map { ($0.name, $0.operations) })
      return parts(of: served, by: words).map {
        Owed(words: $0.name, isServer: isServer, wait: clients.wait(for: later[$0.name] ?? [], after: heal))
      }
    }
    return owed(isServer: true) { server($0).map { "on \($0)" } }
      + owed(isServer: false) { operation in
        clients.field("key", of: operation).map { "that \(operation.isRead ? "reads" : "writes") the key \($0)" }
      }
      + owed(isServer: false) { "`\($0.name)`" }
  }
}
