/// File content stored as sparse pages, because servers preallocate large files. Missing pages read as zeros.
package struct SparseBytes: Equatable, Sendable {
  package static let pageSize = 4_096
  package static let zeros = [UInt8](repeating: 0, count: pageSize)

  package private(set) var size = 0
  /// The stored pages, keyed by page number. Bytes at or beyond `size` are zero.
  package private(set) var pages: [Int: [UInt8]] = [:]

  package init() {}

  package init(_ bytes: [UInt8]) {
    write(bytes[...], at: 0)
    resize(to: bytes.count)
  }

  package var bytes: [UInt8] { (0..<size).map { pages[$0 / Self.pageSize]?[$0 % Self.pageSize] ?? 0 } }

  /// Writes `bytes` at `offset`, extending the file if necessary.
  package mutating func write(_ bytes: ArraySlice<UInt8>, at offset: Int) {
    for part in Self.parts(of: offset..<offset + bytes.count, unit: Self.pageSize) {
      let (number, start) = part.lowerBound.quotientAndRemainder(dividingBy: Self.pageSize)
      let source = bytes.dropFirst(part.lowerBound - offset).prefix(part.count)
      pages[number, default: Self.zeros].replaceSubrange(start..<start + part.count, with: source)
      size = max(size, part.upperBound)
    }
  }

  package mutating func resize(to new: Int) {
    defer { size = new }
    guard new < size else { return }
    let (last, rest) = new.quotientAndRemainder(dividingBy: Self.pageSize)
    pages = pages.filter { $0.key < last || $0.key == last && rest > 0 }
    pages[last]?.replaceSubrange(rest..., with: Self.zeros[rest...])
  }

  /// Returns the bytes of a page, truncated at the end of the file.
  package func page(_ number: Int) -> ArraySlice<UInt8> {
    (pages[number] ?? Self.zeros).prefix(max(0, size - number * Self.pageSize))
  }

  /// Returns the sorted numbers of the pages that differ from `other`. Ignores the file sizes.
  package func pages(differingFrom other: SparseBytes) -> [Int] {
    Set(pages.keys).union(other.pages.keys).sorted().filter { number in
      // Compare whole words, because array equality compares one byte at a time.
      let words = [pages[number], other.pages[number]].map { $0 ?? Self.zeros }
      return words[0].withUnsafeBytes { one in
        words[1].withUnsafeBytes { other in
          !one.bindMemory(to: UInt64.self).elementsEqual(other.bindMemory(to: UInt64.self))
        }
      }
    }
  }

  /// Splits `range` into consecutive subranges, with a boundary at each multiple of `unit`.
  static func parts(of range: Range<Int>, unit: Int) -> [Range<Int>] {
    guard !range.isEmpty else { return [] }
    return (range.lowerBound / unit...(range.upperBound - 1) / unit).map {
      range.clamped(to: $0 * unit..<($0 + 1) * unit)
    }
  }
}
