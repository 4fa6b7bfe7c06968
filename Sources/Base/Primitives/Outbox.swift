/// A FIFO queue for the output of a program step, such as its effects. Elements are moved, and are copied only when
/// the queue grows. The storage is reused across steps.
///
/// An outbox is a copy-on-write value, so it can be sent between threads.
public struct Outbox<Element: Sendable>: @unchecked Sendable {
  /// The buffer, allocated on the first append. Many outboxes stay empty and so avoid an allocation and a cache
  /// miss.
  @usableFromInline var storage: OutboxStorage<Element>?

  @inlinable
  public init() {}

  public init(_ elements: some Sequence<Element>) {
    self.init()
    for element in elements { append(element) }
  }

  @inlinable
  public var count: Int { storage?.count ?? 0 }

  @inlinable
  public var isEmpty: Bool { count == 0 }

  @inlinable
  public mutating func append(_ element: consuming Element) {
    if !isKnownUniquelyReferenced(&storage) || !storage.unsafelyUnwrapped.hasCapacity {
      storage = .copy(of: storage)
    }
    let head = storage.unsafelyUnwrapped.head
    (storage.unsafelyUnwrapped.elements + head.pointee.end).initialize(to: element)
    head.pointee.end &+= 1
  }

  /// Removes and returns the element that was appended first; nil if the outbox is empty.
  @inlinable
  public mutating func popFirst() -> Element? {
    guard !isEmpty else { return nil }
    if !isKnownUniquelyReferenced(&storage) { storage = .copy(of: storage) }
    let head = storage.unsafelyUnwrapped.head
    let element = (storage.unsafelyUnwrapped.elements + head.pointee.first).move()
    head.pointee.first &+= 1
    if head.pointee.first == head.pointee.end {
      head.pointee.first = 0
      head.pointee.end = 0
    }
    return element
  }

  @inlinable
  public mutating func removeAll() {
    while popFirst() != nil {}
  }

  /// Calls `body` with all elements, in order. The buffer is valid only during the call.
  @inlinable
  public func withElements<R>(_ body: (UnsafeBufferPointer<Element>) -> R) -> R {
    guard let storage else { return body(UnsafeBufferPointer(start: nil, count: 0)) }
    defer { withExtendedLifetime(storage) {} }
    return body(UnsafeBufferPointer(start: storage.elements + storage.head.pointee.first, count: count))
  }

  /// Calls `body` with each element in order, without retaining it. Reading a large enum in place makes the
  /// compiler copy it and retain its payload. To avoid this, each element is copied bitwise to a private temporary,
  /// which is discarded without a release.
  ///
  /// - Precondition: elements can be moved bitwise, which is true for all types without weak references.
  @inlinable
  @inline(__always)
  package func forEachBorrowed(_ body: (Element) -> Void) {
    guard let storage else { return }
    withUnsafeTemporaryAllocation(of: Element.self, capacity: 1) { temporary in
      guard let temporary = temporary.baseAddress else { return }
      for number in storage.head.pointee.first..<storage.head.pointee.end {
        UnsafeMutableRawPointer(temporary).copyMemory(
          from: storage.elements + number, byteCount: MemoryLayout<Element>.size)
        let element = temporary.move()
        body(element)
        temporary.initialize(to: consume element)
      }
    }
    withExtendedLifetime(storage) {}
  }
}

extension Outbox: Sequence {
  /// Iterates over copies of the elements.
  public func makeIterator() -> IndexingIterator<[Element]> { withElements { Array($0) }.makeIterator() }
}

/// The backing storage of an `Outbox`, which is mutated only while uniquely referenced.
@usableFromInline
final class OutboxStorage<Element: Sendable>: ManagedBuffer<OutboxStorage.Header, Element> {
  @usableFromInline
  struct Header {
    @usableFromInline var first = 0
    @usableFromInline var end = 0
    @usableFromInline let capacity: Int

    @inlinable
    init(capacity: Int) { self.capacity = capacity }
  }

  @inlinable
  static func make(capacity: Int) -> OutboxStorage {
    unsafeDowncast(create(minimumCapacity: capacity) { _ in Header(capacity: capacity) }, to: OutboxStorage.self)
  }

  // A pointer, because a property would be checked for exclusive access each time.
  @inlinable
  var head: UnsafeMutablePointer<Header> { withUnsafeMutablePointerToHeader { $0 } }

  @inlinable
  var elements: UnsafeMutablePointer<Element> { withUnsafeMutablePointerToElements { $0 } }

  @inlinable
  var count: Int { head.pointee.end &- head.pointee.first }

  @inlinable
  var hasCapacity: Bool { head.pointee.end < head.pointee.capacity }

  /// Copies the elements to a new buffer with spare capacity.
  @inlinable
  @inline(never)
  static func copy(of other: OutboxStorage?) -> OutboxStorage {
    guard let other else { return make(capacity: 4) }
    let count = other.count
    let copy = make(capacity: Swift.max(4, count * 2))
    copy.elements.initialize(from: other.elements + other.head.pointee.first, count: count)
    copy.head.pointee.end = count
    return copy
  }

  deinit {
    (elements + head.pointee.first).deinitialize(count: head.pointee.end - head.pointee.first)
  }
}
