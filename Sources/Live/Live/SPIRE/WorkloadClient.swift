#if Live
import FaultlineCertificates
import FaultlineIdentity
import FaultlineLiveProtocol
import FaultlinePrimitives
import FaultlineRPC
import Foundation
import GRPCCore

/// A client for the SPIFFE Workload API.
///
///     for await update in try WorkloadClient().x509Contexts() {
///       if case .success(let context) = update { use(context.identities[0]) }
///     }
///
/// Each stream yields the current state, followed by every update. On failure it yields the error and reconnects,
/// so callers should keep the last good value, unless the error's code is `permissionDenied`. A stream ends
/// when its consumer stops iterating.
public final class WorkloadClient: Sendable {
  /// A stream of Workload API updates, interleaved with any errors.
  public typealias Updates<Value> = AsyncStream<Result<Value, LiveError>>

  /// The identities, bundles and CRLs that a workload needs for mutual TLS.
  public struct X509Context: Hashable, Sendable {
    /// The workload's X.509-SVIDs and their private keys. The first element is the default identity.
    public let identities: [X509Identity]
    /// The trust bundles of the workload's own trust domains and of federated trust domains.
    public let bundles: [TrustBundle]
    /// The DER-encoded certificate revocation lists.
    public let crls: [[UInt8]]
  }

  private static let backoff = Backoff(
    initial: .milliseconds(100), factorThousandths: 2_000, longest: .seconds(5), jitter: Ratio(1, 2))
  private let address: SPIREAddress

  /// Creates a client for a Workload API endpoint.
  ///
  /// - Parameter endpoint: `unix:///PATH`, `tcp://HOST:PORT` or the path of a socket; nil for `SPIFFE_ENDPOINT_SOCKET`.
  public init(endpoint: String? = nil) throws(LiveError) {
    guard let endpoint = endpoint ?? ProcessInfo.processInfo.environment["SPIFFE_ENDPOINT_SOCKET"] else {
      throw LiveError(
        .invalidArgument, "no Workload API endpoint was specified and SPIFFE_ENDPOINT_SOCKET is not set")
    }
    address = try SPIREAddress(endpoint)
  }

  /// Streams the workload's X.509 contexts. Each context has at least one identity.
  public func x509Contexts() -> Updates<X509Context> {
    watch(WorkloadAPI.x509SVIDs) { response in
      guard !response.svids.isEmpty else {
        throw RPCError(code: .permissionDenied, message: "the Workload API response has no SVID")
      }
      let svids = try Self.readable(response.svids) {
        (
          X509Identity(try X509SVID(unverified: PEM.decode(Array($0.x509Svid))), key: Array($0.x509SvidKey)),
          $0.bundle
        )
      }
      let own = svids.map { ("\($0.svid.id.trustDomain.id)", $1) }
      return X509Context(
        identities: svids.map(\.0), bundles: try Self.bundles(response.federatedBundles.merging(own) { $1 }),
        crls: response.crl.map(Array.init))
    }
  }

  /// Streams trust bundles and CRLs without SVIDs, for a process that only validates its peers.
  public func x509Bundles() -> Updates<X509Context> {
    watch(WorkloadAPI.x509Bundles) {
      X509Context(identities: [], bundles: try Self.bundles($0.bundles), crls: $0.crl.map(Array.init))
    }
  }

  /// Streams the JWT bundles used by `JWTSVID(validating:audience:trusting:at:)`.
  public func jwtBundles() -> Updates<[TrustBundle]> {
    watch(WorkloadAPI.jwtBundles) { response in
      try Self.readable(response.bundles.sorted { $0.key < $1.key }) {
        try TrustBundle(TrustDomain(nameOrID: $0), json: Array($1), assumedUse: "jwt-svid")
      }
    }
  }

  /// Fetches a JWT-SVID for `id`, or for each of the workload's IDs if `id` is nil.
  public func jwtSVIDs(audience: [String], id: SPIFFEID? = nil) async throws(LiveError) -> [(
    id: SPIFFEID, token: String
  )] {
    try await connected { connection in
      let request = Workload_JWTSVIDRequest.with {
        $0.audience = audience
        $0.spiffeID = id?.description ?? ""
      }
      return try await connection.call(WorkloadAPI.jwtSVIDs, request, timeout: .seconds(10)).svids.map {
        (try SPIFFEID($0.spiffeID), $0.svid)
      }
    }
  }

  /// Reads the items of a list, and leaves out those that cannot be read. Otherwise, a change in a federated domain
  /// would block the renewal of this workload's SVID.
  ///
  /// - Throws: if no item can be read.
  private static func readable<Item, Value>(_ items: [Item], _ read: (Item) throws -> Value) throws -> [Value] {
    let results = items.map { item in Result { try read(item) } }
    let values = results.compactMap { try? $0.get() }
    return values.isEmpty ? try results.map { try $0.get() } : values
  }

  private static func bundles(_ roots: [String: Data]) throws -> [TrustBundle] {
    try readable(roots.sorted { $0.key < $1.key }) {
      try TrustBundle(TrustDomain(nameOrID: $0), x509Authorities: $1.isEmpty ? [] : PEM.decode(Array($1)))
    }
  }

  private func connected<Value>(_ call: (GRPCConnection) async throws -> Value) async throws(LiveError) -> Value {
    do {
      let connection = try GRPCConnection(address.target, .plaintext, [WorkloadAPI.header: "true"])
      defer { connection.close() }
      return try await call(connection)
    } catch { throw LiveError(error, from: address) }
  }

  private func watch<Response, Value: Sendable>(
    _ method: SPIREMethod<Empty, Response>, _ read: @escaping @Sendable (Response) throws -> Value
  ) -> Updates<Value> {
    let (updates, output) = Updates<Value>.makeStream(bufferingPolicy: .bufferingNewest(16))
    let task = Task {
      var failures: UInt32 = 0
      while true {
        let start = Instant.monotonic
        do throws(LiveError) {
          try await connected { try await $0.watch(method) { output.yield(.success(try read($0))) } }
        } catch { output.yield(.failure(error)) }
        failures = .monotonic - start > Self.backoff.longest ? 0 : min(failures + 1, 100)
        try await Task.sleep(for: Self.backoff.pause(after: failures).minimum.duration * Double.random(in: 1...2))
      }
    }
    output.onTermination = { _ in task.cancel() }
    return updates
  }
}
#endif
