import FaultlineLanguage
import FaultlineNode
import FaultlineProcesses
import FaultlineSystem
import FaultlineWorkloads

extension ServerSettings {
  package static func keys(_ nodes: [String]) -> Section<ServerSettings> {
    Section(
      "Unmodified servers that talk over TCP and UDP, and their clients. See [servers.md](servers.md).",
      ServerSettings(nodes: nodes)
    ) {
      Program.keys(nodes).keys.map { $0.within(\.program) }
      Key("folder", \.folder, .folder, "The folder that all hosts can read as `/scenario`.").otherwise(
        "the folder of the scenario")
      Key(
        "mounts", \.mounts, .mounts,
        "Further files and folders of the real machine that all hosts can read, besides `/usr`, `/opt` and `/etc`: `[/home/me/bin]`."
      ).written { !$0.mounts.isEmpty }.otherwise("none")
      Key("limits", \.limits, MachineLimits.keys.format, MachineLimits.keys.explanation)
        .written { $0.limits != MachineLimits() }.listing(MachineLimits.keys)
      Key("client", \.client, Client.keys(nodes).format, Client.keys(nodes).explanation)
        .written { $0.client != Client() }.listing(Client.keys(nodes)).page("servers.md#clients")
    } check: { settings, fields in
      if settings.folder.isEmpty { settings.folder = absolutePath(".", in: fields.place.folder) }
    }
  }

  package static var nodeKeys: Section<ServerSettings> {
    Section("What runs on this node.", ServerSettings(nodes: [])) {
      Program.keys([]).keys.map { $0.within(\.program) }
    }
  }
  package static var variantKeys: Section<ServerSettings> { nodeKeys }
}

extension ServerSettings.Program {
  static func keys(_ nodes: [String]) -> Section<Self> {
    let placeholders = Placeholders(nodes: nodes)
    return Section("What runs on a node.", Self()) {
      Key(
        "command", \.command, placeholders.command,
        "The command that runs the server in the foreground. `${name}`, `${ip}` and `${number}` stand for the node, and `${n1.ip}` for the address of n1."
      ).otherwise("required")
      Key(
        "setup", \.setup, placeholders.command,
        "A command that runs before the server if the node's disk is empty. What it writes is durable.")
      Key(
        "files", \.files, placeholders.texts.checked(checkNames),
        "Files that are created in `/data` before `setup`, with their texts: `{server.conf: \"id ${number}\"}`. Those of a variant are written when a node starts it."
      ).otherwise("none")
      Key("environment", \.environment, placeholders.texts, "More environment variables, for servers and clients.")
        .otherwise("none")
      Key(
        "threads", \.shufflesThreads, .word(["in_order": false, "random": true]),
        "Which thread runs next: the one that has waited longest, or a random one, which finds races.")
      Key(
        "on_exit", \.mayExit, .word(["violation": false, "restart": true]),
        "Whether a server that exits by itself violates `safety`, or is restarted. It may always exit within ten seconds after an error of its disk."
      )
      Key("allow_crashes", \.allowedCrashes, .patterns, ProcessCrash.allowance).otherwise("none")
        .written { !$0.allowedCrashes.isEmpty }
      Key("leader", \.leader, Leadership.keys.format, Leadership.keys.explanation).listing(Leadership.keys)
        .otherwise("none")
      Key(
        "highlight", \.highlight, .pattern,
        "A regular expression for lines of the output that the page shows among the causes of a failure.")
    }
  }

  @Sendable private static func checkNames(_ files: [String: String], _ field: Field) throws(ScenarioError) {
    guard let name = files.keys.sorted().first(where: { $0.contains("/") || $0.allSatisfy { $0 == "." } }) else {
      return
    }
    throw (field.inner(name) ?? field).keyError("found a path; expected the name of a file, which `setup` can move")
  }
}

extension MachineLimits {
  static let keys = Section(
    "What the processes of each host may use together. A run that needs more is inconclusive.", Self()
  ) {
    Key("memory", \.memory, .size(1 << 20...1 << 44), "The memory, without files that are mapped.")
    Key("threads", \.threads, .integer(1...1_000_000), "The number of threads. Each process has at least one.")
  }
}

extension ServerSettings.Program.Leadership {
  fileprivate static let keys = Section("The lines of a server's output by which faults find the `leader`.", Self())
  {
    Key(
      "from", \.from, .pattern, "A regular expression for the line that a server writes when it becomes the leader."
    ).required
    Key("until", \.until, .pattern, "The same for the line that it writes when it no longer is.")
  }
}

extension ServerSettings.Client {
  fileprivate static func keys(_ nodes: [String]) -> Section<Self> {
    Section("What the clients of the `workload` run.", Self()) {
      Key("servers", \.servers, .names(nodes), "The nodes that clients ask.").otherwise("all")
      Key("ready", \.ready, .word, "A client that comes with Faultline, such as `etcd`, `postgres` or `redis`.")
        .page("clients.md")
      Key("options", \.options, .texts, "The options of a client that stays alive: `{isolation: read committed}`.")
        .otherwise(
          "none"
        )
        .written { !$0.options.isEmpty }
      OperationCommand.purposes.map { kind, what in
        let keys = OperationCommand.keys(kind, what, nodes)
        let key = Key<Self>("\(kind.name)", \.operations[kind], keys.format, keys.explanation).otherwise("none")
        // The documentation lists the keys that all operations have only once.
        return kind == .get ? key.listing(keys) : key
      }
      Key(
        "command", \.command, Placeholders(nodes: nodes).command,
        "A program that runs on each client. It reads operations and writes their outcomes, or with the workload `own` writes its history."
      ).page("clients.md")
    } check: { client, fields throws(ScenarioError) in
      if client.ready != nil,
        let other = (["command"] + OperationCommand.functions.map { "\($0.name)" }).compactMap(fields.optional)
          .first
      {
        throw other.keyError("a ready client needs no command; remove one of the two")
      }
      guard let ready = client.ready, let options = fields.optional("options") else { return }
      for name in client.options.keys.sorted() {
        let field = options.inner(name) ?? options
        guard ready.options.contains(name) else {
          throw field.keyError("the client has no such option; expected \(alternatives(ready.options))")
        }
        try ready.check(name, field)
      }
    }
  }
}

extension OperationCommand {
  fileprivate static func keys(_ kind: Function, _ what: String, _ nodes: [String]) -> Section<Self> {
    let arguments = ["key", "value", "expected"].filter { what.contains("${\($0)}") }
    return Section("The command that \(what).", Self()) {
      Key(
        "command", \.command, Placeholders(nodes: nodes, more: ["server"] + arguments).command,
        "The command."
      ).required
      Key(
        "ok", \.ok, .pattern,
        "A regular expression that standard output contains after a success, besides the exit code 0. Its first group is the value that was read."
      )
      Key(
        "fail", \.fail, .pattern, "A regular expression for output which proves that the operation had no effect.")
      if kind == .get {
        Key<Self>(
          "absent", \.miss, .pattern,
          "A regular expression for output which says that the key has no value. Empty output says so too.")
      }
      if kind == .cas {
        Key<Self>(
          "mismatch", \.miss, .pattern, "A regular expression for output which says that the key had another value."
        ).required
      }
    }
  }
}

extension Format<String> {
  fileprivate static let folder = Format(
    read: { field throws(ScenarioError) in absolutePath(try field.text("a folder"), in: field.value.place.folder) },
    write: Spelling.quoted, schema: ["type": "string"])
}

extension Format<[String]> {
  fileprivate static func names(_ nodes: [String]) -> Format {
    list("names of nodes") { field throws(ScenarioError) in try field.word(of: nodes) }
  }

  static let mounts = list("absolute paths") { field throws(ScenarioError) in
    let expected =
      "an absolute path outside of /usr, /opt, /etc, /tmp, /data and the other folders that every host has"
    let path = try field.text(expected)
    guard MachineImage.canMount(at: path), !(path + "/").hasPrefix("/scenario/") else {
      throw field.mismatch(expected: expected)
    }
    return path
  }

  private static func list(_ expected: String, _ read: @escaping @Sendable (Field) throws(ScenarioError) -> String)
    -> Format
  {
    Format(
      read: { field throws(ScenarioError) in try field.oneOrMore(expected).map(read) },
      write: { Spelling.list($0.map(Spelling.quoted)) },
      schema: ["type": ["string", "array"], "items": ["type": "string"]])
  }
}
