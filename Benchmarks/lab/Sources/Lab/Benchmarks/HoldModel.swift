import FaultlineKernel
import FaultlinePrimitives

/// The payload of an event in the hold model, a standard benchmark for event queues. Its 64 bytes match the size of
/// a message header with its envelope.
struct HoldPayload {
  var words: (UInt64, UInt64, UInt64, UInt64, UInt64, UInt64, UInt64, UInt64)
}

/// Generates event delays for the hold model, a standard priority queue benchmark. The delays are approximately
/// exponential, with a mean of 10 ms. Only integer arithmetic is used, so that the C++ reference program generates
/// identical delays.
///
/// −log₂ of a uniform fraction has an exponential distribution. It is approximated by the number of leading zeros, with
/// linear interpolation between powers of two. A table of 4,096 such values is computed once, because the generator
/// must be cheap compared with the queue. Values are whole nanoseconds from 0 to about 90 ms.
struct HoldDelays {
  private var table: ContiguousArray<UInt64> = []
  private var state: UInt64 = 0x9E37_79B9_7F4A_7C15

  init() {
    for _ in 0..<4096 {
      let word = next()
      let zeros = UInt64(word.leadingZeroBitCount)
      let mantissa = zeros >= 63 ? 0 : (word << (zeros + 1)) >> 48
      // The mean of zeros + 1 − mantissa is 1.5, so a unit is two thirds of 10 ms.
      table.append((((zeros << 16) + 65535 - mantissa) * 6_666_667) >> 16)
    }
  }

  /// Knuth's linear congruential generator (MMIX), followed by a multiplication that mixes the bits.
  private mutating func next() -> UInt64 {
    state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
    return (state ^ (state >> 29)) &* 0xBF58_476D_1CE4_E5B9
  }

  mutating func delay() -> UInt64 { table[Int(truncatingIfNeeded: next() >> 52)] }
}

/// The hold model (Jones, "An empirical comparison of priority-queue and event-set implementations", CACM 29, 1986):
/// the number of pending events is constant; each step removes the earliest event and adds a later one.
struct HoldModel {
  private var queue = EventQueue<HoldPayload>()
  private var delays = HoldDelays()
  private(set) var checksum: UInt64 = 0

  init(pending: Int) {
    for index in 0..<pending {
      let payload = HoldPayload(words: (UInt64(index), 1, 2, 3, 4, 5, 6, 7))
      queue.push(payload, at: Instant(nanoseconds: Int64(delays.delay())))
    }
  }

  mutating func hold(_ events: Int) {
    for _ in 0..<events {
      guard let event = queue.popFirst() else { preconditionFailure("the hold model's queue is empty") }
      let time = UInt64(event.time.nanoseconds)
      checksum = (checksum ^ time ^ event.payload.words.0) &* 0x100_0000_01B3
      queue.push(event.payload, at: Instant(nanoseconds: Int64(time + delays.delay())))
    }
  }
}
