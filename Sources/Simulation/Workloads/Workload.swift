import FaultlineConfiguration
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// A generator of client operations and a checker for their results. Workloads are independent of programs: each
/// program supplies a client that translates operations into requests.
///
/// To add a workload, create a type that conforms to this protocol and list it in `AnyWorkload.all`.
package protocol Workload: Hashable, Sendable {
  /// The name that selects the workload in a scenario's `workload.type` key.
  var name: String { get }
  /// The workload-specific keys of the scenario's `workload` section.
  var keys: [Key<Self>] { get }
  /// The functions that the workload generates with its current settings.
  var functions: [Function] { get }
  /// Additional functions accepted in histories recorded by other tools.
  var otherFunctions: [Function] { get }
  /// Generates an operation. The result depends only on `number` and `choices`, so that removing other operations
  /// does not change it.
  func operation(number: UInt64, choices: Choices) -> Operation
  /// Returns the reads to issue at the end of a run. Together, they cover all data that the workload may have
  /// written, given that it issued `operations` operations.
  func finalReads(after operations: UInt64) -> [Operation]
  /// Whether final reads are enabled by default. True for workloads whose checker can detect little without final
  /// reads.
  var needsFinalReads: Bool { get }
  /// Whether final reads are free of side effects and independent of the client that sends them.
  var hasPlainReads: Bool { get }
  /// Returns the argument that a client derives from its own state, or nil if the operation needs none.
  func argument(of operation: Operation, remembering memory: [String: Value]) -> Value?
  /// Updates a client's state after an operation. The state is lost when the client's process ends.
  func remember(_ operation: Operation, _ outcome: Outcome, in memory: inout [String: Value])
  /// Checks a history. A violation identifies the first response that no correct system could give.
  func check(_ history: History) -> WorkloadVerdict
  /// Reports acknowledged data that is missing from the latest final reads, for workloads that allow delayed
  /// delivery. Verification repeats the final reads until this returns nil.
  func missingData(in history: History) -> Anomaly?
  /// The operation types used to probe for recovery. A healthy system must accept them from any client at any time.
  /// If the workload has an operation that does not overwrite data, such an operation must be listed first.
  var probedFunctions: [Function] { get }
  /// The model that the `linearizable` expectation checks, or nil if linearizability does not apply.
  var model: ConsistencyModel? { get }
  /// The changes that the shrinker tries, in order, to simplify the workload's settings.
  var simplifications: [@Sendable (inout Self) -> Void] { get }
  /// A copy of the workload with precomputed tables that speed up operation generation.
  var prepared: Self { get }
}

extension AnyWorkload {
  /// All workloads, with their default settings.
  package static let all: [any Workload] = [
    Register(), Register.maelstrom, Register.reported, Echo(), UniqueIDs(), Broadcast(), GrowingSet(),
    Counter.strict, Counter.growing, Counter.signed, Log(), RandomTransactions.lists, RandomTransactions.registers,
    LongFork(),
    Bank(), FullSet(), Queue.exact, Queue.total, Lock.plain, Lock.fenced, Watch(), HTTPRequests(), TestRuns(),
    TestSuite(),
  ]
}

extension Workload {
  package var keys: [Key<Self>] { [] }
  package var otherFunctions: [Function] { [] }
  package func finalReads(after operations: UInt64) -> [Operation] { [] }
  /// The final reads that would follow a run of just one operation. Equivalent to `finalReads(after: 1)`.
  package var finalReads: [Operation] { finalReads(after: 1) }
  package var needsFinalReads: Bool { false }
  package var hasPlainReads: Bool { true }
  package func missingData(in history: History) -> Anomaly? { nil }
  package var probedFunctions: [Function] { functions }
  package func argument(of operation: Operation, remembering memory: [String: Value]) -> Value? { nil }
  package func remember(_ operation: Operation, _ outcome: Outcome, in memory: inout [String: Value]) {}
  package var model: ConsistencyModel? { nil }
  package var simplifications: [@Sendable (inout Self) -> Void] { [] }
  package var prepared: Self { self }

  package var vocabulary: Vocabulary {
    if case .store(let model) = model { .store(model) } else { .functions(functions + otherFunctions) }
  }
  /// Whether the simulator generates and schedules the operations. If false, the clients choose their own.
  package var isGenerated: Bool { name != Register.reported.name && name != TestSuite.name }

  package var erasedKeys: [Key<AnyWorkload>] { keys.map { $0.within(\AnyWorkload[or: self]) } }
  package var erasedSimplifications: [(inout AnyWorkload) -> Void] {
    simplifications.map { change in { change(&$0[or: self]) } }
  }
}

/// A type-erased, hashable workload.
package struct AnyWorkload: Hashable, Sendable {
  package var base: any Workload

  package init(_ base: any Workload) { self.base = base }

  package subscript<W: Workload>(or fallback: W) -> W {
    get { base as? W ?? fallback }
    set { base = newValue }
  }

  package static func == (left: Self, right: Self) -> Bool { AnyHashable(left.base) == AnyHashable(right.base) }
  package func hash(into hasher: inout Hasher) { base.hash(into: &hasher) }
}

/// A response that violates a workload invariant.
package struct Anomaly: Sendable {
  package let invariant: StaticText
  package let call: Call
  /// A message that describes what was found and what was expected.
  package let detail: String
  /// The other operations that demonstrate the violation.
  private let others: [Call]

  /// Creates an anomaly whose message is the server name followed by `phrase`.
  init(_ invariant: StaticText, _ call: Call, _ phrase: String, related others: [Call] = []) {
    self.invariant = invariant
    self.call = call
    self.others = others
    detail = "\(call.server ?? "the cluster") \(phrase)"
  }

  package func proof(in history: History) -> Proof { Proof("\(invariant)", detail, others + [call], in: history) }
}

package typealias WorkloadVerdict = HistoryVerdict<Anomaly>

extension WorkloadVerdict {
  /// Returns the verdict for a history without anomalies: passed if at least `minimum` operations returned a
  /// result, and inconclusive if fewer did.
  static func results(of history: History, atLeast minimum: Int = 1) -> Self {
    // Jepsen repeats the argument of an `add` as its result.
    let results = history.calls.count { $0.isOK && $0.operation.function.name != "add" }
    guard results >= minimum else {
      return .inconclusive("not checked: \(results == 0 ? "no" : "only one") operation has a result")
    }
    return .passed("\(HumanFormat.count(UInt64(results), "result")) checked")
  }
}

extension History {
  /// The latest successful final read through each server.
  var latestFinalReads: [Call] {
    var servers: Set<String?> = []
    return calls.reversed().filter { $0.isFinal && $0.isOK && servers.insert($0.server).inserted }
  }
}

/// The state that one workload client keeps between operations.
package struct ClientMemory: Sendable {
  private let workload: any Workload
  private var memory: [String: Value] = [:]

  package init(_ workload: any Workload) { self.workload = workload }

  /// Returns the argument to send instead of the operation's value, or nil to send the value.
  package func argument(of operation: Operation) -> Value? { workload.argument(of: operation, remembering: memory) }

  package mutating func remember(_ operation: Operation, _ outcome: Outcome) {
    workload.remember(operation, outcome, in: &memory)
  }
}

/// Generates the operation for each operation number of a run, including the reads at the end of the run.
package struct Generator: RequestSource {
  package typealias Response = Outcome

  package let workload: any Workload
  package let finalReads: [Operation]
  /// A hook that adapts each operation to what the client can send.
  package var adapt: (@Sendable (inout Operation, _ number: UInt64, Choices) -> Void)?

  /// Creates an operation generator and precomputes the final reads that verify the data at the end of a run.
  ///
  /// - Parameters:
  ///   - operations: an upper bound on the generated operation numbers, or nil for no final reads.
  ///   - servers: the nodes that each receive all final reads, or empty if the client cannot choose a server.
  package init(_ workload: any Workload, readsAfter operations: UInt64? = nil, through servers: [String] = []) {
    self.workload = workload
    let reads = operations.map(workload.finalReads(after:)) ?? []
    // Read the first server again at the end, to detect a delayed write between the reads.
    let targets: [String?] =
      servers.isEmpty ? [nil] : servers + (servers.count > 1 && workload.hasPlainReads ? [servers[0]] : [])
    finalReads = targets.flatMap { server in
      reads.map { read in
        var read = read
        read.server = server
        return read
      }
    }
  }

  package func request(number: UInt64, choices: Choices) -> Operation {
    var operation =
      number < RequestID.firstFinal
      ? workload.operation(number: number, choices: choices) : finalReads[Int(number - RequestID.firstFinal)]
    adapt?(&operation, number, choices)
    return operation
  }
}

extension Choices {
  /// Draws a random number below `bound` for an operation. `occurrence` distinguishes multiple draws for the same
  /// operation.
  func draw(for operation: UInt64, _ occurrence: UInt64, below bound: UInt64) -> UInt64 {
    choose(Purpose(81, "workload-operation"), Entities(operation), occurrence, below: bound)
  }
}
