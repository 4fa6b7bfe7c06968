import FaultlinePrimitives

/// A Raft term number. The term is 0 before the first election.
public typealias Term = UInt64
/// A 1-based position in the log; 0 is the position before the first entry.
public typealias LogIndex = UInt64

/// An entry of the replicated log. Only the program interprets its command.
///
/// The leader creates an entry once; logs, messages and disks share it. Each reference takes eight bytes.
public struct Entry: Hashable, @unchecked Sendable {
  @usableFromInline let storage: EntryStorage

  /// Creates an entry that carries a command.
  ///
  /// - Parameter command: opaque bytes; empty for the no-op with which a leader's term begins.
  public init(term: Term, command: [UInt8]) { self.init(term: term, command: command, isConfiguration: false) }

  /// Creates a configuration entry, which takes effect as soon as a server appends it (section 6).
  public init(term: Term, configuration: Configuration) {
    self.init(term: term, command: configuration.bytes, isConfiguration: true)
  }

  private init(term: Term, command: [UInt8], isConfiguration: Bool) {
    var digest = Digest()
    digest.fold(isConfiguration ? term | Self.configurationMark : term)
    digest.fold(bytes: command)
    let fingerprint = digest.words.high
    storage = command.withUnsafeBytes {
      EntryStorage.make(term: term, fingerprint: fingerprint, isConfiguration: isConfiguration, $0)
    }
  }

  /// The bit set in the encoded term of a configuration entry. Real terms never reach this value.
  static let configurationMark: UInt64 = 1 << 63

  /// Creates a substitute for a compacted entry, from the fingerprint and partial command kept in a snapshot.
  ///
  /// - Parameter fingerprint: the fingerprint of the original entry.
  public init(originalFingerprint fingerprint: UInt64, bytes: UnsafeRawBufferPointer) {
    storage = EntryStorage.make(term: 0, fingerprint: fingerprint, isConfiguration: false, bytes)
  }

  public static func noop(term: Term) -> Entry { Entry(term: term, command: []) }

  @inlinable
  public var term: Term { storage.head.pointee.term }

  /// A hash of term and command, computed once so that digests and checkers need not read the command again.
  @inlinable
  public var fingerprint: UInt64 { storage.head.pointee.fingerprint }

  /// The size of the command in bytes.
  @inlinable
  public var count: Int { storage.head.pointee.count }

  @inlinable
  public var isConfiguration: Bool { storage.head.pointee.isConfiguration }

  /// The decoded configuration, or nil if this is not a configuration entry.
  public var configuration: Configuration? { isConfiguration ? Configuration(bytes: command) : nil }

  /// A copy of the command's bytes.
  public var command: [UInt8] { withCommand { Array($0) } }

  /// Calls `body` with the command's bytes, which are valid during the call.
  @inlinable
  public func withCommand<R, E: Error>(_ body: (UnsafeRawBufferPointer) throws(E) -> R) throws(E) -> R {
    let start = storage.bytes
    defer { withExtendedLifetime(storage) {} }
    return try body(UnsafeRawBufferPointer(start: start, count: count))
  }

  /// The size of the entry in a message and on disk: term, length and command.
  @inlinable
  public var wireSize: Int { 12 + count }

  public static func == (left: Entry, right: Entry) -> Bool {
    if left.storage === right.storage { return true }
    guard left.fingerprint == right.fingerprint, left.term == right.term, left.count == right.count,
      left.isConfiguration == right.isConfiguration
    else { return false }
    return left.withCommand { mine in right.withCommand { mine.elementsEqual($0) } }
  }
  public func hash(into hasher: inout Hasher) { hasher.combine(fingerprint) }
}

/// Stores an entry's fields and command in one allocation, because a log may have millions of entries. The storage
/// is immutable, so threads can share it.
@usableFromInline
final class EntryStorage: ManagedBuffer<EntryStorage.Header, UInt8> {
  @usableFromInline
  struct Header {
    @usableFromInline let term: Term
    @usableFromInline let fingerprint: UInt64
    @usableFromInline let count: Int
    @usableFromInline let isConfiguration: Bool
  }

  static func make(
    term: Term, fingerprint: UInt64, isConfiguration: Bool, _ command: UnsafeRawBufferPointer
  ) -> EntryStorage {
    let buffer = create(minimumCapacity: command.count) { _ in
      Header(term: term, fingerprint: fingerprint, count: command.count, isConfiguration: isConfiguration)
    }
    buffer.withUnsafeMutablePointerToElements { bytes in
      UnsafeMutableRawBufferPointer(start: bytes, count: command.count).copyMemory(from: command)
    }
    return unsafeDowncast(buffer, to: EntryStorage.self)
  }

  // A pointer, because a property would be checked for exclusive access each time although nothing is ever written.
  @inlinable
  var head: UnsafeMutablePointer<Header> { withUnsafeMutablePointerToHeader { $0 } }

  @inlinable
  var bytes: UnsafeMutablePointer<UInt8> { withUnsafeMutablePointerToElements { $0 } }
}
