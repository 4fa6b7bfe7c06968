/// Calls `work` for the numbers below `count` on up to `jobs` threads, and `take` with each number and its result, in
/// order. An error of `take` ends it.
func inOrder<Output: Sendable>(
  count: Int, jobs: Int, _ work: @Sendable @escaping (Int) -> Output, take: (Int, Output) throws -> Void
) async throws {
  try await withThrowingTaskGroup(of: (Int, Output).self) { group in
    var (started, taken) = (0, 0)
    var waiting: [Int: Output] = [:]
    func startNext() {
      guard started < count else { return }
      let number = started
      started += 1
      group.addTask { (number, work(number)) }
    }
    for _ in 0..<jobs { startNext() }
    while let (number, output) = try await group.next() {
      waiting[number] = output
      while let next = waiting.removeValue(forKey: taken) {
        try take(taken, next)
        taken += 1
      }
      startNext()
    }
  }
}
