import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// One attempt to use the system: an operation of a client, or a health check.
package struct Attempt: Hashable, Codable, Sendable {
  package enum Origin: Codable, Sendable {
    case workload, healthCheck
    /// An operation of the workload that a healthy system may reject, or that needs no server, such as the release
    /// of a lock that the client does not hold.
    case auxiliary
    /// A request that Faultline added to the workload, such as a final read.
    case probe
  }

  /// Attempts that can fail independently of others.
  package struct Kind: Hashable, Codable, Sendable {
    package let name: StaticText
    /// Whether this is a transaction with a write. A system that rejects all writes can still commit the others.
    package var isWritingTransaction = false
    /// The method and the URL of a plain request. Each has its own errors, unlike the keys of a store.
    package var request: Value?
    /// The node whose health is checked; nil for operations.
    package var node: Int?

    package init(_ name: StaticText) { self.name = name }
  }

  /// A way in which a response can be worse than it is without faults. See `ResponseQuality`.
  package enum Degradation: CaseIterable, Codable, Sendable { case slow, conflict, status }

  package var origin = Origin.workload
  package var kind: Kind
  /// The index of the process that made the attempt.
  package var client: Int
  /// The client's identifier for the thread that made the attempt; nil if it has only one.
  package var thread: Value?
  /// The name of the node that got the request; nil if it is unknown.
  package var server: String?
  package var key: Value?
  package var invoked: Instant
  /// The time of the outcome, or the present if there is none yet.
  package var ended: Instant
  /// Nil while the attempt is pending.
  package var outcome: OutcomeKind?
  /// Whether the system responded, but had a reason to change nothing, such as a conflict or a lock that is taken.
  package var isRefused = false
  /// Whether one server may answer from its own state, so that a success says nothing about the cluster.
  package var isLocal = false
  /// Why the attempt counts as failed although the system responded; nil if it does not.
  package var degradation: Degradation?
  /// The HTTP status of a plain request that succeeded.
  package var status: Int16?
  package var error: FailureReason?
  /// The position in the order of invocation.
  package var position = 0

  package init(_ kind: Kind, by client: Int, at time: Instant) {
    self.kind = kind
    self.client = client
    invoked = time
    ended = time
  }

  package init(healthCheckOf node: Int, during times: Range<Instant>, failure: FailureReason?) {
    self.init(Kind("health check"), by: node, at: times.lowerBound)
    kind.node = node
    origin = .healthCheck
    ended = times.upperBound
    outcome = failure == nil ? .ok : .fail
    error = failure
  }

  package var name: StaticText { kind.name }
  package var isServed: Bool { outcome == .ok || isRefused }
  package var hasFailed: Bool { outcome != nil && !isServed }
  /// Whether the system refused for a reason of its own, and not because a comparison failed.
  package var isConflict: Bool { isRefused && error != nil }
  package var hasSucceeded: Bool { isServed && !isConflict }
  /// Whether the attempt waits for other clients, so that it may take any time, or be refused.
  package var waitsForLock: Bool { name == "acquire" }
  package var isRead: Bool { name == "get" || name == "read" }

  /// The class under which outages are measured: `read` or `write` for key-value operations, and otherwise the name.
  package var operationClass: StaticText { isRead ? "read" : Self.writes.contains(name) ? "write" : name }

  private static let writes: [StaticText] = ["put", "write", "delete", "cas", "append", "add"]
}

/// A part of the system or of its workload that can fail while the others work.
package enum Subject: Hashable, Sendable {
  case server(String)
  case kind(Attempt.Kind)
  case client(Int)
  case kindOnServer(Attempt.Kind, String)
  case thread(Value, client: Int)
  case key(Value, Attempt.Kind)

  package enum Dimension: CaseIterable, Sendable { case server, kind, client, kindOnServer, thread, key }

  /// What stays the same when a bug strikes another server, client or key.
  package var category: String {
    switch self {
    case .server: "server"
    case .client, .thread: "client"
    case .kind(let kind), .kindOnServer(let kind, _): kind.name.description
    case .key: "key"
    }
  }

  /// Returns the attempts of this subject as a noun phrase, such as `operation on n2`.
  ///
  /// - Parameter names: the names of the processes.
  package func phrase(_ names: [String]) -> String {
    switch self {
    case .server(let name): "operation on \(name)"
    case .kind(let kind):
      kind.node.map { "health check of \(names[$0])" } ?? kind.request.map { "request `\($0)`" }
        ?? (kind.isWritingTransaction ? "transaction with a write" : "`\(kind.name)`")
    case .client(let client): "operation of \(names[client])"
    case .kindOnServer(let kind, let name): "\(Subject.kind(kind).phrase(names)) on \(name)"
    case .thread(let thread, let client): "operation of process \(thread) of \(names[client])"
    case .key(let key, let kind): "\(Subject.kind(kind).phrase(names)) of the key \(key)"
    }
  }
}

extension Attempt {
  /// Returns the subject to which the attempt belongs; nil if it has none in that dimension.
  package func subject(_ dimension: Subject.Dimension) -> Subject? {
    switch dimension {
    case .server: server.map(Subject.server)
    case .kind: .kind(kind)
    case .client: origin == .healthCheck ? nil : .client(client)
    case .kindOnServer: server.map { .kindOnServer(kind, $0) }
    case .thread: thread.map { .thread($0, client: client) }
    case .key: key.map { .key($0, kind) }
    }
  }
}

extension Sequence<Attempt> {
  /// Groups the attempts by their subjects, in the order of first use.
  package func grouped(by dimension: Subject.Dimension) -> [(subject: Subject, attempts: [Attempt])] {
    var positions: [Subject: Int] = [:]
    var groups: [(subject: Subject, attempts: [Attempt])] = []
    for attempt in self {
      guard let subject = attempt.subject(dimension) else { continue }
      let position = positions[subject] ?? groups.count
      if positions.updateValue(position, forKey: subject) == nil { groups.append((subject, [])) }
      groups[position].attempts.append(attempt)
    }
    return groups
  }
}

/// Pairs the invocations and outcomes of a history.
package struct AttemptLog: Sendable {
  /// Conflicts are an outage once they outnumber the successes by more than this. The baseline may still tolerate them.
  private static let maxConflictLead = 8

  /// The attempts that have ended, in that order.
  package private(set) var completed: [Attempt] = []
  /// Keyed by the number of the operation.
  private var open: [UInt64: Attempt] = [:]
  private var invocations = 0
  /// Never iterated.
  private var conflictLeads: [Subject: Int] = [:]
  private let auxiliaryNames: [StaticText]
  private let localReadModes: [Value]

  /// - Parameters:
  ///   - auxiliaryNames: see `Attempt.Origin.auxiliary`.
  ///   - localReadModes: the values of the field `consistency` that make a read local.
  package init(auxiliaryNames: [StaticText] = [], localReadModes: [Value] = []) {
    self.auxiliaryNames = auxiliaryNames
    self.localReadModes = localReadModes
  }

  /// The attempts without an outcome, in the order of their invocation.
  package var pending: [Attempt] { open.values.sorted { $0.position < $1.position } }

  /// Adds the next event. A second invocation with the same number replaces the first.
  package mutating func add(_ event: HistoryEvent) {
    guard case .outcome(let outcome) = event.kind else { return open[event.operation] = begin(event) }
    guard var attempt = open.removeValue(forKey: event.operation) else { return }
    attempt.ended = event.at
    attempt.outcome = event.wasPendingAtEnd ? nil : outcome
    for field in event.fields {
      if field.name == "server" { attempt.server = attempt.server ?? field.value.text }
      if field.name == "argument", attempt.name == "release", field.value != .null { attempt.origin = .workload }
      if field.name == "value", attempt.name == "transfer" { attempt.isRefused = field.value == .truth(false) }
      if field.name == "value", attempt.kind.request != nil {
        attempt.status = field.value.integer.map(Int16.init(clamping:))
      }
      guard field.name == "error", outcome != .ok, let text = field.value.text else { continue }
      attempt.error = FailureReason(text, event.errorClues ?? [.message(text)])
    }
    if outcome != .ok {
      // The client protocol marks a conflict by this prefix, and a mismatch by the lack of an error.
      let isExpected = attempt.error?.description.hasPrefix("conflict") ?? (attempt.name == "cas")
      attempt.isRefused = outcome == .fail && isExpected
    }
    if attempt.isConflict || !conflictLeads.isEmpty, !attempt.waitsForLock { countConflict(&attempt) }
    completed.append(attempt)
  }

  private mutating func countConflict(_ attempt: inout Attempt) {
    let change = attempt.isConflict ? 1 : attempt.isServed ? -1 : 0
    for subject in [Subject.Dimension.kind, .kindOnServer, .key].compactMap(attempt.subject) {
      let lead = conflictLeads[subject, default: 0] + change
      conflictLeads[subject] = lead > 0 ? min(lead, Self.maxConflictLead) : nil
      if lead > Self.maxConflictLead { attempt.isRefused = false }
    }
  }

  private mutating func begin(_ event: HistoryEvent) -> Attempt {
    var attempt = Attempt(Attempt.Kind(event.name), by: event.process, at: event.at)
    attempt.position = open[event.operation]?.position ?? invocations
    invocations += 1
    if auxiliaryNames.contains(event.name) { attempt.origin = .auxiliary }
    if event.operation >= RequestID.firstProbe { attempt.origin = .probe }
    for field in event.fields {
      switch field.name {
      case "key" where event.name == "request": attempt.kind.request = field.value
      case "key": attempt.key = field.value
      case "server": attempt.server = field.value.text
      case "thread": attempt.thread = field.value
      case "consistency": attempt.isLocal = localReadModes.contains(field.value)
      case "value" where event.name == "txn":
        attempt.kind.isWritingTransaction = field.value.elements.contains { $0.elements.first != "r" }
      default: break
      }
    }
    return attempt
  }
}
