import FaultlineHistories
import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives

// Keys and values are integers.
extension Function {
  /// Returns the value of the key; `null` if it is absent.
  public static let get = Function("get", of: "store")
  /// Sets the key to the value.
  public static let put = Function("put", of: "store")
  /// Removes the key.
  public static let delete = Function("delete", of: "store")
  /// Sets the key to the value if it has the expected one. Otherwise the outcome is `mismatch`.
  public static let cas = Function("cas", of: "store")
  /// Appends the value to the key's list.
  public static let append = Function("append", of: "store")
  /// Adds the value to the key's set.
  public static let add = Function("add", of: "store")
}

/// A mix of operations on the keys of a store. `linearizable` and the session guarantees judge it.
package struct Register: Workload {
  package static let functions: [Function] = [.get, .put, .delete, .cas, .append, .add]

  /// Maelstrom's workload.
  static let maelstrom = Register("lin-kv", weights: [50_000, 25_000, 0, 25_000])
  /// Clients choose the operations, and report them.
  package static let reported = Register("own")

  package let name: String
  /// The shares of `functions` in thousandths of a percent, 100,000 in all.
  package private(set) var weights: [UInt64]
  package private(set) var distribution: KeyDistribution { didSet { cumulative = [] } }
  /// The cumulative weights of the keys, scaled to 2⁶³, if the workload is `prepared`; empty for uniform keys.
  private var cumulative: [UInt64] = []

  private static let kindPurpose = Purpose(128, "workload-kind")
  private static let keyPurpose = Purpose(129, "workload-key")
  private static let expectedPurpose = Purpose(130, "workload-expected")

  /// - Precondition: `weights` add up to 100,000; the last ones may be omitted. There are 1 to 10⁶ keys.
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
      Key("mix", \.weights, Self.mix, "The share of each kind of operation. The shares must add up to 100 %.")
        .page("reference/scenarios.md#operations"),
      Key(
        "keys", \.distribution, .keys,
        "The number of different keys, or their distribution: `{uniform: {count: N}}` or `{zipf: {count: N, exponent: 0.99}}`."
      ),
    ]
  }

  /// `append` makes lists and `add` makes sets, which cannot be combined with `put`, `delete` or `cas`. A run has only one of
  /// the two, because the checker treats them differently.
  private static let mix = Format<[UInt64]>.shares(functions.map(\.name.description)).checked {
    weights, field throws(ScenarioError) in
    let used = Register(weights: weights).functions
    for function in [Function.append, .add] where used.contains(function) {
      guard let other = used.first(where: { $0 != function && $0 != .get }) else { continue }
      throw field.error("'\(function.name)' goes with 'get' alone; found it beside '\(other.name)'")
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

  // MARK: The checker

  package var model: (any ConsistencyModel)? { functions.contains(.add) ? Linearizability.Model.set : .kv }

  /// A store may promise any consistency, so the scenario says which one it expects.
  package func check(_ history: History) -> WorkloadVerdict { .held("") }

  /// Of more than a thousand keys, the first thousand are read.
  package func finalReads(after operations: UInt64) -> [Operation] {
    (0..<min(distribution.count, 1_000)).map { Operation(.get, key: .integer(Int64($0))) }
  }

  // MARK: The generator

  /// The weights of a million keys take a while to compute.
  package var prepared: Register {
    var workload = self
    workload.cumulative = distribution.cumulativeWeights
    return workload
  }

  /// The places in `functions`.
  package enum Kind: Int { case get, put, delete, cas, append, add }

  /// An operation as plain numbers, which are faster to copy and compare. `expected` is nil for an absent key.
  package typealias Numbers = (kind: Kind, key: Int, value: Int64, expected: Int64?)

  package func operation(number: UInt64, choices: Choices) -> Operation {
    let (kind, key, value, expected) = numbers(of: number, choices)
    var operation = Operation(Self.functions[kind.rawValue], key: .integer(Int64(key)))
    if kind != .get, kind != .delete { operation.value = .integer(value) }
    if kind == .cas { operation.expected = expected.map(Value.integer) ?? .null }
    return operation
  }

  /// Each operation writes its own number, so that a read tells which write it has seen.
  package func numbers(of number: UInt64, _ choices: Choices) -> Numbers {
    let kind = kind(of: number, choices)
    let key = key(of: number, choices)
    guard kind == .cas else { return (kind, key, Int64(number), nil) }
    guard weights[Kind.put.rawValue] == 0 else {
      return (kind, key, Int64(number), latest(before: number, choices))
    }
    // Without puts, and with unique values, one outdated guess would make all later guesses outdated too. Therefore there are
    // only a few values, as in Jepsen's register test, and one guess in six is right by chance.
    let expected = choices.choose(Self.expectedPurpose, Entities(number), 0, below: Self.fewValues + 1)
    let new = choices.choose(Self.expectedPurpose, Entities(number), 1, below: Self.fewValues) + 1
    return (kind, key, Int64(new), expected == 0 ? nil : Int64(expected))
  }

  private static let fewValues: UInt64 = 5

  /// The value of the key if operations take effect in the order of their numbers. This is right unless they are
  /// reordered or fail. One compare-and-set in four expects the value before that, so that it should find another one.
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

  /// The number of earlier operations among which `latest` looks for a write.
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
