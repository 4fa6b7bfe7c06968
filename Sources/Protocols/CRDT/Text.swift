/// A string that replicas edit concurrently. Indices count Unicode scalars, as in `String.unicodeScalars`.
///
/// Each character has an immutable position that sorts between the positions of its original neighbors, as in
/// Logoot (Weiss, Urso and Molli, 2009). Removals therefore leave no tombstones, and an edit can be merged no
/// matter how late it arrives. Passages that two replicas type from left to right at the same index are not
/// interleaved.
///
///     var text = Text()
///     text.insert("Hello world", at: 0, by: replica)
///     text.remove(5..<11)
public struct Text: CausalCRDT, CustomStringConvertible {
  public var store = TextRuns()
  public var context = CausalContext()

  public init() {}

  /// The number of Unicode scalars.
  public var count: Int { store.count }

  /// The current content as a string.
  public var description: String { store.text }

  /// Inserts a string at `index`.
  ///
  /// - Returns: the delta; the bottom value if `text` is empty.
  /// - Precondition: `index` is from 0 to `count`.
  @discardableResult
  public mutating func insert(_ text: String, at index: Int, by replica: ReplicaID) -> Text {
    precondition(index >= 0 && index <= count, "text index out of bounds")
    let scalars = ContiguousArray(text.unicodeScalars)
    guard !scalars.isEmpty else { return Text() }
    let run = store.insert(scalars, at: index, from: context.next(replica, count: scalars.count))
    var delta = Text()
    delta.store.append(run)
    delta.context.insert(run.span)
    return delta
  }

  /// Removes the characters in `range`.
  ///
  /// - Returns: the delta to send to other replicas, which is empty if `range` is empty.
  /// - Precondition: `range` is within `0..<count`.
  @discardableResult
  public mutating func remove(_ range: Range<Int>) -> Text {
    precondition(range.lowerBound >= 0 && range.upperBound <= count, "text range out of bounds")
    return Text(TextRuns(), store.remove(range))
  }
}
