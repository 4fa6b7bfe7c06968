import FaultlineNode
import FaultlinePrimitives

/// A toxic of Toxiproxy (github.com/Shopify/toxiproxy, README, "Toxics").
struct Toxic: Equatable {
  enum Kind: String, CaseIterable {
    case latency, bandwidth, timeout, slicer, noop
    case slowClose = "slow_close"
    case resetPeer = "reset_peer"
    case limitData = "limit_data"
    case packetLoss = "packet_loss"

    /// The attributes that are probabilities.
    var probabilities: [String] { self == .packetLoss ? ["loss_rate", "correlation"] : [] }

    /// The attributes that are integers.
    var attributes: [String] {
      switch self {
      case .latency: ["latency", "jitter"]
      case .bandwidth: ["rate"]
      case .timeout, .resetPeer: ["timeout"]
      case .slicer: ["average_size", "size_variation", "delay"]
      case .slowClose: ["delay"]
      case .limitData: ["bytes"]
      case .noop, .packetLoss: []
      }
    }
  }

  enum Stream: String { case upstream, downstream }

  /// Larger values would overflow as nanoseconds, and have the same effect.
  private static let maxAttribute: Int64 = 1 << 36

  package let name: String
  let kind: Kind
  let stream: Stream
  /// The probability that the toxic applies to a connection.
  var toxicity = 1.0
  var attributes: [String: Int64] = [:]
  var probabilities: [String: Double] = [:]

  subscript(attribute: String) -> Int64 { min(max(attributes[attribute] ?? 0, 0), Self.maxAttribute) }

  var json: Value {
    func number(_ value: Double) -> Value { Int64(exactly: value).map(Value.integer) ?? .number("\(value)") }
    let all =
      kind.attributes.map { ($0, Value.integer(attributes[$0] ?? 0)) }
      + kind.probabilities.map { ($0, number(probabilities[$0] ?? 0)) }
    return .map([
      "name": .text(name), "type": .text(kind.rawValue), "stream": .text(stream.rawValue),
      "toxicity": number(toxicity), "attributes": .map(Dictionary(uniqueKeysWithValues: all)),
    ])
  }
}

/// The bytes of one read from a connection.
struct Chunk: Equatable {
  /// Empty for the end of the stream.
  var bytes: [UInt8]
  /// The time from which latency counts.
  var readAt: Instant

  var isEnd: Bool { bytes.isEmpty }
}

/// One toxic in one direction of one connection.
struct ToxicStage {
  private static let bandwidthIntervalMS: Int64 = 100

  private(set) var toxic: Toxic
  var queue: ArraySlice<Chunk> = []
  /// The time at which the stage acts next, or nil if it waits for input.
  private(set) var due: Instant?
  /// Whether the stage has ended the stream, and the connection is to be reset.
  private(set) var resets = false
  private var isApplied = false
  private var hasDroppedLast = false
  private var passedBytes: Int64 = 0
  private var randomState: UInt64

  init(_ toxic: Toxic, seed: UInt64) {
    self.toxic = toxic
    randomState = seed
    update(to: toxic)
  }

  mutating func update(to toxic: Toxic) {
    self.toxic = toxic
    isApplied = happens(withProbability: toxic.toxicity)
    due = nil
  }

  /// What the stage passes on when its toxic is removed. A timeout has dropped data, so the stream cannot continue.
  func remainder(at now: Instant) -> [Chunk] {
    toxic.kind == .timeout && isApplied ? [Chunk(bytes: [], readAt: now)] : Array(queue)
  }

  /// Returns the chunks that leave the stage now.
  mutating func pass(at now: Instant) -> [Chunk] {
    guard isApplied else { return Array(exchange(&queue, with: [])) }
    guard toxic.kind != .timeout else { return discard(at: now) }
    var passed: [Chunk] = []
    while let head = queue.first {
      let release = due ?? now + delay(of: head, at: now)
      due = release
      guard release <= now else { break }
      due = nil
      passed += take(at: now)
    }
    return passed
  }

  /// Returns how long the first chunk, or the next part of it, is held back.
  private mutating func delay(of chunk: Chunk, at now: Instant) -> Nanoseconds {
    switch toxic.kind {
    case .resetPeer: return .milliseconds(toxic["timeout"])
    case .slowClose where chunk.isEnd: return .milliseconds(toxic["delay"])
    case .latency where !chunk.isEnd:
      let latency = Nanoseconds.milliseconds(toxic["latency"] + variation(toxic["jitter"]))
      return max(.zero, chunk.readAt + latency - now)
    case .bandwidth where toxic["rate"] > 0:
      // A rate of 1 KB/s is one byte per millisecond.
      return Nanoseconds(
        min(Int64(chunk.bytes.count), toxic["rate"] * Self.bandwidthIntervalMS) * 1_000_000 / toxic["rate"])
    case .slicer where passedBytes > 0: return .microseconds(toxic["delay"])
    default: return .zero
    }
  }

  private mutating func take(at now: Instant) -> [Chunk] {
    var chunk = queue.removeFirst()
    let end = Chunk(bytes: [], readAt: now)
    var size = Int64(chunk.bytes.count)
    switch toxic.kind {
    case .resetPeer:
      resets = true
      queue = []
      return [end]
    case .limitData where size >= toxic["bytes"] - passedBytes:
      chunk.bytes = Array(chunk.bytes.prefix(Int(max(0, toxic["bytes"] - passedBytes))))
      passedBytes += size
      queue = []
      return [chunk, end]
    case .packetLoss where !chunk.isEnd:
      let (rate, correlation) = (toxic.probabilities["loss_rate"] ?? 0, toxic.probabilities["correlation"] ?? 0)
      hasDroppedLast = happens(withProbability: rate + (hasDroppedLast ? max(0, correlation) : 0))
      if hasDroppedLast { return [] }
    case .latency: chunk.readAt = now
    case .bandwidth where toxic["rate"] > 0: size = toxic["rate"] * Self.bandwidthIntervalMS
    case .slicer: size = max(1, toxic["average_size"] + variation(toxic["size_variation"]))
    default: break
    }
    if size < chunk.bytes.count {
      queue.insert(Chunk(bytes: Array(chunk.bytes[Int(size)...]), readAt: chunk.readAt), at: queue.startIndex)
      chunk.bytes.removeSubrange(Int(size)...)
    }
    passedBytes += Int64(chunk.bytes.count)
    return [chunk]
  }

  /// Drops all data, and ends the stream once there has been none for the toxic's timeout.
  private mutating func discard(at now: Instant) -> [Chunk] {
    let dropped = exchange(&queue, with: [])
    let hasExpired = due ?? .never <= now
    if toxic["timeout"] > 0, due == nil || !dropped.isEmpty { due = now + .milliseconds(toxic["timeout"]) }
    return hasExpired || dropped.contains(where: \.isEnd) ? [Chunk(bytes: [], readAt: now)] : []
  }

  private mutating func happens(withProbability probability: Double) -> Bool {
    let resolution: Int64 = 1_000_000
    return Double(random(below: resolution)) < probability * Double(resolution)
  }

  private mutating func variation(_ bound: Int64) -> Int64 { bound == 0 ? 0 : random(below: 2 * bound) - bound }

  private mutating func random(below bound: Int64) -> Int64 {
    randomState &+= 1
    return Int64(avalanche(randomState) % UInt64(bound))
  }
}
