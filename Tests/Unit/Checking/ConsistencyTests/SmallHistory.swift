import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

/// A history of a few operations, with a brute-force checker that tries every order.
struct SmallHistory {
  /// A single number, the characters of a string, or the elements of a list or set; nil if there is no value.
  typealias Content = [Int64]?

  /// The type of an object's values.
  enum Kind: CaseIterable { case number, text, list }

  struct Operation {
    var process: Int
    var function: History.Access
    var value: Content
    var expected: Content = nil
    var outcome = History.Completion.ok
    var call: Int64
    var end: Int64
  }

  let model: StoreModel
  var kind = Kind.number
  var initial: Content = nil
  var operations: [Operation]

  /// - Parameter index: the log index in the response to an operation; 0 if it has none.
  func history(naming name: (Int) -> String = { "c\($0)" }, index: (Int) -> UInt64 = { _ in 0 }) -> History {
    var history = History(initial: datum(initial))
    for (number, each) in operations.enumerated() {
      let value =
        each.function == .add || (each.function == .append && kind == .list)
        ? .integer(each.value![0]) : datum(each.value)
      let position = history.invoke(
        History.Entry(
          process: history.process(named: name(each.process)), function: each.function,
          key: model == .kv ? history.number(of: .text("k")) : 0, value: history.number(of: value),
          expected: history.number(of: datum(each.expected)), call: each.call, number: UInt64(number)))
      history.end(position, each.outcome, value: nil, index: index(number), at: each.end)
    }
    return history
  }

  func datum(_ value: Content) -> Value {
    guard let value else { return .null }
    if model == .set { return .set(value.map { .integer($0) }) }
    return switch kind {
    case .number: .integer(value[0])
    case .text: .text(value.map { $0 == 1 ? "a" : "b" }.joined())
    case .list: .list(value.map { .integer($0) })
    }
  }

  // MARK: Brute-force checker

  var isLinearizable: Bool {
    let counted = operations.indices.filter {
      operations[$0].outcome != .fail && !(operations[$0].outcome == .unknown && operations[$0].function == .read)
    }
    return search(model == .set ? initial ?? [] : initial, left: counted)
  }

  /// Returns the history up to the completion of operation `last`, with its response replaced or removed.
  func until(_ last: Int, answering value: Content? = nil) -> SmallHistory {
    var other = self
    for position in operations.indices where operations[position].end > operations[last].end {
      // An operation that changed nothing may count as never requested.
      let isChange = operations[position].outcome != .fail && operations[position].outcome != .mismatch
      other.operations[position].outcome = isChange ? .unknown : .fail
    }
    if let value { other.operations[last].value = value } else { other.operations[last].outcome = .unknown }
    other.operations = other.operations.filter { $0.call <= operations[last].end }
    return other
  }

  private func search(_ state: Content, left: [Int]) -> Bool {
    if left.allSatisfy({ operations[$0].outcome == .unknown }) { return true }
    for next in left {
      // No remaining operation may have ended before this one began.
      guard left.allSatisfy({ $0 == next || !precedes($0, next) }) else { continue }
      guard let after = apply(operations[next], to: state) else { continue }
      if search(after, left: left.filter { $0 != next }) { return true }
    }
    return false
  }

  private func precedes(_ first: Int, _ second: Int) -> Bool {
    let a = operations[first]
    let b = operations[second]
    guard a.outcome != .unknown else { return false }
    return a.end < b.call || (a.end == b.call && a.process == b.process && first < second)
  }

  /// Returns the state after the operation, or nil if its response is invalid.
  private func apply(_ operation: Operation, to state: Content) -> Content? {
    switch operation.function {
    case .read:
      let isRight = model == .set ? Set(operation.value ?? []) == Set(state ?? []) : operation.value == state
      return isRight ? .some(state) : nil
    case .write: return .some(operation.value)
    case .delete: return .some(nil)
    case .append, .add: return .some((state ?? []) + operation.value!)
    case .cas:
      let matches = state == operation.expected
      switch operation.outcome {
      case .ok where !matches, .mismatch where matches: return nil
      case .mismatch: return .some(state)
      default: return .some(matches ? operation.value : state)
      }
    }
  }

  // MARK: Random histories

  /// Operations of a few processes on an object, with responses that are sometimes wrong.
  static func random(_ model: StoreModel, _ rng: inout SeededRandom) -> SmallHistory {
    var small = SmallHistory(model: model, operations: [])
    if model == .kv { small.kind = Kind.allCases[Int(rng.below(3))] }
    // Half of the histories have only a few values: equal writes are the hard case.
    let values = rng.below(2) == 0 ? 3 : UInt64(100)
    func value(_ rng: inout SeededRandom) -> [Int64] {
      if small.kind == .number { return [1 + Int64(rng.below(values))] }
      return (0...rng.below(3)).map { _ in 1 + Int64(rng.below(2)) }
    }
    if rng.below(3) == 0 { small.initial = model == .set ? [1_000] : value(&rng) }
    let processes = 2 + Int(rng.below(3))
    var free = [Int64](repeating: 0, count: processes)
    var state = model == .set ? small.initial ?? [] : small.initial
    // Numbers are not appended to.
    let functions = model.functions.filter { small.kind != .number || $0 != .append }
    let maxOperations = 3 + rng.below(6)
    for number in 0..<maxOperations {
      let process = Int(rng.below(UInt64(processes)))
      var each = Operation(
        process: process, function: functions[Int(rng.below(UInt64(functions.count)))], value: value(&rng),
        call: free[process] + Int64(rng.below(3)), end: 0)
      each.end = each.call + Int64(rng.below(6))
      switch each.function {
      case .append: each.value = [1 + Int64(rng.below(small.kind == .text ? 2 : values))]
      case .add: each.value = [Int64(number) + 1]
      case .delete: each.value = nil
      case .read where model == .set: each.value = (state ?? []).filter { _ in rng.below(8) != 0 }
      case .read where rng.below(4) != 0: each.value = state
      case .read where rng.below(2) == 0: each.value = nil
      default: break
      }
      if each.function == .cas {
        each.expected = rng.below(3) == 0 ? nil : state
        if each.expected != state { each.outcome = .mismatch }
      }
      if rng.below(5) == 0 { each.outcome = .unknown }
      if rng.below(12) == 0 { each.outcome = .fail }
      if each.outcome != .fail, each.outcome != .unknown || rng.below(2) == 0 {
        if let after = small.apply(each, to: state) { state = after }
      }
      free[process] = each.end + Int64(rng.below(2))
      // A process whose operation has an unknown outcome makes no further requests.
      if each.outcome == .unknown { free[process] = each.call + 1_000 * Int64(number + 1) }
      small.operations.append(each)
    }
    return small
  }
}

/// SplitMix64: random numbers for tests.
struct SeededRandom {
  let seed: UInt64
  private var state: UInt64

  init(seed: UInt64) {
    self.seed = seed
    state = avalanche(seed &+ 1)
  }

  mutating func below(_ bound: UInt64) -> UInt64 {
    state &+= 0x9E37_79B9_7F4A_7C15
    return avalanche(state) % bound
  }
}
