/// An override for one random choice: the choice's key and the value to use.
public struct FixedChoice: Hashable, Sendable {
  /// The value that replaces a random result. It is ignored if the choice expects a different type of value.
  public enum Value: Hashable, Sendable {
    /// The result of a yes-or-no choice.
    case truth(Bool)
    /// The zero-based index of the chosen alternative.
    case number(UInt64)
    /// A non-negative duration.
    case length(Nanoseconds)
  }

  /// The key of a choice, ordered by purpose, entities and occurrence.
  struct Key: Hashable, Comparable, Sendable {
    let purpose: UInt16
    let first: UInt64
    let second: UInt64
    let occurrence: UInt64

    init(_ purpose: Purpose, _ entities: Entities, _ occurrence: UInt64) {
      self.purpose = purpose.rawValue
      first = entities.first
      second = entities.second
      self.occurrence = occurrence
    }

    static func < (left: Key, right: Key) -> Bool {
      (left.purpose, left.first, left.second, left.occurrence)
        < (right.purpose, right.first, right.second, right.occurrence)
    }
  }

  let key: Key
  public let value: Value

  public init(_ purpose: Purpose, _ entities: Entities, _ occurrence: UInt64, _ value: Value) {
    key = Key(purpose, entities, occurrence)
    self.value = value
  }

  /// Sorts the choices by key. If several have the same key, only the last one is kept.
  static func table(_ choices: [FixedChoice]) -> ContiguousArray<FixedChoice> {
    var table: ContiguousArray<FixedChoice> = []
    // The sort is stable: among equal keys, the choice that was given last comes last.
    for choice in choices.sorted(by: { $0.key < $1.key }) {
      if table.last?.key == choice.key { table.removeLast() }
      table.append(choice)
    }
    return table
  }
}
