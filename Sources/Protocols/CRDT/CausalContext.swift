/// A set of dots, such as the changes that a replica has observed. Stored as a dotted version vector: one range per
/// replica, plus additional ranges after gaps (Almeida et al., section 7.2).
public struct CausalContext: Sendable {
  /// Consecutive dots of one replica.
  @usableFromInline struct Span: Hashable, Sendable {
    let replica: ReplicaID
    var first: UInt64, last: UInt64

    func begins(before other: Span) -> Bool { (replica, first) < (other.replica, other.first) }
    func ends(before dot: Dot) -> Bool { (replica, last) < (dot.replica, dot.number) }
  }

  /// The sorted spans, which are neither overlapping nor adjacent.
  @usableFromInline private(set) var spans: ContiguousArray<Span> = []

  public init() {}

  /// Creates a context from spans, which may be unsorted and may overlap.
  @usableFromInline init(_ spans: some Sequence<Span>) {
    for span in spans.sorted(by: { $0.begins(before: $1) }) { append(span) }
  }

  public var isEmpty: Bool { spans.isEmpty }

  /// The context's dots as per-replica ranges of sequence numbers, in ascending order.
  public var ranges: [(replica: ReplicaID, numbers: ClosedRange<UInt64>)] {
    spans.map { ($0.replica, $0.first...$0.last) }
  }

  public func contains(_ dot: Dot) -> Bool {
    let index = index(of: dot)
    return index < spans.count && spans[index].replica == dot.replica && spans[index].first <= dot.number
  }

  public mutating func insert(_ dot: Dot) {
    insert(Span(replica: dot.replica, first: dot.number, last: dot.number))
  }

  /// Adds the next `count` dots of a replica, and returns the first of them.
  public mutating func next(_ replica: ReplicaID, count: Int = 1) -> Dot {
    precondition(count > 0, "the dot count must be positive")
    let index = spans.indices.partitioningIndex { spans[$0].replica > replica } - 1
    guard index >= 0, spans[index].replica == replica else {
      spans.insert(Span(replica: replica, first: 1, last: UInt64(count)), at: index + 1)
      return Dot(replica, 1)
    }
    defer { spans[index].last += UInt64(count) }
    return Dot(replica, spans[index].last + 1)
  }

  /// Returns the index of the span that contains `dot`, or of the next span if none does.
  private func index(of dot: Dot) -> Int { spans.indices.partitioningIndex { !spans[$0].ends(before: dot) } }

  /// Appends a span, coalescing it with the last span if possible. No existing span may start after `span`.
  private mutating func append(_ span: Span) {
    guard let last = spans.last, last.replica == span.replica, last.last + 1 >= span.first else {
      return spans.append(span)
    }
    spans[spans.count - 1].last = max(last.last, span.last)
  }

  /// Inserts a span. Returns whether it contained a new dot.
  @discardableResult
  mutating func insert(_ span: Span) -> Bool {
    let start = index(of: Dot(span.replica, span.first - 1))
    var end = start
    var joined = span
    while end < spans.count, spans[end].replica == span.replica, spans[end].first <= span.last + 1 {
      joined.first = min(joined.first, spans[end].first)
      joined.last = max(joined.last, spans[end].last)
      end += 1
    }
    guard end != start + 1 || spans[start] != joined else { return false }
    spans.replaceSubrange(start..<end, with: CollectionOfOne(joined))
    return true
  }

  /// Calls `body` with each part of the span that this context lacks, in ascending order.
  func gaps(in span: Span, _ body: (Span) -> Void) {
    var rest = span
    for own in spans[index(of: Dot(span.replica, span.first))...] {
      guard own.replica == span.replica, own.first <= span.last else { break }
      if own.first > rest.first { body(Span(replica: span.replica, first: rest.first, last: own.first - 1)) }
      rest.first = own.last + 1
    }
    if rest.first <= rest.last { body(rest) }
  }

  @usableFromInline func subtracting(_ other: CausalContext) -> CausalContext {
    var rest = CausalContext()
    for span in spans { other.gaps(in: span) { rest.spans.append($0) } }
    return rest
  }
}

extension CausalContext: CRDT {
  @discardableResult
  public mutating func merge(_ other: CausalContext) -> Bool {
    guard other.spans.count > 8 else { return other.spans.reduce(false) { insert($1) || $0 } }
    var union = CausalContext()
    var index = 0
    for span in spans {
      while index < other.spans.count, other.spans[index].begins(before: span) {
        union.append(other.spans[index])
        index += 1
      }
      union.append(span)
    }
    for span in other.spans[index...] { union.append(span) }
    guard union != self else { return false }
    self = union
    return true
  }

  public func encode(into writer: inout WireWriter) {
    writer.write(varint: spans.count)
    for span in spans {
      writer.write(varint: span.replica.node.rawValue)
      writer.write(varint: span.replica.incarnation)
      writer.write(varint: span.first)
      writer.write(varint: span.last - span.first)
    }
  }

  public static func decode(from reader: inout WireReader) throws(WireError) -> CausalContext {
    var context = CausalContext()
    for _ in 0..<(try reader.count()) {
      let position = reader.position
      let node = try reader.varint(in: 0...0xFFFF_FFFF, "a node")
      let replica = ReplicaID(rawValue: node << 32 | (try reader.varint(in: 0...0xFFFF_FFFF, "an incarnation")))
      let first = try reader.varint(in: 1...Dot.highest, "a number from 1 to 2⁶⁰")
      let last = first + (try reader.varint(in: 0...(Dot.highest - first), "a number from 1 to 2⁶⁰"))
      guard context.spans.last?.ends(before: Dot(replica, first - 1)) ?? true else {
        throw WireError(position: position, expected: "sorted, nonadjacent dot ranges")
      }
      context.spans.append(Span(replica: replica, first: first, last: last))
    }
    return context
  }

  public func fold(into digest: inout Digest) {
    digest.fold(UInt64(spans.count))
    for span in spans {
      digest.fold(span.replica.rawValue)
      digest.fold(span.first, span.last)
    }
  }
}
