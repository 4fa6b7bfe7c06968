import FaultlineConsistency
import FaultlineHistories
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives

/// Classifies what is wrong with a history that is not linearizable, so that different bugs are different findings.
package struct RegisterSymptoms {
  /// A read returned a value that no client wrote.
  package static let unknownValue = "unknown-value"
  /// A read returned the value of a write that had been reported as failed.
  package static let failedWriteRead = "failed-write-applied"
  /// A read missed a write, and the final reads missed it too.
  package static let lostWrite = "lost-write"
  /// A read missed a write that a later read saw.
  package static let staleRead = "stale-read"
  package static let ids = [unknownValue, failedWriteRead, lostWrite, staleRead]

  private let history: History
  /// The first example of each symptom.
  private var found: [Symptom] = []
  /// The symptom of each operation that read an impossible value, keyed by the operation's number.
  private var symptomIDs: [UInt64: String] = [:]

  /// Returns the symptoms of a history, starting with that of the operation that `explanation` blames.
  ///
  /// - Parameter hadRestart: whether a node restarted. It decides between a lost write and a stale read if the key was
  ///   overwritten before anyone read it again.
  static func all(in history: History, _ explanation: LinearizabilityExplanation, hadRestart: Bool) -> [Symptom] {
    var scan = RegisterSymptoms(history: history)
    guard history.operations.allSatisfy({ $0.function != .append && $0.function != .add }) else {
      return [Symptom("linearizable")]
    }
    let keys = Dictionary(grouping: history.operations, by: \.key)
    for key in keys.keys.sorted() { scan.scan(keys[key] ?? []) }
    // A replica that has lost a write also serves stale reads.
    if scan.found.contains(where: { $0.id == lostWrite }) { scan.found.removeAll { $0.id == staleRead } }
    var first = scan.found.first { $0.id == scan.symptomIDs[explanation.culprit.number] }
    first = first ?? scan.found.first { [lostWrite, staleRead].contains($0.id) }
    var symptom = Symptom(first?.id ?? (hadRestart ? lostWrite : staleRead))
    if first == nil { symptom.alternative = hadRestart ? staleRead : lostWrite }
    return [symptom] + scan.found.filter { $0.id != symptom.id }
  }

  private init(history: History) { self.history = history }

  /// Finds the reads of one key that are wrong in every possible order. `operations` are in order of invocation.
  private mutating func scan(_ operations: [History.Entry]) {
    let writes = Dictionary(grouping: operations.filter { $0.function != .read }, by: Self.written)
    let reads = operations.filter {
      $0.outcome == .ok && $0.consistency == .linearizable && Self.observed($0) != nil
    }
    var completed = operations.filter { $0.function != .read && $0.outcome == .ok }.sorted { $0.end < $1.end }[...]
    var latestWriteCall = Int64.min
    var firstOutdated: History.Entry?
    for read in reads {
      guard let value = Self.observed(read) else { continue }
      while let write = completed.first, write.end < read.call {
        latestWriteCall = max(latestWriteCall, completed.removeFirst().call)
      }
      let attempts = (writes[value] ?? []).filter { $0.call <= read.end }
      let sources = attempts.filter { $0.outcome == .ok || $0.outcome == .unknown }
      let initial: Int64? = value == history.initial ? .min : nil
      guard let lastEnd = sources.map({ $0.outcome == .ok ? $0.end : .max }).max() ?? initial else {
        let isUnknown = attempts.isEmpty
        add(
          isUnknown ? Self.unknownValue : Self.failedWriteRead, read,
          isUnknown ? "which no client wrote" : "whose write had failed")
        symptomIDs[read.number] = isUnknown ? Self.unknownValue : Self.failedWriteRead
        continue
      }
      if lastEnd < latestWriteCall {
        firstOutdated = firstOutdated ?? read
        if read.number >= RequestID.firstFinal { add(Self.lostWrite, read, "although a later write had succeeded") }
      } else if let firstOutdated, read.call > firstOutdated.end, Self.observed(firstOutdated) != value,
        !sources.isEmpty, sources.allSatisfy({ $0.outcome == .ok && $0.end < firstOutdated.call })
      {
        add(Self.staleRead, firstOutdated, "although a later write had succeeded")
      }
    }
  }

  private mutating func add(_ id: String, _ read: History.Entry, _ clause: String) {
    guard !found.contains(where: { $0.id == id }) else { return }
    var symptom = Symptom(id)
    let key = read.key == 0 ? "" : " \(history.text(read.key))"
    symptom.detail =
      "failed: linearizability violated: at \(HumanFormat.moment(read.end)), \(history.processes[Int(read.process)]) "
      + "read\(key) and got \(history.brief(Self.observed(read) ?? 0)), \(clause)"
    found.append(symptom)
  }

  private static func written(_ write: History.Entry) -> Int32 { write.function == .delete ? 0 : write.value }

  /// Returns the value that a successful operation found, or nil if it only writes.
  private static func observed(_ operation: History.Entry) -> Int32? {
    operation.function == .read ? operation.value : operation.function == .cas ? operation.expected : nil
  }
}
