import CFaultlinePrefetch

extension ContiguousArray {
  /// Starts to load an element into the processor's cache, and returns at once. This has no effect on any value, and an index that is out
  /// of range does no harm.
  ///
  /// - Parameters:
  ///   - bytes: how much is needed from the element's beginning on.
  ///   - withCount: whether the array's count is needed too, which each checked access reads.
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
