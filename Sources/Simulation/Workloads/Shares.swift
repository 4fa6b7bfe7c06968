import FaultlineConfiguration
import FaultlinePrimitives

/// The probability distribution from which a workload draws its keys.
public enum KeyDistribution: Hashable, Sendable {
  /// `count` keys with equal probability.
  case uniform(count: Int)
  /// A Zipf distribution, in which the k-th key has weight 1/kˢ. The exponent s is in thousandths: 990 means 0.99.
  case zipf(count: Int, exponentThousandths: Int)

  public var count: Int {
    switch self {
    case .uniform(let count), .zipf(let count, _): count
    }
  }

  /// The cumulative weights of the keys, scaled to 2⁶³; empty for uniform keys.
  package var cumulativeWeights: [UInt64] {
    guard case .zipf(let count, let exponent) = self else { return [] }
    let power = Double(exponent) / 1000
    var sums: [Double] = []
    var sum = 0.0
    for rank in 1...count {
      sum += PortableMath.exponential(-power * PortableMath.logarithm(Double(rank)))
      sums.append(sum)
    }
    return sums.map { UInt64($0 / sum * 9223372036854775808.0) }
  }

  /// Draws a random key index from the distribution.
  ///
  /// - Parameter weights: the cached `cumulativeWeights`, or empty to recompute them.
  package func choose(_ purpose: Purpose, _ about: Entities, _ choices: Choices, weights: [UInt64]) -> Int {
    guard case .zipf = self else { return Int(choices.choose(purpose, about, 0, below: UInt64(count))) }
    if case .number(let key)? = choices.fixed(purpose, about, 0) { return Int(min(key, UInt64(count - 1))) }
    let cumulative = weights.isEmpty ? cumulativeWeights : weights
    let ticket = choices.word(purpose, about, 0) >> 1
    return (0..<cumulative.count - 1).partitioningIndex { cumulative[$0] > ticket }
  }
}

extension Format<KeyDistribution> {
  package static var keys: Format {
    let count = Format<Int>.integer(1...1_000_000)
    let exponent = Format<Int>.thousandths(0, 5_000, "a number from 0 to 5")
    let uniform = "A uniform distribution, in which all keys are equally likely."
    let zipf = "A Zipf distribution: key k has weight 1/kˢ, where s is the exponent."
    return Format(
      read: { field throws(ScenarioError) in
        guard case .map = field.value.content else { return .uniform(count: try count.read(field)) }
        let fields = try FieldReader(field.value, name: field.name, keys: ["uniform", "zipf"])
        let (kind, inner) = try fields.exactlyOne(of: ["uniform", "zipf"])
        let keys = try FieldReader(
          inner.value, name: inner.name, keys: kind == "uniform" ? ["count"] : ["count", "exponent"])
        let number = try count.read(keys.required("count"))
        if kind == "uniform" { return .uniform(count: number) }
        return .zipf(count: number, exponentThousandths: try exponent.read(keys.required("exponent")))
      },
      write: { keys in
        switch keys {
        case .uniform(let number): count.write(number)
        case .zipf(let number, let power):
          .map("zipf", .map([("count", .number(number)), ("exponent", exponent.write(power))]))
        }
      },
      schema: [
        "anyOf": [
          count.schema,
          ScenarioSchema.map(
            uniform, required: ["uniform"],
            [("uniform", ScenarioSchema.map(uniform, required: ["count"], [("count", count.schema)]))]),
          ScenarioSchema.map(
            zipf, required: ["zipf"],
            [
              (
                "zipf",
                ScenarioSchema.map(
                  zipf, required: ["count", "exponent"], [("count", count.schema), ("exponent", exponent.schema)])
              )
            ]),
        ]
      ])
  }
}

extension Format<[UInt64]> {
  /// A map of percentages that add up to 100 %, stored in thousandths of a percent, in the order of `names`.
  package static func shares(_ names: [String]) -> Format {
    let share = Format<UInt64>.parts(decimals: 3, 0...100_000, "a percentage such as 40%")
    return Format(
      read: { field throws(ScenarioError) in
        let fields = try FieldReader(field.value, name: field.name, keys: names)
        var shares: [UInt64] = []
        for name in names {
          shares.append(try fields.optional(name).map { field throws(ScenarioError) in try share.read(field) } ?? 0)
        }
        let sum = shares.reduce(0, +)
        guard sum == 100_000 else {
          throw ScenarioError(
            at: field.value.location,
            "\(field.name) adds up to \(Units.decimalText(sum, scale: 3))%; expected exactly 100%")
        }
        return shares
      },
      write: { shares in Tree.map(zip(names, shares).filter { $0.1 > 0 }.map { ($0, share.write($1)) }) },
      schema: ScenarioSchema.map("Percentages that must add up to 100%.", names.map { ($0, share.schema) }))
  }
}

extension Choices {
  /// Draws a random index weighted by `shares`, which are in thousandths of a percent and sum to 100,000.
  package func choose(_ purpose: Purpose, _ about: Entities, among shares: [UInt64]) -> Int {
    // Skip the random choice if only one result is possible.
    if let only = shares.firstIndex(of: 100_000) { return only }
    var ticket = choose(purpose, about, 0, below: 100_000)
    for (position, share) in shares.enumerated() {
      if ticket < share { return position }
      ticket -= share
    }
    return shares.count - 1
  }
}
