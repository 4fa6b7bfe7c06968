#if Live
import FaultlineCertificates
import Foundation
import GRPCCore
import FaultlineIdentity
import FaultlineLiveProtocol
import FaultlinePrimitives
import FaultlineRPC

/// A client of the SPIFFE Workload API.
///
///     for await update in try WorkloadClient().x509Contexts() {
///       if case .success(let context) = update { use(context.identities[0]) }
///     }
///
/// A stream yields the present state, and then each change. After a failure it yields the error and connects again, so the last
/// good value should be kept. It ends when its consumer stops.
public final class WorkloadClient: Sendable {
  /// The values of a stream, and the failures between them.
  public typealias Updates<Value> = AsyncStream<Result<Value, LiveError>>

  /// What a workload needs for mutual TLS.
  public struct X509Context: Hashable, Sendable {
    /// The first one is the default.
    public let identities: [X509Identity]
    /// Of the workload's own trust domains, and of those that it federates with.
    public let bundles: [TrustBundle]
    /// In DER.
    public let crls: [[UInt8]]
  }

  private static let backoff = Backoff(
    initial: .milliseconds(100), factorThousandths: 2_000, longest: .seconds(5), jitter: Ratio(1, 2))
  private let address: SPIREAddress

  /// - Parameter endpoint: `unix:///PATH`, `tcp://HOST:PORT` or the path of a socket; nil for `SPIFFE_ENDPOINT_SOCKET`.
  public init(endpoint: String? = nil) throws(LiveError) {
    guard let endpoint = endpoint ?? ProcessInfo.processInfo.environment["SPIFFE_ENDPOINT_SOCKET"] else {
      throw LiveError(
        .invalidArgument, "no endpoint of the Workload API is given, and SPIFFE_ENDPOINT_SOCKET is not set")
    }
    address = try SPIREAddress(endpoint)
  }

  /// Each context has at least one identity.
  public func x509Contexts() -> Updates<X509Context> {
    watch(WorkloadAPI.x509SVIDs) { response in
      guard !response.svids.isEmpty else {
        throw RPCError(code: .permissionDenied, message: "the response has no SVID")
      }
      let identities = try response.svids.map {
        X509Identity(try X509SVID(unverified: PEM.decode(Array($0.x509Svid))), key: Array($0.x509SvidKey))
      }
      let own = zip(identities, response.svids).map { ("\($0.svid.id.trustDomain.id)", $1.bundle) }
      return X509Context(
        identities: identities, bundles: try Self.bundles(response.federatedBundles.merging(own) { $1 }),
        crls: response.crl.map(Array.init))
    }
  }

  /// Bundles and CRLs without identities, for a process that only validates.
  public func x509Bundles() -> Updates<X509Context> {
    watch(WorkloadAPI.x509Bundles) {
      X509Context(identities: [], bundles: try Self.bundles($0.bundles), crls: $0.crl.map(Array.init))
    }
  }

  /// The keys with which `JWTSVID(validating:audience:trusting:at:)` validates tokens.
  public func jwtBundles() -> Updates<[TrustBundle]> {
    watch(WorkloadAPI.jwtBundles) { response in
      try response.bundles.sorted { $0.key < $1.key }.map {
        try TrustBundle(TrustDomain(nameOrID: $0), json: Array($1), assumedUse: "jwt-svid")
      }
    }
  }

  /// Returns a token for each ID of the workload, or for this one.
  public func jwtSVIDs(audience: [String], id: SPIFFEID? = nil) async throws(LiveError) -> [(
    id: SPIFFEID, token: String
  )] {
    try await connected { connection in
      let request = Workload_JWTSVIDRequest.with { ($0.audience, $0.spiffeID) = (audience, id?.description ?? "") }
      return try await connection.call(WorkloadAPI.jwtSVIDs, request, timeout: .seconds(10)).svids.map {
        (try SPIFFEID($0.spiffeID), $0.svid)
      }
    }
  }

  private static func bundles(_ roots: [String: Data]) throws -> [TrustBundle] {
    try roots.sorted { $0.key < $1.key }.map {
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
