import FaultlinePrimitives
import FaultlineSockets

/// A client's connection to a proxy, and the proxy's connection to the server. As in Toxiproxy, the end of either stream
/// closes the whole socket that it is written to.
final class ProxiedConnection {
  /// One direction of the connection.
  private struct Link {
    let stream: Toxic.Stream
    let source, target: Int
    var stages: [ToxicStage] = []
    var unsent: [UInt8] = []
    var hasReadEnd = false
    var hasPassedEnd = false

    var bufferedBytes: Int { stages.reduce(unsent.count) { $1.queue.reduce($0) { $0 + $1.bytes.count } } }

    /// Hands chunks to the stage at `index`, or to the socket if there is no such stage.
    mutating func append(_ chunks: [Chunk], to index: Int) {
      guard index == stages.count else { return stages[index].queue += chunks }
      for chunk in chunks where !hasPassedEnd {
        unsent += chunk.bytes
        hasPassedEnd = chunk.isEnd
      }
    }
  }

  private static let maxChunkBytes = 32 << 10
  /// The amount of delayed data from which the sender is blocked.
  private static let maxBufferedBytes = 1 << 20

  private var links: [Link]
  private var openSockets: [Int]
  private var seed: UInt64

  /// Joins an accepted socket with one that is connecting to the server.
  init(client: Int, server: Int, seed: UInt64) {
    self.seed = seed
    links = [
      Link(stream: .upstream, source: client, target: server),
      Link(stream: .downstream, source: server, target: client),
    ]
    openSockets = [client, server]
  }

  var isClosed: Bool { openSockets.isEmpty }

  var deadline: Instant { links.filter { !$0.hasPassedEnd }.flatMap(\.stages).compactMap(\.due).min() ?? .never }

  /// Adds, changes and removes stages, so that they match the toxics of the proxy.
  func update(to toxics: [Toxic], at now: Instant) {
    for index in links.indices {
      let wanted = toxics.filter { $0.stream == links[index].stream }
      while let position = links[index].stages.firstIndex(where: { old in
        !wanted.contains { $0.name == old.toxic.name }
      }) {
        let removed = links[index].stages.remove(at: position)
        links[index].append(removed.remainder(at: now), to: position)
      }
      for (position, toxic) in wanted.enumerated() {
        if position == links[index].stages.count {
          seed = avalanche(seed &+ 1)
          links[index].stages.append(ToxicStage(toxic, seed: seed))
        } else if links[index].stages[position].toxic != toxic {
          links[index].stages[position].update(to: toxic)
        }
      }
    }
  }

  package func advance(on stack: inout NetworkStack) {
    // Closing one socket ends the other link, and sending makes room for more input.
    while advance(&links[0], &stack) || advance(&links[1], &stack) {}
  }

  /// Returns whether the link has read, sent or closed anything.
  private func advance(_ link: inout Link, _ stack: inout NetworkStack) -> Bool {
    guard openSockets.contains(link.target) else { return false }
    let chunk = read(&link, &stack)
    link.append(chunk.map { [$0] } ?? [], to: 0)
    for index in link.stages.indices where !link.hasPassedEnd {
      let passed = link.stages[index].pass(at: stack.clock)
      link.append(passed, to: index + 1)
    }
    let sent = send(&link, &stack)
    guard link.hasPassedEnd, link.unsent.isEmpty else { return chunk != nil || sent > 0 }
    if link.stages.contains(where: \.resets) {
      var options = SocketOptions()
      options.resetsOnClose = true
      for socket in openSockets { stack.configure(socket, options) }
    }
    openSockets.removeAll { $0 == link.target }
    stack.close(link.target)
    return true
  }

  private func read(_ link: inout Link, _ stack: inout NetworkStack) -> Chunk? {
    guard !link.hasReadEnd, !link.hasPassedEnd else { return nil }
    var bytes: [UInt8] = []
    if openSockets.contains(link.source) {
      guard stack.events(of: link.source).contains(.readable), link.bufferedBytes < Self.maxBufferedBytes else {
        return nil
      }
      bytes = [UInt8](repeating: 0, count: min(max(1, stack.unreadBytes(of: link.source)), Self.maxChunkBytes))
      let count = bytes.withUnsafeMutableBytes { try? stack.receive(link.source, into: $0).count }
      bytes.removeSubrange((count ?? 0)...)
    }
    link.hasReadEnd = bytes.isEmpty
    return Chunk(bytes: bytes, readAt: stack.clock)
  }

  /// Returns the number of bytes that were sent, or dropped because the peer is gone.
  private func send(_ link: inout Link, _ stack: inout NetworkStack) -> Int {
    guard !link.unsent.isEmpty, stack.events(of: link.target).contains(.writable) else { return 0 }
    let count = link.unsent.withUnsafeBytes { try? stack.send(link.target, $0) } ?? link.unsent.count
    link.unsent.removeFirst(count)
    return count
  }

  func close(on stack: inout NetworkStack) {
    for socket in exchange(&openSockets, with: []) { stack.close(socket) }
  }
}
