import FaultlineConfiguration
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

extension Function {
  /// Sends an HTTP request. The key is the request as the scenario has it.
  package static let request = Function("request", of: "service")
}

/// An HTTP request in a scenario, such as `POST http://${node}:8080/members {"id": 1}`.
package struct HTTPRequest: Hashable, Sendable {
  package var method = "GET"
  package var host = ""
  package var port: UInt16 = 80
  package var path = "/"
  package var body = ""

  package init() {}

  /// Parses a method, a URL and an optional body.
  package init?(line: String) {
    let parts = line.split(maxSplits: 2, whereSeparator: \.isWhitespace).map(String.init)
    guard parts.count > 1, parts[0].allSatisfy(\.isUppercase), parts[1].hasPrefix("http://") else { return nil }
    let url = parts[1].trimmingPrefix("http://")
    let authority = url.prefix { $0 != "/" }
    host = String(authority.prefix { $0 != ":" })
    guard let port = authority == host ? port : UInt16(authority.dropFirst(host.count + 1)) else { return nil }
    method = parts[0]
    self.port = port
    path = "/" + url[authority.endIndex...].dropFirst()
    body = parts.dropFirst(2).joined()
  }

  package var line: String { "\(method) http://\(host):\(port)\(path)" + (body.isEmpty ? "" : " \(body)") }

  package static let format = Format<Self>(
    expected: "a method, a URL without TLS and an optional body, such as GET http://api:8080/status",
    parse: { Self(line: $0) }, write: { Tree.string($0.line) })
}

/// Plain requests to a service. There is no consistency model, so only the recovery rule judges the responses.
package struct HTTPRequests: Workload {
  package var requests: [HTTPRequest] = []
  package var headers: [String: String] = [:]

  package var name: String { "http" }
  package var functions: [Function] { [.request] }

  package var keys: [Key<Self>] {
    [
      Key(
        "requests", \.requests, HTTPRequest.format.oneOrMore("requests"),
        "The requests to send in turn, such as `POST http://api:8000/orders {\"id\": ${id}}`. The host is a node or a "
          + "role, and `${id}` is a number that no other request has."
      ).otherwise("required for `http`"),
      Key("headers", \.headers, .texts, "The headers of all requests.").written { !$0.headers.isEmpty }
        .otherwise("none"),
    ]
  }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    let request = requests.isEmpty ? HTTPRequest() : requests[Int(number % UInt64(requests.count))]
    return Operation(.request, key: .text(request.line))
  }

  package func check(_ history: History) -> WorkloadVerdict { .results(of: history) }
}
