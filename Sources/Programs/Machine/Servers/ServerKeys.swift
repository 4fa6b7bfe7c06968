import FaultlineLanguage
import FaultlineNode
import FaultlineProcesses
import FaultlineSockets
import FaultlineSystem
import FaultlineWorkloads
import FaultlineWorld

extension ServerSettings {
  package static func keys(_ nodes: [String]) -> Section<ServerSettings> {
    Section(
      "Unmodified servers that talk over TCP and UDP, and their clients. See [servers.md](../how-to/servers.md).",
      ServerSettings(nodes: nodes)
    ) {
      Program.variantKeys(nodes).keys.map { $0.within(\.program) }
      Key(
        "init", \.initialization, Placeholders(nodes: nodes).command,
        "A command that runs once on the first node, when all nodes are ready. That of a role runs when its own nodes are."
      ).page("how-to/clusters.md#start")
      Key("ready_within", \.readyWithin, .positiveDuration, "The time that the cluster has to become ready.")
        .written { $0.readyWithin != ServerSettings(nodes: []).readyWithin }
      Key("absent", \.absent, .nodes(nodes), "The nodes that are not there until an action starts them.")
        .written { !$0.absent.isEmpty }.otherwise("none")
      Key("folder", \.directory, .directory, "The directory that all hosts can read as `/scenario`.").otherwise(
        "the directory of the scenario")
      Key(
        "mounts", \.mounts, .mounts,
        "Further files and directories of the real machine that all hosts can read, besides `/usr`, `/opt` and `/etc`: `[/home/me/bin]`."
      ).written { !$0.mounts.isEmpty }.otherwise("none")
      Key(
        "allow_volumes", \.allowedVolumes, .list("paths", Format<String>.directory.read),
        "Host paths besides `folder` from which volumes may come, and which a Compose project may read."
      )
      .written { !$0.allowedVolumes.isEmpty }.otherwise("none")
      Key("templates", \.templateDirectory, .text, "The directory of test templates, as the nodes see it.")
        .otherwise("that of the images").page("how-to/existing-tests.md#test-templates")
      Key("template", \.template, .text, "The name of the template that runs, or `none`.").otherwise(
        "the seed chooses")
      Key(
        "notes", \.notes, .list("sentences"), "Warnings before a run, such as those about keys of a Compose file."
      )
      .written { !$0.notes.isEmpty }.otherwise("none")
      Key("limits", \.limits, MachineLimits.keys.format, MachineLimits.keys.explanation)
        .written { $0.limits != MachineLimits() }.listing(MachineLimits.keys)
      Program.clientKey(nodes).within(\.program)
    } check: { settings, fields throws(ScenarioError) in
      if settings.directory.isEmpty { settings.directory = absolutePath(".", in: fields.place.directory) }
      guard settings.absent.count == nodes.count, let absent = fields.optional("absent") else { return }
      throw absent.error("all nodes are absent; expected at least one that is there")
    }
  }

  package static var nodeKeys: Section<ServerSettings> {
    Section("What runs on this node.", ServerSettings(nodes: [])) {
      Program.keys([]).keys.map { $0.within(\.program) }
    }
  }
  package static var variantKeys: Section<ServerSettings> {
    Section("What runs on a node.", ServerSettings(nodes: [])) {
      Program.variantKeys([]).keys.map { $0.within(\.program) }
    }
  }
}

extension ServerSettings.Program {
  /// The keys of a role or of a single node.
  static func keys(_ nodes: [String]) -> Section<Self> {
    Section("What runs on a node.", Self()) {
      variantKeys(nodes).keys
      Key(
        "after", \.after, .names(Hosts.roles(of: nodes), "names of roles"), "The roles that start before this one.")
      Key(
        "init", \.initialization, Placeholders(nodes: nodes).command,
        "A command that runs once on the first node of the role, when all of its nodes are ready.")
      Key(
        "depends_on", \.dependencies, .conditions(nodes),
        "The nodes that have to be `started`, `ready` or `finished` before this one starts.")
      Key("hostname", \.hostname, .hostname, "The name of the machine, if it is not that of the node.")
      Key(
        "aliases", \.aliases, .list("names", Format<String>.hostname.read),
        "Further names under which all hosts find the node.")
      Key("address", \.address, .address, "Its IPv4 address.")
      clientKey(nodes)
    }
  }

  fileprivate static func clientKey(_ nodes: [String]) -> Key<Self> {
    let keys = ServerSettings.Client.keys(nodes)
    return Key("client", \.client, keys.format, keys.explanation)
      .written { $0.client != ServerSettings.Client() }.listing(keys).page("how-to/servers.md#clients")
  }

  /// The keys that a variant can have too.
  static func variantKeys(_ nodes: [String]) -> Section<Self> {
    let placeholders = Placeholders(nodes: nodes)
    let leadership = Leadership.keys(placeholders)
    let readiness = Readiness.keys(placeholders)
    let health = Health.keys(placeholders)
    return Section("What runs on a node.", Self()) {
      Key(
        "command", \.command, placeholders.command,
        "The command that runs the server in the foreground. `${name}`, `${ip}` and `${number}` stand for the node, and `${n1.ip}` for the address of n1."
      ).otherwise("required without `image`")
      ContainerSettings.keys.map { $0.within(\Self.container) }
      Key(
        "setup", \.setup, placeholders.command,
        "A command that runs before the server if the node's disk is empty. What it writes is durable.")
      Key(
        "reuse_setup", \.reusesSetup, .flag,
        "Whether all seeds share the files of the first `setup`, which then runs once and with a seed of its own."
      ).written { $0.reusesSetup }
      Key(
        "start_spread", \.startSpread, .duration(.zero ... .seconds(3_600)),
        "The longest delay of a node's first start. The seed chooses one for each node."
      ).written { $0.startSpread != .zero }
      Key(
        "processes", \.processes, placeholders.commands,
        "Further processes that start and stop with the server, by name: `{exporter: redis_exporter}`."
      ).written { !$0.processes.isEmpty }.otherwise("none")
      Key("ready", \.readiness, readiness.format, readiness.explanation).listing(readiness).otherwise("none")
        .page("how-to/clusters.md#start")
      Key("health", \.health, health.format, health.explanation).listing(health).otherwise("none")
        .page("how-to/compose.md#health-checks")
      Key(
        "files", \.files, placeholders.files,
        "Files that are created in `/data` before `setup`, with their texts: `{server.conf: \"id ${number}\"}`. Those of a variant are written when a node starts it."
      ).otherwise("none")
      Key("environment", \.environment, placeholders.texts, "More environment variables, for servers and clients.")
        .otherwise("none")
      Key(
        "threads", \.shufflesThreads, .word(["in_order": false, "random": true]),
        "Which thread runs next: the one that has waited longest, or a random one, which finds races.")
      Key(
        "on_exit", \.onExit, .word,
        "Whether a server that exits by itself violates `safety`, or is restarted. With `finish` and `retry`, the exit code 0 ends its work, and another one is a violation or restarts it. It may always exit within ten seconds after an error of its disk."
      )
      Key("allow_crashes", \.allowedCrashes, .patterns, ProcessCrash.allowance).otherwise("none")
        .written { !$0.allowedCrashes.isEmpty }
      Key("metrics", \.metrics, Metrics.keys.format, Metrics.keys.explanation).listing(Metrics.keys).otherwise(
        "none"
      )
      .page("how-to/server-telemetry.md#metrics")
      Key("traces", \.exportsTraces, .flag, "Whether the node has a receiver for OTLP/HTTP on port 4318.")
        .written { $0.exportsTraces }.page("how-to/server-telemetry.md#traces")
      Key("leader", \.leader, leadership.format, leadership.explanation).listing(leadership)
        .otherwise("none")
      Key(
        "highlight", \.highlight, .pattern,
        "A regular expression for lines of the output that the page shows among the causes of a failure.")
    }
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
  fileprivate static func keys(_ placeholders: Placeholders) -> Section<Self> {
    Section("How faults find the `leader`: by the lines of a server's output, or by a command.", Self()) {
      Key(
        "from", \.from, placeholders.pattern,
        "A regular expression for the line that a server writes when it becomes the leader, or for the output of `command`."
      ).otherwise("required without `command`")
      Key("until", \.until, placeholders.pattern, "The same for the line that it writes when it no longer is.")
      Key(
        "command", \.command, placeholders.command, "A command that runs on each node, and succeeds on the leader.")
      Key("every", \.interval, .positiveDuration, "The pause between two runs of `command`.").written {
        $0.command != nil
      }
    } check: { leader, fields throws(ScenarioError) in
      if leader.command == nil { _ = try fields.required("from") }
      guard let other = fields.optional(leader.command == nil ? "every" : "until") else { return }
      throw other.keyError("`every` goes with `command`, and `until` with lines of the output; remove it")
    }
  }
}

extension ServerSettings.Program.Readiness {
  fileprivate static func keys(_ placeholders: Placeholders) -> Section<Self> {
    Section("When a server is ready. Workload, faults and `duration` count from when all are.", Self()) {
      Key("port", \.port, .integer(1...65_535), "A port on which it has to listen.")
      Key("line", \.line, placeholders.pattern, "A regular expression for a line that it has to write.")
      Key(
        "command", \.command, placeholders.command, "A command that runs on the node every 100ms until it succeeds."
      )
      Key("after_init", \.afterInit, placeholders.command, "The same, but only once all `init` commands have run.")
      Key(
        "any_port_or", \.settlingTime, .positiveDuration,
        "It has to listen on any TCP port, or else to run for this time.")
    } check: { readiness, fields throws(ScenarioError) in
      if readiness == Self() { _ = try fields.exactlyOne(of: ["port", "line", "command", "after_init"]) }
    }
  }
}

extension ServerSettings.Program.Health {
  fileprivate static func keys(_ placeholders: Placeholders) -> Section<Self> {
    Section("A check that the server has to pass to be ready, and with `recovers` again after each fault.", Self())
    {
      Key("command", \.command, placeholders.command, "A command that runs on the node.").required
      Key("every", \.interval, .positiveDuration, "The pause between two runs of it.")
      Key("timeout", \.timeout, .positiveDuration, "The time after which it has failed.")
    }
  }
}

extension ServerSettings.Program.Metrics {
  fileprivate static let keys = Section(
    "Where the server has its own metrics, in the text format of Prometheus.", Self()
  ) {
    Key("port", \.port, .integer(1...65_535), "The port for HTTP.").required
    Key("path", \.path, .text, "The path.")
    Key("every", \.interval, .duration(.milliseconds(10) ... .seconds(86_400)), "The time between two scrapes.")
    Key("job", \.job, .text, "The label `job` of its series.").otherwise("the name of the role")
  } check: { metrics, fields throws(ScenarioError) in
    guard !metrics.path.hasPrefix("/") || metrics.path.contains(where: \.isWhitespace) else { return }
    throw try fields.required("path").mismatch(expected: "a path such as /metrics")
  }
}

extension ServerSettings.Client {
  fileprivate static func keys(_ nodes: [String]) -> Section<Self> {
    Section("What the clients of the `workload` run.", Self()) {
      Key(
        "servers", \.servers,
        .names(nodes + Hosts.roles(of: nodes).filter { !nodes.contains($0) }, "names of nodes"),
        "The nodes or roles that clients ask."
      ).otherwise("all, or those of the client's role")
      Key("ready", \.ready, .word, "A client that comes with Faultline, such as `etcd`, `postgres` or `redis`.")
        .page("how-to/clients.md")
      Key("image", \.image, .image, "The container image of the clients.").otherwise(
        "that of the servers, but none with `ready`")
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
      ).page("how-to/clients.md")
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
        "command", \.command, Placeholders(nodes: nodes, more: ["server"] + arguments + ["traceparent"]).command,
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
  fileprivate static let directory = Format(
    read: { field throws(ScenarioError) in
      let path = absolutePath(try field.text("a directory"), in: field.value.place.directory)
      try TrustBoundary.current.authorize(path, namedBy: field)
      return path
    },
    write: Spelling.quoted, schema: ["type": "string"])

  fileprivate static let hostname = text.checked { name, field throws(ScenarioError) in
    let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
    guard isPlain, (1...64).contains(name.count) else { throw field.mismatch(expected: "the name of a host") }
  }
}

extension Format<UInt32> {
  fileprivate static let address = Format(
    read: { field throws(ScenarioError) in
      let expected = "the IPv4 address of a host, such as 172.20.0.2"
      let parts = try field.text(expected).split(separator: ".").map { UInt8($0) }
      guard parts.count == 4, !parts.contains(nil), let first = parts[0], (1..<224).contains(first), first != 127
      else {
        throw field.mismatch(expected: expected)
      }
      return parts.reduce(0) { $0 << 8 | UInt32($1 ?? 0) }
    },
    write: { Spelling.quoted(SocketAddress.text($0)) }, schema: ["type": "string"])
}

extension Format<[String: ServerSettings.Program.Condition]> {
  fileprivate static func conditions(_ nodes: [String]) -> Format {
    let condition = Format<ServerSettings.Program.Condition>.word
    return Format(
      read: { field throws(ScenarioError) in
        _ = try FieldReader(field.value, name: field.name, keys: nodes)
        var conditions: [String: ServerSettings.Program.Condition] = [:]
        for (node, value) in field.entries ?? [] { conditions[node] = try condition.read(value) }
        return conditions
      },
      write: { Spelling.map($0.sorted { $0.key < $1.key }.map { (Spelling.word($0.key), $0.value.rawValue) }) },
      schema: ["type": "object", "additionalProperties": condition.schema])
  }
}

extension Format<[String]> {
  fileprivate static func names(_ names: [String], _ expected: String) -> Format {
    list(expected) { field throws(ScenarioError) in try field.word(of: names) }
      .checked { _, field throws(ScenarioError) in _ = try field.oneOrMore(expected) }
  }

  static let mounts = list("absolute paths") { field throws(ScenarioError) in
    let expected =
      "an absolute path outside of /usr, /opt, /etc, /tmp, /data and the other directories that every host has"
    let path = try field.text(expected)
    guard MachineImage.canMount(at: path), !(path + "/").hasPrefix("/scenario/") else {
      throw field.mismatch(expected: expected)
    }
    try TrustBoundary.current.authorize(path, namedBy: field)
    return path
  }
}
