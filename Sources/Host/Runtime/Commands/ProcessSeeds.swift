import FaultlinePrimitives

/// Gives each process of an incarnation its own random seed, which is derived from a number for that process.
package struct ProcessSeeds {
  /// The number of low bits that distinguish the processes of one server start.
  private static let serverProcessBits: UInt64 = 16
  /// The offset of command numbers, which avoids collisions with operation numbers.
  private static let commandOffset: UInt64 = 1 << 62

  package let incarnationSeed: UInt64
  /// The number of servers and commands that the incarnation has started.
  private var starts: UInt64 = 0

  package init(incarnationSeed: UInt64) { self.incarnationSeed = incarnationSeed }

  /// Returns the number of a server that is about to start. Its additional processes use the following numbers.
  package mutating func nextServerNumber() -> UInt64 {
    defer { starts += 1 }
    return starts << Self.serverProcessBits
  }

  /// Returns the number of a command that is about to start, such as a health check.
  package mutating func nextCommandNumber() -> UInt64 {
    starts += 1
    return Self.commandOffset + starts
  }

  package func seed(ofProcess number: UInt64) -> UInt64 {
    var digest = Digest()
    digest.fold(incarnationSeed, number)
    return digest.words.low
  }
}
