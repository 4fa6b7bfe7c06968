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
  /// The generator. An operation depends only on its number and on the choices, so that others can be left out.
  func operation(number: UInt64, choices: Choices) -> Operation
  /// The operations that together read everything that the workload can have written.
  var finalReads: [Operation] { get }
  /// The checker. Returns the first answer that no correct system gives.
  func anomaly(in history: History) -> Anomaly?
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
    Counter.strict, Counter.growing, Counter.signed, Log(),
  ]
}

extension Workload {
  package var keys: [Key<Self>] { [] }
  package var finalReads: [Operation] { [] }
  package var model: (any ConsistencyModel)? { nil }
  package var simplifications: [@Sendable (inout Self) -> Void] { [] }
  package var prepared: Self { self }

  package var vocabulary: Vocabulary {
    (model as? Linearizability.Model).map { .store($0) } ?? .functions(functions)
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

  /// - Parameter words: follow the name of the server.
  init(_ invariant: StaticText, _ call: Call, _ words: String) {
    self.invariant = invariant
    self.call = call
    detail = "\(call.server ?? "the cluster") \(words)"
  }
}

/// The operations of one run by their numbers: the generated ones, and the final reads.
package struct Generator: RequestSource {
  package typealias Response = Outcome

  package let workload: any Workload
  package let finalReads: [Operation]
  /// Changes an operation into one that the client can send.
  package var adapt: (@Sendable (inout Operation, _ number: UInt64, Choices) -> Void)?

  /// - Parameter servers: the nodes through each of which everything is read; empty if the client cannot choose.
  package init(_ workload: any Workload, hasFinalReads: Bool = false, through servers: [String] = []) {
    self.workload = workload
    let reads = hasFinalReads ? workload.finalReads : []
    let targets: [String?] = servers.isEmpty ? [nil] : servers
    finalReads = reads.flatMap { read in
      targets.map { server in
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
