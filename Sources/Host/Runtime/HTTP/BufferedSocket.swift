import FaultlineProcesses
import FaultlineSockets

/// A TCP socket of the simulator itself on the simulated network, with buffers for both directions.
package struct BufferedSocket {
  /// The received bytes that have not been parsed yet.
  package typealias Input = ArraySlice<UInt8>

  private static let maxBytes = 64 << 20

  package let number: Int
  private var unsent: [UInt8] = []
  private var received: Input = []
  private var parser = HTTPParser()
  /// Whether the socket will receive no more bytes.
  package private(set) var isAtEnd = false
  /// Whether the peer has closed the connection after sending all of its data.
  private var isComplete = false
  /// The error that ended the connection; nil if it is open or was closed normally.
  package private(set) var error: SocketError?

  package init(_ number: Int) { self.number = number }

  var hasUnsentBytes: Bool { !unsent.isEmpty }
  package var hasInput: Bool { !received.isEmpty }

  private var isOverfull: Bool { received.count + parser.bufferedBytes > Self.maxBytes }

  /// Throws if the socket has stopped receiving because a message is too large, which is not the peer's fault.
  package func checkLimit() throws(ProcessFailure) {
    guard isOverfull else { return }
    throw ProcessFailure(
      limit: "the size of a message", "received more than \(Self.maxBytes >> 20) MiB in one message")
  }

  /// Queues bytes for the next `transfer`.
  package mutating func write(_ bytes: some Sequence<UInt8>) { unsent += bytes }

  /// Sends and receives as much as possible without blocking.
  package mutating func transfer(on stack: inout NetworkStack) {
    if hasUnsentBytes { flush(on: &stack) }
    let isReadable = !stack.events(of: number).isDisjoint(with: [.readable, .error, .hangup])
    while isReadable, !isAtEnd {
      var buffer = [UInt8](repeating: 0, count: max(1, stack.unreadBytes(of: number)))
      do {
        let count = try buffer.withUnsafeMutableBytes { try stack.receive(number, into: $0).count }
        received += buffer[..<count]
        isComplete = count == 0 && self.error == nil
        isAtEnd = count == 0 || isOverfull
      } catch {
        guard error as? SocketError != .wouldBlock else { break }
        isAtEnd = true
        self.error = error as? SocketError
      }
    }
  }

  private mutating func flush(on stack: inout NetworkStack) {
    do {
      unsent.removeFirst(try unsent.withUnsafeBytes { try stack.send(number, $0) })
    } catch {
      // A socket reports an error only once, and then looks as if it had been closed normally.
      if error as? SocketError != .wouldBlock { self.error = self.error ?? error as? SocketError }
    }
  }

  /// Removes one item from the received bytes. If `parse` returns nil because the item is incomplete, nothing is
  /// removed. Its second argument says whether the peer has closed the connection normally.
  package mutating func take<Item>(_ parse: (inout Input, Bool) throws -> Item?) rethrows -> Item? {
    var rest = received
    guard hasInput, let item = try parse(&rest, isComplete) else { return nil }
    received = rest.isEmpty ? [] : rest
    return item
  }

  /// Returns the next HTTP message, if all of it has been received.
  package mutating func takeMessage() -> HTTPMessage? {
    defer { if received.isEmpty { received = [] } }
    return parser.parse(&received, isComplete: isComplete)
  }
}

extension BufferedSocket.Input {
  /// Removes a line that ends with CRLF or LF, and returns it without that ending. Returns nil if it is incomplete.
  package mutating func takeLine() -> String? {
    guard let end = firstIndex(of: UInt8(ascii: "\n")) else { return nil }
    let line = self[..<end]
    self = self[(end + 1)...]
    return String(decoding: line.last == UInt8(ascii: "\r") ? line.dropLast() : line, as: UTF8.self)
  }

  /// Removes and returns `length` bytes, or returns nil if there are fewer.
  package mutating func takeBytes(_ length: Int) -> Self? {
    guard count >= length else { return nil }
    defer { self = dropFirst(length) }
    return prefix(length)
  }
}

extension NetworkStack {
  /// Opens a socket on which the simulator accepts connections from programs.
  package mutating func openListener(at address: SocketAddress) throws(SocketError) -> Int {
    var options = SocketOptions()
    options.reusesAddress = true
    options.acceptsIPv6 = true
    let socket = open(isStream: true)
    configure(socket, options)
    try bind(socket, to: address)
    try listen(socket, backlog: 128)
    return socket
  }
}
