import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// The messages between the processes of a `raft-kv` cluster.
public enum KVMessage: Sendable {
  case raft(Message, WireHeader = .newest)
  case request(KVRequest)
  case response(KVResponse)
  case openSession(SessionRequest)
  case sessionOpened(SessionResponse)
  /// The response to a message in an unsupported wire version. The header has the highest supported version.
  case versionRefused(WireHeader)
  indirect case healing(HealingMessage)
}

/// A client's request to a server. A request that goes through the log within a session is applied at most once,
/// even if it is retried (Raft paper, section 8).
public struct KVRequest: Hashable, Sendable {
  public let request: RequestID
  /// The attempt number, which distinguishes a late response to an earlier attempt from the current response.
  public let attempt: UInt32
  /// The client's session; 0 for reads that need no log entry, and for clients that do not use sessions.
  public let session: LogIndex
  /// The client's oldest request without an outcome. The store may forget the results of older requests.
  public let oldestOpen: RequestID
  /// The highest log index whose effects the client has seen.
  public let seen: LogIndex
  public let operation: KVOperation

  public init(
    request: RequestID, attempt: UInt32, session: LogIndex, oldestOpen: RequestID, seen: LogIndex = 0,
    operation: KVOperation
  ) {
    self.request = request
    self.attempt = attempt
    self.session = session
    self.oldestOpen = oldestOpen
    self.seen = seen
    self.operation = operation
  }
}

public struct KVResponse: Hashable, Sendable {
  public enum Answer: Hashable, Sendable {
    case outcome(KVOutcome)
    /// This attempt was not applied and will not be. The associated value is the leader, if it is known.
    case refused(leader: NodeID?)
    /// The session expired. This attempt was not applied, and it is unknown whether an earlier one was.
    case expired
    /// The session already used this request ID for another operation. The request was not and will not be applied.
    case conflict
  }

  public let request: RequestID
  public let attempt: UInt32
  public let answer: Answer

  public init(request: RequestID, attempt: UInt32, answer: Answer) {
    self.request = request
    self.attempt = attempt
    self.answer = answer
  }
}

/// A client's request to open a session. Within a session, each request is applied at most once (dissertation,
/// 6.3).
public struct SessionRequest: Hashable, Sendable {
  /// The ID of this session request, taken from the client operation that first needed the session.
  public let requestID: RequestID

  public init(requestID: RequestID) { self.requestID = requestID }
}

public struct SessionResponse: Hashable, Sendable {
  public let requestID: RequestID
  /// The index of the entry that opened the session; 0 if the server did not open one.
  public let session: LogIndex
  /// The leader, if the server knows it and is not the leader itself.
  public let leader: NodeID?

  public init(requestID: RequestID, session: LogIndex, leader: NodeID?) {
    self.requestID = requestID
    self.session = session
    self.leader = leader
  }
}

extension KVMessage: WireMessage {
  public static let kinds: [StaticString] =
    Message.kinds + ["ClientRequest", "ClientResponse", "OpenSession", "SessionOpened", "VersionRefused"]
    + Message.laterKinds + ["Healing"]

  @inlinable
  public var kind: UInt8 {
    switch self {
    case .raft(let message, _): message.kind
    case .request: 8
    case .response: 9
    case .openSession: 10
    case .sessionOpened: 11
    case .versionRefused: 12
    case .healing: 16
    }
  }

  public var summary: String {
    switch self {
    case .raft(let message, let header):
      header.version == .newest ? message.summary : "\(message.summary), in version \(header.version.rawValue)"
    case .request(let request): "operation \(request.request.rawValue), attempt \(request.attempt)"
    case .response(let response):
      "operation \(response.request.rawValue), attempt \(response.attempt), \(response.answer.summary)"
    case .openSession(let request): "request \(request.requestID.rawValue)"
    case .sessionOpened(let answer):
      answer.session == 0
        ? "request \(answer.requestID.rawValue) rejected"
        : "request \(answer.requestID.rawValue), session \(answer.session)"
    case .healing(let message): message.summary
    case .versionRefused(let header): "supports versions up to \(header.highest.rawValue)"
    }
  }

  public var wireSize: Int {
    switch self {
    case .raft(let message, let header): 1 + WireHeader.wireSize + message.wireSize(hints: header.version.hints)
    case .request(let request): 1 + 36 + request.operation.wireSize
    case .response(let response): 1 + 12 + response.answer.wireSize
    case .openSession: 1 + 8
    case .sessionOpened: 1 + 20
    case .healing(let message): 1 + message.wireSize
    case .versionRefused: 1 + WireHeader.wireSize
    }
  }

  public func encode(into writer: inout WireWriter) {
    writer.write(kind)
    switch self {
    case .raft(let message, let header):
      header.encode(into: &writer)
      message.encode(into: &writer, hints: header.version.hints)
    case .request(let request):
      writer.write(request.request.rawValue)
      writer.write(request.attempt)
      writer.write(request.session)
      writer.write(request.oldestOpen.rawValue)
      writer.write(request.seen)
      request.operation.encode(into: &writer)
    case .response(let response):
      writer.write(response.request.rawValue)
      writer.write(response.attempt)
      response.answer.encode(into: &writer)
    case .openSession(let request): writer.write(request.requestID.rawValue)
    case .sessionOpened(let answer):
      writer.write(answer.requestID.rawValue)
      writer.write(answer.session)
      writer.write(answer.leader.map { $0.rawValue } ?? UInt32.max)
    case .healing(let message): message.encode(into: &writer)
    case .versionRefused(let header): header.encode(into: &writer)
    }
  }

  public static func decode(from reader: inout WireReader) throws(WireError) -> KVMessage {
    let position = reader.position
    let message: KVMessage
    switch try reader.byte() {
    case 8:
      message = .request(
        KVRequest(
          request: RequestID(try reader.word64()), attempt: try reader.word32(),
          session: try reader.word64(), oldestOpen: RequestID(try reader.word64()), seen: try reader.word64(),
          operation: try KVOperation.decode(from: &reader)))
    case 9:
      message = .response(
        KVResponse(
          request: RequestID(try reader.word64()), attempt: try reader.word32(),
          answer: try KVResponse.Answer.decode(from: &reader)))
    case 10: message = .openSession(SessionRequest(requestID: RequestID(try reader.word64())))
    case 11:
      let requestID = RequestID(try reader.word64())
      let session = try reader.word64()
      let leader = try reader.word32()
      message = .sessionOpened(
        SessionResponse(requestID: requestID, session: session, leader: leader == .max ? nil : NodeID(leader)))
    case 12: message = .versionRefused(try WireHeader.decode(from: &reader))
    case 16: message = .healing(try HealingMessage(from: &reader))
    case let kind where Int(kind) < kinds.count:
      let header = try WireHeader.decode(from: &reader)
      message = .raft(try Message.decode(kind: kind, from: &reader, hints: header.version.hints), header)
    default: throw WireError(position: position, expected: "a message kind from 0 to 16")
    }
    try reader.end()
    return message
  }

  public func fold(into digest: inout Digest) {
    switch self {
    case .raft(let message, let header):
      header.fold(into: &digest)
      message.fold(into: &digest)
    case .request(let request):
      digest.fold(request.request.rawValue, UInt64(request.attempt))
      digest.fold(request.session, request.oldestOpen.rawValue)
      digest.fold(request.seen)
      request.operation.fold(into: &digest)
    case .response(let response):
      digest.fold(response.request.rawValue, UInt64(response.attempt))
      switch response.answer {
      case .outcome(let outcome): outcome.fold(into: &digest)
      case .refused(let leader): digest.fold(7, leader.map { UInt64($0.rawValue) + 1 } ?? 0)
      case .expired: digest.fold(8)
      case .conflict: digest.fold(9)
      }
    case .openSession(let request): digest.fold(request.requestID.rawValue)
    case .sessionOpened(let answer):
      digest.fold(answer.requestID.rawValue, answer.session)
      digest.fold(answer.leader.map { UInt64($0.rawValue) + 1 } ?? 0)
    case .healing(let message): message.fold(into: &digest)
    case .versionRefused(let header):
      header.fold(into: &digest)
      digest.fold(9)
    }
  }
}

extension KVResponse.Answer {
  fileprivate var summary: String {
    switch self {
    case .outcome: "done"
    case .refused(let leader): leader.map { "redirected to \($0.name)" } ?? "rejected"
    case .expired: "session expired"
    case .conflict: "request ID already used"
    }
  }
}
