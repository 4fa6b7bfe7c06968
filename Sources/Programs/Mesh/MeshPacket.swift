import FaultlineControlLoop
import FaultlineHealing
import FaultlineMembership
import FaultlineNode
import FaultlinePrimitives

/// A routed message, whose destination may be several hops away.
public struct MeshPacket: Hashable, Sendable {
  public enum Content: Hashable, Sendable {
    case membership(Membership.Message)
    /// A request that the receiver should serve.
    case ask(RequestID, MeshOperation)
    /// A response indicating that the request was served.
    case answer(RequestID)
    /// A response indicating that the key's owner rejected the request because it is overloaded.
    case rejection(RequestID)
    /// A message between two members of the coordinator group. The case is indirect so that its large payload does
    /// not increase the memory size of the other, more frequent packets.
    indirect case coordinators(CoordinatorMessage)
    /// Proposes a decision to the coordinator group.
    case proposal(Registry.Decision)
    /// A liveness check sent to a node that is considered dead, or the response to one.
    case call(isResponse: Bool)
    /// A caller's report to a coordinator. Shares its message kind with `call`, because a program can have at most 16 kinds.
    indirect case failures(FailureReport)
    case dependency(DependencyMessage)
  }

  public let source: NodeID
  public internal(set) var destination: NodeID
  /// The number of times the packet was forwarded.
  public var hops: UInt16
  public let content: Content

  public init(from source: NodeID, to destination: NodeID, hops: UInt16 = 0, _ content: Content) {
    self.source = source
    self.destination = destination
    self.hops = hops
    self.content = content
  }

  var isHealingTraffic: Bool {
    switch content {
    case .coordinators, .proposal, .call, .failures: true
    case .membership, .ask, .answer, .rejection, .dependency: false
    }
  }

  var wireSize: Int {
    switch content {
    case .membership(let message): 12 + message.wireSize
    case .ask: 36
    case .answer, .rejection: 20
    case .coordinators(let message): 13 + message.wireSize()
    case .proposal: 12 + Registry.Decision.wireSize
    case .call: 13
    case .failures(let report): 13 + report.bytes.count
    case .dependency: 21
    }
  }

  func encode(into writer: inout WireWriter) {
    writer.write(source.rawValue)
    writer.write(destination.rawValue)
    writer.write(UInt32(hops))
    switch content {
    case .membership(let message): message.encode(into: &writer)
    case .ask(let request, let operation):
      writer.write(request.rawValue)
      writer.write(operation.key)
      writer.write(UInt64(bitPattern: operation.work.count))
    case .answer(let request), .rejection(let request): writer.write(request.rawValue)
    case .coordinators(let message):
      writer.write(message.kind)
      message.encode(into: &writer)
    case .proposal(let decision): decision.encode(into: &writer)
    case .call(let isResponse): writer.write(UInt8(isResponse ? 1 : 0))
    case .failures(let report): for byte in [2] + report.bytes { writer.write(byte) }
    case .dependency(let message):
      writer.write(message.wireFields.kind)
      writer.write(message.wireFields.number)
    }
  }

  static func decode(kind: UInt8, from reader: inout WireReader) throws(WireError) -> MeshPacket {
    let source = NodeID(try reader.word32())
    let destination = NodeID(try reader.word32())
    let position = reader.position
    guard let hops = UInt16(exactly: try reader.word32()) else {
      throw WireError(position: position, expected: "a hop count up to 65,535")
    }
    let content: Content
    switch kind {
    case 6: content = .ask(RequestID(try reader.word64()), try operation(from: &reader))
    case 7: content = .answer(RequestID(try reader.word64()))
    case 8: content = .rejection(RequestID(try reader.word64()))
    case 9: content = .coordinators(try CoordinatorMessage.decode(kind: try reader.byte(), from: &reader))
    case 10: content = .proposal(try Registry.Decision.decode(from: &reader))
    case 11:
      let form = try reader.byte()
      guard form <= 2 else { throw WireError(position: reader.position - 1, expected: "0, 1 or 2") }
      content = form == 2 ? .failures(try .decode(from: &reader)) : .call(isResponse: form == 1)
    case 15:
      let form = try reader.byte()
      let number = try reader.word64()
      let forms: [DependencyMessage] = [
        .call(number), .result(number), .failed(RequestID(number)), .degraded(RequestID(number)),
      ]
      guard form < forms.count else { throw WireError(position: reader.position - 9, expected: "0, 1, 2 or 3") }
      content = .dependency(forms[Int(form)])
    default: content = .membership(try Membership.Message.decode(kind: kind - 3, from: &reader))
    }
    return MeshPacket(from: source, to: destination, hops: hops, content)
  }

  private static func operation(from reader: inout WireReader) throws(WireError) -> MeshOperation {
    let key = try reader.word64()
    let position = reader.position
    let work = Int64(bitPattern: try reader.word64())
    // At most ten years.
    guard (0...315_576_000_000_000_000).contains(work) else {
      throw WireError(position: position, expected: "work of at most ten years")
    }
    return MeshOperation(key: key, work: Nanoseconds(work))
  }

  func fold(into digest: inout Digest) {
    digest.fold(UInt64(source.rawValue) << 32 | UInt64(destination.rawValue), UInt64(hops))
    switch content {
    case .membership(let message): message.fold(into: &digest)
    case .ask(let request, let operation):
      digest.fold(request.rawValue)
      operation.fold(into: &digest)
    case .answer(let request), .rejection(let request): digest.fold(request.rawValue)
    case .coordinators(let message): message.fold(into: &digest)
    case .proposal(let decision):
      digest.fold(UInt64(decision.node.rawValue), UInt64(decision.serviceState.rawValue))
    case .call(let isResponse): digest.fold(isResponse ? 1 : 0)
    case .failures(let report): digest.fold(bytes: report.bytes)
    case .dependency(let message): digest.fold(UInt64(message.wireFields.kind), message.wireFields.number)
    }
  }

  var summary: String {
    let route = "\(source.name) to \(destination.name)"
    switch content {
    case .membership(let message): return "\(route), \(message.summary)"
    case .ask(let request, let operation): return "\(route), request \(request.rawValue) for key \(operation.key)"
    case .answer(let request), .rejection(let request): return "\(route), request \(request.rawValue)"
    case .coordinators(let message): return "\(route), \(message.summary)"
    case .proposal(let decision): return "\(route), \(decision.node.name) \(decision.serviceState)"
    case .call(let isResponse): return "\(route), \(isResponse ? "alive" : "liveness check")"
    case .failures(let report): return "\(route), \(report.summary)"
    case .dependency(let message):
      return
        "\(route), \(["call", "result of call", "failure of request", "degraded response to"][Int(message.wireFields.kind)]) \(message.wireFields.number)"
    }
  }
}

extension FailureReport {
  /// The first byte of an encoded report.
  private static let tag: UInt8 = 7

  fileprivate var bytes: [UInt8] {
    var writer = WireWriter()
    writer.write(Self.tag)
    encode(into: &writer)
    return writer.bytes
  }

  fileprivate static func decode(from reader: inout WireReader) throws(WireError) -> FailureReport {
    let position = reader.position
    guard try reader.byte() == tag else { throw WireError(position: position, expected: "a failure report") }
    return try FailureReport(from: &reader)
  }

  fileprivate var summary: String {
    let failures = entries.map { "no response from \($0.owner.name)" }
    return ((isOverloaded ? ["overloaded"] : []) + failures).joined(separator: ", ")
  }
}
