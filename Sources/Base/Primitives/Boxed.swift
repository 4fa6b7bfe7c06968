/// Stores a large value out of line. The owner holds a single word, can be moved without moving the value, and accesses
/// it in place. Copies share the value until one of them is written.
public struct Boxed<Value: Sendable>: Sendable {
  // An array with one element. It provides copy-on-write and, unlike a stored property of a class, needs no check for
  // exclusive access at each use.
  @usableFromInline var storage: ContiguousArray<Value>

  @inlinable
  public init(_ value: Value) { storage = [value] }

  @inlinable
  public var value: Value {
    @inline(__always) _read { yield storage[0] }
    @inline(__always) _modify { yield &storage[0] }
  }
}

extension Boxed: Equatable where Value: Equatable {}
extension Boxed: Hashable where Value: Hashable {}
