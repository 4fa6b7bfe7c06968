/// A set that only grows (Shapiro et al., specification 11).
public struct GSet<Element: WireValue & Comparable & Hashable>: CRDT {
  @usableFromInline var members = AscendingMap<Element, Nothing>()

  @inlinable public init() {}

  /// The elements in ascending order.
  @inlinable public var elements: [Element] { members.entries.map { $0.key } }
  @inlinable public func contains(_ element: Element) -> Bool { members[element] != nil }

  /// Adds an element.
  ///
  /// - Returns: the delta to send to other replicas, which is empty if the set already contains the element.
  @discardableResult
  @inlinable public mutating func add(_ element: Element) -> GSet {
    var delta = GSet()
    guard !contains(element) else { return delta }
    members[element] = Nothing()
    delta.members[element] = Nothing()
    return delta
  }

  @discardableResult
  @inlinable public mutating func merge(_ other: GSet) -> Bool {
    !other.members.isEmpty && members.join(other.members) { _, _, _ in Nothing() }
  }

  @inlinable public func encode(into writer: inout WireWriter) { members.encode(into: &writer) }
  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> GSet {
    var set = GSet()
    set.members = try AscendingMap.decode(from: &reader)
    return set
  }
}

/// A set to which a removed element can never be added again (Shapiro et al., specification 12). It therefore remembers each removed
/// element forever.
public struct TwoPhaseSet<Element: WireValue & Comparable & Hashable>: CRDT {
  @usableFromInline var isRemoved = AscendingMap<Element, Bool>()

  @inlinable public init() {}

  /// The elements in ascending order.
  @inlinable public var elements: [Element] { isRemoved.entries.filter { !$0.value }.map { $0.key } }
  @inlinable public func contains(_ element: Element) -> Bool { isRemoved[element] == false }

  /// Adds an element.
  ///
  /// - Returns: the delta, which is empty if the element was ever added before.
  @discardableResult
  @inlinable public mutating func add(_ element: Element) -> TwoPhaseSet { advance(element, from: nil, to: false) }

  /// Removes an element permanently.
  ///
  /// - Returns: the delta; the bottom value if the element is not in the set.
  @discardableResult
  @inlinable public mutating func remove(_ element: Element) -> TwoPhaseSet {
    advance(element, from: false, to: true)
  }

  @inlinable mutating func advance(_ element: Element, from former: Bool?, to phase: Bool) -> TwoPhaseSet {
    var delta = TwoPhaseSet()
    guard isRemoved[element] == former else { return delta }
    isRemoved[element] = phase
    delta.isRemoved[element] = phase
    return delta
  }

  @discardableResult
  @inlinable public mutating func merge(_ other: TwoPhaseSet) -> Bool {
    !other.isRemoved.isEmpty && isRemoved.join(other.isRemoved) { $1 == true || $2 == true }
  }

  @inlinable public func encode(into writer: inout WireWriter) { isRemoved.encode(into: &writer) }
  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> TwoPhaseSet {
    var set = TwoPhaseSet()
    set.isRemoved = try AscendingMap.decode(from: &reader)
    return set
  }
}

/// An observed-remove set, in which an addition wins over a concurrent removal. It needs no tombstones (Bieniusa et
/// al., "An optimized conflict-free replicated set", 2012). This is the delta-state variant from Almeida et al.,
/// section 7.4.
public struct ORSet<Element: WireValue & Comparable & Hashable>: CausalCRDT {
  public var store = DotMap<Element, DotValues<Nothing>>()
  public var context = CausalContext()

  @inlinable public init() {}

  /// The elements in ascending order.
  @inlinable public var elements: [Element] { store.stores.entries.map { $0.key } }
  @inlinable public var count: Int { store.stores.count }
  @inlinable public func contains(_ element: Element) -> Bool { store.stores[element] != nil }

  /// Adds an element.
  ///
  /// - Returns: the delta.
  @discardableResult
  @inlinable public mutating func add(_ element: Element, by replica: ReplicaID) -> ORSet {
    replace(element, with: Nothing(), by: replica)
  }

  /// Removes an element. Concurrent additions that this replica has not observed are preserved.
  ///
  /// - Returns: the delta; the bottom value if the element is not in the set.
  @discardableResult
  @inlinable public mutating func remove(_ element: Element) -> ORSet { erase(element) }
}

/// A set in which a removal wins over a concurrent addition (Almeida et al., section 7.4). A removal leaves a
/// tombstone until `collect` discards it.
public struct RemoveWinsSet<Element: WireValue & Comparable & Hashable>: CausalCRDT {
  /// The latest operations on each element: true for an addition and false for a removal.
  public var store = DotMap<Element, DotValues<Bool>>()
  public var context = CausalContext()

  @inlinable public init() {}

  /// The elements in ascending order.
  @inlinable public var elements: [Element] { store.stores.entries.filter { $0.value.isPresent }.map { $0.key } }
  @inlinable public func contains(_ element: Element) -> Bool { store.stores[element]?.isPresent ?? false }

  /// Adds an element.
  ///
  /// - Returns: the delta.
  @discardableResult
  @inlinable public mutating func add(_ element: Element, by replica: ReplicaID) -> RemoveWinsSet {
    replace(element, with: true, by: replica)
  }

  /// Removes an element, even if this replica has not observed it yet.
  ///
  /// - Returns: the delta.
  @discardableResult
  @inlinable public mutating func remove(_ element: Element, by replica: ReplicaID) -> RemoveWinsSet {
    replace(element, with: false, by: replica)
  }

  /// The elements that have a tombstone, in ascending order.
  @inlinable public var removed: [Element] { store.stores.entries.filter { !$0.value.isPresent }.map { $0.key } }
  @inlinable public var tombstones: Int { removed.count }

  @inlinable public func garbage(stable: CausalContext) -> DotMap<Element, DotValues<Bool>> {
    store.garbage(stable: stable) { !$0.isPresent }
  }
}

extension DotValues<Bool> {
  /// Whether the element is in the set, which is the case if none of its entries is a removal.
  @inlinable var isPresent: Bool { values.entries.allSatisfy { $0.value } }
}
