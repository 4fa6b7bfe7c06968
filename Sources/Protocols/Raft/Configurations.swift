import FaultlinePrimitives

/// The configurations of a log: the first one of the group, and those in entries. The last one is active as soon as it
/// is appended, and until it is truncated (section 6).
struct Configurations: Hashable, Sendable {
  struct Placed: Hashable, Sendable {
    let index: LogIndex
    let configuration: Configuration
  }

  let initial: Configuration
  /// In the order of their entries. The first one may come from a snapshot.
  private(set) var placed: ContiguousArray<Placed> = []

  init(initial: Configuration) { self.initial = initial }

  var latest: Configuration { placed.last?.configuration ?? initial }
  /// The index of its entry; 0 if it has none.
  var latestIndex: LogIndex { placed.last?.index ?? 0 }

  /// The active configuration at an index that is not before the last snapshot; nil for the first configuration of the
  /// group.
  func configuration(at index: LogIndex) -> Configuration? { placed.last { $0.index <= index }?.configuration }

  /// Whether a server is a voter, or will become one, in the configuration that was active at `commit` or in a later
  /// one.
  func isVoter(_ node: NodeID, sinceCommit commit: LogIndex) -> Bool {
    for each in placed.reversed() {
      if each.configuration.isVoter(node) || each.configuration.next.contains(node) { return true }
      if each.index <= commit { return false }
    }
    return initial.isVoter(node)
  }

  mutating func append(_ configuration: Configuration, at index: LogIndex) {
    placed.append(Placed(index: index, configuration: configuration))
  }

  /// Returns whether the active configuration has changed.
  mutating func truncate(after index: LogIndex) -> Bool {
    let before = placed.count
    while let last = placed.last, last.index > index { placed.removeLast() }
    return placed.count < before
  }

  /// Removes configurations that were replaced before `index`.
  mutating func forget(before index: LogIndex) {
    guard let first = placed.lastIndex(where: { $0.index <= index }), first > 0 else { return }
    placed.removeFirst(first)
  }

  /// The log continues after a snapshot.
  mutating func reset(to index: LogIndex, _ configuration: Configuration?) {
    placed = configuration.map { [Placed(index: index, configuration: $0)] } ?? []
  }
}
