import FaultlineNode
import FaultlinePrimitives

/// Reduces the operations on one object that have no linearization to a small subset that has none either.
///
/// The following can be left out, because a linearization of all operations remains one without them:
/// - An operation that changes nothing: a read, or a compare-and-set that found another value.
/// - Everything after some point in time. An operation that had not ended by then gets an unknown outcome.
/// - A value, with every operation that writes or reads it. A compare-and-set that expected it becomes a write. This is
///   not valid if there is also a compare-and-set that found another value, because it might now find the value that it
///   expected.
/// - An element of sets or lists, removed from every value.
/// - An appended text that no answer contains.
struct LinearizabilityCore {
  struct Part {
    var operation: History.Entry
    /// The operation's index in the history.
    let place: Int
  }

  /// The kinds of things that can be left out.
  private enum Unit { case observation, value, element }

  private let model: Linearizability.Model
  private let object: Linearizability.Object
  /// Holds the values that operations refer to, but no operations.
  private var history: History
  private var states = LinearizabilityStates()
  private(set) var parts: [Part]
  private static let few = 4_000
  /// The number of operations and search steps that may still be processed. The initial value takes about one second in
  /// an optimized build.
  private var effort = 3_000_000
  /// Whether `parts` ends with the first wrong answer.
  private var isCut = false

  init(_ history: History, _ object: Linearizability.Object, _ model: Linearizability.Model) {
    self.model = model
    self.object = object
    self.history = history.with([])
    parts = object.places.map { Part(operation: history.operations[$0], place: $0) }
  }

  /// - Parameter suspect: the index in the history of an operation at which a search failed.
  /// - Returns: the index in `parts` of the answer that is wrong if all answers before it are right.
  mutating func reduce(suspect: Int?) -> Int {
    // Finding the first wrong answer takes about a dozen searches. If there are many operations, it is done after the
    // first reductions.
    if parts.count <= Self.few { cut(near: suspect) }
    keepContradiction()
    let plain = parts.filter { $0.operation.outcome != .mismatch }
    if plain.count < parts.count, isIllegal(plain) { parts = plain }
    if !isCut { cut(near: suspect) }
    let unit = self.unit
    if let unit { leaveOut(unit) }
    leaveOut(.observation)
    if let unit { leaveOut(unit) } else { leaveOutUnseenTexts() }
    let answers = parts.indices.filter { parts[$0].operation.end != .max && parts[$0].operation.isObservation }
    let last = answers.max { parts[$0].operation.endsBefore(parts[$1].operation) }
    let suspected = isCut ? nil : parts.firstIndex { $0.place == suspect }
    return suspected ?? last ?? 0
  }

  /// What can be left out besides observations; nil for texts that are appended to, and if a compare-and-set found
  /// another value.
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

  /// Whether the parts are linearizable, and their linearization. The verdict is nil if that takes too much effort.
  private mutating func isLegal(_ parts: [Part]) -> (verdict: Bool?, order: [Int]) {
    guard effort > 0 else { return (nil, []) }
    let preparation = prepare(parts)
    effort -= 8 * parts.count
    if preparation.contradiction() != nil { return (false, []) }
    let steps = max(1, min(effort, 200_000))
    var search = preparation.search(budget: steps)
    defer { effort -= steps - max(0, search.budget) }
    switch search.run() {
    case .legal(let order): return (true, order)
    case .illegal: return (false, [])
    case .exhausted: return (nil, [])
    }
  }

  private mutating func isIllegal(_ parts: [Part]) -> Bool { isLegal(parts).verdict == false }

  /// A linearization of the parts before the culprit got its wrong answer, without the culprit itself. The result has
  /// indices in the history.
  mutating func order(without culprit: Int) -> [Int] {
    var before = parts
    if before[culprit].operation.function == .read {
      before.remove(at: culprit)
    } else {
      before[culprit].operation.outcome = .unknown
      before[culprit].operation.end = .max
    }
    return isLegal(before).order.map { before[$0].place }.filter { $0 != parts[culprit].place }
  }

  // MARK: Reductions

  private mutating func keepContradiction() {
    guard let found = prepare(parts).contradiction() else { return }
    let values = Set(found.values.map { states.state(of: $0, history) })
    let kept = Set(found.places.map { parts[$0].place })
    var few = parts.filter { $0.operation.outcome != .mismatch }
    few = without(Set(units(.value, of: few)).subtracting(values.map(Int.init)), .value, few)
    few.removeAll { $0.operation.function == .read && !kept.contains($0.place) }
    if isIllegal(few) { parts = few }
  }

  /// Cuts the history off at the first answer with which it is not linearizable.
  private mutating func cut(near suspect: Int?) {
    let ends = Set(parts.filter { $0.operation.isObservation }.map(\.operation.end)).subtracting([.max]).sorted()
    guard var high = ends.indices.last else { return }
    if let end = parts.first(where: { $0.place == suspect })?.operation.end,
      let place = ends.lastIndex(where: { $0 <= end }), isIllegal(ended(at: ends[place]))
    {
      high = place
    } else if !isIllegal(ended(at: ends[high])) {
      return
    }
    let first = (0..<high).partitioningIndex { isIllegal(ended(at: ends[$0])) }
    parts = ended(at: ends[first])
    isCut = effort > 0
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

  /// Leaves out as many units as possible: first all at once, then halves, quarters and so on.
  private mutating func leaveOut(_ unit: Unit) {
    var left = units(unit, of: parts)
    var size = left.count
    while size > 0 {
      var start = 0
      while start < left.count, effort > 0 {
        let end = min(start + size, left.count)
        let fewer = without(Set(left[start..<end]), unit, parts)
        if isIllegal(fewer) {
          parts = fewer
          left.removeSubrange(start..<end)
        } else {
          start = end
        }
      }
      size = size == 1 || effort <= 0 ? 0 : (size + 1) / 2
    }
  }

  /// The units that can be left out, in the order in which they first occur: indices of observations in the history,
  /// states, or numbers of elements.
  private mutating func units(_ unit: Unit, of parts: [Part]) -> [Int] {
    var units: [Int] = []
    // Never iterated: the order would not be deterministic. Elements that exist from the beginning are never left out.
    var known: Set<Int> = []
    if unit == .element {
      for element in history.data[Int(history.initial)].elements { known.insert(Int(history.number(of: element))) }
    }
    func add(_ number: Int) { if known.insert(number).inserted { units.append(number) } }
    for part in parts {
      let operation = part.operation
      switch unit {
      case .observation: if operation.function == .read || operation.outcome == .mismatch { add(part.place) }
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
      case .observation: return left.contains(part.place) ? nil : part
      case .value:
        guard !left.contains(Int(states.state(of: operation.written, history))) else { return nil }
        if operation.function == .cas, left.contains(Int(states.state(of: operation.expected, history))) {
          part.operation.function = .write
        }
      case .element:
        if operation.function == .add || operation.function == .append {
          return left.contains(Int(operation.value)) ? nil : part
        }
        part.operation.value = strike(left, from: operation.value)
        part.operation.expected = strike(left, from: operation.expected)
        // Without these elements the list might not even exist, so the answer no longer gives any information.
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

  private mutating func strike(_ left: Set<Int>, from value: Int32) -> Int32 {
    let datum = history.data[Int(value)]
    let elements = datum.elements.filter { !left.contains(Int(history.number(of: $0))) }
    guard elements.count < datum.elements.count else { return value }
    if case .set = datum { return history.number(of: .set(elements)) }
    return history.number(of: .list(elements))
  }

  private mutating func leaveOutUnseenTexts() {
    guard !parts.contains(where: { $0.operation.outcome == .mismatch }) else { return }
    let answers = parts.compactMap { part -> [UInt8]? in
      switch part.operation.function {
      case .read: Array(history.text(part.operation.value).utf8)
      case .cas: Array(history.text(part.operation.expected).utf8)
      default: nil
      }
    }
    let seen = parts.filter { part in
      guard part.operation.function == .append else { return true }
      let piece = Array(history.text(part.operation.value).utf8)
      return answers.contains { answer in
        answer.indices.contains { answer[$0...].starts(with: piece) } || piece.isEmpty
      }
    }
    if seen.count < parts.count, isIllegal(seen) { parts = seen }
  }

  // MARK: Correct answers

  /// The values with which the operation could have been answered correctly, sorted; empty if that cannot be
  /// determined.
  mutating func possibleValues(for place: Int, in history: History) -> [String] {
    let culprit = history.operations[place]
    guard model != .set, culprit.outcome == .ok, culprit.function == .read || culprit.function == .cas else {
      return []
    }
    effort = 1_000_000
    let all = Self.ended(
      object.places.map { Part(operation: history.operations[$0], place: $0) }, at: culprit.end)
    guard !all.contains(where: { $0.operation.function == .append }),
      let index = all.firstIndex(where: { $0.place == place })
    else { return [] }
    let writes = all.filter {
      $0.place != place && $0.operation.function != .read && $0.operation.outcome != .mismatch
    }
    // One of the writes began at `gone` and ended before the culprit was called. Values whose writes had ended before
    // `gone` are overwritten.
    let gone = writes.filter { $0.operation.end < culprit.call }.map(\.operation.call).max() ?? .min
    var candidates = writes.filter { $0.operation.end >= gone }.map(\.operation.written)
    if gone == .min { candidates.append(history.initial) }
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
  /// Whether the operation's answer depends on the object's state.
  var isObservation: Bool { function == .read || function == .cas && (outcome == .ok || outcome == .mismatch) }

  /// The value that the operation leaves behind, or that a read returned.
  var written: Int32 { function == .delete ? 0 : value }
}
