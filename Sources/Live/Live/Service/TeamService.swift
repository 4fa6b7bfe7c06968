#if Live
import Crypto
import Foundation
import HTTPTypes
import Hummingbird
import NIOCore

/// The HTTP API and web UI for a job queue.
package struct TeamService: Sendable {
  private let queue: JobQueue
  private let token: Token?
  private let limiter = ConnectionLimiter(limit: 500) { _ in }

  package init(_ queue: JobQueue, token: Token?) {
    self.queue = queue
    self.token = token
  }

  package func run(on address: Address, until shouldStop: @escaping @Sendable () -> Bool) async throws {
    let serverTasks = ServerTasks()
    log("starting", ["url": "http://\(address)/"])
    serverTasks.start(
      { try await router().serve(on: address, limiter) }, { try await queue.startJobs() })
    try await serverTasks.wait(until: shouldStop)
    await queue.stop()
  }

  private func router() -> Router<ChannelContext> {
    let router = Router(context: ChannelContext.self)
    router.add(middleware: SecurityHeaders())
    router.add(middleware: AuthenticationMiddleware(token: token, limiter: limiter))
    router.add(middleware: FileMiddleware(queue.directory, urlBasePath: "/files"))
    router.get("/") { _, _ in Response(PackageResources.service_html, "text/html; charset=utf-8") }
    router.get("/jobs") { request, _ in
      Response(
        json: try await queue.jobs(before: request.uri.queryParameters.get("before", as: Int64.self) ?? .max))
    }
    router.post("/jobs") { request, _ in
      guard let body = try await request.bytes(limit: 256 << 10) else {
        throw LiveError(.tooLarge, "a submission is limited to 256 KiB")
      }
      let keys = try? JSONDecoder().decode([String: String?].self, from: Data(body)).keys
      guard keys?.allSatisfy(["scenario", "kind", "seeds"].contains) == true,
        let submission = try? JSONDecoder().decode(JobQueue.Submission.self, from: Data(body))
      else {
        throw LiveError(
          .invalidArgument,
          "expected JSON with the string fields scenario and, optionally, kind (run, sweep or live) and seeds")
      }
      return Response(json: try await queue.submit(submission), status: 201)
    }
    router.get("/jobs/:id") { _, context in
      try Self.found(await queue.job(context.parameters.require("id", as: Int64.self)))
    }
    router.post("/jobs/:id/cancel") { _, context in
      try Self.found(await queue.cancel(context.parameters.require("id", as: Int64.self)))
    }
    router.get("/events") { _, _ in events() }
    return router
  }

  private static func found(_ job: Job?) throws -> Response {
    guard let job else { throw HTTPError(.notFound, message: "job not found") }
    return Response(json: job)
  }

  /// Streams server-sent events: the most recent jobs first, then every job update.
  private func events() -> Response {
    let body = ResponseBody { writer in
      var sent: [Job] = []
      for round in 0... {
        let jobs = try await queue.jobs()
        let changes = jobs.reversed().filter { !sent.contains($0) }.flatMap {
          "data: ".utf8 + $0.json + "\n\n".utf8
        }
        // Send a comment as a keepalive and to detect disconnected clients.
        if !changes.isEmpty || round % 25 == 0 { try await writer.write(ByteBuffer(bytes: changes + ":\n\n".utf8)) }
        sent = jobs
        try await Task.sleep(for: .milliseconds(200))
      }
    }
    return Response(
      status: .ok, headers: [.contentType: "text/event-stream", .cacheControl: "no-store"], body: body)
  }

  private struct AuthenticationMiddleware: RouterMiddleware {
    let token: Token?
    let limiter: ConnectionLimiter

    func handle(
      _ request: Request, context: ChannelContext, next: (Request, ChannelContext) async throws -> Response
    ) async throws -> Response {
      if let token, !token.accepts(request.headers[.authorization]) {
        var response = Response(
          LiveError(.unauthenticated, "the token is missing or wrong; in a browser, enter it as the password"))
        response.headers[.wwwAuthenticate] = "Basic realm=\"Faultline\""
        return response
      }
      // Check the origin, because browsers also send stored passwords with cross-site requests.
      let host = request.head.authority
      let origin = request.headers[.origin]
      guard token == nil ? isLocal(host: host, origin: origin) : origin?.hasSuffix("://\(host ?? "")") ?? true
      else {
        return Response(LiveError(.permissionDenied, "cross-site requests are not allowed"))
      }
      limiter.markAuthenticated(context.channel)
      // Ignore Range, because the library reports a wrong length for ranges past the end of a file.
      var head = request.head
      head.headerFields[.range] = nil
      return try await next(Request(head: head, body: request.body), context)
    }
  }

  /// Adds security headers that prevent browsers from executing submitted content.
  private struct SecurityHeaders: RouterMiddleware {
    private static let common = "default-src 'none'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'"
    /// The Content Security Policy for the web UI. It allows the UI to run its own script and to call this service.
    private static let webUIPolicy = {
      let page = String(decoding: PackageResources.service_html, as: UTF8.self)
      let script = page.firstMatch(of: /(?s)<script type="module">(.*?)<\/script>/)?.output.1 ?? ""
      let hash = Data(SHA256.hash(data: Data(script.utf8))).base64EncodedString()
      return "\(common); script-src 'sha256-\(hash)'; style-src 'unsafe-inline'; connect-src 'self'; img-src data:"
    }()
    /// The content security policy for HTML reports, which use inline scripts and need no network access.
    private static let reportPolicy =
      "\(common); script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data: blob:"

    func handle(
      _ request: Request, context: ChannelContext, next: (Request, ChannelContext) async throws -> Response
    ) async throws -> Response {
      // The file system truncates a path at a NUL byte, so it would read a different file from the one checked
      // here.
      let path = request.uri.path.removingPercentEncoding ?? "\0"
      var response: Response
      do {
        guard !path.utf8.contains(where: { $0 < 32 || $0 == 127 }) else {
          throw LiveError(.invalidArgument, "the path contains a control character or an invalid escape")
        }
        response = try await next(request, context)
      } catch let error as LiveError {
        response = Response(error)
      } catch let error as any HTTPResponseError {
        response = try error.response(from: request, context: context)
      }
      let isFile = path.hasPrefix("/files/")
      let isReport = isFile && path.hasSuffix("/report.html")
      let type = response.headers[.contentType] ?? ""
      if isFile, !isReport, response.status == .ok, !type.hasPrefix("application/json") {
        response.headers[.contentType] =
          path.hasSuffix(".sqlite") || path.hasSuffix(".inputs")
          ? "application/octet-stream" : "text/plain; charset=utf-8"
      }
      response.headers[.contentSecurityPolicy] =
        path == "/" ? Self.webUIPolicy : isReport ? Self.reportPolicy : "\(Self.common); sandbox"
      response.headers[.xContentTypeOptions] = "nosniff"
      response.headers[.crossOriginResourcePolicy] = "same-origin"
      response.headers[.frameOptions] = "DENY"
      response.headers[.referrerPolicy] = "same-origin"
      return response
    }
  }
}

extension HTTPField.Name {
  fileprivate static let frameOptions = HTTPField.Name("x-frame-options")!
  fileprivate static let referrerPolicy = HTTPField.Name("referrer-policy")!
}
#endif
