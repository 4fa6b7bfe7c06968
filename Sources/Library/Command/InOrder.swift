/// Calls `work` for the numbers below `count` on up to `jobs` threads, and `take` with each number and its result, in
/// order. An error of `take` ends it.
func inOrder<Output: Sendable>(
  count: Int, jobs: Int, _ work: @Sendable @escaping (Int) -> Output, take: (Int, Output) throws -> Void
) async throws {
  var numbers = (0..<count).makeIterator()
  var taken = 0
  try await inOrder(jobs: jobs, next: { numbers.next() }, work) { output in
    try take(taken, output)
    taken += 1
  }
}

/// The same for work that depends on earlier results.
///
/// - Parameter next: returns nil if there is no work until another result was taken. If none is left to take, that is the end.
func inOrder<Input: Sendable, Output: Sendable>(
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
