/// Identifies what a random choice is used for. Each module declares its purposes as static members. `rawValue` is
/// part of the choice's key and must never change once published; `name` is used in output and scenarios.
public struct Purpose: Hashable, Sendable {
  public let rawValue: UInt16
  public let name: StaticString

  @inlinable
  public init(_ rawValue: UInt16, _ name: StaticString) {
    self.rawValue = rawValue
    self.name = name
  }

  public static func == (left: Purpose, right: Purpose) -> Bool { left.rawValue == right.rawValue }
  public func hash(into hasher: inout Hasher) { hasher.combine(rawValue) }
}

/// Identifies what a random choice applies to, as up to four small numbers packed into two words. Examples are a
/// message's sender, receiver, kind and group; a fault's stable ID; and an operation's number.
public struct Entities: Hashable, Sendable {
  @usableFromInline let first: UInt64
  @usableFromInline let second: UInt64

  @inlinable
  public init(_ first: UInt64, _ second: UInt64 = 0) {
    self.first = first
    self.second = second
  }

  /// Returns the entities that identify random choices about a message. The result is unique for each combination
  /// of sender, receiver, kind and group.
  @inlinable
  public static func message(from: UInt64, to: UInt64, kind: UInt8, group: UInt16) -> Entities {
    Entities(from << 24 | UInt64(kind) << 16 | UInt64(group), to)
  }
}

/// The only source of randomness. Every value is a counter-based function of the root seed and of the key that
/// identifies the choice. No state is kept, so an additional choice does not change any other, and one choice can be
/// fixed while all others keep their values.
public struct Choices: Hashable, Sendable {
  @usableFromInline let first: UInt64
  @usableFromInline let second: UInt64
  /// Whether any random choice is pinned to a fixed value. If true, callers must evaluate even choices whose
  /// probability is zero, because those may be pinned too.
  public let hasFixedChoices: Bool
  /// The overrides for individual random choices, sorted by key.
  @usableFromInline let fixed: ContiguousArray<FixedChoice>

  /// Creates a source of randomness from a seed.
  ///
  /// - Parameter fixed: values that override random choices. If several have the same key, the last one wins.
  public init(seed: UInt64, fixed: [FixedChoice] = []) {
    first = avalanche(seed &+ MixingConstant.a)
    second = avalanche(seed ^ MixingConstant.b)
    hasFixedChoices = !fixed.isEmpty
    self.fixed = FixedChoice.table(fixed)
  }

  /// Returns the value to which the given choice is fixed, or nil if the choice is random.
  @inlinable
  public func fixed(_ purpose: Purpose, _ entities: Entities, _ occurrence: UInt64) -> FixedChoice.Value? {
    hasFixedChoices ? find(purpose, entities, occurrence) : nil
  }

  @usableFromInline func find(
    _ purpose: Purpose, _ entities: Entities, _ occurrence: UInt64
  ) -> FixedChoice.Value? {
    let key = FixedChoice.Key(purpose, entities, occurrence)
    let index = fixed.indices.partitioningIndex { fixed[$0].key >= key }
    return index < fixed.count && fixed[index].key == key ? fixed[index].value : nil
  }

  /// Returns the uniformly distributed 64-bit word at index `word` of the random stream for the given key.
  @inlinable
  public func word(
    _ purpose: Purpose, _ entities: Entities, _ occurrence: UInt64, word: UInt64 = 0
  ) -> UInt64 {
    let who = foldedProduct(first ^ entities.first ^ MixingConstant.c, second ^ entities.second ^ MixingConstant.d)
    let what = UInt64(purpose.rawValue) << 48 ^ word
    let when = foldedProduct(who ^ occurrence ^ MixingConstant.e, second ^ what ^ MixingConstant.a)
    return avalanche(when ^ who)
  }

  /// Returns true with probability `chance`.
  @inlinable
  public func choose(
    _ purpose: Purpose, _ entities: Entities, _ occurrence: UInt64, chance: Ratio
  ) -> Bool {
    if case .truth(let value)? = fixed(purpose, entities, occurrence) { return value }
    return chance.numerator > 0
      && choose(purpose, entities, occurrence, below: chance.denominator) < chance.numerator
  }

  /// Returns an unbiased random number in `0..<bound`, using Lemire's multiply-and-reject method. Retries draw
  /// further words for the same key.
  ///
  /// - Precondition: `bound > 0`.
  @inlinable
  public func choose(
    _ purpose: Purpose, _ entities: Entities, _ occurrence: UInt64, below bound: UInt64
  ) -> UInt64 {
    precondition(bound > 0, "bound must be positive")
    // Clamp the value, because there may be fewer options now than when the choice was fixed.
    if case .number(let value)? = fixed(purpose, entities, occurrence) { return min(value, bound - 1) }
    var product = word(purpose, entities, occurrence).multipliedFullWidth(by: bound)
    if product.low < bound {
      let threshold = (0 &- bound) % bound
      var next: UInt64 = 1
      while product.low < threshold {
        product = word(purpose, entities, occurrence, word: next).multipliedFullWidth(by: bound)
        next += 1
      }
    }
    return product.high
  }

  /// A random duration from `distribution`.
  @inlinable
  public func choose(
    _ purpose: Purpose, _ entities: Entities, _ occurrence: UInt64, from distribution: Distribution
  ) -> Nanoseconds {
    if case .length(let value)? = fixed(purpose, entities, occurrence) { return value }
    if case .constant(let value) = distribution { return value }
    if case .uniform(let low, let high) = distribution {
      return low
        + Nanoseconds(
          Int64(choose(purpose, entities, occurrence, below: UInt64(high.count - low.count))))
    }
    return distribution.value(at: word(purpose, entities, occurrence))
  }
}
