/// The terms of a log's entries, run-length encoded. Terms change rarely, so the encoding is small even for
/// millions of entries.
public struct TermRuns: Hashable, Sendable {
  public struct Run: Hashable, Sendable {
    public let term: Term
    public let first: LogIndex
  }

  public private(set) var runs: ContiguousArray<Run> = []

  public init() {}

  /// Creates the term history of a compacted log whose last compacted entry has index `base` and the given term.
  public init(base: LogIndex, term: Term) { if base > 0 { runs = [Run(term: term, first: base)] } }

  /// The term of the last entry; 0 if there is none.
  public var lastTerm: Term { runs.last?.term ?? 0 }

  /// Records the term of a newly appended entry.
  ///
  /// - Precondition: `index` follows the last appended index.
  public mutating func append(_ term: Term, at index: LogIndex) {
    if runs.isEmpty || term != lastTerm { runs.append(Run(term: term, first: index)) }
  }

  /// Removes the entries after `index`.
  public mutating func truncate(after index: LogIndex) {
    while let run = runs.last, run.first > index { runs.removeLast() }
  }

  /// Discards the terms of the entries before `index`. The term of the entry at `index` is kept.
  public mutating func forget(before index: LogIndex) {
    guard index > 0, !runs.isEmpty else { return }
    let kept = runIndex(of: index)
    if kept > 0 { runs.removeFirst(kept) }
  }

  /// Returns the position in `runs` of the run that contains `index`. Searches from the end, because most lookups
  /// are for recent entries.
  ///
  /// - Precondition: there is an entry at `index`.
  public func runIndex(of index: LogIndex) -> Int {
    var runIndex = runs.count - 1
    while runs[runIndex].first > index { runIndex -= 1 }
    return runIndex
  }

  /// The term at `index`; 0 at index 0.
  ///
  /// - Precondition: `index` is 0, or there is an entry at `index`.
  public func term(at index: LogIndex) -> Term { index == 0 ? 0 : runs[runIndex(of: index)].term }
}
