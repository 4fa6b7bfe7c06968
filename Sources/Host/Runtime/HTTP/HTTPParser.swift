/// Parses the messages of a connection as they arrive. It consumes each chunk once, so its time is linear.
package struct HTTPParser {
  /// The message whose body is still arriving.
  private var message: HTTPMessage?

  package init() {}

  /// The size of the incomplete body, as far as it has been consumed.
  var bufferedBytes: Int { message?.body.count ?? 0 }

  /// Consumes the complete parts of the next message, and returns it once it has ended.
  ///
  /// - Parameter isComplete: whether the peer has closed the connection normally.
  package mutating func parse(_ input: inout BufferedSocket.Input, isComplete: Bool) -> HTTPMessage? {
    while message?.isInterim ?? true {
      guard let head = Self.take(HTTPMessage.parseHead, from: &input) else { return nil }
      message = head
    }
    guard message?.isChunked == true else {
      guard let length = message?.bodyLength ?? (isComplete ? input.count : nil), let body = input.takeBytes(length)
      else { return nil }
      message?.body = Array(body)
      return message.take()
    }
    while let chunk = Self.take(HTTPMessage.parseChunk, from: &input) {
      guard !chunk.isEmpty else { return message.take() }
      message?.body += chunk
    }
    return nil
  }

  private static func take<Item>(
    _ parse: (inout BufferedSocket.Input) -> Item?, from input: inout BufferedSocket.Input
  )
    -> Item?
  {
    var rest = input
    guard let item = parse(&rest) else { return nil }
    input = rest
    return item
  }
}
