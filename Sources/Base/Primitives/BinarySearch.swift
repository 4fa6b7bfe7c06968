extension Range<Int> {
  /// The first number for which `isReached` returns true, found by binary search; `upperBound` if there is none.
  ///
  /// - Parameter isReached: must return true for all numbers after the first one, too.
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
