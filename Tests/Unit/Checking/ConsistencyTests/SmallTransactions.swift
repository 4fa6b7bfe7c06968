import FaultlineHistories
import FaultlinePrimitives

/// A history of a few transactions, with a brute-force checker that tests every commit order against each model's
/// definition.
struct SmallTransactions {
  struct Step {
    let key: Int
    /// The written value, or nil for a read.
    let written: Int?
    /// The list that was read, or the value of a register as a list of at most one.
    var read: [Int] = []
  }

  struct Transaction {
    var steps: [Step]
    var type = "ok"
    var process = 0
    var call = 0
    var end = 0

    func writes(_ key: Int) -> [Int] { steps.compactMap { $0.key == key ? $0.written : nil } }
  }

  let hasLists: Bool
  private var transactions: [Transaction] = []

  /// Generates a random history. Most reads come from a lagging store, so strong models often hold and often
  /// narrowly fail.
  init(seed: UInt64, hasLists: Bool) {
    self.hasLists = hasLists
    var state = seed << 20
    func draw(_ bound: Int) -> Int {
      state += 1
      return Int(avalanche(state) % UInt64(bound))
    }
    var free = [0, 0, 0]
    var names = [0, 1, 2]
    for index in 0..<[2, 3, 3, 4, 4, 4, 4, 5][draw(8)] {
      let steps = (0...draw(3)).map { Step(key: draw(2), written: draw(2) == 0 ? 10 * index + $0 : nil) }
      let client = draw(3)
      let type = draw(12) == 0 ? "fail" : draw(10) == 0 ? "info" : "ok"
      let call = max(free[client], draw(3) == 0 ? 0 : 8 * (index + draw(2))) / 16 * 16 + 16 + 2 * index
      free[client] = call + 16 * draw(3) + 1
      transactions.append(
        Transaction(steps: steps, type: type, process: names[client], call: call, end: free[client]))
      if type == "info" { names[client] += 3 }
    }
    let applied = transactions.indices.filter {
      transactions[$0].type == "ok" || draw(transactions[$0].type == "info" ? 2 : 8) == 0
    }
    let orders = (0..<2).map { _ in draw(8) == 0 ? applied.reversed() : applied }
    for index in transactions.indices {
      var lag = draw(3)
      for place in transactions[index].steps.indices where transactions[index].steps[place].written == nil {
        let key = transactions[index].steps[place].key
        if draw(4) == 0 { lag = draw(3) }
        let own = transactions[index].steps[..<place].compactMap { $0.key == key ? $0.written : nil }
        let before = orders[key].prefix { $0 != index }.dropLast(own.isEmpty || draw(8) == 0 ? lag : 0)
        var list = before.flatMap { transactions[$0].writes(key) } + own
        if draw(10) == 0, case let all = orders[key].flatMap({ transactions[$0].writes(key) }) {
          list = Array(all.prefix(draw(all.count + 1)))
        }
        if draw(60) == 0 { list.insert(10 * draw(3) + draw(2), at: draw(list.count + 1)) }
        transactions[index].steps[place].read = hasLists ? list : list.suffix(1)
      }
    }
  }

  var text: String {
    let events = transactions.flatMap { each in
      [(each.call, "invoke"), (each.end, each.type)].map { time, type in
        let steps = each.steps.map { step in
          if let written = step.written { return "[:\(hasLists ? "append" : "w") \(step.key) \(written)]" }
          return
            "[:r \(step.key) \(type != "ok" ? "nil" : hasLists ? "\(step.read)" : step.read.first.map(String.init) ?? "nil")]"
        }
        return (time, "{:process \(each.process) :type :\(type) :value [\(steps.joined())]}")
      }
    }
    return events.sorted { $0.0 < $1.0 }.map(\.1).joined(separator: "\n")
  }

  // MARK: Brute-force checker

  /// The models that some order of commits satisfies.
  var models: Set<IsolationModel> {
    let reads = transactions.filter { $0.type == "ok" }.flatMap(\.steps)
    let isWritten = { (key: Int, value: Int) in
      value / 10 < transactions.count && transactions[value / 10].writes(key).contains(value)
    }
    guard
      reads.allSatisfy({ step in
        Set(step.read).count == step.read.count && step.read.allSatisfy { isWritten(step.key, $0) }
      })
    else { return [] }
    let seen = Set(reads.flatMap(\.read))
    // A transaction with an unknown outcome and no observed writes is treated as aborted.
    let committed = transactions.indices.filter { index in
      transactions[index].type == "ok" || transactions[index].type == "info" && seen.contains { $0 / 10 == index }
    }
    var open = IsolationModel.all
    var found = Set<IsolationModel>()
    for order in Self.permutations(committed) where !open.isEmpty {
      let execution = Execution(self, order)
      guard execution.ordersWrites(seen) else { continue }
      let readsCommitted = execution.readsCommitted
      open.removeAll { model in
        guard model.level == .readUncommitted || readsCommitted, execution.satisfies(model) else { return false }
        return found.insert(model).inserted
      }
    }
    return found
  }

  private static func permutations(_ items: [Int]) -> [[Int]] {
    items.isEmpty
      ? [[]] : items.flatMap { first in permutations(items.filter { $0 != first }).map { [first] + $0 } }
  }

  /// The committed transactions in commit order, identified by their positions in that order.
  private struct Execution {
    let hasLists: Bool
    let all: [Transaction]
    /// For each transaction of the history, its position; nil if it has not committed.
    let positions: [Int?]

    init(_ history: SmallTransactions, _ order: [Int]) {
      hasLists = history.hasLists
      all = order.map { history.transactions[$0] }
      positions = history.transactions.indices.map(order.firstIndex)
    }

    func reads(_ reader: Int) -> [(place: Int, step: Step)] {
      all[reader].type == "ok" ? all[reader].steps.enumerated().filter { $1.written == nil }.map { ($0, $1) } : []
    }

    func everyRead(_ isRight: (_ reader: Int, _ place: Int, Step) -> Bool) -> Bool {
      all.indices.allSatisfy { reader in reads(reader).allSatisfy { isRight(reader, $0, $1) } }
    }

    func own(_ reader: Int, _ place: Int) -> [Int] {
      all[reader].steps[..<place].compactMap { $0.key == all[reader].steps[place].key ? $0.written : nil }
    }

    /// Returns the result of a read that sees the first `count` transactions, followed by `own`.
    func state(_ key: Int, after count: Int, _ own: some Sequence<Int> = []) -> [Int] {
      let list = all[..<count].flatMap { $0.writes(key) } + own
      return hasLists ? list : list.suffix(1)
    }

    /// The transaction whose write a read has seen, apart from its own appends; -1 for none.
    func source(_ reader: Int, _ step: Step) -> Int {
      step.read.compactMap { positions[$0 / 10] }.last { !hasLists || $0 != reader } ?? -1
    }

    /// Whether committed elements appear in commit order, with unobserved elements last.
    func ordersWrites(_ seen: Set<Int>) -> Bool {
      !hasLists
        || everyRead { _, _, step in
          let writers = step.read.compactMap { positions[$0 / 10] }
          let unread = all.indices.filter { all[$0].writes(step.key).last.map { !seen.contains($0) } ?? false }
          return (writers + unread).sorted() == writers + unread
        }
    }

    var readsCommitted: Bool {
      everyRead { reader, place, step in
        let own = own(reader, place)
        return (0...reader).contains { state(step.key, after: $0) == step.read }
          || own.indices.contains { state(step.key, after: reader, own[...$0]) == step.read }
      }
    }

    func precedes(_ first: Int, _ second: Int, _ order: IsolationModel.Order) -> Bool {
      all[first].type == "ok" && all[first].end < all[second].call
        && (order == .realtime || order == .process && all[first].process == all[second].process)
    }

    func satisfies(_ model: IsolationModel) -> Bool {
      guard all.indices.allSatisfy({ later in !(0..<later).contains { precedes(later, $0, model.order) } }) else {
        return false
      }
      switch model.level {
      case .readUncommitted, .readCommitted: return true
      case .cursorStability: return !losesUpdate
      case .monotonicAtomicView:
        return seesAll { reader, place in reads(reader).filter { $0.place < place }.map { source(reader, $1) } }
      case .readAtomic: return repeatsReads && seesAll { reader, _ in causes(reader, model.order) }
      case .causal:
        return repeatsReads
          && seesAll { reader, _ in
            (0..<reader).reversed().reduce(causes(reader, .process)) {
              $0.contains($1) ? $0 + causes($1, .process) : $0
            }
          }
      case .consistentView: return !hasCycle(allowsMoreRW: false)
      case .repeatableRead: return !hasCycle(allowsMoreRW: true)
      case .snapshotIsolation:
        return all.indices.allSatisfy { each in (0...each).contains { works(each, from: $0, model.order) } }
      case .serializable: return all.indices.allSatisfy { works($0, from: $0, model.order) }
      }
    }

    /// Whether a transaction could have run on the snapshot taken after the first `count` commits.
    func works(_ each: Int, from count: Int, _ order: IsolationModel.Order) -> Bool {
      let isDisturbed = (count..<each).contains { other in
        precedes(other, each, order)
          || (0..<2).contains { !all[other].writes($0).isEmpty && !all[each].writes($0).isEmpty }
      }
      return !isDisturbed && reads(each).allSatisfy { state($1.key, after: count, own(each, $0)) == $1.read }
    }

    var losesUpdate: Bool {
      (0..<2).contains { key in
        let updates = all.filter { $0.type == "ok" && !$0.writes(key).isEmpty }.compactMap {
          $0.steps.first { $0.key == key }
        }
        let states = updates.filter { $0.written == nil }.map(\.read)
        return Set(states).count < states.count
      }
    }

    /// Whether each read returns the transaction's own writes applied to the result of its earlier reads.
    var repeatsReads: Bool {
      everyRead { reader, place, step in
        let earlier = reads(reader).last { $0.place < place && $0.step.key == step.key }
        let since = own(reader, place).dropFirst(earlier.map { own(reader, $0.place).count } ?? 0)
        let known = (earlier?.step.read ?? []) + since
        return hasLists && earlier == nil
          ? step.read.suffix(known.count) == known[...]
          : earlier == nil && since.isEmpty || step.read == (hasLists ? known : known.suffix(1))
      }
    }

    func causes(_ reader: Int, _ order: IsolationModel.Order) -> [Int] {
      reads(reader).map { source(reader, $1) } + (0..<reader).filter { precedes($0, reader, order) }
    }

    /// Whether every read reflects the writes of all transactions visible to it.
    func seesAll(_ visible: (_ reader: Int, _ place: Int) -> [Int]) -> Bool {
      everyRead { reader, place, step in
        visible(reader, place).allSatisfy {
          $0 <= source(reader, step) || $0 == reader || all[$0].writes(step.key).isEmpty
        }
      }
    }

    /// Whether Adya's dependency graph has a forbidden cycle.
    func hasCycle(allowsMoreRW: Bool) -> Bool {
      var reaches = all.indices.map { _ in all.indices.map { _ in false } }
      var antidependencies: [(Int, Int)] = []
      for each in all.indices {
        for other in 0..<each
        where (0..<2).contains(where: { !all[other].writes($0).isEmpty && !all[each].writes($0).isEmpty }) {
          reaches[other][each] = true
        }
        for (_, step) in reads(each) {
          let last = step.read.last.flatMap { positions[$0 / 10] } ?? -1
          if last >= 0, last != each { reaches[last][each] = true }
          guard let next = (last + 1..<all.count).first(where: { !all[$0].writes(step.key).isEmpty }), next != each
          else { continue }
          antidependencies.append((each, next))
          if allowsMoreRW { reaches[each][next] = true }
        }
      }
      for middle in all.indices {
        for from in all.indices {
          for to in all.indices where reaches[from][middle] && reaches[middle][to] { reaches[from][to] = true }
        }
      }
      return antidependencies.contains { reaches[$1][$0] }
    }
  }
}
