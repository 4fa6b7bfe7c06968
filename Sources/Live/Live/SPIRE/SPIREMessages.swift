#if Live
import FaultlineCertificates
import FaultlineIdentity
import FaultlineLiveHost
import FaultlineLiveProtocol
import FaultlinePrimitives
import Foundation
import GRPCCore
import SwiftProtobuf

// Conversions between `Identity` types and SPIRE Server API messages.

extension SPIFFEID {
  init(_ message: Spire_SPIFFEID) throws { try self.init(TrustDomain(message.trustDomain), path: message.path) }
  var message: Spire_SPIFFEID {
    .with {
      $0.trustDomain = "\(trustDomain)"
      $0.path = path
    }
  }
}

extension TrustDomain {
  /// Parses a trust domain given as a name or as a SPIFFE ID. The SPIRE APIs use both forms.
  init(nameOrID text: String) throws { self = try (try? SPIFFEID(text).trustDomain) ?? TrustDomain(text) }
}

extension Spire_EntryMask {
  static let all = with {
    $0.spiffeID = true
    $0.parentID = true
    $0.selectors = true
    $0.x509SvidTtl = true
    $0.jwtSvidTtl = true
    $0.federatesWith = true
    $0.admin = true
    $0.expiresAt = true
    $0.dnsNames = true
    $0.hint = true
  }
}

extension RegistrationEntry {
  init(_ message: Spire_Entry) throws {
    try self.init(id: SPIFFEID(message.spiffeID), parent: SPIFFEID(message.parentID), selectors: [])
    name = message.id
    revision = message.revisionNumber
    try take(.all, from: message)
  }

  mutating func take(_ mask: Spire_EntryMask, from message: Spire_Entry) throws {
    if mask.spiffeID { id = try SPIFFEID(message.spiffeID) }
    if mask.parentID { parent = try SPIFFEID(message.parentID) }
    if mask.selectors { selectors = try message.selectors.map { try WorkloadSelector("\($0.type):\($0.value)") } }
    if mask.x509SvidTtl { x509Lifetime = message.x509SvidTtl }
    if mask.jwtSvidTtl { jwtLifetime = message.jwtSvidTtl }
    if mask.federatesWith { federatesWith = try message.federatesWith.map(TrustDomain.init(nameOrID:)) }
    if mask.admin { isAdmin = message.admin }
    if mask.expiresAt { expiry = message.expiresAt }
    if mask.dnsNames { dnsNames = message.dnsNames }
    if mask.hint { hint = message.hint }
  }

  var message: Spire_Entry {
    .with {
      $0.id = name
      $0.spiffeID = id.message
      $0.parentID = parent.message
      $0.revisionNumber = revision
      $0.x509SvidTtl = x509Lifetime
      $0.jwtSvidTtl = jwtLifetime
      $0.admin = isAdmin
      $0.expiresAt = expiry
      $0.federatesWith = federatesWith.map(\.description)
      $0.dnsNames = dnsNames
      $0.hint = hint
      $0.selectors = selectors.map { selector in
        .with {
          $0.type = selector.type
          $0.value = selector.value
        }
      }
    }
  }
}

extension AttestedAgent {
  init(_ message: Spire_Agent) throws {
    self.init(id: try SPIFFEID(message.id), method: message.attestationType, isBanned: message.banned)
  }

  var message: Spire_Agent {
    .with {
      $0.id = id.message
      $0.attestationType = method
      $0.banned = isBanned
      $0.canReattest = method == "x509pop"
    }
  }
}

extension X509SVID {
  init(_ message: Spire_X509SVID) throws { try self.init(unverified: message.certChain.map(Array.init)) }
  var message: Spire_X509SVID {
    .with {
      $0.id = id.message
      $0.expiresAt = validity.notAfter
      $0.certChain = chain.map { Data($0) }
    }
  }
}

extension TrustBundle {
  init(_ message: Spire_Bundle) throws {
    self.init(
      try TrustDomain(nameOrID: message.trustDomain),
      x509Authorities: message.x509Authorities.map { Array($0.asn1) },
      jwtAuthorities: Dictionary(message.jwtAuthorities.map { ($0.keyID, Array($0.publicKey)) }) { $1 },
      sequence: message.sequenceNumber, refreshHint: message.refreshHint)
  }

  var message: Spire_Bundle {
    .with {
      $0.trustDomain = "\(trustDomain)"
      $0.sequenceNumber = sequence
      $0.refreshHint = refreshHint
      $0.x509Authorities = x509Authorities.map { der in .with { $0.asn1 = Data(der) } }
      $0.jwtAuthorities = jwtAuthorities.sorted { $0.key < $1.key }.map { name, der in
        .with {
          $0.keyID = name
          $0.publicKey = Data(der)
        }
      }
    }
  }
}

extension FederationRelationship {
  init(_ message: Spire_FederationRelationship) throws {
    try self.init(
      TrustDomain(nameOrID: message.trustDomain), endpoint: message.bundleEndpointURL,
      endpointID: message.hasHTTPSSpiffe ? SPIFFEID(message.httpsSpiffe.endpointSpiffeID) : nil)
  }

  var message: Spire_FederationRelationship {
    .with {
      $0.trustDomain = "\(trustDomain)"
      $0.bundleEndpointURL = endpoint
      if let endpointID { $0.httpsSpiffe.endpointSpiffeID = "\(endpointID)" } else { $0.httpsWeb = .init() }
    }
  }
}

extension Spire_Status {
  /// Runs `change` and captures its outcome as the status of one batch item.
  init(of change: () throws -> Void) {
    self.init()
    do {
      try change()
      message = "OK"
    } catch {
      code = Int32(RPCError(rejecting: error).code.rawValue)
      message = "\(error)"
    }
  }

  func result<Value>(_ value: @autoclosure () throws -> Value) rethrows -> Result<Value, RegistryError> {
    code == 0 ? .success(try value()) : .failure(RegistryError(.init(rawValue: code) ?? .unknown, message))
  }
}

extension RPCError {
  /// Converts an error thrown by a handler into the status that the embedded server returns.
  init(rejecting error: any Error) {
    switch error {
    case let error as RPCError: self = error
    case let error as RegistryError:
      self.init(
        code: Status.Code(rawValue: Int(error.code.rawValue)).flatMap(Code.init) ?? .unknown,
        message: error.description)
    default: self.init(code: error is StorageError ? .internalError : .invalidArgument, message: "\(error)")
    }
  }
}

extension LiveError {
  /// Creates a `LiveError` from the error of a failed SPIRE Server API or Workload API call.
  init(_ error: any Error, from server: SPIREAddress) {
    let code: Code =
      switch (error as? RPCError)?.code {
      case .invalidArgument?, .notFound?, .unimplemented?, nil: .invalidArgument
      case .alreadyExists?, .failedPrecondition?: .conflict
      case .permissionDenied?: .permissionDenied
      case .unauthenticated?: .unauthenticated
      case .deadlineExceeded?: .deadlineExceeded
      default: .unavailable
      }
    self.init(code, "\(server): \(LiveError(error).message)")
  }
}

extension UnixTime {
  /// The current time according to the host's wall clock.
  package static var current: UnixTime { Instant.wall.nanoseconds / 1_000_000_000 }
}
#endif
