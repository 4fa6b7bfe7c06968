import FaultlineMeshProgram
import FaultlinePrimitives
import Testing

@Suite("Link state, loss and round-trip time")
struct LinkMonitorTests {
  /// One end of a link, which receives hellos from the other end.
  struct End {
    var watch = LinkMonitor(links: 1)
    var now = Instant.zero

    mutating func hear(_ numbers: UInt32..., missed: UInt8 = 0) {
      for number in numbers {
        watch.hear(Hello(number: number, heard: 0, ago: 0, missed: missed, registry: 0), over: 0, at: now)
      }
    }

    /// Ends a hello round and returns whether the link state changed.
    @discardableResult
    mutating func endRound() -> Bool {
      now = now + .milliseconds(100)
      var changed = false
      watch.endRound(at: now) { _, _ in changed = true }
      return changed
    }

    /// How many of the last 64 hellos were lost.
    var lost: UInt64 { watch.loss(over: 0) * 64 / 1_000_000 }
  }

  @Test("Hellos sent before the first received one do not count as lost")
  func beginning() {
    var end = End()
    #expect(end.lost == 0)
    end.hear(17)
    #expect(end.lost == 0, "hellos from before this incarnation are ignored")
  }

  @Test("Missing hello numbers count as lost hellos")
  func lost() {
    var end = End()
    end.hear(1, 2, 5, 6, 10)
    #expect(end.lost == 5)
    #expect(end.watch.loss(over: 0) == 5 * 1_000_000 / 64)
    #expect(end.watch.hello(over: 0, registry: 9, at: end.now).missed == 5)
  }

  @Test("A lost hello is forgotten after 64 more hellos")
  func forgotten() {
    var end = End()
    end.hear(1, 3)
    for number in UInt32(4)...65 { end.hear(number) }
    #expect(end.lost == 1)
    end.hear(66)
    #expect(end.lost == 0)
  }

  @Test("After a gap of 64 or more hellos, all but the one that arrived count as lost")
  func everything() {
    var end = End()
    end.hear(1, 65)
    #expect(end.lost == 63)
    end.hear(1_000)
    #expect(end.lost == 63)
  }

  @Test("A hello that arrives late is not lost, and counts once")
  func overtaken() {
    var end = End()
    end.hear(1, 4)
    #expect(end.lost == 2)
    end.hear(2)
    #expect(end.lost == 1)
    end.hear(2, 4)
    #expect(end.lost == 1)
    #expect(
      end.watch.hello(over: 0, registry: 0, at: end.now).heard == 4, "a late hello does not lower the last number")
    end.hear(5)
    #expect(end.lost == 1)
  }

  @Test("A much lower hello number means that the other end has restarted, with no loss yet")
  func restarted() {
    var end = End()
    end.hear(20, 30)
    #expect(end.lost == 9)
    end.hear(21)
    #expect(end.watch.hello(over: 0, registry: 0, at: end.now).heard == 21)
    #expect(end.lost == 0)
    end.hear(23)
    #expect(end.lost == 1)
  }

  @Test("The loss of a link is that of its worse direction")
  func bothWays() {
    var end = End()
    end.hear(1, 4, missed: 7)
    #expect(end.lost == 7)
    end.hear(14, missed: 7)
    #expect(end.lost == 11)
    end.hear(15, missed: 200)
    #expect(end.lost == 64, "the loss is capped at the window size")
  }

  @Test("Hellos missed while a link is down do not count as lost")
  func down() {
    var end = End()
    end.hear(1)
    end.endRound()
    let changes = (1...3).map { _ in end.endRound() }
    #expect(changes == [false, false, true], "three silent rounds")
    #expect(!end.watch.isUp(0) && end.lost == 0)
    for number: UInt32 in [40, 41, 42] {
      end.hear(number)
      end.endRound()
    }
    #expect(end.watch.isUp(0) && end.lost == 0)
    end.hear(44)
    #expect(end.lost == 1)
  }

  @Test("Hellos received while a link is down do not reduce its earlier loss")
  func downAndLossy() {
    var end = End()
    end.hear(1, 3, 5, 7, 9, 11)
    #expect(end.lost == 5)
    end.endRound()
    for _ in 0..<3 { end.endRound() }
    #expect(!end.watch.isUp(0))
    // Every other round is silent, so the link stays down.
    for number in stride(from: UInt32(16), to: 300, by: 2) {
      end.hear(number)
      end.endRound()
      end.endRound()
    }
    #expect(!end.watch.isUp(0) && end.lost == 5)
    end.hear(297)
    #expect(end.lost == 5, "reordered hellos do not change the loss either")
  }

  @Test("Hellos missed in a silence too short to bring the link down count as lost")
  func silence() {
    var end = End()
    end.hear(1)
    for _ in 0..<3 { end.endRound() }
    #expect(end.watch.isUp(0))
    end.hear(4)
    #expect(end.lost == 2)
  }

  @Test("Round-trip time excludes the time for which the other end held the hello")
  func roundTrip() {
    var end = End()
    for _ in 0..<3 { end.endRound() }
    #expect(end.watch.takeLatency(over: 0) == nil)
    func echo(of number: UInt32, ago: UInt32, after time: Nanoseconds) {
      let hello = Hello(number: 1, heard: number, ago: ago, missed: 0, registry: 0)
      end.watch.hear(hello, over: 0, at: end.now + time)
    }
    // The third hello was sent now, the second 100 ms ago.
    echo(of: 3, ago: 15_000, after: .milliseconds(25))
    #expect(end.watch.takeLatency(over: 0) == .milliseconds(10))
    #expect(end.watch.takeLatency(over: 0) == nil, "the sample was already consumed")
    echo(of: 3, ago: 0, after: .milliseconds(10))
    echo(of: 2, ago: 90_000, after: .milliseconds(20))
    #expect(end.watch.takeLatency(over: 0) == .milliseconds(20))
    echo(of: 3, ago: 30_000, after: .milliseconds(25))
    #expect(end.watch.takeLatency(over: 0) == .zero, "clock drift never makes the latency negative")
  }

  @Test(
    "Echoes of unknown or very old hellos give no round-trip time",
    arguments: [UInt32(0), 2, 11, .max])
  func unknownEchoes(heard: UInt32) {
    var end = End()
    for _ in 0..<10 { end.endRound() }
    let hello = Hello(number: 1, heard: heard, ago: 0, missed: 0, registry: 0)
    end.watch.hear(hello, over: 0, at: end.now)
    #expect(end.watch.takeLatency(over: 0) == nil)
  }

  @Test("A hello contains its number, the last number received and its age, and the registry version")
  func hellos() {
    var end = End()
    #expect(
      end.watch.hello(over: 0, registry: 3, at: .zero + .seconds(5))
        == Hello(number: 0, heard: 0, ago: 0, missed: 0, registry: 3))
    end.hear(7)
    end.endRound()
    #expect(
      end.watch.hello(over: 0, registry: 4, at: end.now)
        == Hello(number: 1, heard: 7, ago: 100_000, missed: 0, registry: 4))
    let late = end.watch.hello(over: 0, registry: 4, at: end.now + .seconds(100_000))
    #expect(late.ago == .max, "the age saturates")
  }

  @Test("Hello numbers near the maximum are handled like others")
  func lastNumbers() {
    var end = End()
    end.hear(.max - 2, .max)
    #expect(end.lost == 1)
    end.hear(.max - 1)
    #expect(end.lost == 0)
    end.hear(1)
    #expect(end.lost == 0 && end.watch.hello(over: 0, registry: 0, at: end.now).heard == 1)
  }
}
