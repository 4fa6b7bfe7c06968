import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

/// Interns the states of one object, so that equal states have equal numbers. The search compares and stores only
/// these numbers.
///
/// A state is identified by its kind, its length and two 64-bit hashes. For concatenation and insertion, these can be
/// computed without the content, so a list of a million appended elements is never built. Two states that differ but
/// have the same hashes would be treated as one. With 128 bits, this is practically impossible.
struct LinearizabilityStates {
  private enum Kind: UInt8 { case absent, value, text, list, set, undefined }

  private struct Identity: Hashable {
    var kind: Kind
    var first: UInt64 = 0
    var second: UInt64 = 0
    /// The length of a string in bytes, or the number of elements in a list or set.
    var count = 0
  }

  /// A cache keyed by a pair of a state number and another integer. It is used instead of a `Dictionary`, which
  /// spent a third of the search time hashing these pairs.
  private struct Memo<Result> {
    private var pairs = Numbering()
    private var results: [Result?] = []

    subscript(state: Int32, other: Int32) -> Result? {
      mutating get {
        let position = position(state, other)
        return results[position]
      }
      set {
        let position = position(state, other)
        results[position] = newValue
      }
    }

    private mutating func position(_ state: Int32, _ other: Int32) -> Int {
      let position = Int(pairs.number(of: Int64(other), in: state))
      if position == results.count { results.append(nil) }
      return position
    }
  }

  // The dictionaries are never iterated: the order would not be deterministic.
  private var numbers: [Identity: Int32] = [:]
  private var identities: [Identity] = []
  private var steps = Memo<Int32>()
  private var known: [Int32: Int32] = [:]
  /// For each state, the index in `History.data` of the equivalent value, or 0 if there is none.
  private var contents: [Int32] = []
  private var prefixes = Memo<Bool>()
  /// Cached prefix hashes for each string or list value. A hash is stored for every prefix length that is a
  /// multiple of `spacing`.
  private var prefixCheckpoints: [Int32: [Hashes]] = [:]

  /// Whether an append adds a list element rather than extending a string.
  var appendsElements = false

  /// The state of an object that does not exist.
  static let absent: Int32 = 0

  /// A sentinel for a state that is overwritten before any operation observes it. All such states are equivalent
  /// for the search, so they share this value.
  static let unobserved: Int32 = -1

  init() { _ = number(Identity(kind: .absent)) }

  /// Returns the state in which the object holds the value at index `datum` in `history.data`.
  mutating func state(of datum: Int32, _ history: History) -> Int32 {
    guard datum != 0 else { return Self.absent }
    if let known = known[datum] { return known }
    let state = number(Self.identity(history.data[Int(datum)]))
    known[datum] = state
    contents[Int(state)] = datum
    return state
  }

  /// Returns the state that represents the empty set.
  mutating func emptySet() -> Int32 { number(Self.identity(.set([]))) }

  /// Returns the state after appending a value to a string or list.
  mutating func appending(_ datum: Int32, to state: Int32, _ history: History) -> Int32 {
    let addsElement = appendsElements
    return step(state, datum) { left in
      let piece = history.data[Int(datum)]
      let right = Self.identity(addsElement ? .list([piece]) : piece)
      guard left.kind != .absent else { return right }
      guard left.kind == right.kind, left.kind == .text || left.kind == .list else {
        // Appends to other values are rejected when a history is read.
        var digest = Digest()
        digest.fold(left.first, left.second)
        digest.fold(right.first, right.second)
        return Identity(kind: .undefined, first: digest.words.high, second: digest.words.low)
      }
      return Identity(
        kind: left.kind, first: left.first &* Self.power(Self.base.first, right.count) &+ right.first,
        second: left.second &* Self.power(Self.base.second, right.count) &+ right.second,
        count: left.count + right.count)
    }
  }

  /// Returns the state after adding the element `datum` to a set.
  mutating func adding(_ datum: Int32, to state: Int32, _ history: History) -> Int32 {
    // A second addition of the same element is rejected when a history is read.
    step(state, datum) { left in
      let element = Self.elementHash(history.data[Int(datum)])
      return Identity(
        kind: .set, first: left.first &+ element.first, second: left.second &+ element.second, count: left.count + 1
      )
    }
  }

  private mutating func step(_ state: Int32, _ datum: Int32, _ make: (Identity) -> Identity) -> Int32 {
    if let next = steps[state, datum] { return next }
    let next = number(make(identities[Int(state)]))
    steps[state, datum] = next
    return next
  }

  private mutating func number(_ identity: Identity) -> Int32 {
    if let number = numbers[identity] { return number }
    let number = Int32(identities.count)
    identities.append(identity)
    contents.append(0)
    numbers[identity] = number
    return number
  }

  // MARK: Prefixes

  /// Whether appending to `state` can produce `whole`, which is a state that occurs in the history. Returns true if
  /// this cannot be determined.
  mutating func isPrefix(_ state: Int32, of whole: Int32, _ history: History) -> Bool {
    let left = identities[Int(state)]
    let right = identities[Int(whole)]
    if state == whole { return true }
    guard right.kind != .absent else { return false }
    guard left.kind != .absent, left.kind != .undefined, right.kind != .undefined else { return true }
    guard left.kind == right.kind, left.kind == .text || left.kind == .list, left.count < right.count else {
      return false
    }
    let datum = contents[Int(whole)]
    guard datum != 0 else { return true }
    if let known = prefixes[state, whole] { return known }
    let isPrefix = prefixHashes(of: datum, left.count, history) == Hashes(first: left.first, second: left.second)
    prefixes[state, whole] = isPrefix
    return isPrefix
  }

  private static let spacing = 64

  /// Returns the hashes of the first `count` bytes of a string or elements of a list.
  private mutating func prefixHashes(of datum: Int32, _ count: Int, _ history: History) -> Hashes {
    let content = history.data[Int(datum)]
    var known = prefixCheckpoints[datum] ?? []
    if known.isEmpty {
      var hashes = Hashes()
      known.append(hashes)
      Self.extend(&hashes, by: content, from: 0) { if $0 % Self.spacing == 0 { known.append($1) } }
      prefixCheckpoints[datum] = known
    }
    var hashes = known[count / Self.spacing]
    Self.extend(&hashes, by: content, from: count / Self.spacing * Self.spacing, to: count)
    return hashes
  }

  // MARK: Identities

  private struct Hashes: Hashable {
    var first: UInt64 = 0
    var second: UInt64 = 0

    mutating func append(_ elementHash: Hashes) {
      first = first &* LinearizabilityStates.base.first &+ elementHash.first
      second = second &* LinearizabilityStates.base.second &+ elementHash.second
    }
  }

  // The bases are odd, so their powers are never zero.
  private static let base = Hashes(first: MixingConstant.a | 1, second: MixingConstant.d | 1)

  /// Adds the string bytes or list elements in `start..<end` to `hashes`. After each byte or element, calls `visit`
  /// with the length and the hashes of the prefix so far.
  private static func extend(
    _ hashes: inout Hashes, by content: Value, from start: Int, to end: Int = Int(Int32.max),
    _ visit: (Int, Hashes) -> Void = { _, _ in }
  ) {
    var count = start
    switch content {
    case .text(let text):
      for byte in text.utf8.dropFirst(start).prefix(end - start) {
        let elementHash = avalanche(UInt64(byte) &+ 1)
        hashes.append(Hashes(first: elementHash, second: elementHash))
        count += 1
        visit(count, hashes)
      }
    case .list(let elements):
      for element in elements.dropFirst(start).prefix(end - start) {
        hashes.append(elementHash(element))
        count += 1
        visit(count, hashes)
      }
    default: break
    }
  }

  /// Returns the hashes of a list or set element, which can be of any type.
  private static func elementHash(_ datum: Value) -> Hashes {
    let identity = identity(datum)
    var digest = Digest()
    digest.fold(UInt64(identity.kind.rawValue), UInt64(identity.count))
    digest.fold(identity.first, identity.second)
    return Hashes(first: digest.words.high, second: digest.words.low)
  }

  private static func identity(_ datum: Value) -> Identity {
    var digest = Digest()
    switch datum {
    case .null: return Identity(kind: .absent)
    case .text(let text): return sequence(datum, .text, text.utf8.count)
    case .list(let elements): return sequence(datum, .list, elements.count)
    case .set(let elements):
      var sum = Identity(kind: .set, count: elements.count)
      for element in elements {
        let elementHash = elementHash(element)
        sum.first &+= elementHash.first
        sum.second &+= elementHash.second
      }
      return sum
    case .map: return identity(.set(datum.members.map { .list([.text($0.key), $0.value]) }))
    case .number(let digits): digest.fold(bytes: Array(Value.canonical(digits).utf8))
    case .truth(let truth): digest.fold(1, truth ? 1 : 0)
    case .integer(let integer): digest.fold(2, UInt64(bitPattern: integer))
    }
    return Identity(kind: .value, first: digest.words.high, second: digest.words.low)
  }

  private static func sequence(_ datum: Value, _ kind: Kind, _ count: Int) -> Identity {
    var hashes = Hashes()
    extend(&hashes, by: datum, from: 0)
    return Identity(kind: kind, first: hashes.first, second: hashes.second, count: count)
  }

  private static func power(_ base: UInt64, _ exponent: Int) -> UInt64 {
    var result: UInt64 = 1
    var square = base
    var left = exponent
    while left > 0 {
      if left & 1 == 1 { result = result &* square }
      square = square &* square
      left >>= 1
    }
    return result
  }
}
