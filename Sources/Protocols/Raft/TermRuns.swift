/// The run-length encoded terms of a log's entries. Even a log with millions of entries has few runs.
public struct TermRuns: Hashable, Sendable {
  public struct Run: Hashable, Sendable {
    public let term: Term
    public let first: LogIndex
  }

  public private(set) var runs: ContiguousArray<Run> = []

  public init() {}

  /// The terms of a log that continues after an entry at `base` with this term.
  public init(base: LogIndex, term: Term) { if base > 0 { runs = [Run(term: term, first: base)] } }

  /// The term of the last entry; 0 if there is none.
  public var lastTerm: Term { runs.last?.term ?? 0 }

  /// - Precondition: `index` follows the last appended index.
  public mutating func append(_ term: Term, at index: LogIndex) {
    if runs.isEmpty || term != lastTerm { runs.append(Run(term: term, first: index)) }
  }

  /// Removes the entries after `index`.
  public mutating func truncate(after index: LogIndex) {
    while let run = runs.last, run.first > index { runs.removeLast() }
  }

  /// Removes the entries before `index`. The term at `index` is still known.
  public mutating func forget(before index: LogIndex) {
    guard index > 0, !runs.isEmpty else { return }
    let kept = runIndex(of: index)
    if kept > 0 { runs.removeFirst(kept) }
  }

  /// The position of the run with the entry at `index`. Searches from the end, because recent entries are requested
  /// most.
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
