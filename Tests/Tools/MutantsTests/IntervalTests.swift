import FaultlineMutants
import Testing

@Suite("Number of seeds until a detection")
struct IntervalTests {
  @Test("Without a detection in k seeds, the lower bound is k/3 seeds per detection")
  func nothing() {
    let interval = DetectionInterval(detections: 0, seeds: 2_000, stopped: false)
    #expect(interval.mean == nil && interval.atMost == nil)
    #expect(abs(interval.atLeast - 666.7) < 0.1)
  }

  @Test("A search that stops at its first detection has a geometric confidence interval")
  func geometric() {
    // (1 − p)^(n − 1) = 2.5 % and (1 − p)^n = 97.5 %.
    let interval = DetectionInterval(detections: 1, seeds: 20, stopped: true)
    #expect(interval.mean == 20)
    #expect(abs(interval.atLeast - 5.6668) < 0.001 && abs(interval.atMost! - 790.5) < 0.5)
  }

  @Test("A fixed number of seeds has a Clopper-Pearson confidence interval")
  func binomial() {
    // The interval for 5 in 10 is 0.1871 to 0.8129.
    let interval = DetectionInterval(detections: 5, seeds: 10, stopped: false)
    #expect(interval.mean == 2)
    #expect(abs(1 / interval.atLeast - 0.8129) < 0.0001 && abs(1 / interval.atMost! - 0.1871) < 0.0001)
  }

  @Test("If every seed detects the mutant, the lower bound is one seed per detection")
  func all() {
    let interval = DetectionInterval(detections: 10, seeds: 10, stopped: true)
    #expect(interval.mean == 1 && abs(interval.atLeast - 1) < 1e-9)
    // p^10 = 2.5 %.
    #expect(abs(1 / interval.atMost! - 0.6915) < 0.0001)
  }

  @Test("More seeds for the same number of detections raise the whole interval", arguments: [1, 3, 10])
  func monotonic(_ detections: Int) {
    var last = DetectionInterval(detections: detections, seeds: 20, stopped: true)
    for seeds in [50, 200, 2_000] {
      let next = DetectionInterval(detections: detections, seeds: seeds, stopped: true)
      #expect(next.atLeast > last.atLeast && next.atMost! > last.atMost! && next.mean! > last.mean!)
      #expect(next.atLeast < next.mean! && next.mean! < next.atMost!)
      last = next
    }
  }
}
