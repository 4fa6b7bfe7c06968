#if Live
import FaultlineLiveHost
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineText
import Foundation
import HTTPTypes
import Hummingbird
import NIOCore
import NIOSSL
import X509

extension LiveNode {
  func serveHTTP() async throws {
    let router = Router(context: ChannelContext.self)
    func on(
      _ method: HTTPRequest.Method, _ path: String,
      _ handle: @escaping @Sendable (Request, IncomingCall) async throws -> Response
    ) {
      router.on(RouterPath(path), method: method) { [self] request, context in
        do { return try await handle(request, incoming(request, context.channel)) } catch {
          return response(LiveError(error), path)
        }
      }
    }
    for route in routes {
      on(.get, "\(route.method.path)") { _, _ in
        throw LiveError(.invalidArgument, "found a GET request; expected POST; see /openapi.yaml")
      }
      on(.post, "\(route.method.path)") { [self] request, call in
        // A compare-and-set has two values, and base64 adds a third to each.
        let limit = 3 * config.access.maxValue + 16_384
        return Response(
          try await serve(route, call) { try await body(of: request, limit: limit) }, "application/json")
      }
    }
    on(.post, "\(Method.exchange.path)", exchangeBatch)
    on(.get, "/metrics") { [self] _, call in
      try authorize(call)
      let source = await source()
      return Response(
        collected { OpenMetricsText.write(source, hasTimes: false, to: $0) },
        "application/openmetrics-text; version=1.0.0; charset=utf-8")
    }
    on(.get, "/healthz") { [self] _, _ in
      // The health check hangs if the program's thread is stuck.
      await host.inspect { _ in }
      return Response(Array("ok\n".utf8), "text/plain")
    }
    on(.get, "/readyz") { [self] _, _ in
      let status = await status()
      if isStopping.load(ordering: .relaxed) { throw LiveError(.unavailable, "the node is stopping") }
      if !(status.voters + status.learners).contains(status.name) {
        throw LiveError(.unavailable, "the node is not a member of the cluster")
      }
      if status.leader.isEmpty { throw LiveError(.unavailable, "the node has no known leader") }
      if status.impaired { throw LiveError(.unavailable, "the node has lost data") }
      try await awaitEntries(upTo: leaderCommit.index(in: status.term))
      return Response(Array("ok\n".utf8), "text/plain")
    }
    on(.get, "/openapi.yaml") { _, _ in Response(PackageResources.openapi_yaml, "application/yaml") }
    try await router.serve(on: config.addresses.http, limiter, credentials)
  }

  /// Waits up to one election timeout for the node to apply `index`, because a follower always lags slightly behind
  /// its leader.
  private func awaitEntries(upTo index: UInt64) async throws {
    let deadline = .monotonic + config.raft.rules.timing.maxElectionTimeout
    while case let applied = await status().applied, applied < index {
      guard .monotonic < deadline else {
        throw LiveError(.unavailable, "the node is \(index - applied) entries behind its leader")
      }
      try await Task.sleep(for: .milliseconds(10))
    }
  }

  private func exchangeBatch(_ request: Request, _ call: IncomingCall) async throws -> Response {
    try authorize(call)
    let bytes = try await body(of: request, limit: NodeConfiguration.batchLimit)
    return try await callers.withCaller(until: call.deadline()) { caller in
      let batch = try await receive(bytes, call, from: caller)
      let requests = batch.header.lane == .client ? batch.items.map(\.message) : []
      // A spare does not respond to a request for the voters, which must not hold back the other responses.
      let expected = requests.count { !$0.isHealing }
      var messages = [KVMessage]()
      var responses = caller.responses.makeAsyncIterator()
      var isComplete = requests.isEmpty
      while !isComplete, let more = await responses.next() {
        messages += more
        isComplete = messages.count { !$0.isHealing } >= expected
      }
      // The client retries requests whose responses do not fit in the first batch.
      return Response(Batch.responses(messages)[0].encoded(), "application/octet-stream")
    }
  }

  private func incoming(_ request: Request, _ channel: any Channel) async -> IncomingCall {
    // A connection's parent is the listener; an HTTP/2 stream's parent is the connection.
    let connection = channel.parent?.parent == nil ? channel : channel.parent ?? channel
    markAuthenticated(connection, ifAccepted: request.headers[.authorization])
    var names: [String]?
    if config.access.usesTLS {
      names = credentials.names(
        in: (try? await connection.nioSSL_peerCertificate().get()).flatMap(Certificate.init))
    }
    let host = request.head.authority.map { [("host", $0)] } ?? []
    return IncomingCall(
      transport: connection === channel ? .http1 : .http2,
      headers: host + request.headers.map { ($0.name.canonicalName, $0.value) },
      names: names)
  }

  private func body(of request: Request, limit: Int) async throws -> [UInt8] {
    guard let body = try await request.bytes(limit: limit) else {
      throw reject("too_large", .tooLarge, "the request is larger than \(limit) bytes")
    }
    return body
  }

  private func response(_ error: LiveError, _ path: String) -> Response {
    var response = Response(error)
    if let leader = config.access.members.first(where: { $0.name == error.leader }) {
      response.headers[.location] =
        "\(config.access.usesTLS ? "https" : "http")://\(leader.addresses.http)\(path)"
    }
    if error.code == .unauthenticated { response.headers[.wwwAuthenticate] = "Bearer" }
    return response
  }
}

extension KVMessage {
  fileprivate var isHealing: Bool { if case .healing = self { true } else { false } }
}
#endif
