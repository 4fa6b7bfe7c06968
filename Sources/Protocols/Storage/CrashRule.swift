/// Decides which unsynced changes survive a crash. Callers must query the changes in the order in which they were
/// made.
///
/// Any subset of sectors may survive. Only changes to a file's size or name are ordered, as in a journaling file
/// system: if one is lost, all later changes to that file are lost too. The rule uses only file identities and byte
/// offsets, so it applies to both record-based and real files.
package struct CrashRule<File: Hashable> {
  /// The disk's atomic write unit, in bytes.
  private let sectorSize: Int
  /// Decides whether a change or a sector survives the crash. The argument is the sequence number of the decision,
  /// starting at 1.
  private let survives: (UInt64) -> Bool
  private var draws: UInt64 = 0
  /// The files for which the crash discarded a size change or a name change. All later changes to these files are
  /// discarded too.
  private var closed: Set<File> = []
  /// The survival decision for each sector of each file. Either all writes to a sector survive, or none.
  private var sectors: [File: [Int: Bool]] = [:]

  package init(sectorSize: Int, survives: @escaping (UInt64) -> Bool) {
    precondition(sectorSize > 0)
    self.sectorSize = sectorSize
    self.survives = survives
  }

  private mutating func draw() -> Bool {
    draws += 1
    return survives(draws)
  }

  // MARK: Unsynced renames

  /// Returns how many of `count` renames survive. The survivors are always the earliest ones.
  package mutating func survivingRenames(of count: Int) -> Int { (0..<count).first { _ in !draw() } ?? count }

  // MARK: Unsynced changes

  /// Whether the file lost a change to its size or name, so that all of its later changes are lost too.
  package func isClosed(_ file: File) -> Bool { closed.contains(file) }

  /// Decides whether a file creation, truncation, replacement or range removal survives the crash. If it is lost,
  /// all later changes to the file are lost too.
  ///
  /// - Parameter keepsSectors: whether the file keeps its existing sectors, so that later writes can reuse them.
  package mutating func keepsOrderedChange(of file: File, keepsSectors: Bool = false) -> Bool {
    guard !isClosed(file), draw() else {
      closed.insert(file)
      return false
    }
    if !keepsSectors { sectors[file] = nil }
    return true
  }

  /// Returns the byte ranges of a write that survive, one per sector.
  package mutating func survivingParts(of bytes: Range<Int>, in file: File) -> [Range<Int>] {
    guard !isClosed(file), !bytes.isEmpty else { return [] }
    return (bytes.lowerBound / sectorSize...(bytes.upperBound - 1) / sectorSize).compactMap { sector in
      let isWritten = sectors[file]?[sector] ?? draw()
      sectors[file, default: [:]][sector] = isWritten
      return isWritten ? bytes.clamped(to: sector * sectorSize..<(sector + 1) * sectorSize) : nil
    }
  }
}
