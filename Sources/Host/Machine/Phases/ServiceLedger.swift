import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorkloads

/// Tracks client successes and failures per server, key and operation kind. All hosts of a run share one instance.
final class ServiceLedger {
  /// A class of operations that can fail independently of other classes.
  struct Kind: Hashable {
    let function: Function
    /// Whether the operation is a transaction that includes a write. Such transactions are tracked separately,
    /// because a system that rejects all writes can still commit read-only transactions.
    let isWritingTransaction: Bool

    init(_ operation: Operation) {
      function = operation.function
      isWritingTransaction =
        operation.name == "txn" && operation.value?.elements.contains { $0.elements.first != "r" } == true
    }

    var phrase: String { isWritingTransaction ? "transaction with a write" : "`\(function.name)`" }
  }

  enum Subject: Hashable {
    case cluster
    case server(String)
    case kind(Kind)
    case key(Value, Kind)
    case kindOnServer(Kind, String)

    var server: String? {
      switch self {
      case .server(let name), .kindOnServer(_, let name): name
      case .cluster, .kind, .key: nil
      }
    }

    /// A description for failure messages, such as `operation on n2`. Messages prefix it with "no".
    var phrase: String {
      switch self {
      case .cluster: "operation"
      case .server(let name): "operation on \(name)"
      case .kind(let kind): kind.phrase
      case .kindOnServer(let kind, let name): "\(kind.phrase) on \(name)"
      case .key(let key, let kind): "\(kind.phrase) of the key \(key)"
      }
    }
  }

  struct Attempt {
    let operation: Operation
    let client: Int
    let invokedAt: Instant
    var outcome: Outcome?
    /// The total number of successful operations that had been recorded when this attempt completed.
    var successesBefore = 0

    var server: String? { outcome?.server ?? operation.server }
  }

  /// The most recently invoked successful operation and failed operation for one server, key or operation kind.
  struct SubjectStatus {
    var success: Attempt?
    var failure: Attempt?

    var hasWorked: Bool { success != nil }

    func isServing(since heal: Instant) -> Bool {
      success.map { $0.invokedAt >= max(heal, failure?.invokedAt ?? .zero) } ?? false
    }
  }

  private let workload: (any Workload)?
  private var statuses: [Subject: SubjectStatus] = [:]
  /// All tracked servers, keys and operation kinds, in order of first use.
  private var subjects: [Subject] = []
  /// The (operation kind, server) pairs that must work again after the faults end. A kind is included only if
  /// several servers accepted it during the same period. Other kinds may recover on a different server, because a
  /// demoted primary may legitimately reject writes.
  private var sharedKinds: Set<Subject> = []
  private(set) var open: [RequestID: Attempt] = [:]
  private(set) var successes = 0
  /// The time at which the last successful operation ended.
  private(set) var lastSuccessAt: Instant?
  private(set) var completions = 0
  /// An operation number greater than that of any operation generated so far.
  private(set) var nextNumber: UInt64 = 0
  private(set) var last: (request: RequestID, outcome: Outcome)?
  /// The time at which each client last opened a connection or sent a datagram.
  var lastDials: [Int: Instant] = [:]
  var witness: LossWitness?
  var report = SettleReport()
  var isComplete = false

  init(_ workload: (any Workload)? = nil) { self.workload = workload }

  subscript(subject: Subject) -> SubjectStatus { statuses[subject] ?? SubjectStatus() }

  /// Returns the servers, keys and operation kinds that have not yet shown recovery. To show recovery, a subject
  /// needs a successful operation after both `heal` and its own last failure.
  ///
  /// Clients do not revisit every key. A key is therefore included only if an operation on it failed after `heal`,
  /// or if that kind of operation has not recovered on any key.
  func unproven(since heal: Instant) -> [Subject] {
    subjects.filter { subject in
      switch subject {
      case .key(_, let kind):
        let hasFailed = self[subject].failure.map { $0.invokedAt >= heal } ?? false
        let isUntried = workload?.isGenerated == true && !self[.kind(kind)].isServing(since: heal)
        guard hasFailed || isUntried && self[subject].hasWorked else { return false }
      case .kindOnServer: guard sharedKinds.contains(subject) else { return false }
      case .cluster, .server, .kind: break
      }
      return !self[subject].isServing(since: heal)
    }
  }

  func isSuccess(_ outcome: Outcome, of operation: Operation) -> Bool {
    guard outcome.kind == .fail else { return outcome.kind == .ok }
    // A client that reports its own history represents a compare-and-set mismatch as a failure without an error.
    guard outcome.error != nil else { return operation.function == .cas && workload?.isGenerated == false }
    return Lock.isTaken(operation, outcome)
  }

  /// Whether the operation is a write that had nothing to change. Such a write does not prove that the system
  /// accepts writes.
  static func isNoOp(_ operation: Operation, _ outcome: Outcome) -> Bool {
    let isRefusedTransfer = operation.function == .transfer && outcome.value == .truth(false)
    return outcome.kind == .ok && (isRefusedTransfer || operation.function == .addAmount && operation.value == 0)
  }

  func begin(_ operation: Operation, _ request: RequestID, by client: Int, at now: Instant) {
    open[request] = Attempt(operation: operation, client: client, invokedAt: now)
    if request.rawValue < RequestID.firstFinal { nextNumber = max(nextNumber, request.rawValue + 1) }
  }

  func end(_ request: RequestID, with outcome: Outcome, at now: Instant) {
    guard var attempt = open.removeValue(forKey: request) else { return }
    last = (request, outcome)
    completions += 1
    witness?.observe(attempt.operation, invokedAt: attempt.invokedAt, outcome)
    let operation = attempt.operation
    // Some operations succeed without any request, such as the release of a lock that the client does not hold.
    guard let workload, !workload.isGenerated || workload.probedFunctions.contains(operation.function) else {
      return
    }
    guard !Self.isNoOp(operation, outcome) else { return }
    let hasSucceeded = isSuccess(outcome, of: operation)
    if hasSucceeded {
      successes += 1
      lastSuccessAt = now
    }
    attempt.outcome = outcome
    attempt.successesBefore = successes
    var affected = [Subject.cluster]
    if !Lock.isTaken(operation, outcome) { affected.append(.kind(Kind(operation))) }
    if let server = attempt.server {
      affected += [.server(server), .kindOnServer(Kind(operation), server)]
      if hasSucceeded { recordSharing(of: Kind(operation), by: server) }
    }
    if let key = operation.key { affected.append(.key(key, Kind(operation))) }
    let slot: WritableKeyPath<SubjectStatus, Attempt?> = hasSucceeded ? \.success : \.failure
    for subject in affected where attempt.invokedAt >= self[subject][keyPath: slot]?.invokedAt ?? .zero {
      if statuses[subject] == nil { subjects.append(subject) }
      statuses[subject, default: SubjectStatus()][keyPath: slot] = attempt
    }
  }

  /// Records in `sharedKinds` that `server` and another server both serve operations of this kind. This applies if
  /// the previous success was on the other server, and such operations have succeeded and never failed on both.
  private func recordSharing(of kind: Kind, by server: String) {
    guard kind.function != .test, let previous = self[.kind(kind)].success?.server, previous != server else {
      return
    }
    let both = [previous, server].map { Subject.kindOnServer(kind, $0) }
    if both.allSatisfy({ self[$0].hasWorked && self[$0].failure == nil }) { sharedKinds.formUnion(both) }
  }

  /// Discards the pending operations of a crashed client, which will never complete.
  func dropOperations(of client: Int) {
    for (request, attempt) in open.sorted(by: { $0.key.rawValue < $1.key.rawValue }) where attempt.client == client
    {
      open[request] = nil
      last = (request, Outcome(.info, because: .init("the client crashed", code: "client-lost")))
    }
  }
}
