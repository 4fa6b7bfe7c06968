#if Live
import FaultlineTelemetry
import GRPCCore

/// An error from a call to a live cluster or SPIRE server.
public struct LiveError: Error, Codable, CustomStringConvertible {
  /// The error category. A failed write was definitely not applied unless the code is `deadlineExceeded` or
  /// `connectionLost`.
  public enum Code: String, Codable, CaseIterable, Sendable {
    case invalidArgument = "invalid_argument"
    case unauthenticated
    case permissionDenied = "permission_denied"
    case tooLarge = "too_large"
    /// The node is not the leader. Retry on the node named in `leader`.
    case notLeader = "not_leader"
    /// There is no leader, or it cannot be reached.
    case unavailable
    case overloaded
    /// The client session is no longer open. An earlier attempt of the failed write may have been applied.
    case sessionExpired = "session_expired"
    /// The cluster's state does not allow this command.
    case conflict
    case deadlineExceeded = "deadline_exceeded"
    case connectionLost = "connection_lost"

    var statuses: (http: Int, grpc: RPCError.Code) {
      switch self {
      case .invalidArgument: (400, .invalidArgument)
      case .unauthenticated: (401, .unauthenticated)
      case .permissionDenied: (403, .permissionDenied)
      case .tooLarge: (413, .resourceExhausted)
      case .notLeader: (307, .failedPrecondition)
      case .unavailable: (503, .unavailable)
      case .overloaded: (429, .resourceExhausted)
      case .sessionExpired: (410, .aborted)
      case .conflict: (409, .failedPrecondition)
      case .deadlineExceeded: (504, .deadlineExceeded)
      case .connectionLost: (502, .unknown)
      }
    }

    var label: StaticText { Self.labels[self] ?? "" }
    private static let labels = Dictionary(
      uniqueKeysWithValues: allCases.map { ($0, StaticText(keeping: $0.rawValue)) })
  }

  /// The kind of failure.
  public let code: Code
  /// A human-readable description of the error.
  public let message: String
  /// The name of the current leader if `code` is `notLeader`.
  public let leader: String?

  public var description: String { message }

  package init(_ code: Code, _ message: String, leader: String? = nil) {
    self.code = code
    self.message = message
    self.leader = leader
  }

  /// Creates a `LiveError` from any error thrown by an API call. Errors from the transport libraries get the code
  /// `connectionLost`.
  init(_ error: any Error) {
    if let error = error as? LiveError {
      self = error
    } else if let error = error as? RPCError, let code = error.metadata.first("faultline-error").flatMap(Code.init)
    {
      self.init(code, error.message, leader: error.metadata.first("faultline-leader"))
    } else if let cause = (error as? RPCError)?.cause {
      self.init(cause)
    } else {
      let text = (error as? RPCError)?.message ?? "\(error)"
      self.init(.connectionLost, Self.causes.first { text.contains($0.key) }?.value ?? String(text.prefix(300)))
    }
  }

  /// Readable messages for library errors, matched by substring because the libraries wrap their errors in private
  /// types.
  private static let causes: KeyValuePairs = [
    "onnection refused": "connection refused",
    "CERTIFICATE_VERIFY_FAILED":
      "the server's certificate has expired, is revoked, has the wrong ID, or is not from a trusted authority",
    "No such file or directory": "no such socket",
    "failedToValidateHostname": "the server's certificate has the wrong name",
    "_ALERT_": "the server rejected the client certificate",
    "WRONG_VERSION_NUMBER": "the server does not use TLS",
    "connection preface": "the server closed the connection immediately; check that `tls` matches on both sides",
  ]

  var rpcError: RPCError {
    var metadata: Metadata = ["faultline-error": .string(code.rawValue)]
    if let leader { metadata.addString(leader, forKey: "faultline-leader") }
    return RPCError(code: code.statuses.grpc, message: message, metadata: metadata)
  }
}

extension Metadata {
  func first(_ key: String) -> String? { self[stringValues: key].first { _ in true } }
}
#endif
