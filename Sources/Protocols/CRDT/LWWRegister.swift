import FaultlinePrimitives

/// A last-writer-wins register (Shapiro et al., specification 8). The write with the latest hybrid timestamp wins,
/// and the replica ID breaks ties. A register that was never written is empty, and merging it changes nothing.
public struct LWWRegister<Value: WireValue & Hashable>: Sendable {
  public var written: Written?

  public struct Written: Hashable, Sendable {
    public let value: Value
    public let at: HybridTimestamp

    @inlinable init(value: Value, at: HybridTimestamp) {
      self.value = value
      self.at = at
    }
  }

  @inlinable public init() {}

  @inlinable public var value: Value? { written?.value }

  /// Writes a value.
  ///
  /// - Parameter timestamp: a timestamp from the replica's clock. The clock must have received the timestamps of
  ///   all values that the replica read.
  /// - Returns: the delta, which is empty if the register already holds a value with a later timestamp.
  @discardableResult
  @inlinable public mutating func write(_ value: Value, at timestamp: HybridTimestamp) -> LWWRegister {
    var delta = LWWRegister()
    delta.written = Written(value: value, at: timestamp)
    return merge(delta) ? delta : LWWRegister()
  }
}

extension LWWRegister: CRDT {
  @discardableResult
  @inlinable public mutating func merge(_ other: LWWRegister) -> Bool {
    guard let theirs = other.written, written.map({ $0.at < theirs.at }) ?? true else { return false }
    written = theirs
    return true
  }

  @inlinable public var wireSize: Int { written.wireSize }
  @inlinable public func encode(into writer: inout WireWriter) { written.encode(into: &writer) }
  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> LWWRegister {
    var register = LWWRegister()
    register.written = try Written?.decode(from: &reader)
    return register
  }
  @inlinable public func fold(into digest: inout Digest) { written.fold(into: &digest) }
}

extension LWWRegister.Written: WireValue {
  @inlinable public var wireSize: Int { value.wireSize + at.wireSize }
  @inlinable public func encode(into writer: inout WireWriter) {
    value.encode(into: &writer)
    at.encode(into: &writer)
  }
  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> Self {
    Self(value: try Value.decode(from: &reader), at: try HybridTimestamp.decode(from: &reader))
  }
  @inlinable public func fold(into digest: inout Digest) {
    value.fold(into: &digest)
    at.fold(into: &digest)
  }
}
