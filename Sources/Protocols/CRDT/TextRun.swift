/// One component of a character's position. Positions are compared lexicographically, so a prefix sorts before its
/// extensions.
struct TextStep: Hashable, Comparable, Sendable {
  let replica: ReplicaID
  /// The sequence number of the insertion that created the character. It is negated if the character must sort
  /// before the characters that the same replica inserted earlier at this depth of the position tree.
  let number: Int64
  /// Whether this position component denotes the gap just before a character instead of the character itself.
  var isGap = false

  static func < (left: TextStep, right: TextStep) -> Bool {
    (left.replica, left.number, left.isGap ? 0 : 1) < (right.replica, right.number, right.isGap ? 0 : 1)
  }
}

/// A run of adjacent characters whose positions share a prefix and end in consecutive sequence numbers.
struct TextRun: Hashable, Sendable {
  /// The prefix shared by the positions of all characters in the run. A position is a path of `TextStep` values,
  /// and only its last step differs within a run.
  let parent: ContiguousArray<TextStep>
  let replica: ReplicaID
  /// The sequence number of the run's first character. It may be negated; see `TextStep.number`.
  var first: Int64
  var scalars: ContiguousArray<Unicode.Scalar>

  var count: Int { scalars.count }
  var last: Int64 { first + Int64(count) - 1 }

  var span: CausalContext.Span { span(of: 0..<count) }

  func span(of range: Range<Int>) -> CausalContext.Span {
    let ends = ((first + Int64(range.lowerBound)).magnitude, (first + Int64(range.upperBound) - 1).magnitude)
    return CausalContext.Span(replica: replica, first: min(ends.0, ends.1), last: max(ends.0, ends.1))
  }

  subscript(range: Range<Int>) -> TextRun {
    guard range.count < count else { return self }
    return TextRun(
      parent: parent, replica: replica, first: first + Int64(range.lowerBound),
      scalars: ContiguousArray(scalars[range]))
  }

  func position(_ index: Int) -> TextPosition {
    TextPosition(parent: parent, own: TextStep(replica: replica, number: first + Int64(index)))
  }

  func isContinued(by next: TextRun) -> Bool {
    last + 1 == next.first && replica == next.replica && parent == next.parent
  }

  /// Returns the number of characters in this run that sort before the position `other`.
  func count(before other: TextPosition) -> Int {
    (0..<count).partitioningIndex { !position($0).lexicographicallyPrecedes(other) }
  }

  /// Calls `body` with each section of this run whose dots are not in `context`, from left to right.
  func parts(missingFrom context: CausalContext, _ body: (TextRun) -> Void) {
    guard first < 0 else {
      return context.gaps(in: span) { body(self[Int(Int64($0.first) - first)..<Int(Int64($0.last) - first + 1)]) }
    }
    var gaps: [CausalContext.Span] = []
    context.gaps(in: span) { gaps.append($0) }
    for gap in gaps.reversed() { body(self[Int(-Int64(gap.last) - first)..<Int(-Int64(gap.first) - first + 1)]) }
  }
}

/// The position of one character.
struct TextPosition: RandomAccessCollection {
  let parent: ContiguousArray<TextStep>
  let own: TextStep

  var startIndex: Int { 0 }
  var endIndex: Int { parent.count + 1 }
  subscript(depth: Int) -> TextStep { depth < parent.count ? parent[depth] : own }

  /// Returns the length of the common prefix of two positions.
  func sharedSteps(with other: TextPosition) -> Int {
    let maxLength = Swift.min(count, other.count)
    return (0..<maxLength).first { self[$0] != other[$0] } ?? maxLength
  }

  /// Allocates a position for a replica's new characters between two neighbors. A nil neighbor denotes the start or
  /// end of the text.
  ///
  /// A position is a path in a tree, and a replica's sequence numbers only increase. If a neighbor's path already
  /// has a step created by this replica, the new characters can therefore become siblings of that step. This keeps
  /// positions from growing while a user types and corrects text (Weidner, "position-strings", 2023).
  ///
  /// - Returns: the position prefix for the new characters, and whether their sequence numbers must be negated.
  static func allocate(between left: TextPosition?, and right: TextPosition?, for replica: ReplicaID)
    -> (parent: ContiguousArray<TextStep>, isBefore: Bool)
  {
    let shared = right.flatMap { left?.sharedSteps(with: $0) } ?? 0
    for (neighbor, other, isBefore) in [(left, right, false), (right, left, true)] {
      guard let neighbor else { continue }
      // After the left neighbor, a sibling of a lower replica's step also works, so a restarted replica does not
      // lengthen positions.
      func isSibling(_ step: TextStep) -> Bool { isBefore ? step.replica == replica : step.replica <= replica }
      // If that also holds for the other neighbor, a further sibling would not lie between the two.
      let isInside = other.map { shared < $0.count && isSibling($0[shared]) } ?? false
      if let depth = neighbor.dropFirst(isInside ? shared + 1 : shared).firstIndex(where: isSibling) {
        return (
          depth == neighbor.parent.count ? neighbor.parent : ContiguousArray(neighbor.prefix(depth)), isBefore
        )
      }
    }
    guard let right, shared == left?.count ?? 0 else { return (left.map(ContiguousArray.init) ?? [], false) }
    return (right.parent + [TextStep(replica: right.own.replica, number: right.own.number, isGap: true)], false)
  }
}
