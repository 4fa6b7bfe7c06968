/// The characters of a `Text`.
public struct TextRuns: DotStore {
  /// The runs, sorted by position. No run is empty, and contiguous runs are always coalesced.
  private(set) var runs: ContiguousArray<TextRun> = []
  private(set) var count = 0
  /// The index of the most recently edited run and the offset of its first character. Cached because consecutive
  /// edits are usually close together.
  private var cursor = (run: 0, start: 0)

  public init() {}

  public static func == (left: TextRuns, right: TextRuns) -> Bool { left.runs == right.runs }
  public func hash(into hasher: inout Hasher) { hasher.combine(runs) }

  public var isEmpty: Bool { runs.isEmpty }
  public var dots: CausalContext { CausalContext(runs.lazy.map(\.span)) }

  var text: String {
    var text = ""
    for run in runs { text.unicodeScalars.append(contentsOf: run.scalars) }
    return text
  }

  /// Appends a run, which must sort after all existing runs.
  mutating func append(_ run: TextRun) {
    count += run.count
    guard runs.last?.isContinued(by: run) == true else { return runs.append(run) }
    runs[runs.count - 1].scalars += run.scalars
  }

  // MARK: Local edits

  /// Moves the cursor to the run with the character at `index`, and returns the character's index in that run.
  private mutating func seek(_ index: Int) -> Int {
    while cursor.start > index { cursor = (cursor.run - 1, cursor.start - runs[cursor.run - 1].count) }
    while cursor.start + runs[cursor.run].count <= index {
      cursor = (cursor.run + 1, cursor.start + runs[cursor.run].count)
    }
    return index - cursor.start
  }

  private mutating func position(at index: Int) -> TextPosition? {
    guard index >= 0, index < count else { return nil }
    let offset = seek(index)
    return runs[cursor.run].position(offset)
  }

  /// Splits the run at the cursor before `offset`. Does nothing if `offset` is past the run's last character.
  private mutating func split(before offset: Int) {
    let length = runs[cursor.run].count
    guard offset < length else { return }
    runs.insert(runs[cursor.run][offset..<length], at: cursor.run + 1)
    runs[cursor.run].scalars.removeLast(length - offset)
  }

  /// Inserts characters at `index` and returns their run.
  ///
  /// - Parameter dot: the first of the consecutive dots assigned to the characters.
  mutating func insert(_ scalars: ContiguousArray<Unicode.Scalar>, at index: Int, from dot: Dot) -> TextRun {
    let right = position(at: index)
    let (parent, isBefore) = TextPosition.allocate(between: position(at: index - 1), and: right, for: dot.replica)
    let first = isBefore ? -(Int64(dot.number) + Int64(scalars.count) - 1) : Int64(dot.number)
    let run = TextRun(parent: parent, replica: dot.replica, first: first, scalars: scalars)
    count += run.count
    if index > 0 { split(before: index - cursor.start) }
    if index > 0, runs[cursor.run].isContinued(by: run) {
      runs[cursor.run].scalars += scalars
    } else {
      runs.insert(run, at: index > 0 ? cursor.run + 1 : 0)
      if isBefore { joinWithNext(index > 0 ? cursor.run + 1 : 0) }
    }
    return run
  }

  /// Removes the characters in `range` and returns their dots.
  mutating func remove(_ range: Range<Int>) -> CausalContext {
    var dots = CausalContext()
    var left = range.count
    while left > 0 {
      let offset = seek(range.lowerBound)
      let runIndex = cursor.run
      let length = min(left, runs[cursor.run].count - offset)
      dots.insert(runs[runIndex].span(of: offset..<offset + length))
      left -= length
      count -= length
      if offset > 0 {
        split(before: offset + length)
        runs[runIndex].scalars.removeLast(length)
      } else if length < runs[runIndex].count {
        runs[runIndex].scalars.removeFirst(length)
        runs[runIndex].first += Int64(length)
      } else {
        runs.remove(at: runIndex)
        guard runIndex > 0 else { continue }
        cursor = (runIndex - 1, cursor.start - runs[runIndex - 1].count)
        joinWithNext(runIndex - 1)
      }
    }
    return dots
  }

  private mutating func joinWithNext(_ runIndex: Int) {
    guard runIndex + 1 < runs.count, runs[runIndex].isContinued(by: runs[runIndex + 1]) else { return }
    let next = runs.remove(at: runIndex + 1)
    runs[runIndex].scalars += next.scalars
  }

  // MARK: Merging

  public func entries(missingFrom context: CausalContext) -> TextRuns {
    var missing = TextRuns()
    for run in runs { run.parts(missingFrom: context) { missing.append($0) } }
    return missing
  }

  public mutating func merge(_ other: TextRuns, known: CausalContext, otherKnown: CausalContext) -> Bool {
    let before = count
    let removed = otherKnown.subtracting(other.dots)
    if !removed.isEmpty { self = entries(missingFrom: removed) }
    let new = other.entries(missingFrom: known)
    guard !new.isEmpty else { return count != before }
    var mine = runs[...]
    var theirs = new.runs[...]
    self = TextRuns()
    while let next = theirs.first {
      let start = next.position(0)
      let end = mine.indices.partitioningIndex { !mine[$0].position(0).lexicographicallyPrecedes(start) }
      if end > mine.startIndex {
        for run in mine[..<(end - 1)] { append(run) }
        // The other side's next character may lie within the last of these runs.
        let run = mine[end - 1]
        let length = run.count(before: start)
        append(run[0..<length])
        if length < run.count { mine[end - 1] = run[length..<run.count] }
        mine = mine[(length < run.count ? end - 1 : end)...]
      }
      swap(&mine, &theirs)
    }
    for run in mine { append(run) }
    return true
  }
}

/// The wire format: a replica table, the prefix-compressed position of each run, and then the full text.
extension TextRuns {
  /// The maximum total number of steps in all decoded positions. Runs share prefixes in the encoding but not in
  /// memory, so a small message could otherwise exhaust memory.
  private static let stepLimit = 1 << 26

  public func encode(into writer: inout WireWriter) {
    var replicas: Set<ReplicaID> = []
    var added: [(shared: Int, steps: Slice<TextPosition>)] = []
    for (runIndex, run) in runs.enumerated() {
      let position = run.position(0)
      let shared =
        runIndex > 0 ? runs[runIndex - 1].position(runs[runIndex - 1].count - 1).sharedSteps(with: position) : 0
      added.append((shared, position[shared...]))
      for step in position[shared...] { replicas.insert(step.replica) }
    }
    let sorted = replicas.sorted()
    writer.write(varint: sorted.count)
    for replica in sorted { replica.encode(into: &writer) }
    writer.write(varint: runs.count)
    for (run, (shared, steps)) in zip(runs, added) {
      writer.write(varint: shared)
      writer.write(varint: steps.count)
      for step in steps {
        writer.write(varint: sorted.indices.partitioningIndex { sorted[$0] >= step.replica })
        writer.write(varint: step.number.magnitude << 2 | (step.number < 0 ? 2 : 0) | (step.isGap ? 1 : 0))
      }
      writer.write(varint: run.count)
    }
    text.encode(into: &writer)
  }

  public static func decode(from reader: inout WireReader) throws(WireError) -> TextRuns {
    let replicas = try (0..<reader.count()).map { _ throws(WireError) in try ReplicaID.decode(from: &reader) }
    var shapes: [(position: TextPosition, count: Int)] = []
    var previous = ContiguousArray<TextStep>()
    var steps = 0
    for _ in 0..<(try reader.count()) {
      let start = reader.position
      var path = ContiguousArray(
        previous.prefix(Int(try reader.varint(in: 0...UInt64(previous.count), "a valid prefix length"))))
      for _ in 0..<(try reader.count()) { path.append(try step(of: replicas, &reader)) }
      let length = try reader.count()
      steps += path.count
      guard steps <= stepLimit else { throw WireError(position: start, expected: "at most 2²⁶ steps in total") }
      guard previous.lexicographicallyPrecedes(path), let own = path.popLast(), !own.isGap, length > 0,
        own.number > 0 || own.number + Int64(length) <= 0
      else { throw WireError(position: start, expected: "nonempty runs in ascending order") }
      shapes.append((TextPosition(parent: path, own: own), length))
      previous = path + [TextStep(replica: own.replica, number: own.number + Int64(length) - 1)]
    }
    let start = reader.position
    var text = ContiguousArray(try String.decode(from: &reader).unicodeScalars)[...]
    var store = TextRuns()
    guard text.count == shapes.reduce(0, { $0 + $1.count }) else {
      throw WireError(position: start, expected: "one character for each position")
    }
    for (position, count) in shapes {
      store.append(
        TextRun(
          parent: position.parent, replica: position.own.replica, first: position.own.number,
          scalars: ContiguousArray(text.prefix(count))))
      text = text.dropFirst(count)
    }
    return store
  }

  private static func step(of replicas: [ReplicaID], _ reader: inout WireReader) throws(WireError) -> TextStep {
    let start = reader.position
    let index = Int(try reader.varint(in: 0...UInt64(Int32.max), "a valid replica index"))
    guard index < replicas.count else { throw WireError(position: start, expected: "a valid replica index") }
    let word = try reader.varint(in: 4...(Dot.highest << 2 | 3), "a number from 1 to 2⁶⁰")
    return TextStep(
      replica: replicas[index], number: Int64(word >> 2) * (word & 2 == 0 ? 1 : -1), isGap: word & 1 == 1)
  }
}
