/// Calls `work` for each index in `0..<count` on up to `jobs` threads, and passes the results to `take` in index
/// order. Stops if `take` throws.
package func inOrder<Output: Sendable>(
  count: Int, jobs: Int, _ work: @Sendable @escaping (Int) -> Output, take: (Int, Output) throws -> Void
) async throws {
  var numbers = (0..<count).makeIterator()
  var taken = 0
  try await inOrder(jobs: jobs, next: { numbers.next() }, work) { output in
    try take(taken, output)
    taken += 1
  }
}

/// Runs `work` concurrently on inputs that may depend on earlier results, and passes the results to `take` in
/// order.
///
/// - Parameter next: returns the next input, or nil to wait for another result. Returning nil while no work is
///   pending ends the loop.
package func inOrder<Input: Sendable, Output: Sendable>(
  jobs: Int, next: () -> Input?, _ work: @Sendable @escaping (Input) -> Output, take: (Output) throws -> Void
) async throws {
  try await withThrowingTaskGroup(of: (Int, Output).self) { group in
    var started = 0
    var taken = 0
    var waiting: [Int: Output] = [:]
    while true {
      while started - taken - waiting.count < jobs, let input = next() {
        group.addTask { [started] in (started, work(input)) }
        started += 1
      }
      guard let (number, output) = try await group.next() else { return }
      waiting[number] = output
      while let output = waiting.removeValue(forKey: taken) {
        try take(output)
        taken += 1
      }
    }
  }
}
