import ArgumentParser
import FaultlineCompression
import FaultlineHistories
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineWorkloads
import Foundation

/// The model or workload against which a history file is checked.
enum HistorySubject {
  case store(Linearizability.Model)
  case transactions
  case workload(any Workload)

  private static let workloads = AnyWorkload.all.filter { !($0 is Register || $0 is RandomTransactions) }
  private static let transactionNames = ["list-append", "rw-register"]
  /// Maps Jepsen and Maelstrom workload names to Faultline's.
  private static let aliases = [
    "mutex": "lock", "fenced-mutex": "fenced-lock", "lin-kv": "kv", "txn-list-append": "list-append",
    "txn-rw-register": "rw-register",
  ]

  static let names =
    Linearizability.Model.allCases.map(\.rawValue) + transactionNames + workloads.map { $0.name } + ["mutex"]

  init?(named name: String) {
    let name = Self.aliases[name] ?? name
    if let model = Linearizability.Model(rawValue: name) {
      self = .store(model)
    } else if let workload = Self.workloads.first(where: { $0.name == name }) {
      self = .workload(workload)
    } else if Self.transactionNames.contains(name) {
      self = .transactions
    } else {
      return nil
    }
  }

  /// Infers the model or workload from the first operations of the history. Returns nil if they are ambiguous.
  init?(guessedFrom reader: HistoryReader) throws(HistoryError) {
    let sample = try reader.sample()
    let signs: KeyValuePairs = [
      "transfer": "bank", "acquire": "lock", "enqueue": "queue", "generate": "unique-ids", "poll": "kafka",
      "send": "kafka",
      "echo": "echo", "watch": "watch", "broadcast": "broadcast", "txn": "list-append",
    ]
    let functions = Set(
      sample.map { $0.function.isEmpty && $0.value.list?.first?.list != nil ? "txn" : $0.function })
    guard let name = signs.first(where: { functions.contains($0.key) })?.value ?? (reader.isJSONLines ? "kv" : nil)
    else { return nil }
    self.init(named: name)
  }

  /// The names of the consistency guarantees that can be checked. For stores and transactions, the first is the
  /// default.
  var guarantees: [String] {
    switch self {
    case .store: ["linearizable"] + SessionGuarantee.allCases.map(\.rawValue)
    case .transactions: IsolationModel.all.reversed().map(\.name)
    case .workload(let workload): workload is FullSet ? ["linearizable"] : []
    }
  }

  var description: String {
    switch self {
    case .store: "a store"
    case .transactions: "transactions"
    case .workload(let workload): "the workload \(workload.name)"
    }
  }

  mutating func adjust(total: Int64?, allowsNegativeBalances: Bool, isLinearizable: Bool) {
    if case .workload(var bank as Bank) = self {
      bank.total = total
      bank.allowsNegativeBalances = allowsNegativeBalances
      self = .workload(bank)
    } else if case .workload(var set as FullSet) = self {
      set.allowsStaleReads = !isLinearizable
      self = .workload(set)
    }
  }

  var isBank: Bool {
    guard case .workload(let workload) = self else { return false }
    return workload is Bank
  }
}

/// Parses a client history and checks it against a consistency model or a workload's invariants.
struct HistoryCheck {
  struct Result {
    /// The outcome of the check. Its `detail` holds the complete message.
    let finding: Finding
    let operations: Int
    var proofs: [Proof] = []
    var explanation: LinearizabilityExplanation?
    /// The names of the weakest isolation models that the history violates.
    var ruledOut: [String] = []

    init(_ name: String, _ outcome: Finding.Outcome, _ detail: String, operations: Int) {
      finding = Finding(name: name, outcome: outcome, detail: detail)
      self.operations = operations
    }
  }

  let reader: HistoryReader
  let budget: Int
  /// A progress callback that receives the percentage of operations checked for linearizability so far.
  let progress: (Int) -> Void

  func results(_ subject: HistorySubject, _ guarantees: [String], initial: Value) throws(HistoryError) -> [Result] {
    let names = guarantees.isEmpty ? Array(subject.guarantees.prefix(1)) : guarantees
    switch subject {
    case .workload(let workload): return [Self.result(of: workload, try History(reader, workload.vocabulary))]
    case .store(let model):
      let history = try History(reader, .store(model), initial: initial)
      return names.map {
        SessionGuarantee(rawValue: $0).map { Self.result(of: $0, history) } ?? linearizability(history, model)
      }
    case .transactions:
      let transactions = try Transactions(reader, initial: initial)
      let isolation = Isolation(transactions, budget: budget)
      return names.compactMap(IsolationModel.init(named:)).map {
        Self.result(of: $0, isolation, count: transactions.count)
      }
    }
  }

  private static func result(of model: IsolationModel, _ isolation: Isolation, count: Int) -> Result {
    let found = isolation.summary.map { "; the check \($0)" } ?? ""
    var result: Result
    switch isolation.verdict(on: .model(model)) {
    case .passed(let passDetail):
      result = Result(model.name, .passed, "\(model.name) holds: \(passDetail)\(found)", operations: count)
    case .inconclusive(let inconclusiveReason):
      result = Result(model.name, .inconclusive, "\(model.name): \(inconclusiveReason)\(found)", operations: count)
    case .violated(let proofs):
      let text = (["\(model.name) is violated\(found)."] + proofs.map(\.text)).joined(separator: "\n\n")
      result = Result(model.name, .violated, text, operations: count)
      result.proofs = proofs
    }
    result.ruledOut = isolation.ruledOut.map(\.name)
    return result
  }

  private static func result(of workload: any Workload, _ history: History) -> Result {
    let count = history.operations.count
    switch workload.check(history) {
    case .passed(let passDetail):
      return Result(workload.name, .passed, "no invariant was violated: \(passDetail)", operations: count)
    case .inconclusive(let inconclusiveReason):
      return Result(workload.name, .inconclusive, inconclusiveReason, operations: count)
    case .violated(let anomaly):
      let line = history.origins[anomaly.call.position].endLine
      let proof = anomaly.proof(in: history)
      let lines =
        ["\(anomaly.invariant) was violated in line \(line): \(anomaly.detail)"]
        + proof.operations.map { "  \($0.text)" }
      var result = Result(workload.name, .violated, lines.joined(separator: "\n"), operations: count)
      result.proofs = [proof]
      return result
    }
  }

  private static func result(of guarantee: SessionGuarantee, _ history: History) -> Result {
    let name = guarantee.rawValue
    let count = history.operations.count
    return switch guarantee.check(history) {
    case .passed:
      Result(name, .passed, "\(HumanFormat.count(UInt64(count), "operation")), \(name) holds", operations: count)
    case .violated(let sentence): Result(name, .violated, sentence, operations: count)
    case .unchecked:
      Result(
        name, .inconclusive, "not checked: \(guarantee.uncheckedReason), or no response carries a log index",
        operations: count)
    }
  }

  private func linearizability(_ history: History, _ model: Linearizability.Model) -> Result {
    func found(_ outcome: Finding.Outcome, _ detail: String) -> Result {
      Result("linearizable", outcome, detail, operations: history.operations.count)
    }
    guard Linearizability.canFail(history) else {
      return found(.inconclusive, "not checked: \(Self.reasonToSkip(history))")
    }
    let verdict = Linearizability(model, budget: budget).check(history) { checked in
      progress(checked * 100 / history.operations.count)
      return true
    }
    switch verdict {
    case .linearizable:
      let checked = Linearizability.objects(of: history).reduce(0) { $0 + $1.positions.count }
      let weak = history.operations.count { $0.consistency != .linearizable }
      let reads = HumanFormat.count(
        UInt64(weak), one: "weaker read was", many: "weaker reads were")
      let left = weak == 0 ? "" : "; \(reads) skipped"
      return found(
        .passed, "the history is linearizable: \(HumanFormat.count(UInt64(checked), "operation")) checked\(left)")
    case .violated(let explanation):
      var result = found(.violated, "not linearizable: \(explanation.text)")
      result.explanation = explanation
      result.proofs = [Proof(explanation, in: history)]
      return result
    case .unexplained(let call): return found(.violated, "not linearizable: \(call.unexplained)")
    case .inconclusive(let key):
      let object = key == 0 ? "" : " at key \(history.text(key))"
      return found(
        .inconclusive,
        "the linearizability check exhausted its budget of \(budget) steps\(object); increase --max-steps")
    }
  }

  /// Explains why the linearizability check is skipped for a history that is trivially linearizable.
  private static func reasonToSkip(_ history: History) -> String {
    let readsAndSwaps = history.operations.filter { $0.function == .read || $0.function == .cas }
    guard !history.operations.isEmpty else { return "the history has no client operations" }
    guard !readsAndSwaps.isEmpty else { return "the history has no read, so no response can be wrong" }
    guard Linearizability.isWritten(history) else {
      return "nothing was written, so every read returns the same value"
    }
    return readsAndSwaps.contains { $0.outcome == .ok }
      ? "every read has a guarantee weaker than linearizability" : "no read succeeded, so no response can be wrong"
  }
}

/// The text of a history from a file, a pipe or standard input, after decoding gzip and Jepsen's binary formats.
/// `bytes` is valid for the lifetime of the object.
final class HistoryFile {
  struct Unreadable: Error {
    let code: ExitCode
    let reason: String
  }

  private var memory = UnsafeMutableRawBufferPointer(start: nil, count: 0)
  private var isMapped = false
  var bytes: UnsafeBufferPointer<UInt8> { UnsafeBufferPointer(memory.bindMemory(to: UInt8.self)) }

  init(_ path: String) throws(Unreadable) {
    let isInput = path == "-" || path == "/dev/stdin"
    let descriptor = isInput ? STDIN_FILENO : open(path, O_RDONLY)
    guard descriptor >= 0 || errno != ENOENT else {
      throw Unreadable(code: .badInput, reason: "there is no such file")
    }
    let unreadable = Unreadable(code: .inputOutput, reason: "cannot read the history file")
    guard descriptor >= 0 else { throw unreadable }
    let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: !isInput)
    var status = stat()
    if !isInput, fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
      let start = mmap(nil, Int(status.st_size), PROT_READ, MAP_PRIVATE, descriptor, 0), start != MAP_FAILED
    {
      memory = UnsafeMutableRawBufferPointer(start: start, count: Int(status.st_size))
      isMapped = true
    } else {
      do { keep(try handle.readToEnd() ?? Data()) } catch { throw unreadable }
    }
    withExtendedLifetime(handle) {}
    if bytes.starts(with: Gzip.magic) {
      guard let plain = Gzip.decompressed(Array(bytes)) else {
        throw Unreadable(code: .badInput, reason: "the file is damaged; expected gzip data")
      }
      keep(plain)
    }
    do { if let text = try JepsenStore.history(in: bytes) { keep(text) } } catch {
      throw Unreadable(
        code: .badInput, reason: "byte \(error.offset): Jepsen's binary file is damaged; expected \(error.expected)"
      )
    }
  }

  deinit { free() }

  private func keep(_ content: some Collection<UInt8>) {
    free()
    memory = .allocate(byteCount: content.count, alignment: 8)
    memory.copyBytes(from: content)
    isMapped = false
  }

  private func free() { if isMapped { munmap(memory.baseAddress, memory.count) } else { memory.deallocate() } }

  /// Lets the kernel evict the mapped pages before `offset`, because a history can be larger than RAM.
  func release(upTo offset: Int) { if isMapped { madvise(memory.baseAddress, offset & ~0xFFFF, MADV_DONTNEED) } }
}
