import FaultlinePrimitives

/// Specifies which unsynced changes survive a power loss.
@usableFromInline package enum Survival: Hashable, Sendable {
  case nothing, everything
  /// A random subset of the changes survives, as allowed by the file system's rules. The associated value is the
  /// seed.
  case part(UInt32)

  /// The spelling of this value in scenario files.
  package var word: String {
    switch self {
    case .nothing: "nothing"
    case .everything: "everything"
    case .part(let number): "\(number)"
    }
  }
}

/// The state of a file system after a power loss.
package struct CrashState: Sendable {
  package fileprivate(set) var names: [FileSystem.Entry: FileSystem.Node]
  /// The surviving content of the files that had unsynced changes. All other files keep their durable content.
  package fileprivate(set) var contents: [FileSystem.Node: SparseBytes] = [:]
  /// The file data and directory operations that were lost, most recent first.
  package fileprivate(set) var losses: [LostChange] = []
  /// A hash of the changes that survived the crash. Two crash states of a file system have equal hashes if the same
  /// changes survived, regardless of when the crashes occurred.
  package fileprivate(set) var identity: UInt64
  /// The journal indices of the lost records, in ascending order.
  fileprivate var lostRecords: [Int] = []
}

extension FileSystem {
  /// The disk's atomic write unit, in bytes.
  package static let sectorSize = 512

  /// Makes the pseudorandom choices for one crash state.
  private struct SurvivalChooser {
    var survival: Survival
    var digest = Digest()

    /// Whether every dirty page is treated as being written at the moment of the power loss. This mode exists
    /// because purely random choices would rarely produce a torn page.
    var tearsAll: Bool { if case .part(let number) = survival { number % 2 == 1 } else { false } }

    /// Chooses how much data survives a crash, as a number in `range`. The lower bound means that nothing survives,
    /// and the upper bound means that everything does. In `.part` mode the number is random, and each bound is
    /// chosen at least 25% of the time.
    mutating func choose(_ range: ClosedRange<Int>) -> Int {
      switch survival {
      case .nothing: return range.lowerBound
      case .everything: return range.upperBound
      case .part(let number): digest.fold(UInt64(number))
      }
      let (kind, random) = digest.words
      return kind % 4 == 0
        ? range.lowerBound : kind % 4 == 1 ? range.upperBound : range.lowerBound + Int(random % UInt64(range.count))
    }
  }

  /// Returns the state that a power loss would leave now.
  ///
  /// - Parameter allowed: the only changes that may be lost; nil for all.
  package func crash(
    keeping survival: Survival, in scope: LostChange.Scope = .init(), allowed: Set<LostChange.Subject>? = nil
  )
    -> CrashState
  {
    var system = self
    system.writeBack()
    let state = system.state(keeping: survival, scope)
    return allowed.map { system.reduced(state, scope, to: $0) } ?? state
  }

  private func state(keeping survival: Survival, _ scope: LostChange.Scope) -> CrashState {
    var chooser = SurvivalChooser(survival: survival)
    var state = state(by: &chooser, scope)
    guard case .part = survival, !isClean else { return state }
    // With few changes, a random state often equals `.nothing` or `.everything`, so retry a few times.
    let ends = [Survival.nothing, .everything].map { survival in
      var chooser = SurvivalChooser(survival: survival)
      return self.state(by: &chooser, scope)
    }
    for _ in 0..<6 where ends.contains(where: { $0.names == state.names && $0.contents == state.contents }) {
      state = self.state(by: &chooser, scope)
    }
    return state
  }

  /// Restricts a crash state to the allowed losses. In a journaling file system, losing a journal
  /// record also loses all later records.
  private func reduced(_ full: CrashState, _ scope: LostChange.Scope, to allowed: Set<LostChange.Subject>)
    -> CrashState
  {
    let lost = full.lostRecords.filter { loss(ofRecord: $0, scope).map { allowed.contains($0.subject) } ?? false }
    let kept =
      rules.hasJournal
      ? Array(0..<(lost.first ?? journal.count)) : withPrerequisites(journal.indices.filter { !lost.contains($0) })
    var state = CrashState(names: durableNames, identity: 0)
    for (entry, node) in kept.flatMap({ journal[$0].entries }) { state.names[entry] = node }
    for (node, survivingContent) in full.contents.sorted(by: { $0.key < $1.key }) {
      if let file = files[node], let loss = loss(of: node, file, leaving: survivingContent, scope),
        allowed.contains(loss.subject)
      {
        state.contents[node] = survivingContent
        state.losses.append(loss)
      } else {
        state.contents[node] = content(of: node)
      }
    }
    state.losses += lost.compactMap { loss(ofRecord: $0, scope) }
    return state
  }

  private func state(by chooser: inout SurvivalChooser, _ scope: LostChange.Scope) -> CrashState {
    var state = CrashState(names: durableNames, identity: identity ?? 0)
    let kept =
      rules.hasJournal
      ? Array(0..<chooser.choose(0...journal.count))
      : withPrerequisites(journal.indices.filter { _ in chooser.choose(0...1) == 1 })
    // The number of the last write that must survive, per file.
    var flushed: [Node: UInt64] = [:]
    for record in kept.map({ journal[$0] }) {
      for (entry, node) in record.entries { state.names[entry] = node }
      for node in record.flushed { flushed[node] = record.number }
      state.identity &+= record.identity
    }
    // Size changes after the first lost record cannot be in the journal.
    let limit = rules.hasJournal && kept.count < journal.count ? journal[kept.count].number : .max
    let named = Set(state.names.values)
    for node in Set(files.filter { !$0.value.unwritten.isEmpty }.keys).union(dirty).sorted() {
      guard let file = files[node] else { continue }
      let (content, identity) = survivingContent(of: file, node, forced: flushed[node] ?? 0, limit: limit, &chooser)
      state.contents[node] = content
      state.identity &+= identity
      if named.contains(node), let loss = loss(of: node, file, leaving: content, scope) {
        state.losses.append(loss)
      }
    }
    state.lostRecords = Set(journal.indices).subtracting(kept).sorted()
    state.losses += state.lostRecords.compactMap { loss(ofRecord: $0, scope) }
    state.losses = state.losses.enumerated().sorted { ($0.1.at, $0.0) > ($1.1.at, $1.0) }.map(\.element)
    return state
  }

  private func loss(ofRecord position: Int, _ scope: LostChange.Scope) -> LostChange? {
    let record = journal[position]
    guard let change = record.change else { return nil }
    // Do not report the lost creation of a temporary file, which explains nothing.
    if record.entries.count == 1, let node = record.entries[0].node, names[record.entries[0].entry] != node {
      return nil
    }
    return LostChange(subject: scope.subject(change), at: record.at)
  }

  /// Returns the content of a file after a crash. First chooses the file's size, and then which version of each
  /// sector survives.
  ///
  /// - Parameters:
  ///   - forced: the sequence number up to which all writes survive.
  ///   - limit: the sequence number from which all size changes are lost.
  private func survivingContent(
    of file: File, _ node: Node, forced: UInt64, limit: UInt64, _ chooser: inout SurvivalChooser
  ) -> (
    SparseBytes, identity: UInt64
  ) {
    let writes = Array(file.writes)
    let minWrites = writes.count { $0.number <= forced }
    // With a journal, an explicit resize survives only if its record does.
    let maxWrites =
      writes[minWrites...].firstIndex { $0.number >= limit || $0.isResize && rules.hasJournal } ?? writes.count
    let sized = chooser.choose(minWrites...maxWrites)
    var size = writes[..<sized].last?.size ?? file.durable.size
    // The kernel may have written a part of the next append: whole pages with a journal, and otherwise whole sectors.
    let unit = rules.hasJournal ? SparseBytes.pageSize : Self.sectorSize
    if sized < maxWrites, !writes[sized].isResize, writes[sized].size > size {
      let ends = SparseBytes.parts(of: max(size, writes[sized].offset)..<writes[sized].size, unit: unit).map(
        \.upperBound)
      size = ([size] + ends.dropLast())[chooser.choose(0...max(0, ends.count - 1))]
    }
    // Writes after a truncation go to new blocks, so they are lost if the truncation is lost.
    let end = writes[sized...].firstIndex { $0.size < $0.sizeBefore } ?? writes.count

    // The minimum number of writes that each page must reflect.
    var floors: [Int: Int] = [:]
    for (position, write) in writes[..<end].enumerated() {
      let isAppended = rules.hasJournal && position <= sized && write.sizeBefore < size
      let needed =
        position < minWrites ? write : isAppended ? write.part(write.sizeBefore..<size) : write.part(0..<0)
      for page in needed.pages { floors[page] = position + 1 }
    }
    // In the worst case, a page is in flight at the power loss. Each of its sectors then has one of two versions.
    var versions: [Int: [Int]] = [:]
    for page in Set(writes[..<end].flatMap(\.pages)).sorted() {
      let older = chooser.tearsAll ? floors[page] ?? 0 : chooser.choose((floors[page] ?? 0)...end)
      let newer = chooser.tearsAll ? end : chooser.choose(older...end)
      versions[page] = (0..<SparseBytes.pageSize / Self.sectorSize).map { _ in
        chooser.choose(0...1) == 0 ? older : newer
      }
    }

    var content = file.durable
    var hash = UInt64(0)
    for (position, write) in writes[..<end].enumerated() {
      for part in write.part(0..<(position < sized ? .max : size)).parts(unit: Self.sectorSize) {
        let (page, start) = part.offset.quotientAndRemainder(dividingBy: SparseBytes.pageSize)
        guard position < versions[page]?[start / Self.sectorSize] ?? 0 else { continue }
        content.write(part.bytes, at: part.offset)
        if identity != nil { hash &+= part.identityOfBytes(in: node) }
      }
      guard position < sized, write.isResize else { continue }
      content.resize(to: write.size)
      hash &+= write.truncationIdentity
    }
    content.resize(to: size)
    return (
      content, hash &+ Write.identity(ofSize: size, in: node) &- Write.identity(ofSize: file.durable.size, in: node)
    )
  }

  private func loss(of node: Node, _ file: File, leaving content: SparseBytes, _ scope: LostChange.Scope)
    -> LostChange?
  {
    let current = self.content(of: node)
    let pages = content.pages(differingFrom: current)
    guard content.size != current.size || !pages.isEmpty else { return nil }
    var damage = LostChange.Damage.size(content.size, written: current.size)
    if content.size == current.size {
      let first =
        pages[0] * SparseBytes.pageSize
        + zip(content.page(pages[0]), current.page(pages[0])).prefix(while: ==).count
      damage = .pages(count: pages.count, offset: first, areZeros: first >= file.durable.size)
    }
    return LostChange(
      subject: scope.subject(.content(path: path(of: node))), at: file.writes.last?.at ?? file.syncedAt ?? clock,
      damage: damage,
      syncedAt: file.syncedAt, hasSyncFailed: pages.contains { file.unwritten[$0] != nil })
  }
}

// MARK: Identity
// The identity is a sum of hashes, so that a change contributes equally whether it was synced or survived a crash.

extension FileSystem.Write {
  func identity(in node: FileSystem.Node) -> UInt64 {
    parts(unit: FileSystem.sectorSize).reduce(truncationIdentity) { $0 &+ $1.identityOfBytes(in: node) }
      &+ Self.identity(ofSize: size, in: node) &- Self.identity(ofSize: sizeBefore, in: node)
  }

  /// This change's contribution to the file system state hash if it is a truncation, and otherwise 0. Truncations
  /// must be hashed because they discard data even if the file later regains its size.
  fileprivate var truncationIdentity: UInt64 { size < sizeBefore ? Self.identity(ofSize: Int(number), in: 0) : 0 }

  fileprivate func identityOfBytes(in node: FileSystem.Node) -> UInt64 {
    var digest = Digest()
    digest.fold(UInt64(node), UInt64(offset))
    bytes.withUnsafeBytes { digest.fold(bytes: $0) }
    return digest.words.low
  }

  fileprivate static func identity(ofSize size: Int, in node: FileSystem.Node) -> UInt64 {
    var digest = Digest()
    digest.fold(UInt64(size), UInt64(node))
    return digest.words.high
  }
}

extension FileSystem.Record {
  var identity: UInt64 {
    guard !entries.isEmpty else { return 0 }
    var digest = Digest()
    for (entry, node) in entries {
      digest.fold(UInt64(entry.directory), UInt64(node ?? 0))
      digest.fold(bytes: entry.name)
    }
    return digest.words.low
  }
}
