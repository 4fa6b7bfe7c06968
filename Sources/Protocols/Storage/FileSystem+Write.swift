import FaultlinePrimitives

extension FileSystem {
  /// A change to a file's content or size that is not yet durable.
  struct Write: Sendable {
    /// The sequence number of this write among all changes to the file system.
    let number: UInt64
    let at: Instant
    var offset = 0
    /// The written data. Empty if only the size changes.
    var bytes: ArraySlice<UInt8> = []
    let sizeBefore, size: Int
    /// Whether this is an explicit resize, which is journaled like a directory operation.
    var isResize = false
  }
}

extension FileSystem.Write {
  var range: Range<Int> { offset..<offset + bytes.count }
  var pages: [Int] {
    SparseBytes.parts(of: range, unit: SparseBytes.pageSize).map { $0.lowerBound / SparseBytes.pageSize }
  }

  /// Returns this write restricted to the given range of file offsets.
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
