/// What a crash leaves of the changes that were not durable. It is asked about them in the order in which they were made.
///
/// Any of the sectors may survive, whatever their order. Only changes of a file's size or name keep their order, as in a
/// journaling file system: if one is lost, all later changes of that file are lost too. The rule knows files only by their
/// identity and bytes only by their offsets, so it applies to files of records and to real files alike.
package struct CrashRule<File: Hashable> {
  /// The bytes that a disk writes as a whole.
  private let sectorSize: Int
  /// Says whether the thing with this number survives. The numbers count from 1.
  private let survives: (UInt64) -> Bool
  private var draws: UInt64 = 0
  /// The files of which an ordered change was lost.
  private var closed: Set<File> = []
  /// A sector survives with all writes to it, or with none.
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

  // MARK: Names that no sync of the directory covers

  /// Of this many renames, the number of the first ones that survive.
  package mutating func survivingRenames(of count: Int) -> Int { (0..<count).first { _ in !draw() } ?? count }

  // MARK: Changes that no sync covers

  /// Whether all further changes of the file are lost.
  package func isClosed(_ file: File) -> Bool { closed.contains(file) }

  /// Whether the name of a new file, a truncation, a replacement or the removal of a range survives.
  ///
  /// - Parameter keepsSectors: whether later writes can go to the sectors that the file had before.
  package mutating func keepsOrderedChange(of file: File, keepsSectors: Bool = false) -> Bool {
    guard !isClosed(file), draw() else {
      closed.insert(file)
      return false
    }
    if !keepsSectors { sectors[file] = nil }
    return true
  }

  /// The parts of a write that survive, one for each sector.
  package mutating func survivingParts(of bytes: Range<Int>, in file: File) -> [Range<Int>] {
    guard !isClosed(file), !bytes.isEmpty else { return [] }
    return (bytes.lowerBound / sectorSize...(bytes.upperBound - 1) / sectorSize).compactMap { sector in
      let isWritten = sectors[file]?[sector] ?? draw()
      sectors[file, default: [:]][sector] = isWritten
      return isWritten ? bytes.clamped(to: sector * sectorSize..<(sector + 1) * sectorSize) : nil
    }
  }
}
