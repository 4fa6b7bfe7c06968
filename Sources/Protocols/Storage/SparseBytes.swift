/// The content of a file, in pages. Pages that are missing consist of zeros, because servers reserve large files.
package struct SparseBytes: Equatable, Sendable {
  package static let pageSize = 4_096
  package static let zeros = [UInt8](repeating: 0, count: pageSize)

  package private(set) var size = 0
  /// By number. The bytes from `size` on are zeros.
  package private(set) var pages: [Int: [UInt8]] = [:]

  package init() {}

  package init(_ bytes: [UInt8]) {
    write(bytes[...], at: 0)
    resize(to: bytes.count)
  }

  package var bytes: [UInt8] { (0..<size).map { pages[$0 / Self.pageSize]?[$0 % Self.pageSize] ?? 0 } }

  /// The file becomes longer if the bytes reach beyond its end.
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

  /// The bytes of a page that belong to the file.
  package func page(_ number: Int) -> ArraySlice<UInt8> {
    (pages[number] ?? Self.zeros).prefix(max(0, size - number * Self.pageSize))
  }

  /// The numbers of the pages in which the two differ, ascending. The sizes do not count.
  package func pages(differingFrom other: SparseBytes) -> [Int] {
    Set(pages.keys).union(other.pages.keys).sorted().filter { number in
      // The standard comparison takes one byte at a time.
      let words = [pages[number], other.pages[number]].map { $0 ?? Self.zeros }
      return words[0].withUnsafeBytes { one in
        words[1].withUnsafeBytes { other in
          !one.bindMemory(to: UInt64.self).elementsEqual(other.bindMemory(to: UInt64.self))
        }
      }
    }
  }

  /// Cuts a range at each multiple of `unit`.
  static func parts(of range: Range<Int>, unit: Int) -> [Range<Int>] {
    guard !range.isEmpty else { return [] }
    return (range.lowerBound / unit...(range.upperBound - 1) / unit).map {
      range.clamped(to: $0 * unit..<($0 + 1) * unit)
    }
  }
}
