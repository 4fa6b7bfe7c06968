#if Live
import FaultlineConfiguration
import FaultlineIdentity
import Foundation
import NIOSSL
import Synchronization
import X509

/// The `spiffe` section of a configuration file.
struct SPIFFESettings: Sendable {
  var endpoint: String?
  var nodes: SPIFFEID?
  var id: SPIFFEID?

  static let keys = Section(
    "The settings for mutual TLS with SVIDs from a SPIFFE Workload API. Replaces `tls`.", SPIFFESettings()
  ) {
    Key(
      "endpoint", \.endpoint, .endpoint,
      "The Workload API endpoint: `unix:///PATH`, `tcp://HOST:PORT` or the path of a socket."
    )
    .otherwise("`SPIFFE_ENDPOINT_SOCKET`")
    Key("nodes", \.nodes, .id, "The SPIFFE ID prefix for nodes. A node's ID is `PREFIX/NAME`.").required
    Key("id", \.id, .id, "The SPIFFE ID that a client uses if it receives several SVIDs.").otherwise(
      "the first SVID")
  }

  func id(ofNode name: String) throws -> SPIFFEID { try SPIFFEID("\(nodes?.description ?? "")/\(name)") }

  /// Returns the names used to authorize a validated SVID: its SPIFFE ID and, for a node, the node name.
  func names(in certificate: Certificate) -> [String] {
    let names = (try? certificate.extensions.subjectAlternativeNames) ?? .init()
    let prefix = "\(nodes?.description ?? "")/"
    for case .uniformResourceIdentifier(let id) in names {
      return [id] + (id.hasPrefix(prefix) ? [String(id.dropFirst(prefix.count))] : [])
    }
    return []
  }
}

/// Watches the Workload API for updates to this process's SVID.
final class WorkloadIdentity: Sendable {
  private final class Inbox: Sendable {
    /// The credentials received since the last `take()`, and the latest Workload API error. An error does not
    /// discard pending credentials.
    let pending = Mutex<(tls: Credentials.TLS?, failure: LiveError?)>((nil, nil))
    /// The denial since which no SVID has arrived.
    let withdrawal = Mutex<LiveError?>(nil)
  }

  private let inbox = Inbox()
  private let task: Task<Void, Never>

  /// Connects to the Workload API and waits up to 10 s for the first SVID.
  init(_ settings: SPIFFESettings) throws(LiveError) {
    let updates = try WorkloadClient(endpoint: settings.endpoint).x509Contexts()
    let arrival = DispatchSemaphore(value: 0)
    task = Task { [inbox] in
      let intermediates = KnownIntermediates()
      for await update in updates {
        do {
          let tls = try Self.credentials(update.get(), settings, intermediates)
          inbox.pending.withLock { $0 = (tls, nil) }
          inbox.withdrawal.withLock { $0 = nil }
          arrival.signal()
        } catch {
          let failure = LiveError(error)
          inbox.pending.withLock { $0.failure = failure }
          if failure.code == .permissionDenied { inbox.withdrawal.withLock { $0 = failure } }
        }
      }
    }
    guard arrival.wait(timeout: .now() + 10) == .success else {
      throw inbox.pending.withLock { $0.failure }
        ?? LiveError(.unavailable, "the Workload API sent no SVID within 10 s")
    }
  }

  deinit { task.cancel() }

  /// The reason why the last SVID must not be used anymore (SPIFFE Workload API, section 5.2.1); nil if it may be.
  var withdrawal: LiveError? { inbox.withdrawal.withLock { $0 } }

  /// Returns the updated credentials, or nil if they did not change.
  ///
  /// - Throws: if the Workload API currently provides no SVID.
  func take() throws(LiveError) -> Credentials.TLS? {
    let (tls, failure) = inbox.pending.withLock { ($0.tls.take(), $0.failure) }
    if tls == nil, let failure { throw failure }
    return tls
  }

  private static func credentials(
    _ context: WorkloadClient.X509Context, _ settings: SPIFFESettings, _ intermediates: KnownIntermediates
  ) throws
    -> Credentials.TLS
  {
    guard let identity = context.identities.first(where: { $0.svid.id == settings.id ?? $0.svid.id }) else {
      throw LiveError(
        .permissionDenied,
        "the Workload API returned \(context.identities); expected \(settings.id?.description ?? "")")
    }
    intermediates.add(identity.svid.chain.dropFirst())
    let check = try PeerVerifier(trusting: context.bundles, crls: context.crls, intermediates)
    let roots = context.bundles.first { $0.trustDomain == settings.nodes?.trustDomain }?.x509Authorities ?? []
    return try Credentials.TLS(
      identity.tls(trusting: roots), leaf: Certificate(derEncoded: identity.svid.chain[0]), check: check
    ) {
      check.security(towards: try settings.id(ofNode: $0), as: identity)
    }
  }
}

extension Format<SPIFFEID> {
  fileprivate static let id = Format(
    read: { field throws(ScenarioError) in
      let text = try field.text("a SPIFFE ID")
      do { return try SPIFFEID(text) } catch { throw field.error("\(error)") }
    }, write: { Tree.string("\($0)") }, schema: ["type": "string"])
}

extension Format<String> {
  fileprivate static let endpoint = Format(
    read: { field throws(ScenarioError) in try (field.text("an endpoint").contains(":") ? text : path).read(field)
    },
    write: Tree.string, schema: ["type": "string"])
}
#endif
