import FaultlineConfiguration
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

// Keys and values are integers.
extension Function {
  /// Returns the value of the key; `null` if it is absent.
  public static let get = Function("get", of: "store")
  /// Stores a value under a key.
  public static let put = Function("put", of: "store")
  /// Removes the key.
  public static let delete = Function("delete", of: "store")
  /// Stores a new value under a key if the key currently holds the expected value. Otherwise, the outcome is
  /// `mismatch`.
  public static let cas = Function("cas", of: "store")
  /// Appends the value to the key's list.
  public static let append = Function("append", of: "store")
  /// Adds the value to the key's set.
  public static let add = Function("add", of: "store")
}

/// A workload with a mix of key-value operations, checked by `linearizable` and the session guarantees.
package struct Register: Workload {
  package static let functions: [Function] = [.get, .put, .delete, .cas, .append, .add]

  /// Maelstrom's `lin-kv` workload.
  static let maelstrom = Register("lin-kv", weights: [50_000, 25_000, 0, 25_000])
  /// The workload in which clients choose their own operations and report them.
  package static let reported = Register("own")

  package let name: String
  /// The weight of each entry in `Register.functions`, in thousandths of a percent. The weights sum to 100,000.
  package private(set) var weights: [UInt64]
  package private(set) var distribution: KeyDistribution { didSet { cumulative = [] } }
  /// The cumulative key weights, scaled to 2⁶³. Empty for a uniform distribution and until `prepared` computes
  /// them.
  private var cumulative: [UInt64] = []

  private static let kindPurpose = Purpose(128, "workload-kind")
  private static let keyPurpose = Purpose(129, "workload-key")
  private static let expectedPurpose = Purpose(130, "workload-expected")

  /// Creates a workload with the given operation mix and key distribution.
  ///
  /// - Precondition: `weights` sum to 100,000 (trailing zeros may be omitted), and there are 1 to 10⁶ keys.
  package init(
    _ name: String = "register", weights: [UInt64] = [50_000, 50_000], keys: KeyDistribution = .uniform(count: 16)
  ) {
    precondition(weights.count <= Self.functions.count && weights.reduce(0, +) == 100_000)
    precondition((1...1_000_000).contains(keys.count))
    self.name = name
    self.weights = weights + Array(repeating: 0, count: Self.functions.count - weights.count)
    distribution = keys
  }

  package static func == (left: Register, right: Register) -> Bool {
    left.name == right.name && left.weights == right.weights && left.distribution == right.distribution
  }

  package func hash(into hasher: inout Hasher) { hasher.combine(weights) }

  // MARK: Settings

  package var keys: [Key<Self>] {
    guard isGenerated else { return [] }
    return [
      Key("mix", \.weights, Self.mix, "The percentage of each operation type. The percentages must add up to 100%.")
        .page("reference/scenarios.md#operations"),
      Key(
        "keys", \.distribution, .keys,
        "The number of distinct keys, or a key distribution: `{uniform: {count: N}}` or "
          + "`{zipf: {count: N, exponent: 0.99}}`."
      ),
    ]
  }

  /// The format of the `mix` key. `append` (lists) and `add` (sets) cannot be combined with `put`, `delete` or
  /// `cas`, or with each other, because the checker treats them differently.
  private static let mix = Format<[UInt64]>.shares(functions.map(\.name.description)).checked {
    weights, field throws(ScenarioError) in
    let used = Register(weights: weights).functions
    for function in [Function.append, .add] where used.contains(function) {
      guard let other = used.first(where: { $0 != function && $0 != .get }) else { continue }
      throw field.error("'\(function.name)' can be combined only with 'get'; found it with '\(other.name)'")
    }
  }

  package var functions: [Function] { zip(Self.functions, weights).filter { $1 > 0 }.map(\.0) }

  package var simplifications: [@Sendable (inout Self) -> Void] {
    guard isGenerated else { return [] }
    return [
      { $0.weights = Register().weights }, { $0.weights = Register(weights: [0, 100_000]).weights },
      { $0.distribution = .uniform(count: 1) },
    ]
  }

  // MARK: Checking

  package var model: ConsistencyModel? { .store(functions.contains(.add) ? .set : .kv) }

  /// Always passes. Stores differ in their consistency guarantees, so the scenario's expectations specify what to
  /// check.
  package func check(_ history: History) -> WorkloadVerdict { .passed("") }

  /// Returns one read per key, limited to the first 1,000 keys.
  package func finalReads(after operations: UInt64) -> [Operation] {
    (0..<min(distribution.count, 1_000)).map { Operation(.get, key: .integer(Int64($0))) }
  }

  // MARK: Generating operations

  /// A copy of this workload with its cumulative key weights precomputed. The weights are cached because computing
  /// them is slow for a million keys.
  package var prepared: Register {
    var workload = self
    workload.cumulative = distribution.cumulativeWeights
    return workload
  }

  /// An operation kind. The raw value is its index in `Register.functions`.
  package enum Kind: Int { case get, put, delete, cas, append, add }

  /// A numeric form of an operation that is fast to copy and compare. For a compare-and-set, `expected` is nil if
  /// the key is expected to be absent.
  package typealias Numbers = (kind: Kind, key: Int, value: Int64, expected: Int64?)

  package func operation(number: UInt64, choices: Choices) -> Operation {
    let (kind, key, value, expected) = numbers(of: number, choices)
    var operation = Operation(Self.functions[kind.rawValue], key: .integer(Int64(key)))
    if kind != .get, kind != .delete { operation.value = .integer(value) }
    if kind == .cas { operation.expected = expected.map(Value.integer) ?? .null }
    return operation
  }

  /// Generates the operation with the given sequence number, in numeric form. A write uses its sequence number as
  /// its value, so the result of a read identifies the write that it observed.
  package func numbers(of number: UInt64, _ choices: Choices) -> Numbers {
    let kind = kind(of: number, choices)
    let key = key(of: number, choices)
    guard kind == .cas else { return (kind, key, Int64(number), nil) }
    guard weights[Kind.put.rawValue] == 0 else {
      return (kind, key, Int64(number), latest(before: number, choices))
    }
    // Without puts, and with unique values, one outdated guess would make all later guesses outdated too. Therefore there are
    // only a few values, as in Jepsen's register test, and one guess in six is right by chance.
    let expected = choices.choose(Self.expectedPurpose, Entities(number), 0, below: Self.valueCount + 1)
    let new = choices.choose(Self.expectedPurpose, Entities(number), 1, below: Self.valueCount) + 1
    return (kind, key, Int64(new), expected == 0 ? nil : Int64(expected))
  }

  private static let valueCount: UInt64 = 5

  /// Predicts a key's current value, for use as the expected value of a compare-and-set. Assumes that operations
  /// succeed in the order of their sequence numbers. To cause mismatches, one in four predictions deliberately
  /// returns the key's previous value.
  private func latest(before number: UInt64, _ choices: Choices) -> Int64? {
    let key = key(of: number, choices)
    var isOutdated = expectsOutdated(number, choices)
    for back in 1...Self.horizon where back <= number {
      let other = number - back
      let kind = kind(of: other, choices)
      guard kind != .get, self.key(of: other, choices) == key else { continue }
      if kind == .cas, expectsOutdated(other, choices) { continue }
      guard !isOutdated else {
        isOutdated = false
        continue
      }
      return kind == .delete ? nil : Int64(other)
    }
    return nil
  }

  /// How many operations `latest` looks back when it searches for a recent write.
  private static let horizon: UInt64 = 256

  private func expectsOutdated(_ number: UInt64, _ choices: Choices) -> Bool {
    choices.choose(Self.expectedPurpose, Entities(number), 0, below: 4) == 0
  }

  private func kind(of number: UInt64, _ choices: Choices) -> Kind {
    Kind(rawValue: choices.choose(Self.kindPurpose, Entities(number), among: weights))!
  }

  private func key(of number: UInt64, _ choices: Choices) -> Int {
    distribution.choose(Self.keyPurpose, Entities(number), choices, weights: cumulative)
  }
}
