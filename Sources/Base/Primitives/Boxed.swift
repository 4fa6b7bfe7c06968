/// A copy-on-write box that stores a large value on the heap. The box is a single pointer, so it is cheap to move,
/// and the value is accessed in place.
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
