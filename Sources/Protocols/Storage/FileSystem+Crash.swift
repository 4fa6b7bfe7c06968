import FaultlinePrimitives

/// What a loss of power leaves of the changes that were not durable.
@usableFromInline package enum Survival: Hashable, Sendable {
  case nothing, everything
  /// A part that the rules allow. The number decides which.
  case part(UInt32)

  /// As scenarios have it.
  package var word: String {
    switch self {
    case .nothing: "nothing"
    case .everything: "everything"
    case .part(let number): "\(number)"
    }
  }
}

/// The files after a loss of power.
package struct CrashState: Sendable {
  /// A file that is not as programs had last seen it, or a change of names that was undone.
  package struct Loss: Sendable {
    /// When the last change was made that is lost.
    package let at: Instant
    /// Whether a part of the file's unsynced changes has survived.
    package let isTorn: Bool
    /// `the rename of a.tmp to a was undone: the directory was not synced`
    package let sentence: String

    /// The part of a loss's sentence that names the file or the change, without sizes and times.
    package static func subject(of sentence: String) -> String {
      let end = sentence.ranges(of: " was undone").last ?? sentence.ranges(of: " has ").last
      return String(sentence[..<(end?.lowerBound ?? sentence.endIndex)])
    }
  }

  package fileprivate(set) var names: [FileSystem.Entry: FileSystem.Node]
  /// Of the files that had unsynced changes. All others have their durable content.
  package fileprivate(set) var contents: [FileSystem.Node: SparseBytes] = [:]
  /// The latest comes first.
  package fileprivate(set) var losses: [Loss] = []
  /// Equal for two states of one file system in which the same changes have survived, also at different moments.
  package fileprivate(set) var identity: UInt64
  /// Indices into the journal, ascending.
  fileprivate var lostRecords: [Int] = []
}

extension FileSystem {
  /// The bytes that a disk writes as a whole.
  package static let sectorSize = 512

  /// Draws the numbers of one crash state.
  private struct Dice {
    var survival: Survival
    var digest = Digest()

    /// Whether each page is being written when the power fails. Chance alone would rarely tear one.
    var tearsAll: Bool { if case .part(let number) = survival { number % 2 == 1 } else { false } }

    /// A number from `range`. The lowest stands for nothing, and the highest for everything. Each of the two has a chance of a quarter
    /// or more.
    mutating func choose(_ range: ClosedRange<Int>) -> Int {
      switch survival {
      case .nothing: return range.lowerBound
      case .everything: return range.upperBound
      case .part(let number): digest.fold(UInt64(number))
      }
      let (kind, place) = digest.words
      return kind % 4 == 0
        ? range.lowerBound : kind % 4 == 1 ? range.upperBound : range.lowerBound + Int(place % UInt64(range.count))
    }
  }

  /// - Parameters:
  ///   - base: the part of the paths in messages that goes without saying, such as `data/`.
  ///   - mayLose: gets the sentence of each loss that `survival` causes, and returns false to keep that data instead.
  package func crash(keeping survival: Survival, base: String = "", mayLose: ((String) -> Bool)? = nil)
    -> CrashState
  {
    var system = self
    system.writeBack()
    let state = system.state(keeping: survival, base)
    return mayLose.map { system.reduced(state, base, to: $0) } ?? state
  }

  private func state(keeping survival: Survival, _ base: String) -> CrashState {
    var dice = Dice(survival: survival)
    var state = state(by: &dice, base)
    guard case .part = survival, !isClean else { return state }
    // With few changes, chance would mostly give one of the two states that have names of their own.
    let ends = [Survival.nothing, .everything].map { survival in
      var dice = Dice(survival: survival)
      return self.state(by: &dice, base)
    }
    for _ in 0..<6 where ends.contains(where: { $0.names == state.names && $0.contents == state.contents }) {
      state = self.state(by: &dice, base)
    }
    return state
  }

  /// The state with only some of its losses. A journal also loses all records after a lost one.
  private func reduced(_ full: CrashState, _ base: String, to mayLose: (String) -> Bool) -> CrashState {
    let lost = full.lostRecords.filter { loss(ofRecord: $0, base).map { mayLose($0.sentence) } ?? false }
    let kept =
      rules.hasJournal
      ? Array(0..<(lost.first ?? journal.count)) : withPrerequisites(journal.indices.filter { !lost.contains($0) })
    var state = CrashState(names: durableNames, identity: 0)
    for (entry, node) in kept.flatMap({ journal[$0].entries }) { state.names[entry] = node }
    for (node, remains) in full.contents.sorted(by: { $0.key < $1.key }) {
      if let file = files[node], let loss = loss(of: node, file, leaving: remains, base), mayLose(loss.sentence) {
        state.contents[node] = remains
        state.losses.append(loss)
      } else {
        state.contents[node] = content(of: node)
      }
    }
    state.losses += lost.compactMap { loss(ofRecord: $0, base) }
    return state
  }

  private func state(by dice: inout Dice, _ base: String) -> CrashState {
    var state = CrashState(names: durableNames, identity: identity ?? 0)
    let kept =
      rules.hasJournal
      ? Array(0..<dice.choose(0...journal.count))
      : withPrerequisites(journal.indices.filter { _ in dice.choose(0...1) == 1 })
    // The number of the last write that has to survive, by file.
    var flushed: [Node: UInt64] = [:]
    for record in kept.map({ journal[$0] }) {
      for (entry, node) in record.entries { state.names[entry] = node }
      for node in record.flushed { flushed[node] = record.number }
      state.identity &+= record.identity
    }
    // No size that was set after the first lost record can be in the journal.
    let limit = rules.hasJournal && kept.count < journal.count ? journal[kept.count].number : .max
    let named = Set(state.names.values)
    for node in Set(files.filter { !$0.value.unwritten.isEmpty }.keys).union(dirty).sorted() {
      guard let file = files[node] else { continue }
      let (content, identity) = remains(of: file, node, forced: flushed[node] ?? 0, limit: limit, &dice)
      state.contents[node] = content
      state.identity &+= identity
      if named.contains(node), let loss = loss(of: node, file, leaving: content, base) { state.losses.append(loss) }
    }
    state.lostRecords = Set(journal.indices).subtracting(kept).sorted()
    state.losses += state.lostRecords.compactMap { loss(ofRecord: $0, base) }
    state.losses = state.losses.enumerated().sorted { ($0.1.at, $0.0) > ($1.1.at, $1.0) }.map(\.element)
    return state
  }

  private func loss(ofRecord place: Int, _ base: String) -> CrashState.Loss? {
    let record = journal[place]
    guard !record.words.isEmpty else { return nil }
    // That a temporary file was never created explains nothing.
    if record.entries.count == 1, let node = record.entries[0].node, names[record.entries[0].entry] != node {
      return nil
    }
    let words = record.words.split(separator: " ").map { $0.dropFirst($0.starts(with: base) ? base.count : 0) }
    let sentence = "\(words.joined(separator: " ")) was undone: the directory was not synced"
    return CrashState.Loss(at: record.at, isTorn: false, sentence: sentence)
  }

  /// Chooses the size of a file, and then a version of each sector.
  ///
  /// - Parameters:
  ///   - forced: the writes up to this number survive.
  ///   - limit: the sizes from this number on do not.
  private func remains(of file: File, _ node: Node, forced: UInt64, limit: UInt64, _ dice: inout Dice) -> (
    SparseBytes, identity: UInt64
  ) {
    let writes = Array(file.writes)
    let least = writes.count { $0.number <= forced }
    // With a journal, a size that the program has set survives only by its record.
    let most = writes[least...].firstIndex { $0.number >= limit || $0.isResize && rules.hasJournal } ?? writes.count
    let sized = dice.choose(least...most)
    var size = writes[..<sized].last?.size ?? file.durable.size
    // The kernel may have written a part of the next append: whole pages with a journal, and otherwise whole sectors.
    let unit = rules.hasJournal ? SparseBytes.pageSize : Self.sectorSize
    if sized < most, !writes[sized].isResize, writes[sized].size > size {
      let ends = SparseBytes.parts(of: max(size, writes[sized].offset)..<writes[sized].size, unit: unit).map(
        \.upperBound)
      size = ([size] + ends.dropLast())[dice.choose(0...max(0, ends.count - 1))]
    }
    // What is written after a truncation goes to other blocks, which the file does not have without that truncation.
    let end = writes[sized...].firstIndex { $0.size < $0.sizeBefore } ?? writes.count

    // For each page, the number of writes that it must have.
    var floors: [Int: Int] = [:]
    for (place, write) in writes[..<end].enumerated() {
      let isAppended = rules.hasJournal && place <= sized && write.sizeBefore < size
      let needed = place < least ? write : isAppended ? write.part(write.sizeBefore..<size) : write.part(0..<0)
      for page in needed.pages { floors[page] = place + 1 }
    }
    // A page is being written when the power fails, at worst. Each of its sectors then has one of two versions.
    var versions: [Int: [Int]] = [:]
    for page in Set(writes[..<end].flatMap(\.pages)).sorted() {
      let older = dice.tearsAll ? floors[page] ?? 0 : dice.choose((floors[page] ?? 0)...end)
      let newer = dice.tearsAll ? end : dice.choose(older...end)
      versions[page] = (0..<SparseBytes.pageSize / Self.sectorSize).map { _ in
        dice.choose(0...1) == 0 ? older : newer
      }
    }

    var content = file.durable
    var hash = UInt64(0)
    for (place, write) in writes[..<end].enumerated() {
      for part in write.part(0..<(place < sized ? .max : size)).parts(unit: Self.sectorSize) {
        let (page, start) = part.offset.quotientAndRemainder(dividingBy: SparseBytes.pageSize)
        guard place < versions[page]?[start / Self.sectorSize] ?? 0 else { continue }
        content.write(part.bytes, at: part.offset)
        if identity != nil { hash &+= part.identityOfBytes(in: node) }
      }
      guard place < sized, write.isResize else { continue }
      content.resize(to: write.size)
      hash &+= write.identityOfCut
    }
    content.resize(to: size)
    return (
      content, hash &+ Write.identity(ofSize: size, in: node) &- Write.identity(ofSize: file.durable.size, in: node)
    )
  }

  private func loss(of node: Node, _ file: File, leaving content: SparseBytes, _ base: String) -> CrashState.Loss? {
    let present = self.content(of: node)
    let pages = content.pages(differingFrom: present)
    guard content.size != present.size || !pages.isEmpty else { return nil }
    let isOld = content.size == file.durable.size && content.pages(differingFrom: file.durable).isEmpty
    let (size, whole) = (HumanFormat.count(UInt64(content.size)), HumanFormat.count(UInt64(present.size), "byte"))
    let what: String
    if content.size > present.size {
      what = "has \(HumanFormat.count(UInt64(content.size), "byte")) instead of \(present.size)"
    } else if content.size < present.size {
      what = "has \(size) of \(whole)"
    } else {
      let first =
        pages[0] * SparseBytes.pageSize
        + zip(content.page(pages[0]), present.page(pages[0])).prefix(while: ==).count
      let kind = first < file.durable.size ? "old bytes" : "zeros"
      what = "has \(kind) in \(HumanFormat.count(UInt64(pages.count), "page")), from offset \(first) on"
    }
    let at = file.writes.last?.at ?? file.syncedAt ?? clock
    let synced = file.syncedAt.map { "last synced at \(HumanFormat.moment($0.nanoseconds))" } ?? "never synced"
    let why =
      pages.contains { file.unwritten[$0] != nil }
      ? "a sync of them had failed" : "written at \(HumanFormat.moment(at.nanoseconds)), \(synced)"
    let path = path(of: node)
    return CrashState.Loss(
      at: at, isTorn: !isOld,
      sentence: "\(path.dropFirst(path.starts(with: base) ? base.count : 0)) \(what); \(why)")
  }
}

// MARK: Identity
// It is a sum, so that a change counts the same whether it has become durable or has survived.

extension FileSystem.Write {
  func identity(in node: FileSystem.Node) -> UInt64 {
    parts(unit: FileSystem.sectorSize).reduce(identityOfCut) { $0 &+ $1.identityOfBytes(in: node) }
      &+ Self.identity(ofSize: size, in: node) &- Self.identity(ofSize: sizeBefore, in: node)
  }

  /// A truncation takes bytes away, also if the file gets its size back later.
  fileprivate var identityOfCut: UInt64 { size < sizeBefore ? Self.identity(ofSize: Int(number), in: 0) : 0 }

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
