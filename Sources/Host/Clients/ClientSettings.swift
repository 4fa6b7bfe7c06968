import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlineProcesses
import FaultlineRuntime
import FaultlineSystem
import FaultlineTestControl
import FaultlineWorkloads

/// The section `client` of a scenario.
package struct ClientSettings: Hashable, Sendable {
  /// The names of the nodes and roles that the client sends requests to.
  package var servers: [String]?
  package var operations: [Function: OperationCommand] = [:]
  package var command: ServerCommand?
  package var builtIn: BuiltInClient?
  package var image: String?
  package var options: [String: String] = [:]
  /// Whether the program, and its client objects, are kept after errors and timeouts.
  package var isKept = false
  package var suite: SuiteSettings?

  /// Whether generated operations are sent to a single long-running program.
  package var isLongRunning: Bool { builtIn != nil || command != nil && operations.isEmpty }

  package init() {}

  package static func keys(_ nodes: [String]) -> Section<Self> {
    Section("The client program or commands that perform the `workload`.", Self()) {
      Key(
        "servers", \.servers,
        .names(nodes + Hosts.roles(of: nodes).filter { !nodes.contains($0) }, "names of nodes"),
        "The nodes or roles that clients send requests to."
      ).otherwise("all nodes, or the nodes of the client's role")
      Key("builtin", \.builtIn, .word, "The built-in client to use, such as `etcd`, `postgres` or `redis`.")
        .page("how-to/clients.md")
      Key("image", \.image, .image, "The container image of the clients.").otherwise(
        "the server image, or none with `builtin`")
      Key("options", \.options, .texts, "The client program's options, such as `{isolation: read committed}`.")
        .otherwise(
          "none"
        )
        .written { !$0.options.isEmpty }
      OperationCommand.purposes.map { kind, what in
        let keys = OperationCommand.keys(kind, what, nodes)
        let key = Key<Self>("\(kind.name)", \.operations[kind], keys.format, keys.explanation).otherwise("none")
        // Document the keys common to all operations only once.
        return kind == .get ? key.listing(keys) : key
      }
      Key(
        "command", \.command, Placeholders(nodes: nodes).command,
        "A long-running client program that reads operations and writes their outcomes as JSON lines. "
          + "With the workload `own`, it chooses its operations and writes their history."
      ).page("how-to/clients.md")
      Key(
        "keep", \.isKept, .flag,
        "Whether the program of `command` and its client objects are kept after errors and timeouts. Set this to "
          + "test a client library: hunts then also fail its connections and calls."
      ).written { $0.isKept }
      let suite = SuiteSettings.keys(nodes)
      Key("suite", \.suite, suite.format, suite.explanation).listing(suite).otherwise("none")
        .page("how-to/tests.md#start-faults-from-a-test")
    } check: { client, fields throws(ScenarioError) in
      if client.isKept, client.command == nil {
        throw try fields.required("keep").keyError("this key requires `command`")
      }
      if client.builtIn != nil,
        let other = (["command"] + OperationCommand.functions.map { "\($0.name)" }).compactMap(fields.optional)
          .first
      {
        throw other.keyError("a built-in client needs no command; remove either this key or `builtin`")
      }
      guard let builtIn = client.builtIn, let options = fields.optional("options") else { return }
      for name in client.options.keys.sorted() {
        let field = options.inner(name) ?? options
        guard builtIn.options.contains(name) else {
          throw field.keyError("the client has no such option; expected \(alternatives(builtIn.options))")
        }
        try builtIn.check(name, field)
      }
    }
  }
}

extension OperationCommand {
  fileprivate static func keys(_ kind: Function, _ what: String, _ nodes: [String]) -> Section<Self> {
    let arguments = ["key", "value", "expected"].filter { what.contains("${\($0)}") }
    return Section("The command that \(what).", Self()) {
      Key(
        "command", \.command,
        Placeholders(nodes: nodes, extraNames: ["server"] + arguments + ["traceparent"]).command,
        "The command that performs the operation."
      ).required
      Key(
        "ok", \.ok, .pattern,
        "A regular expression that standard output must match on success, in addition to exit code 0. Its first group captures the value that was read."
      )
      Key(
        "fail", \.fail, .pattern, "A regular expression. If the output matches it, the operation had no effect.")
      if kind == .get {
        Key<Self>(
          "absent", \.miss, .pattern,
          "A regular expression for output indicating that the key is absent. Empty output also counts as absent.")
      }
      if kind == .cas {
        Key<Self>(
          "mismatch", \.miss, .pattern, "A regular expression for output indicating that the comparison failed."
        ).required
      }
    }
  }
}

extension Format<String> {
  package static let image = Format(
    read: { field throws(ScenarioError) in
      let source = imageSource(
        try field.text("an image, such as redis:7 or ./redis.tar"), in: field.value.location.directory)
      if let path = imagePath(of: source) { try TrustBoundary.current.authorize(path, namedBy: field) }
      return source
    },
    write: Tree.string, schema: ["type": "string"])
}

extension Format<[String]> {
  package static func names(_ names: [String], _ expected: String) -> Format {
    list(expected) { field throws(ScenarioError) in try field.word(of: names) }
      .checked { _, field throws(ScenarioError) in _ = try field.oneOrMore(expected) }
  }
}
