import FaultlineHistories
import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// What clients do, and how the answers are judged. A workload knows no program: a program has a client, which turns
/// operations into requests.
///
/// A new workload is a file with a type that conforms to this protocol, and an entry in `AnyWorkload.all`.
package protocol Workload: Hashable, Sendable {
  /// The value of `workload.type`.
  var name: String { get }
  /// Its own keys in the section `workload`.
  var keys: [Key<Self>] { get }
  /// The functions that its operations have with these settings.
  var functions: [Function] { get }
  /// Further functions that the histories of other tools have.
  var otherFunctions: [Function] { get }
  /// The generator. An operation depends only on its number and on the choices, so that others can be left out.
  func operation(number: UInt64, choices: Choices) -> Operation
  /// The operations that together read everything that those with numbers below `operations` can have written.
  func finalReads(after operations: UInt64) -> [Operation]
  /// Whether its checker proves little without final reads, so that a scenario has them unless it says otherwise.
  var needsFinalReads: Bool { get }
  /// Whether a final read changes nothing, and means the same for each client.
  var hasPlainReads: Bool { get }
  /// The argument that a client takes from what it remembers; nil if the operation has none.
  func argument(of operation: Operation, remembering memory: [String: Value]) -> Value?
  /// Updates what a client remembers, which is lost with its process.
  func remember(_ operation: Operation, _ outcome: Outcome, in memory: inout [String: Value])
  /// The checker. A violation is the first answer that no correct system gives.
  func check(_ history: History) -> WorkloadVerdict
  /// For a workload that allows late delivery: acknowledged data that the latest final reads lack. Verification repeats the final
  /// reads until there is none.
  func missingData(in history: History) -> Anomaly?
  /// The functions that a healthy system performs for any client at any time. The first one overwrites nothing, unless the workload
  /// has no other.
  var probedFunctions: [Function] { get }
  /// What `linearizable` means for it; nil if it means nothing.
  var model: (any ConsistencyModel)? { get }
  /// Changes that may make the settings simpler, in the order in which they are tried.
  var simplifications: [@Sendable (inout Self) -> Void] { get }
  /// An equal workload whose generator is faster, because it has computed tables in advance.
  var prepared: Self { get }
}

extension AnyWorkload {
  /// All workloads, with their default settings.
  package static let all: [any Workload] = [
    Register(), Register.maelstrom, Register.reported, Echo(), UniqueIDs(), Broadcast(), GrowingSet(),
    Counter.strict, Counter.growing, Counter.signed, Log(), RandomTransactions.lists, RandomTransactions.registers,
    LongFork(),
    Bank(), FullSet(), Queue.exact, Queue.total, Lock.plain, Lock.fenced, Watch(), TestRuns(),
  ]
}

extension Workload {
  package var keys: [Key<Self>] { [] }
  package var otherFunctions: [Function] { [] }
  package func finalReads(after operations: UInt64) -> [Operation] { [] }
  /// The final reads of a short run.
  package var finalReads: [Operation] { finalReads(after: 1) }
  package var needsFinalReads: Bool { false }
  package var hasPlainReads: Bool { true }
  package func missingData(in history: History) -> Anomaly? { nil }
  package var probedFunctions: [Function] { functions }
  package func argument(of operation: Operation, remembering memory: [String: Value]) -> Value? { nil }
  package func remember(_ operation: Operation, _ outcome: Outcome, in memory: inout [String: Value]) {}
  package var model: (any ConsistencyModel)? { nil }
  package var simplifications: [@Sendable (inout Self) -> Void] { [] }
  package var prepared: Self { self }

  package var vocabulary: Vocabulary {
    (model as? Linearizability.Model).map { .store($0) } ?? .functions(functions + otherFunctions)
  }
  /// Whether the scenario says which operations there are, and when. Otherwise the clients decide this themselves.
  package var isGenerated: Bool { name != Register.reported.name }

  package var erasedKeys: [Key<AnyWorkload>] { keys.map { $0.within(\AnyWorkload[or: self]) } }
  package var erasedSimplifications: [(inout AnyWorkload) -> Void] {
    simplifications.map { change in { change(&$0[or: self]) } }
  }
}

/// A workload of any type, as a value.
package struct AnyWorkload: Hashable, Sendable {
  package var base: any Workload

  package init(_ base: any Workload) { self.base = base }

  package subscript<W: Workload>(or standard: W) -> W {
    get { base as? W ?? standard }
    set { base = newValue }
  }

  package static func == (left: Self, right: Self) -> Bool { AnyHashable(left.base) == AnyHashable(right.base) }
  package func hash(into hasher: inout Hasher) { base.hash(into: &hasher) }
}

/// An answer that violates an invariant of a workload.
package struct Anomaly: Sendable {
  package let invariant: StaticText
  package let call: Call
  /// A sentence that says what was found and what was expected.
  package let detail: String
  /// The other operations that show it.
  private let others: [Call]

  /// - Parameter words: follow the name of the server.
  init(_ invariant: StaticText, _ call: Call, _ words: String, besides others: [Call] = []) {
    self.invariant = invariant
    self.call = call
    self.others = others
    detail = "\(call.server ?? "the cluster") \(words)"
  }

  package func proof(in history: History) -> Proof { Proof("\(invariant)", detail, others + [call], in: history) }
}

package typealias WorkloadVerdict = HistoryVerdict<Anomaly>

extension WorkloadVerdict {
  /// The verdict on a history without an anomaly, if any result could have been one.
  static func results(of history: History, atLeast least: Int = 1) -> Self {
    // Jepsen repeats the argument of an `add` as its result.
    let results = history.calls.count { $0.isOK && $0.operation.function.name != "add" }
    guard results >= least else {
      return .inconclusive("not checked: \(results == 0 ? "no" : "only one") operation has a result")
    }
    return .held("\(HumanFormat.count(UInt64(results), "result")) checked")
  }
}

extension History {
  /// The latest successful final read through each server.
  var latestFinalReads: [Call] {
    var servers: Set<String?> = []
    return calls.reversed().filter { $0.isFinal && $0.isOK && servers.insert($0.server).inserted }
  }
}

/// What one client of a workload remembers between its operations.
package struct ClientMemory: Sendable {
  private let workload: any Workload
  private var memory: [String: Value] = [:]

  package init(_ workload: any Workload) { self.workload = workload }

  /// The argument that is sent in the place of the operation's value; nil if the value is sent.
  package func argument(of operation: Operation) -> Value? { workload.argument(of: operation, remembering: memory) }

  package mutating func remember(_ operation: Operation, _ outcome: Outcome) {
    workload.remember(operation, outcome, in: &memory)
  }
}

/// The operations of one run by their numbers: the generated ones, and the final reads.
package struct Generator: RequestSource {
  package typealias Response = Outcome

  package let workload: any Workload
  package let finalReads: [Operation]
  /// Changes an operation into one that the client can send.
  package var adapt: (@Sendable (inout Operation, _ number: UInt64, Choices) -> Void)?

  /// - Parameters:
  ///   - operations: a bound for the numbers of the generated operations; nil if there are no final reads.
  ///   - servers: the nodes through each of which everything is read; empty if the client cannot choose.
  package init(_ workload: any Workload, readsAfter operations: UInt64? = nil, through servers: [String] = []) {
    self.workload = workload
    let reads = operations.map(workload.finalReads(after:)) ?? []
    // The first server is read again at the end, which shows whether a late write has come between the reads.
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
  /// A number below `bound` for an operation. Its choices are told apart by `occurrence`.
  func draw(for operation: UInt64, _ occurrence: UInt64, below bound: UInt64) -> UInt64 {
    choose(Purpose(81, "workload-operation"), Entities(operation), occurrence, below: bound)
  }
}
