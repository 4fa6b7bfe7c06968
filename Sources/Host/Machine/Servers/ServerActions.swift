import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineWorkloads

/// An operator action, as configured in a scenario. Each kind uses only some of the properties.
struct OperatorAction: Hashable, Sendable {
  enum Kind: String, CaseIterable, Sendable { case run, signal, stop, start, retire, files, wait, http, wipe }
  /// The node on which a control loop performs an action.
  enum Target: String, CaseIterable, Sendable { case node, leader, manager }

  enum Signal: String, CaseIterable, Sendable {
    case hangUp = "HUP"
    case interrupt = "INT"
    case quit = "QUIT"
    case kill = "KILL"
    case user1 = "USR1"
    case user2 = "USR2"
    case terminate = "TERM"
    case resume = "CONT"
    case stop = "STOP"
    case windowChange = "WINCH"

    var number: Int32 { [1, 2, 3, 9, 10, 12, 15, 18, 19, 28][Self.allCases.firstIndex(of: self) ?? 0] }
    /// Whether a correct server may exit. Some reload at `HUP`, and the others take it like `TERM`.
    var mayEndServer: Bool { [.hangUp, .interrupt, .quit, .kill, .terminate].contains(self) }
  }

  var kind: Kind
  /// The target hosts, or nil for the node that the action is currently processing.
  var hosts: Selector?
  var command = ServerCommand.text("")
  var retries = false
  var signal = Signal.terminate
  /// The signal of `stop`, or nil for the server's own.
  var stopSignal: Signal?
  var process: String?
  /// The timeout of `stop`, or the duration of `wait`.
  var time = Nanoseconds.seconds(10)
  var variant: Int?
  var files: [String: String] = [:]
  // A control loop's actions are parsed before the selectors and variants are known.
  var target = Target.node
  var variantName: String?
  var request = HTTPRequest()

  var stop: ServerStop { ServerStop(signal: stopSignal?.number ?? ServerStop.ownSignal, within: time) }

  var instruction: Instruction.Kind {
    switch kind {
    case .run, .signal, .files, .http, .wipe:
      .order(self, endsServer: kind == .signal && signal.mayEndServer)
    case .stop: .stop(stop)
    case .start: .start(variant: variant)
    case .retire: .retire
    case .wait: .wait(time)
    }
  }
}

extension OperatorAction: AdministratorCommand {
  var summary: String {
    switch kind {
    case .run: "run “\(command.line.count > 60 ? command.line.prefix(59) + "…" : command.line[...])”"
    case .signal: "send SIG\(signal.rawValue)"
    case .files: "write \(files.keys.sorted().joined(separator: ", "))"
    case .stop, .start, .retire, .wait, .http, .wipe: kind.rawValue
    }
  }

  func fold(into digest: inout Digest) { digest.fold(bytes: Array(summary.utf8)) }
}

// MARK: - Keys

extension OperatorAction {
  /// The place in a scenario where actions are written, which determines their kinds and keys.
  struct Scope: Sendable {
    let kinds: [Kind]
    let placeholders: Placeholders
    let variant: Key<OperatorAction>
    let nodes: @Sendable (Kind) -> Key<OperatorAction>

    /// Returns the scope of a fault. `isAlone` is false for the entries of a `procedure`, whose `nodes` are optional.
    static func fault(_ context: FaultContext, isAlone: Bool) -> Scope {
      Scope(
        kinds: [.run, .signal, .stop, .start, .retire, .files, .wait],
        placeholders: Placeholders(nodes: context.hosts.nodes, extraNames: ["node", "node.ip"]),
        variant: variantKey(context)
      ) { kind in
        let selector = Format<Selector>.selector(context, hasOtherSide: !isAlone).ofNodes(
          context, unless: kind == .run)
        let nodes = Key<OperatorAction>(
          "nodes", \.hosts, selector,
          kind == .run ? "The nodes or clients that run the command." : "The nodes that the action applies to.")
        return isAlone ? nodes.required : nodes
      }
    }

    static func healing(_ nodes: [String]) -> Scope {
      Scope(
        kinds: Kind.allCases.filter { $0 != .retire },
        placeholders: Placeholders(nodes: nodes, extraNames: ["node", "node.ip", "node.id", "leader"]),
        variant: Key("variant", \.variantName, .text, "The variant that the node switches to.")
      ) { _ in Key("nodes", \.target, .word, "Where the action runs: on the `node`, the `leader` or the `manager`.")
      }
    }
  }

  static func stopKeys() -> [Key<Self>] {
    [
      Key("signal", \.stopSignal, .word, "The signal used to stop the server, without the `SIG` prefix.")
        .otherwise("the server's `stop_signal`"),
      Key(
        "within", \.time, .positiveDuration, "The grace period after which a server that has not stopped is killed."
      ),
    ]
  }

  static func variantKey(_ context: FaultContext) -> Key<Self> {
    Key(
      "variant", \.variant, .variant(context), "The variant in `cluster.variants` that the node switches to."
    )
    .otherwise("unchanged")
  }

  /// Returns the scenario keys that configure an action of the given kind.
  static func section(_ kind: Kind, _ scope: Scope) -> Section<Self> {
    let placeholders = scope.placeholders
    let (explanation, keys): (String, [Key<Self>]) =
      switch kind {
      case .run:
        (
          "Runs a command in the environment of the selected nodes or clients. "
            + "The action fails if the exit code is nonzero.",
          [
            Key("command", \.command, placeholders.command, "The command to run.").required,
            Key("retry", \.retries, .flag, "Whether to retry the command every 500ms until it succeeds."),
          ]
        )
      case .signal:
        (
          "Sends a signal to servers. A server that exits in response to `HUP`, `TERM`, `INT`, `QUIT` or `KILL` "
            + "is restarted immediately.",
          [
            Key("name", \.signal, .word, "The signal to send, such as `HUP` or `USR1`.").required,
            Key("process", \.process, .text, "The entry in the node's `processes` that receives the signal.")
              .otherwise("the server"),
          ]
        )
      case .stop:
        ("Stops servers gracefully and restarts them when the fault ends. Their machines stay up.", stopKeys())
      case .start:
        ("Starts `absent` or retired nodes. The action ends when they are ready.", [scope.variant])
      case .wipe: ("Erases the disk of a stopped server.", [])
      case .retire, .wait, .http:
        ("Shuts nodes down permanently. Clients and later faults no longer target them.", [])
      case .files:
        (
          "Creates or replaces files in the nodes' `/data` directory and syncs them to disk.",
          [
            Key("write", \.files, placeholders.files, "The files to write, such as `{server.conf: text}`.")
              .required
          ]
        )
      }
    return Section(explanation, Self(kind: kind)) { [scope.nodes(kind)] + keys }
  }

  /// Returns the scenario file format for one action. It is written as a map, which can be shortened
  /// to a node selector if the action has no other required key.
  static func format(_ kind: Kind, _ scope: Scope) -> Format<Self> {
    guard kind != .http else {
      let request = scope.placeholders.request
      return Format(
        read: { field throws(ScenarioError) in Self(kind: .http, request: try request.read(field)) },
        write: { request.write($0.request) }, schema: request.schema)
    }
    guard kind != .wait else {
      let duration = Format<Nanoseconds>.positiveDuration
      return Format(
        read: { field throws(ScenarioError) in Self(kind: .wait, time: try duration.read(field)) },
        write: { duration.write($0.time) }, schema: duration.schema)
    }
    let section = section(kind, scope)
    guard !section.keys.dropFirst().contains(where: \.isRequired) else { return section.format }
    return Format(
      read: { field throws(ScenarioError) in
        guard
          field.entries?.allSatisfy({ ["random", "zone", "rack", "role", "select"].contains($0.key) }) != false,
          field.entries?.isEmpty != true
        else { return try section.read(field) }
        var action = section.standard
        try section.keys[0].read(field, &action)
        return action
      }, write: section.format.write, schema: ["anyOf": [section.schema, section.keys[0].schema]])
  }

  /// Returns the format of a list of actions, such as `[stop, {run: {command: restore}}, start]`.
  static func list(_ scope: Scope) -> Format<[Self]> {
    let formats = scope.kinds.map { (name: $0.rawValue, format: format($0, scope)) }
    let names = formats.map(\.name)
    let words = ["stop", "start", "retire", "wipe"].filter(names.contains)
    let maps = formats.map { ScenarioSchema.map("An action.", required: [$0.name], [($0.name, $0.format.schema)]) }
    return Format(
      read: { field throws(ScenarioError) in
        let elements = try field.oneOrMore("a list of actions")
        let actions = try elements.map { element throws(ScenarioError) in
          guard element.entries != nil else {
            return Self(kind: Kind(rawValue: try element.word(of: words)) ?? .stop)
          }
          let (name, inner) = try FieldReader(element.value, name: element.name, keys: names).exactlyOne(of: names)
          return try formats[names.firstIndex(of: name) ?? 0].format.read(inner)
        }
        let stops = actions.filter { $0.kind == .stop }
        guard stops.allSatisfy({ $0.stop == stops[0].stop }) else {
          throw field.error(
            "the actions stop servers in different ways; use the same `signal` and `within` in each")
        }
        return actions
      },
      write: { actions in
        Tree.list(
          actions.map { action in
            Tree.map(
              formats.filter { $0.name == action.kind.rawValue }.map { ($0.name, $0.format.write(action)) })
          })
      },
      schema: ["type": "array", "items": ["anyOf": .list(maps + [["enum": .words(words)]])]])
  }
}
