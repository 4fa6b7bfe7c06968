import FaultlineMachine
import Testing

@Suite("Leaks")
struct LeakCheckTests {
  @Test(
    "Warm-up and noise are not leaks",
    arguments: [
      ([1, 2, 3, 4, 5], true), ([1, 3, 6, 5, 7, 8], true), ([1, 9, 9, 9, 9], false), ([1, 2, 3, 4, 4, 4], false),
      ([5, 6, 5, 6, 5], false), ([1, 2, 3, 4, 1], false), ([1, 2, 3, 4, 4, 4, 4, 4, 4, 9], false),
      ([1, 2, 2, 3, 3, 4, 4, 5, 5], true),
      ([1, 2, 3, 4, 5, 5, 5], false),
    ])
  func growth(amounts: [Int], isLeak: Bool) { #expect(LeakCheck.grows(amounts) == isLeak) }
}
