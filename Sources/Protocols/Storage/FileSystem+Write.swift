import FaultlinePrimitives

extension FileSystem {
  /// A change of a file's content that is not durable.
  struct Write: Sendable {
    /// All changes of a file system are numbered in their order.
    let number: UInt64
    let at: Instant
    var offset = 0
    /// They are empty if only the size changes.
    var bytes: ArraySlice<UInt8> = []
    let sizeBefore, size: Int
    /// Whether the program has set the size, which a journal records as it does a name.
    var isResize = false
  }
}

extension FileSystem.Write {
  var range: Range<Int> { offset..<offset + bytes.count }
  var pages: [Int] {
    SparseBytes.parts(of: range, unit: SparseBytes.pageSize).map { $0.lowerBound / SparseBytes.pageSize }
  }

  /// The same write with only those of its bytes that are in this range of the file.
  func part(_ kept: Range<Int>) -> Self {
    let kept = kept.clamped(to: range)
    var part = self
    part.offset = kept.lowerBound
    part.bytes = bytes.dropFirst(kept.lowerBound - offset).prefix(kept.count)
    return part
  }

  func parts(unit: Int) -> [Self] { SparseBytes.parts(of: range, unit: unit).map(part) }
}

extension SparseBytes {
  mutating func apply(_ write: FileSystem.Write) {
    self.write(write.bytes, at: write.offset)
    resize(to: write.size)
  }
}
