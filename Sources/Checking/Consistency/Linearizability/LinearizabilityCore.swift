import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

/// Reduces the non-linearizable operations on one object to a small subset that is still not linearizable.
///
/// The following can be removed, because any linearization stays valid without them:
/// - An operation that changes nothing: a read or a mismatched compare-and-set.
/// - Everything after some point in time. An operation still pending at that time gets an unknown outcome.
/// - A value, with every operation that writes or reads it. A compare-and-set that expected it becomes a write.
///   This is not valid if there is a mismatched compare-and-set, which might then find its expected value.
/// - A set or list element, removed from every value.
/// - An appended string that no response contains.
struct LinearizabilityCore {
  struct Part {
    var operation: History.Entry
    /// The operation's index in the history.
    let position: Int
  }

  /// What a reduction step removes from the history: a read-only operation, a value, or a collection element.
  private enum Unit { case observation, value, element }

  private let model: StoreModel
  private let object: History.Object
  /// A copy of the history without its operations, used only as a value table.
  private var history: History
  private var states = LinearizabilityStates()
  private(set) var parts: [Part]
  private static let smallHistoryLimit = 4_000
  /// The remaining work budget, in operations and search steps. The initial budget lasts about one second in an
  /// optimized build.
  private var workBudget = 3_000_000
  /// Whether `parts` was truncated at the first incorrect response.
  private var isCut = false

  init(_ history: History, _ object: History.Object, _ model: StoreModel) {
    self.model = model
    self.object = object
    self.history = history.with([])
    parts = object.positions.map { Part(operation: history.operations[$0], position: $0) }
  }

  /// Reduces `parts` to a small subset of operations that is still not linearizable.
  ///
  /// - Parameter suspect: the history index of an operation at which a search failed.
  /// - Returns: the index in `parts` of the first response that is inconsistent with the responses before it.
  mutating func reduce(suspect: Int?) -> Int {
    // Finding the first incorrect response takes about a dozen searches, so large histories are reduced first.
    if parts.count <= Self.smallHistoryLimit { cut(near: suspect) }
    keepContradiction()
    let plain = parts.filter { $0.operation.outcome != .mismatch }
    if plain.count < parts.count, isIllegal(plain) { parts = plain }
    if !isCut { cut(near: suspect) }
    let unit = self.unit
    if let unit { removeUnits(unit) }
    removeUnits(.observation)
    if let unit { removeUnits(unit) } else { removeUnobservedAppends() }
    let responses = parts.indices.filter { parts[$0].operation.end != .max && parts[$0].operation.isObservation }
    let last = responses.max { parts[$0].operation.endsBefore(parts[$1].operation) }
    let suspected = isCut ? nil : parts.firstIndex { $0.position == suspect }
    return suspected ?? last ?? 0
  }

  /// The unit of data that can be removed to minimize the history: whole values or individual elements. Nil if
  /// removing data would be unsound, which is the case if the history has string appends or a compare-and-set that
  /// reported a mismatch.
  private var unit: Unit? {
    if model == .set { return .element }
    let hasAppends = parts.contains { $0.operation.function == .append }
    guard !parts.contains(where: { $0.operation.outcome == .mismatch }) else { return nil }
    guard hasAppends else { return .value }
    return history.with(ContiguousArray(parts.map(\.operation))).appendsElements(Array(parts.indices))
      ? .element : nil
  }

  // MARK: Legality

  private func prepare(_ parts: [Part]) -> LinearizabilityPreparation {
    LinearizabilityPreparation(
      history.with(ContiguousArray(parts.map(\.operation))), Array(parts.indices), model)
  }

  /// Returns whether the operations are linearizable and, if so, their linearization. The verdict is nil if the
  /// work budget runs out.
  private mutating func isLegal(_ parts: [Part]) -> (verdict: Bool?, order: [Int]) {
    guard workBudget > 0 else { return (nil, []) }
    let preparation = prepare(parts)
    workBudget -= 8 * parts.count
    if preparation.contradiction() != nil { return (false, []) }
    let steps = max(1, min(workBudget, 200_000))
    var search = preparation.search(budget: steps)
    defer { workBudget -= steps - max(0, search.budget) }
    switch search.run() {
    case .legal(let order): return (true, order)
    case .illegal: return (false, [])
    case .exhausted: return (nil, [])
    }
  }

  private mutating func isIllegal(_ parts: [Part]) -> Bool { isLegal(parts).verdict == false }

  /// Returns the history indices of the operations in a valid linearization order, omitting `culprit`, the
  /// operation with the incorrect response.
  mutating func order(without culprit: Int) -> [Int] {
    var before = parts
    if before[culprit].operation.function == .read {
      before.remove(at: culprit)
    } else {
      before[culprit].operation.outcome = .unknown
      before[culprit].operation.end = .max
    }
    return isLegal(before).order.map { before[$0].position }.filter { $0 != parts[culprit].position }
  }

  // MARK: Reductions

  private mutating func keepContradiction() {
    guard let found = prepare(parts).contradiction() else { return }
    let values = Set(found.values.map { states.state(of: $0, history) })
    let kept = Set(found.positions.map { parts[$0].position })
    var few = parts.filter { $0.operation.outcome != .mismatch }
    few = without(Set(units(.value, of: few)).subtracting(values.map(Int.init)), .value, few)
    few.removeAll { $0.operation.function == .read && !kept.contains($0.position) }
    if isIllegal(few) { parts = few }
  }

  /// Truncates the history at the first response that makes it non-linearizable.
  private mutating func cut(near suspect: Int?) {
    let ends = Set(parts.filter { $0.operation.isObservation }.map(\.operation.end)).subtracting([.max]).sorted()
    guard var high = ends.indices.last else { return }
    if let end = parts.first(where: { $0.position == suspect })?.operation.end,
      let position = ends.lastIndex(where: { $0 <= end }), isIllegal(ended(at: ends[position]))
    {
      high = position
    } else if !isIllegal(ended(at: ends[high])) {
      return
    }
    let first = (0..<high).partitioningIndex { isIllegal(ended(at: ends[$0])) }
    parts = ended(at: ends[first])
    isCut = workBudget > 0
  }

  private func ended(at time: Int64) -> [Part] { Self.ended(parts, at: time) }

  private static func ended(_ parts: [Part], at time: Int64) -> [Part] {
    parts.compactMap { part in
      guard part.operation.call <= time else { return nil }
      guard part.operation.end > time else { return part }
      guard part.operation.function != .read, part.operation.outcome != .mismatch else { return nil }
      var open = part
      open.operation.outcome = .unknown
      open.operation.end = .max
      return open
    }
  }

  /// Removes as many reads, values or elements as possible while the history stays non-linearizable. Tries all at
  /// once, then halves, quarters and so on.
  private mutating func removeUnits(_ unit: Unit) {
    var left = units(unit, of: parts)
    var size = left.count
    while size > 0 {
      var start = 0
      while start < left.count, workBudget > 0 {
        let end = min(start + size, left.count)
        let fewer = without(Set(left[start..<end]), unit, parts)
        if isIllegal(fewer) {
          parts = fewer
          left.removeSubrange(start..<end)
        } else {
          start = end
        }
      }
      size = size == 1 || workBudget <= 0 ? 0 : (size + 1) / 2
    }
  }

  /// Returns the candidates for removal in order of first occurrence. Depending on `unit`, they are operation
  /// indices, state numbers or element numbers.
  private mutating func units(_ unit: Unit, of parts: [Part]) -> [Int] {
    var units: [Int] = []
    // Never iterated: the order would not be deterministic. Elements of the initial value are never removed.
    var known: Set<Int> = []
    if unit == .element {
      for element in history.data[Int(history.initial)].elements { known.insert(Int(history.number(of: element))) }
    }
    func add(_ number: Int) { if known.insert(number).inserted { units.append(number) } }
    for part in parts {
      let operation = part.operation
      switch unit {
      case .observation: if operation.function == .read || operation.outcome == .mismatch { add(part.position) }
      case .value:
        add(Int(states.state(of: operation.written, history)))
        if operation.function == .cas { add(Int(states.state(of: operation.expected, history))) }
      case .element:
        if operation.function == .add || operation.function == .append {
          add(Int(operation.value))
        } else {
          for value in [operation.value, operation.expected] {
            for element in history.data[Int(value)].elements { add(Int(history.number(of: element))) }
          }
        }
      }
    }
    return units
  }

  private mutating func without(_ left: Set<Int>, _ unit: Unit, _ parts: [Part]) -> [Part] {
    parts.compactMap { part in
      var part = part
      let operation = part.operation
      switch unit {
      case .observation: return left.contains(part.position) ? nil : part
      case .value:
        guard !left.contains(Int(states.state(of: operation.written, history))) else { return nil }
        if operation.function == .cas, left.contains(Int(states.state(of: operation.expected, history))) {
          part.operation.function = .write
        }
      case .element:
        if operation.function == .add || operation.function == .append {
          return left.contains(Int(operation.value)) ? nil : part
        }
        part.operation.value = removingElements(left, from: operation.value)
        part.operation.expected = removingElements(left, from: operation.expected)
        // Without these elements the list might not even exist, so the response carries no information.
        if model != .set, operation.function == .read, part.operation.value != operation.value,
          isEmpty(part.operation.value)
        {
          return nil
        }
        if part.operation.expected != operation.expected, isEmpty(part.operation.expected) {
          part.operation.function = .write
        }
      }
      return part
    }
  }

  private func isEmpty(_ value: Int32) -> Bool { history.data[Int(value)].elements.isEmpty }

  private mutating func removingElements(_ left: Set<Int>, from value: Int32) -> Int32 {
    let datum = history.data[Int(value)]
    let elements = datum.elements.filter { !left.contains(Int(history.number(of: $0))) }
    guard elements.count < datum.elements.count else { return value }
    if case .set = datum { return history.number(of: .set(elements)) }
    return history.number(of: .list(elements))
  }

  private mutating func removeUnobservedAppends() {
    guard !parts.contains(where: { $0.operation.outcome == .mismatch }) else { return }
    let responses = parts.compactMap { part -> [UInt8]? in
      switch part.operation.function {
      case .read: Array(history.text(part.operation.value).utf8)
      case .cas: Array(history.text(part.operation.expected).utf8)
      default: nil
      }
    }
    let seen = parts.filter { part in
      guard part.operation.function == .append else { return true }
      let piece = Array(history.text(part.operation.value).utf8)
      return responses.contains { response in
        response.indices.contains { response[$0...].starts(with: piece) } || piece.isEmpty
      }
    }
    if seen.count < parts.count, isIllegal(seen) { parts = seen }
  }

  // MARK: Correct responses

  /// Returns the sorted values that the operation could correctly have observed, or an empty array if they cannot
  /// be determined.
  mutating func possibleValues(for position: Int, in history: History) -> [String] {
    let culprit = history.operations[position]
    guard model != .set, culprit.outcome == .ok, culprit.function == .read || culprit.function == .cas else {
      return []
    }
    workBudget = 1_000_000
    let all = Self.ended(
      object.positions.map { Part(operation: history.operations[$0], position: $0) }, at: culprit.end)
    guard !all.contains(where: { $0.operation.function == .append }),
      let index = all.firstIndex(where: { $0.position == position })
    else { return [] }
    let writes = all.filter {
      $0.position != position && $0.operation.function != .read && $0.operation.outcome != .mismatch
    }
    // Some write was invoked at `cutoff` and completed before the culprit was invoked, so it overwrote every write
    // that completed before `cutoff`.
    let cutoff = writes.filter { $0.operation.end < culprit.call }.map(\.operation.call).max() ?? .min
    var candidates = writes.filter { $0.operation.end >= cutoff }.map(\.operation.written)
    if cutoff == .min { candidates.append(history.initial) }
    var possible: [Value] = []
    for value in Set(candidates).sorted() {
      var other = all
      if culprit.function == .read {
        other[index].operation.value = value
      } else {
        other[index].operation.expected = value
      }
      switch isLegal(other).verdict {
      case true?: possible.append(history.data[Int(value)])
      case false?: break
      case nil: return []
      }
    }
    func number(_ datum: Value) -> Int64 { if case .integer(let integer) = datum { integer } else { .min } }
    return possible.sorted { (number($0), $0.description) < (number($1), $1.description) }.map(\.description)
  }
}

extension History.Entry {
  /// Whether the operation's response depends on the object's state.
  var isObservation: Bool { function == .read || function == .cas && (outcome == .ok || outcome == .mismatch) }

  /// The value that the operation stores, or that a read returned.
  var written: Int32 { function == .delete ? 0 : value }

  /// Whether this operation definitely completed before `other` was invoked. If the two times are equal, this is
  /// true only if both operations belong to the same process and this one comes first in the history.
  package func precedes(_ other: Self) -> Bool {
    end < other.call || (end == other.call && process == other.process && endPosition < other.callPosition)
  }

  /// Whether this operation ends before `other`. If the times are equal, the position in the history decides.
  func endsBefore(_ other: Self) -> Bool { (end, endPosition) < (other.end, other.endPosition) }
}
