import Dispatch
import Synchronization

/// Calls `work` for all elements in parallel, and returns the results in the order of the elements.
package func concurrently<Element: Sendable, Result: Sendable>(
  _ elements: [Element], _ work: @Sendable @escaping (Element) -> Result
) -> [Result] {
  guard elements.count > 1 else { return elements.map(work) }
  let results = Mutex([Result?](repeating: nil, count: elements.count))
  DispatchQueue.concurrentPerform(iterations: elements.count) { index in
    let result = work(elements[index])
    results.withLock { $0[index] = result }
  }
  return results.withLock { $0.compactMap { $0 } }
}

/// Calls `work` for each seed, on up to `jobs` threads. Returns the results in seed order, or nil if the `finished`
/// callback canceled the remaining seeds.
///
/// - Parameters:
///   - slice: the number of seeds that a thread takes at a time.
///   - finished: called with the number of seeds that were just completed; returns false to stop all threads.
package func concurrently<Result: Sendable>(
  seeds: ClosedRange<UInt64>, jobs: Int, slice: Int, finished: @Sendable @escaping (Int) -> Bool,
  _ work: @Sendable @escaping (UInt64) -> Result
) -> [Result]? {
  let count = Int(seeds.upperBound - seeds.lowerBound) + 1
  let slices = (count + slice - 1) / slice
  let results = Mutex([[Result]](repeating: [], count: slices))
  let next = Mutex(0)
  DispatchQueue.concurrentPerform(iterations: max(1, min(jobs, slices))) { _ in
    while true {
      let number = next.withLock { number in
        defer { number += 1 }
        return number
      }
      guard number < slices else { return }
      let first = seeds.lowerBound + UInt64(number * slice)
      let done = (0..<min(slice, count - number * slice)).map { work(first + UInt64($0)) }
      results.withLock { $0[number] = done }
      guard finished(done.count) else { return next.withLock { $0 = slices } }
    }
  }
  let all = results.withLock { $0.flatMap { $0 } }
  return all.count == count ? all : nil
}
