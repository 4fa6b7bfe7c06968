import FaultlineNode

/// The steps of one transaction as parsed from an event, such as `[[:append :x 3] [:r :y [1 2]] [:w :z 1]]`.
struct ParsedSteps {
  struct Step {
    enum Kind { case read, write, append }

    let kind: Kind
    let key: Int64
    /// The encoded value. Unused for a list read.
    var value = ValueCodes.null
    /// For a list read, the range in `elements` that holds the newly parsed part of the list. The full list
    /// consists of the cached prefix `known` followed by this range. Nil for other steps.
    var list: Range<Int>?
    var known: Int32 = -1
    /// The list's byte range in the file, excluding the brackets.
    var text = 0..<0
  }

  /// Caches the last list that was read from each recently used key. A read usually starts with the same bytes as
  /// the previous read of its key, and comparing those bytes is much faster than parsing them again. The cache
  /// doubles the parsing speed at 256 writes per key.
  struct RecentLists {
    typealias Entry = (key: Int64, text: Range<Int>, node: Int32)

    private var entries = ContiguousArray<Entry>(repeating: (0, 0..<0, -1), count: 256)

    subscript(key: Int64) -> Entry {
      get { entries[Int(key & 255)] }
      set { entries[Int(key & 255)] = newValue }
    }
  }

  private(set) var steps: ContiguousArray<Step> = []
  private(set) var elements: ContiguousArray<Int64> = []

  private mutating func clear() {
    steps.removeAll(keepingCapacity: true)
    elements.removeAll(keepingCapacity: true)
  }

  func hasSameWrites(as other: ParsedSteps) -> Bool {
    steps.filter { $0.kind != .read }.elementsEqual(other.steps.filter { $0.kind != .read }) {
      $0.key == $1.key && $0.value == $1.value
    }
  }

  /// Replaces every occurrence of a value with null, which represents an absent key.
  mutating func erase(_ code: Int64) {
    for index in steps.indices where steps[index].value == code { steps[index].value = ValueCodes.null }
  }

  @inline(__always)
  private static func kind(_ name: HistoryScanner.Word) -> Step.Kind? {
    switch name {
    case "r", "read": .read
    case "append": .append
    case "w", "write": .write
    default: nil
    }
  }

  /// Parses a transaction's steps from `value`. Returns nil on success, or the part of `value` that is malformed.
  mutating func set(to value: Value, _ codes: inout ValueCodes) -> Value? {
    clear()
    guard let list = value.list else { return value }
    for each in list {
      // The invocation of a read may have no value.
      let parts = each.elements.count == 2 && each.elements[0] == "r" ? each.elements + [.null] : each.list ?? []
      guard parts.count == 3, let kind = parts[0].text.flatMap({ Self.kind(.init($0.utf8)) })
      else { return each }
      var step = Step(kind: kind, key: codes.code(of: parts[1]))
      if kind == .read, let read = parts[2].list {
        step.list = elements.count..<elements.count + read.count
        for element in read { elements.append(codes.code(of: element)) }
      } else {
        step.value = codes.code(of: parts[2])
      }
      steps.append(step)
    }
    return nil
  }

  /// Parses the steps directly from the scanner, which is ten times faster than creating a `Value`. Returns false
  /// and consumes nothing if the input is not in the canonical form.
  mutating func read(from scanner: inout HistoryScanner, _ codes: inout ValueCodes, _ recent: borrowing RecentLists)
    throws(HistoryError) -> Bool
  {
    let start = scanner.position
    clear()
    var isCanonical = scanner.byte == UInt8(ascii: "[")
    if isCanonical { scanner.position += 1 }
    while isCanonical, try scanner.hasMore(before: "]", since: start) {
      isCanonical = try readStep(from: &scanner, &codes, recent)
    }
    if !isCanonical { scanner.position = start }
    return isCanonical
  }

  @inline(__always)
  private mutating func readStep(
    from scanner: inout HistoryScanner, _ codes: inout ValueCodes, _ recent: borrowing RecentLists
  ) throws(HistoryError)
    -> Bool
  {
    let start = scanner.position
    guard scanner.byte == UInt8(ascii: "[") else { return false }
    scanner.position += 1
    try scanner.skipWhitespace()
    guard let name = scanner.plainToken(), let kind = Self.kind(.init(scanner.bytes[name])),
      try scanner.hasMore(before: "]", since: start)
    else { return false }
    var step = Step(kind: kind, key: try Self.code(&scanner, &codes))
    guard try scanner.hasMore(before: "]", since: start), scanner.byte != UInt8(ascii: "(") else { return false }
    if kind == .read, scanner.byte == UInt8(ascii: "[") {
      let first = elements.count
      let opening = scanner.position
      scanner.position += 1
      let last = recent[step.key]
      if last.key == step.key, scanner.take(again: last.text) { step.known = last.node }
      while try scanner.hasMore(before: "]", since: opening) { elements.append(try Self.code(&scanner, &codes)) }
      step.text = opening + 1..<scanner.position - 1
      step.list = first..<elements.count
    } else {
      step.value = try Self.code(&scanner, &codes)
    }
    steps.append(step)
    return try !scanner.hasMore(before: "]", since: start)
  }

  @inline(__always)
  private static func code(_ scanner: inout HistoryScanner, _ codes: inout ValueCodes) throws(HistoryError) -> Int64
  {
    if let integer = scanner.plainInteger() { return integer }
    return codes.code(of: try scanner.value())
  }
}
