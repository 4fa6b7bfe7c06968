import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineTestTraits
import FaultlineWorkloads
import Testing

@Suite("Key-value request generation")
struct KVRequestsTests {
  static let mixed = KVRequests(Generator(Register(weights: [50_000, 40_000, 2_500, 7_500])))

  @Test("The same number and seed always give the same operation")
  func deterministic() {
    for number in 0..<200 {
      let once = Self.mixed.request(number: UInt64(number), choices: Choices(seed: 4))
      #expect(once == Self.mixed.request(number: UInt64(number), choices: Choices(seed: 4)))
    }
  }

  @Test("Operations have the configured proportions")
  func proportions() {
    var counts = [0, 0, 0, 0]
    for number in 0..<20_000 {
      counts[Int(Self.mixed.request(number: UInt64(number), choices: Choices(seed: 1)).kind.rawValue)] += 1
    }
    // 354 is five standard deviations of the most variable count.
    for (count, expected) in zip(counts, [10_000, 8_000, 500, 1_500]) { #expect(abs(count - expected) < 354) }
  }

  @Test("Keys follow Zipf's law", .slow, arguments: [0, 990, 1_500])
  func zipf(_ exponent: Int) {
    let workload = KVRequests(
      Generator(Register(weights: [100_000], keys: .zipf(count: 4, exponentThousandths: exponent))))
    var counts = [0, 0, 0, 0]
    for number in 0..<20_000 {
      let key = workload.request(number: UInt64(number), choices: Choices(seed: 2)).key
      counts[(0..<4).first { KVKey(number: $0) == key }!] += 1
    }
    let expected: [Int] =
      switch exponent {
      case 0: [5_000, 5_000, 5_000, 5_000]
      // The weights are 1/kˢ, normalized. Their sum is 1 + 0.5035 + 0.3370 + 0.2535 for s = 0.99, and 1 + 0.3536 +
      // 0.1925 + 0.125 for s = 1.5.
      case 990: [9_551, 4_808, 3_219, 2_421]
      default: [11_969, 4_232, 2_303, 1_496]
      }
    for (count, expected) in zip(counts, expected) { #expect(abs(count - expected) < 360) }
  }

  @Test("A prepared workload generates the same requests")
  func prepared() {
    let keys: [KeyDistribution] = [.uniform(count: 1_000_000), .zipf(count: 64, exponentThousandths: 990)]
    for workload in keys.map({ Register(keys: $0) }) {
      let prepared = workload.prepared
      #expect(prepared == workload)
      for number in 0..<200 {
        let choices = Choices(seed: 3)
        #expect(
          prepared.operation(number: UInt64(number), choices: choices)
            == workload.operation(number: UInt64(number), choices: choices))
      }
    }
  }

  @Test("A written value starts with its operation's number and has the configured size")
  func values() {
    let workload = KVRequests(Generator(Register(weights: [0, 100_000])), valueSize: 12)
    guard case .put(_, let value) = workload.request(number: 258, choices: Choices(seed: 1)) else {
      Issue.record("a put-only workload generated another operation")
      return
    }
    #expect(value == [2, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0])
  }
}
