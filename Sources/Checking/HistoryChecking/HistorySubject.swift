import FaultlineConsistency
import FaultlineHistories
import FaultlineWorkloads

/// The model or workload against which a history file is checked.
package enum HistorySubject {
  case store(StoreModel)
  case transactions
  case workload(any Workload)

  private static let workloads = AnyWorkload.all.filter { !($0 is Register || $0 is RandomTransactions) }
  private static let transactionNames = ["list-append", "rw-register"]
  /// Maps Jepsen and Maelstrom workload names to Faultline's.
  private static let aliases = [
    "mutex": "lock", "fenced-mutex": "fenced-lock", "lin-kv": "kv", "txn-list-append": "list-append",
    "txn-rw-register": "rw-register",
  ]

  package static let names =
    StoreModel.allCases.map(\.rawValue) + transactionNames + workloads.map { $0.name } + ["mutex"]

  package init?(named name: String) {
    let name = Self.aliases[name] ?? name
    if let model = StoreModel(rawValue: name) {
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
  package init?(guessedFrom reader: HistoryReader) throws(HistoryError) {
    let sample = try reader.sample()
    let signs: KeyValuePairs = [
      "transfer": "bank", "acquire": "lock", "enqueue": "queue", "generate": "unique-ids", "poll": "kafka",
      "send": "kafka", "echo": "echo", "watch": "watch", "broadcast": "broadcast", "txn": "list-append",
    ]
    let functions = Set(
      sample.map { $0.function.isEmpty && $0.value.list?.first?.list != nil ? "txn" : $0.function })
    guard let name = signs.first(where: { functions.contains($0.key) })?.value ?? (reader.isJSONLines ? "kv" : nil)
    else { return nil }
    self.init(named: name)
  }

  /// The names of the consistency guarantees that can be checked. For stores and transactions, the first is the
  /// default.
  package var guarantees: [String] {
    switch self {
    case .store: ["linearizable"] + SessionGuarantee.allCases.map(\.rawValue)
    case .transactions: IsolationModel.all.reversed().map(\.name)
    case .workload(let workload): workload is FullSet ? ["linearizable"] : []
    }
  }

  package var description: String {
    switch self {
    case .store: "a store"
    case .transactions: "transactions"
    case .workload(let workload): "the workload \(workload.name)"
    }
  }

  package mutating func adjust(total: Int64?, allowsNegativeBalances: Bool, isLinearizable: Bool) {
    if case .workload(var bank as Bank) = self {
      bank.total = total
      bank.allowsNegativeBalances = allowsNegativeBalances
      self = .workload(bank)
    } else if case .workload(var set as FullSet) = self {
      set.allowsStaleReads = !isLinearizable
      self = .workload(set)
    }
  }

  package var isBank: Bool {
    guard case .workload(let workload) = self else { return false }
    return workload is Bank
  }
}
