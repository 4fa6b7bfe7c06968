import CFaultlinePrefetch

extension ContiguousArray {
  /// Prefetches an element into the CPU cache without blocking. This changes no value, and an out-of-range index is
  /// harmless.
  ///
  /// - Parameters:
  ///   - bytes: the number of bytes to prefetch from the start of the element.
  ///   - withCount: whether to also prefetch the array's count, which every bounds check reads.
  @inlinable
  @inline(__always)
  public func prefetch(_ index: Int, bytes: Int = MemoryLayout<Element>.size, withCount: Bool = true) {
    withUnsafeBufferPointer { elements in
      guard let first = UnsafeRawPointer(elements.baseAddress) else { return }
      let start = first + index &* MemoryLayout<Element>.stride
      // The count is stored just before the elements.
      if withCount { faultline_prefetch(first - 16) }
      for offset in stride(from: 0, to: bytes, by: 64) { faultline_prefetch(start + offset) }
      faultline_prefetch(start + (bytes &- 1))
    }
  }
}
