import FaultlinePrimitives

/// The history of a group's configurations: the initial one, followed by those stored in log entries. The latest
/// configuration takes effect as soon as its entry is appended, and is reverted if that entry is truncated (section
/// 6).
struct Configurations: Hashable, Sendable {
  struct IndexedConfiguration: Hashable, Sendable {
    let index: LogIndex
    let configuration: Configuration
  }

  let initial: Configuration
  /// The configurations after the initial one, in log order. The first may come from a snapshot.
  private(set) var history: ContiguousArray<IndexedConfiguration> = []

  init(initial: Configuration) { self.initial = initial }

  var latest: Configuration { history.last?.configuration ?? initial }
  /// The log index of the latest configuration, or 0 for the initial configuration.
  var latestIndex: LogIndex { history.last?.index ?? 0 }

  /// Returns the configuration that is active at `index`, or nil if that is the initial configuration. `index` must
  /// not precede the last snapshot.
  func configuration(at index: LogIndex) -> Configuration? { history.last { $0.index <= index }?.configuration }

  /// Whether a server is a voter, or will become one, in the configuration that was active at `commit` or in a later
  /// one.
  func isVoter(_ node: NodeID, sinceCommit commit: LogIndex) -> Bool {
    for each in history.reversed() {
      if each.configuration.isVoter(node) || each.configuration.next.contains(node) { return true }
      if each.index <= commit { return false }
    }
    return initial.isVoter(node)
  }

  mutating func append(_ configuration: Configuration, at index: LogIndex) {
    history.append(IndexedConfiguration(index: index, configuration: configuration))
  }

  /// Removes the configurations after `index`. Returns true if the active configuration changed.
  mutating func truncate(after index: LogIndex) -> Bool {
    let before = history.count
    while let last = history.last, last.index > index { history.removeLast() }
    return history.count < before
  }

  /// Removes configurations that were replaced before `index`.
  mutating func forget(before index: LogIndex) {
    guard let first = history.lastIndex(where: { $0.index <= index }), first > 0 else { return }
    history.removeFirst(first)
  }

  /// Replaces the configuration history with the configuration of a snapshot that ends at `index`. Pass nil to
  /// revert to the initial configuration.
  mutating func reset(to index: LogIndex, _ configuration: Configuration?) {
    history = configuration.map { [IndexedConfiguration(index: index, configuration: $0)] } ?? []
  }
}
