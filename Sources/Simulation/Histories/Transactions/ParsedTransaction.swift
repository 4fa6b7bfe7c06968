import FaultlineNode

/// The micro-ops of one transaction as parsed from an event, such as `[[:append :x 3] [:r :y [1 2]] [:w :z 1]]`.
struct ParsedTransaction {
  struct MicroOp {
    enum Kind { case read, write, append }

    let kind: Kind
    let key: Int64
    /// The encoded value. Unused for a list read.
    var value = ValueCodes.null
    /// For a list read, the range in `elements` that holds the newly parsed part of the list. The full list
    /// consists of the cached prefix `known` followed by this range. Nil for other micro-ops.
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

  private(set) var microOps: ContiguousArray<MicroOp> = []
  private(set) var elements: ContiguousArray<Int64> = []

  private mutating func clear() {
    microOps.removeAll(keepingCapacity: true)
    elements.removeAll(keepingCapacity: true)
  }

  func hasSameWrites(as other: ParsedTransaction) -> Bool {
    microOps.filter { $0.kind != .read }.elementsEqual(other.microOps.filter { $0.kind != .read }) {
      $0.key == $1.key && $0.value == $1.value
    }
  }

  /// Replaces every occurrence of a value with null, which represents an absent key.
  mutating func erase(_ code: Int64) {
    for index in microOps.indices where microOps[index].value == code { microOps[index].value = ValueCodes.null }
  }

  @inline(__always)
  private static func kind(_ name: HistoryScanner.Word) -> MicroOp.Kind? {
    switch name {
    case "r", "read": .read
    case "append": .append
    case "w", "write": .write
    default: nil
    }
  }

  /// Parses a transaction's micro-ops from `value`. Returns nil on success, or the part of `value` that is malformed.
  mutating func set(to value: Value, _ codes: inout ValueCodes) -> Value? {
    clear()
    guard let list = value.list else { return value }
    for each in list {
      // The invocation of a read may have no value.
      let parts = each.elements.count == 2 && each.elements[0] == "r" ? each.elements + [.null] : each.list ?? []
      guard parts.count == 3, let kind = parts[0].text.flatMap({ Self.kind(.init($0.utf8)) })
      else { return each }
      var microOp = MicroOp(kind: kind, key: codes.code(of: parts[1]))
      if kind == .read, let read = parts[2].list {
        microOp.list = elements.count..<elements.count + read.count
        for element in read { elements.append(codes.code(of: element)) }
      } else {
        microOp.value = codes.code(of: parts[2])
      }
      microOps.append(microOp)
    }
    return nil
  }

  /// Parses the micro-ops directly from the scanner, which is ten times faster than creating a `Value`. Returns false
  /// and consumes nothing if the input is not in the canonical form.
  mutating func read(from scanner: inout HistoryScanner, _ codes: inout ValueCodes, _ recent: borrowing RecentLists)
    throws(HistoryError) -> Bool
  {
    let start = scanner.position
    clear()
    var isCanonical = scanner.byte == UInt8(ascii: "[")
    if isCanonical { scanner.position += 1 }
    while isCanonical, try scanner.hasMore(before: "]", since: start) {
      isCanonical = try readMicroOp(from: &scanner, &codes, recent)
    }
    if !isCanonical { scanner.position = start }
    return isCanonical
  }

  @inline(__always)
  private mutating func readMicroOp(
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
    var microOp = MicroOp(kind: kind, key: try Self.code(&scanner, &codes))
    guard try scanner.hasMore(before: "]", since: start), scanner.byte != UInt8(ascii: "(") else { return false }
    if kind == .read, scanner.byte == UInt8(ascii: "[") {
      let first = elements.count
      let opening = scanner.position
      scanner.position += 1
      let last = recent[microOp.key]
      if last.key == microOp.key, scanner.take(again: last.text) { microOp.known = last.node }
      while try scanner.hasMore(before: "]", since: opening) { elements.append(try Self.code(&scanner, &codes)) }
      microOp.text = opening + 1..<scanner.position - 1
      microOp.list = first..<elements.count
    } else {
      microOp.value = try Self.code(&scanner, &codes)
    }
    microOps.append(microOp)
    return try !scanner.hasMore(before: "]", since: start)
  }

  @inline(__always)
  private static func code(_ scanner: inout HistoryScanner, _ codes: inout ValueCodes) throws(HistoryError) -> Int64
  {
    if let integer = scanner.plainInteger() { return integer }
    return codes.code(of: try scanner.value())
  }
}
