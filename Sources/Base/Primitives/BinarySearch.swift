extension Range<Int> {
  /// The first number for which `isReached` returns true, found by binary search; `upperBound` if there is none.
  ///
  /// - Parameter isReached: a monotonic predicate: once true, it must stay true for all larger numbers.
  @inlinable
  @inline(__always)
  public func partitioningIndex(where isReached: (Int) -> Bool) -> Int {
    var low = lowerBound
    var high = upperBound
    while low < high {
      let middle = (low + high) / 2
      if isReached(middle) { high = middle } else { low = middle + 1 }
    }
    return low
  }
}
