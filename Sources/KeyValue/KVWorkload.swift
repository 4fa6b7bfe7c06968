import Node
import Primitives

/// How a workload chooses its keys.
public enum KeyDistribution: Hashable, Sendable {
  /// `count` keys with equal probability.
  case uniform(count: Int)
  /// The k-th key has the weight 1/kˢ. The exponent s is in thousandths: 990 is 0.99.
  case zipf(count: Int, exponentThousandths: Int)

  public var count: Int {
    switch self {
    case .uniform(let count), .zipf(let count, _): count
    }
  }
}

/// A workload for the key-value store: a mix of operations over keys.
public struct KVWorkload: RequestSource, Hashable {
  public typealias Request = KVOperation
  public typealias Response = KVOutcome

  /// The weights of the operations in thousandths of a percent, 100,000 in all, in the order of `KVOperation.Kind`.
  public package(set) var weights: [UInt64]
  public package(set) var keys: KeyDistribution {
    didSet { cumulative = [] }
  }
  /// The size of each written value in bytes, at least 8. The first eight bytes contain the operation's number.
  public package(set) var valueSize: Int
  /// The weights of the read modes for gets in thousandths of a percent, 100,000 in all, in the order of `ReadMode`.
  public package(set) var reads: [UInt64]
  /// The cumulative weights of the keys, scaled to 2⁶³, if the workload is `prepared`; empty for uniform keys.
  private var cumulative: [UInt64] = []

  static let kindPurpose = Purpose(128, "workload-kind")
  static let keyPurpose = Purpose(129, "workload-key")
  static let expectedPurpose = Purpose(130, "workload-expected")
  static let readPurpose = Purpose(131, "workload-read")

  /// The weights with which every get uses this mode.
  public static func reads(_ mode: ReadMode) -> [UInt64] { ReadMode.allCases.map { $0 == mode ? 100_000 : 0 } }

  /// - Precondition: `weights` are in the order of `KVOperation.Kind` and add up to 100,000; the last ones may be
  ///   omitted. `reads` has a weight for each read mode, and these add up to 100,000 too. There are 1 to 10⁶ keys.
  ///   `valueSize` is at least 8.
  public init(
    weights: [UInt64], keys: KeyDistribution, valueSize: Int = 8, reads: [UInt64] = Self.reads(.readIndex)
  ) {
    precondition(reads.count == ReadMode.allCases.count && reads.reduce(0, +) == 100_000)
    let kinds = KVOperation.Kind.allCases.count
    precondition(weights.count <= kinds && weights.reduce(0, +) == 100_000)
    precondition(keys.count >= 1 && keys.count <= 1_000_000 && valueSize >= 8)
    self.weights = weights + Array(repeating: 0, count: kinds - weights.count)
    self.keys = keys
    self.valueSize = valueSize
    self.reads = reads
  }

  /// The same workload with the weights of its keys computed in advance, which takes a while for a million keys.
  /// Otherwise every request computes them again.
  public var prepared: KVWorkload {
    var workload = self
    workload.cumulative = Self.cumulativeWeights(keys)
    return workload
  }

  public static func == (left: KVWorkload, right: KVWorkload) -> Bool {
    left.weights == right.weights && left.keys == right.keys && left.valueSize == right.valueSize
      && left.reads == right.reads
  }

  public func hash(into hasher: inout Hasher) {
    hasher.combine(weights)
    hasher.combine(keys)
    hasher.combine(valueSize)
    hasher.combine(reads)
  }

  private static func cumulativeWeights(_ keys: KeyDistribution) -> [UInt64] {
    guard case .zipf(let count, let exponent) = keys else { return [] }
    let power = Double(exponent) / 1000
    var sums: [Double] = []
    var sum = 0.0
    for rank in 1...count {
      sum += Elementary.exponential(-power * Elementary.logarithm(Double(rank)))
      sums.append(sum)
    }
    return sums.map { UInt64($0 / sum * 9223372036854775808.0) }
  }

  public func request(number: UInt64, choices: Choices) -> KVOperation {
    let about = Entities(number)
    let kind = KVOperation.Kind(rawValue: UInt8(pick(Self.kindPurpose, weights, choices, about)))!
    let key = KVKey(number: key(choices, about))
    switch kind {
    case .get: return .get(key, ReadMode(rawValue: UInt8(pick(Self.readPurpose, reads, choices, about)))!)
    case .put: return .put(key, value(number))
    case .delete: return .delete(key)
    case .cas:
      guard weights[Int(KVOperation.Kind.put.rawValue)] > 0 else { return guess(key, about, choices) }
      return .compareAndSet(key, expected: latest(before: number, choices), new: value(number))
    case .append: return .append(key, KVElements.element(number, size: valueSize))
    case .add: return .add(key, KVElements.element(number, size: valueSize))
    }
  }

  /// The compare-and-set of a workload without puts. If each value were unique, one outdated guess would make all later
  /// guesses outdated too. Therefore there are only a few values, as in Jepsen's register test, and one guess in six is
  /// right by chance.
  private func guess(_ key: KVKey, _ about: Entities, _ choices: Choices) -> KVOperation {
    let expected = choices.choose(Self.expectedPurpose, about, 0, below: Self.fewValues + 1)
    let new = choices.choose(Self.expectedPurpose, about, 1, below: Self.fewValues) + 1
    return .compareAndSet(key, expected: expected == 0 ? nil : value(expected), new: value(new))
  }

  private static let fewValues: UInt64 = 5

  /// The value of the key if operations take effect in the order of their numbers. This is right unless they are
  /// reordered or fail. One compare-and-set in four expects the value before that, so that it should find another one.
  private func latest(before number: UInt64, _ choices: Choices) -> [UInt8]? {
    let key = self.key(choices, Entities(number))
    var isOutdated = expectsOutdated(number, choices)
    for back in 1...Self.horizon where back <= number {
      let other = number - back
      let kind = KVOperation.Kind(rawValue: UInt8(pick(Self.kindPurpose, weights, choices, Entities(other))))!
      guard kind != .get, self.key(choices, Entities(other)) == key else { continue }
      if kind == .cas, expectsOutdated(other, choices) { continue }
      guard !isOutdated else {
        isOutdated = false
        continue
      }
      return kind == .delete ? nil : value(other)
    }
    return nil
  }

  /// The number of earlier operations among which `latest` looks for a write.
  private static let horizon: UInt64 = 256

  private func expectsOutdated(_ number: UInt64, _ choices: Choices) -> Bool {
    choices.choose(Self.expectedPurpose, Entities(number), 0, below: 4) == 0
  }

  private func pick(_ purpose: Purpose, _ weights: [UInt64], _ choices: Choices, _ about: Entities) -> Int {
    // A certain result needs no random choice.
    if let only = weights.firstIndex(of: 100_000) { return only }
    var ticket = choices.choose(purpose, about, 0, below: 100_000)
    for (position, weight) in weights.enumerated() {
      if ticket < weight { return position }
      ticket -= weight
    }
    return weights.count - 1
  }

  private func key(_ choices: Choices, _ about: Entities) -> Int {
    guard case .zipf = keys else {
      return Int(choices.choose(Self.keyPurpose, about, 0, below: UInt64(keys.count)))
    }
    if case .number(let key)? = choices.fixed(Self.keyPurpose, about, 0) {
      return Int(min(key, UInt64(keys.count - 1)))
    }
    let cumulative = cumulative.isEmpty ? Self.cumulativeWeights(keys) : cumulative
    let ticket = choices.word(Self.keyPurpose, about, 0) >> 1
    return (0..<cumulative.count - 1).partitioningIndex { cumulative[$0] > ticket }
  }

  private func value(_ number: UInt64) -> [UInt8] {
    var bytes = [UInt8](repeating: 0, count: valueSize)
    for position in 0..<8 { bytes[position] = UInt8(truncatingIfNeeded: number >> UInt64(8 * position)) }
    return bytes
  }
}
