#if Live
import AsyncHTTPClient
import FaultlineCertificates
import NIOCore

extension RevocationCache {
  private static let client = HTTPClient(
    configuration: {
      var config = HTTPClient.Configuration(redirectConfiguration: .disallow)
      config.connectionPool.retryConnectionEstablishment = false
      return config
    }())

  /// Creates a cache that fetches CRLs and OCSP responses over HTTP. Each fetch is limited to 16 MiB and 5 seconds,
  /// and redirects are not followed.
  public static func overHTTP(sendsNonce: Bool) -> RevocationCache {
    RevocationCache(sendsNonce: sendsNonce) { url, body in
      // Restrict the scheme, because the HTTP library can also connect to Unix sockets.
      guard url.hasPrefix("http://") || url.hasPrefix("https://") else {
        throw LiveError(.invalidArgument, "expected an HTTP URL for the CRL or OCSP responder")
      }
      let request = try HTTPClient.Request(
        url: url, method: body == nil ? .GET : .POST,
        headers: body == nil ? [:] : ["content-type": "application/ocsp-request"],
        body: body.map { .bytes($0) })
      do {
        let response = try await client.execute(
          request: request, delegate: ResponseAccumulator(request: request, maxBodySize: 16 << 20),
          deadline: .now() + .seconds(5)
        ).get()
        guard response.status == .ok else {
          throw LiveError(.unavailable, "unexpected HTTP status \(response.status.code)")
        }
        return response.body.map(Array.init(buffer:)) ?? []
      } catch { throw LiveError(error) }
    }
  }
}
#endif
