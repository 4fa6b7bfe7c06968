/// A struct of CRDTs that is a CRDT itself. The type of each field decides how its concurrent changes are merged.
///
///     struct Note: Document {
///       var title = LWWRegister<String>()
///       var body = Text()
///       static let fields: [DocumentField<Note>] = [.init("title", \.title), .init("body", \.body)]
///     }
public protocol Document: CRDT {
  /// The document's replicated fields. Stored properties that are not listed are not replicated. All replicas must
  /// use the same list.
  static var fields: [DocumentField<Self>] { get }
}

// A class, because copying a struct would retain every closure.
/// A field of a `Document`.
public final class DocumentField<Root>: Sendable {
  @usableFromInline let merge: @Sendable (inout Root, Root) -> Bool
  @usableFromInline let collect: @Sendable (inout Root, _ stable: Root, _ delta: inout Root) -> Void
  @usableFromInline let decode: @Sendable (inout WireReader, inout Root) throws(WireError) -> Void
  @usableFromInline let difference:
    @Sendable (Root, inout WireReader, _ delta: inout Root) throws(WireError) -> Void
  @usableFromInline let encode: @Sendable (Root, inout WireWriter) -> Void
  @usableFromInline let tombstones: @Sendable (Root) -> Int
  @usableFromInline let value: @Sendable (Root) -> any CRDT
  @usableFromInline let name: String

  /// Creates a field for the property at `path`.
  ///
  /// - Parameter name: the field's name. A conflict in this field is reported with a path that starts with this
  ///   name.
  @inlinable public init<Value: CRDT>(_ name: String, _ path: any WritableKeyPath<Root, Value> & Sendable) {
    self.name = name
    value = { $0[keyPath: path] }
    encode = { $0[keyPath: path].encode(into: &$1) }
    tombstones = { $0[keyPath: path].tombstones }
    merge = { $0[keyPath: path].merge($1[keyPath: path]) }
    collect = { $2[keyPath: path] = $0[keyPath: path].collect(stable: $1[keyPath: path]) }
    decode = { reader, root throws(WireError) in root[keyPath: path] = try Value.decode(from: &reader) }
    difference = { root, reader, delta throws(WireError) in
      delta[keyPath: path] = try root[keyPath: path].difference(fromDigest: &reader)
    }
  }
}

extension Document {
  /// Changes one field.
  ///
  /// - Parameter change: returns the field's delta.
  /// - Returns: the document's delta.
  @discardableResult
  @inlinable public mutating func update<Value: CRDT>(
    _ field: WritableKeyPath<Self, Value>, _ change: (inout Value) throws -> Value
  ) rethrows -> Self {
    var delta = Self()
    delta[keyPath: field] = try change(&self[keyPath: field])
    return delta
  }

  @discardableResult
  @inlinable public mutating func merge(_ other: Self) -> Bool {
    Self.fields.reduce(false) { $1.merge(&self, other) || $0 }
  }

  @inlinable public var tombstones: Int { Self.fields.reduce(0) { $0 + $1.tombstones(self) } }

  @discardableResult
  @inlinable public mutating func collect(stable: Self) -> Self {
    Self.fields.reduce(into: Self()) { $1.collect(&self, stable, &$0) }
  }

  @inlinable public var conflicts: [Conflict] {
    Self.fields.flatMap { field in field.value(self).conflicts.map { $0.within(field.name) } }
  }

  @inlinable public func encodeDigest(into writer: inout WireWriter) {
    for field in Self.fields { field.value(self).encodeDigest(into: &writer) }
  }

  @inlinable public func difference(fromDigest reader: inout WireReader) throws(WireError) -> Self {
    var delta = Self()
    for field in Self.fields { try field.difference(self, &reader, &delta) }
    return delta
  }

  @inlinable public func encode(into writer: inout WireWriter) {
    for field in Self.fields { field.encode(self, &writer) }
  }

  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> Self {
    var document = Self()
    for field in fields { try field.decode(&reader, &document) }
    return document
  }
}
