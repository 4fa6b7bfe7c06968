import FaultlinePrimitives

/// Measures the cost of hashing two words into a digest, as the event loop does. Each update depends on the
/// previous one.
struct DigestBenchmark: BenchmarkGroup {
  let name = "digest"
  let rows = ["digest/fold"]

  private static let folds = 20_000_000

  func measure(_ row: String, options: BenchCommand) throws -> Benchmark {
    var digest = Digest()
    // Warms up. Otherwise the first run would include the time until the processor reaches its full speed.
    Self.fold(into: &digest)
    var costs: [Double] = []
    for _ in 0..<options.runs {
      costs.append(ProcessClock.nanoseconds { Self.fold(into: &digest) } / Double(Self.folds))
    }
    // Uses the result, so that no fold can be optimized away.
    precondition(digest != Digest(), "the digest did not change")
    return Benchmark(name: row, value: median(costs), unit: "ns/fold")
  }

  private static func fold(into digest: inout Digest) {
    for word in 0..<UInt64(folds) { digest.fold(word, word &* 3) }
  }
}
