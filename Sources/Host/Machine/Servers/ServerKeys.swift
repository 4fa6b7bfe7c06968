import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlineProcesses
import FaultlineSockets
import FaultlineSystem
import FaultlineWorkloads

extension ServerSettings {
  package static func keys(_ nodes: [String]) -> Section<ServerSettings> {
    Section(
      "Unmodified servers that talk over TCP and UDP, and their clients. See [servers.md](../how-to/servers.md).",
      ServerSettings(nodes: nodes)
    ) {
      Program.variantKeys(nodes).keys.map { $0.within(\.program) }
      Key(
        "init", \.initialization, Placeholders(nodes: nodes).command,
        "An initialization command that runs once on the first node when all nodes are ready. "
          + "A role's `init` runs when that role's nodes are ready."
      ).page("how-to/clusters.md#start")
      Key("ready_within", \.readyWithin, .positiveDuration, "The timeout for the cluster to become ready.")
        .written { $0.readyWithin != ServerSettings(nodes: []).readyWithin }
      Key("absent", \.absent, .nodes(nodes), "The nodes that stay out of the cluster until an action starts them.")
        .written { !$0.absent.isEmpty }.otherwise("none")
      let membership = MembershipSettings.keys(nodes)
      Key("membership", \.membership, membership.format, membership.explanation).listing(membership).otherwise(
        "none"
      )
      .page("how-to/heal-real-servers.md")
      let healing = ServerHealingSettings.keys(nodes)
      Key("healing", \.healing, healing.format, healing.explanation).listing(healing).otherwise("none")
        .page("how-to/heal-real-servers.md")
      Key("directory", \.directory, .directory, "The directory mounted at `/scenario` on all machines.").otherwise(
        "the directory of the scenario")
      Key(
        "mounts", \.mounts, .mounts,
        "Host files and directories that all nodes and clients can read in addition to `/usr`, `/opt` and `/etc`, "
          + "such as `[/home/me/bin]`."
      ).written { !$0.mounts.isEmpty }.otherwise("none")
      Key(
        "allow_volumes", \.allowedVolumes, .list("paths", Format<String>.directory.read),
        "Host paths outside `directory` that may be used as volumes or read by a Compose project."
      )
      .written { !$0.allowedVolumes.isEmpty }.otherwise("none")
      Key("templates", \.templateDirectory, .text, "The path to the test template directory on the nodes.")
        .otherwise("from the images").page("how-to/existing-tests.md#test-templates")
      Key("template", \.template, .text, "The test template to run, or `none` to disable templates.").otherwise(
        "chosen by the seed")
      Key(
        "notes", \.notes, .list("sentences"), "Warnings to print before a run, for example about Compose file keys."
      )
      .written { !$0.notes.isEmpty }.otherwise("none")
      Key(
        "dns", \.usesNameServer, .flag,
        "Whether `/etc/hosts` omits the nodes, so that every lookup reaches the name server. This is always so with "
          + "the faults `dns` and `new_address`, in test suites, and in hunts of services."
      ).written { $0.usesNameServer }
      Key("limits", \.limits, MachineLimits.keys.format, MachineLimits.keys.explanation)
        .written { $0.limits != MachineLimits() }.listing(MachineLimits.keys)
      Program.clientKey(nodes).within(\.program)
    } check: { settings, fields throws(ScenarioError) in
      if settings.directory.isEmpty { settings.directory = absolutePath(".", in: fields.location.directory) }
      guard settings.absent.count == nodes.count, let absent = fields.optional("absent") else { return }
      throw absent.error("all nodes are marked as absent; at least one node must be present")
    }
  }

  package static var nodeKeys: Section<ServerSettings> {
    Section("The server settings of this node.", ServerSettings(nodes: [])) {
      Program.keys([]).keys.map { $0.within(\.program) }
    }
  }
  package static var variantKeys: Section<ServerSettings> {
    Section("The server settings of a node.", ServerSettings(nodes: [])) {
      Program.variantKeys([]).keys.map { $0.within(\.program) }
    }
  }
}

extension ServerSettings.Program {
  /// Returns the scenario keys of a role or a single node.
  static func keys(_ nodes: [String]) -> Section<Self> {
    Section("The server settings of a node.", Self()) {
      variantKeys(nodes).keys
      Key(
        "after", \.after, .names(Hosts.roles(of: nodes), "names of roles"),
        "The roles that must be ready before this role starts.")
      Key(
        "init", \.initialization, Placeholders(nodes: nodes).command,
        "An initialization command that runs once on the role's first node when all of its nodes are ready.")
      Key(
        "depends_on", \.dependencies, .conditions(nodes),
        "The nodes that must be `started`, `ready` or `finished` before this node starts.")
      Key("hostname", \.hostname, .hostname, "The machine's hostname, if it differs from the node name.")
      Key(
        "aliases", \.aliases, .list("names", Format<String>.hostname.read),
        "Additional hostnames that resolve to the node.")
      Key("address", \.address, .address, "The node's IPv4 address.")
      Key(
        "network_of", \.networkOwner, .node(nodes),
        "The node whose address, localhost and network faults this node shares, as a sidecar does."
      ).page("reference/containers.md#sidecars")
      Key(
        "unsupported", \.missingFeatures, .list("descriptions"),
        "Features that the node needs but does not get. If it fails even without faults, the run is inconclusive."
      ).page("reference/containers.md#unsupported-features")
      Key(
        "control_port", \.controlPort, .integer(1...65_535),
        "The port on localhost through which the node's programs can start, stop and wipe other nodes.")
      Key(
        "ports", \.ports, .publishedPorts,
        "The ports on the clients' `localhost` that lead to this node, such as `[\"8080:80\"]`.")
      Key("toxiproxy", \.toxiproxy, ToxiproxySettings.keys.format, ToxiproxySettings.keys.explanation)
        .listing(ToxiproxySettings.keys).page("how-to/toxiproxy.md")
      clientKey(nodes)
    }
  }

  fileprivate static func clientKey(_ nodes: [String]) -> Key<Self> {
    let keys = ServerSettings.Client.keys(nodes)
    return Key("client", \.client, keys.format, keys.explanation)
      .written { $0.client != ServerSettings.Client() }.listing(keys).page("how-to/servers.md#clients")
  }

  /// Returns the scenario keys that a variant can override.
  static func variantKeys(_ nodes: [String]) -> Section<Self> {
    let placeholders = Placeholders(nodes: nodes)
    let leadership = Leadership.keys(placeholders)
    let readiness = Readiness.keys(placeholders)
    let health = Health.keys(placeholders)
    return Section("The server settings of a node.", Self()) {
      Key(
        "command", \.command, placeholders.command,
        "The command that runs the server in the foreground. `${name}`, `${ip}` and `${number}` expand to "
          + "the node's name, IP address and number, and `${n1.ip}` expands to the address of n1."
      ).otherwise("required without `image`")
      ContainerSettings.keys.map { $0.within(\Self.container) }
      Key(
        "setup", \.setup, placeholders.command,
        "A command that initializes an empty disk before the server starts. Its writes are synced to disk.")
      Key(
        "reuse_setup", \.reusesSetup, .flag,
        "Whether to run `setup` only once, with a separate seed, and reuse the resulting files for all seeds."
      ).written { $0.reusesSetup }
      Key(
        "start_spread", \.startSpread, .duration(.zero ... .seconds(3_600)),
        "The maximum delay of a node's first start. The seed determines each node's delay."
      ).written { $0.startSpread != .zero }
      Key(
        "processes", \.processes, placeholders.commands,
        "Additional processes that start and stop with the server, such as `{exporter: redis_exporter}`."
      ).written { !$0.processes.isEmpty }.otherwise("none")
      Key("ready", \.readiness, readiness.format, readiness.explanation).listing(readiness).otherwise("none")
        .page("how-to/clusters.md#start")
      Key("health", \.declaredHealth, health.format, health.explanation).listing(health).otherwise("from the image")
        .page("how-to/compose.md#health-checks")
      Key(
        "image_health", \.usesImageHealth, .flag,
        "Whether the image's `HEALTHCHECK` applies if `health` is not set."
      )
      .written { !$0.usesImageHealth }
      Key("stop_signal", \.declaredStopSignal, StopSignal.format, "The signal that stops the server gracefully.")
        .otherwise("from the image, or `TERM`")
      Key(
        "files", \.files, placeholders.files,
        "Files to create in `/data` before `setup` runs, such as `{server.conf: \"id ${number}\"}`. "
          + "A variant's files are written when a node switches to that variant."
      ).otherwise("none")
      Key(
        "environment", \.environment, placeholders.texts,
        "Additional environment variables for servers and clients, but not for a test suite."
      )
      .otherwise("none")
      Key("sysctls", \.tcp, TCPSettings.keys.format, TCPSettings.keys.explanation)
        .written { $0.tcp != TCPSettings() }.listing(TCPSettings.keys)
      Key(
        "threads", \.shufflesThreads, .word(["in_order": false, "random": true]),
        "The thread scheduling policy: `in_order` runs the thread that has waited longest, "
          + "and `random` picks a random thread to expose race conditions.")
      Key(
        "on_exit", \.onExit, .word,
        "What happens when a server exits on its own: `violation` fails the `safety` check, and `restart` restarts "
          + "the server. `finish` and `retry` treat exit code 0 as completion; any other code is a violation "
          + "(`finish`) or causes a restart (`retry`). An exit within 10 seconds of a disk error is always allowed."
      )
      Key(
        "allow_crashes", \.allowedCrashes, .patterns,
        "The crashes and sanitizer reports to allow without violating `safety`, as regular expressions. Each is "
          + "matched against a crash description, such as `helper died of SIGABRT`, or the first line of a report, "
          + "such as `WARNING: DATA RACE`."
      ).otherwise("none").written { !$0.allowedCrashes.isEmpty }
      Key("metrics", \.metrics, Metrics.keys.format, Metrics.keys.explanation).listing(Metrics.keys).otherwise(
        "none"
      )
      .page("how-to/server-telemetry.md#metrics")
      Key("traces", \.exportsTraces, .flag, "Whether the node runs an OTLP/HTTP receiver on port 4318.")
        .written { $0.exportsTraces }.page("how-to/server-telemetry.md#traces")
      Key("leader", \.leader, leadership.format, leadership.explanation).listing(leadership)
        .otherwise("none")
      Key(
        "values", \.values, ValueSource.format(placeholders),
        "Named values that are extracted from the server, such as `{term: 'became .* at term (\\d+)'}`."
      ).written { !$0.values.isEmpty }.listing(ValueSource.keys(placeholders)).otherwise("none")
        .page("how-to/invariants.md")
      Key(
        "highlight", \.highlight, .pattern,
        "A regular expression for output lines that the HTML report shows among the causes of a failure.")
    }
  }
}

extension MachineLimits {
  static let keys = Section(
    "Resource limits for all processes of a machine combined. A run that exceeds them is inconclusive.", Self()
  ) {
    Key("memory", \.memory, .size(1 << 20...1 << 44), "The memory limit per machine, excluding mapped files.")
    Key(
      "threads", \.threads, .integer(1...1_000_000), "The maximum number of threads per machine."
    )
  }
}

extension TCPSettings {
  static let keys = Section("The kernel's defaults for TCP connections, as in tcp(7).", Self()) {
    Key(
      "net.ipv4.tcp_keepalive_time", \.keepaliveTime, .integer(1...32_767),
      "The idle time before the first keepalive probe, in seconds.")
    Key(
      "net.ipv4.tcp_keepalive_intvl", \.keepaliveInterval, .integer(1...32_767),
      "The time between keepalive probes, in seconds.")
    Key(
      "net.ipv4.tcp_keepalive_probes", \.keepaliveProbes, .integer(1...127),
      "The number of unanswered probes after which a connection times out.")
    Key(
      "net.ipv4.tcp_retries2", \.retries, .integer(1...255),
      "The number of retransmissions after which a connection times out.")
  }
}

extension ServerSettings.Program.Leadership {
  fileprivate static func keys(_ placeholders: Placeholders) -> Section<Self> {
    Section("How faults identify the `leader`: from server output, or by running a command.", Self()) {
      Key(
        "from", \.from, placeholders.pattern,
        "A regular expression for the line that a server logs when it becomes the leader. "
          + "If `command` is set, the expression is matched against that command's output instead."
      ).otherwise("required without `command`")
      Key(
        "until", \.until, placeholders.pattern,
        "A regular expression for the line that a server writes when it loses leadership.")
      Key(
        "command", \.command, placeholders.command,
        "A command that detects the leader. It runs on each node every 500ms, and must succeed only on the leader.")
    } check: { leader, fields throws(ScenarioError) in
      if leader.command == nil { _ = try fields.required("from") }
      guard leader.command != nil, let until = fields.optional("until") else { return }
      throw until.keyError("`until` cannot be used with `command`; remove this key")
    }
  }
}

extension ServerSettings.Program.Readiness {
  fileprivate static func keys(_ placeholders: Placeholders) -> Section<Self> {
    Section(
      "A server's readiness conditions. The workload, faults and `duration` start when all servers are ready.",
      Self()
    ) {
      Key("port", \.port, .integer(1...65_535), "The port that the server must listen on to be considered ready.")
      Key("line", \.line, placeholders.pattern, "A regular expression for the log line that signals readiness.")
      Key(
        "command", \.command, placeholders.command,
        "A readiness check command, run on the node every 100ms until it succeeds."
      )
      Key(
        "after_init", \.afterInit, placeholders.command,
        "A readiness check command that starts only after all `init` commands have finished.")
      Key(
        "any_port_timeout", \.settlingTime, .positiveDuration,
        "How long to wait for the server to listen on any TCP port before considering it ready anyway.")
    } check: { readiness, fields throws(ScenarioError) in
      if readiness == Self() { _ = try fields.exactlyOne(of: ["port", "line", "command", "after_init"]) }
    }
  }
}

extension ServerSettings.Program.Health {
  fileprivate static func keys(_ placeholders: Placeholders) -> Section<Self> {
    Section(
      "A health check that determines readiness. With `recovers`, it must also pass after each fault.", Self()
    ) {
      Key("command", \.command, placeholders.command, "The health check command, which runs on the node.").required
      Key("every", \.interval, .positiveDuration, "The interval between health checks.")
      Key("timeout", \.timeout, .positiveDuration, "The timeout of one health check.")
    }
  }
}

extension ServerSettings.Program.Metrics {
  fileprivate static let keys = Section(
    "The endpoint that exposes the server's metrics in the Prometheus text format.", Self()
  ) {
    Key("port", \.port, .integer(1...65_535), "The port of the metrics endpoint.").required
    Key("path", \.path, .text, "The URL path of the metrics endpoint.")
    Key("every", \.interval, .duration(.milliseconds(10) ... .seconds(86_400)), "The metrics scrape interval.")
    Key("job", \.job, .text, "The `job` label of the scraped series.").otherwise("the name of the role")
  } check: { metrics, fields throws(ScenarioError) in
    guard !metrics.path.hasPrefix("/") || metrics.path.contains(where: \.isWhitespace) else { return }
    throw try fields.required("path").mismatch(expected: "a path such as /metrics")
  }
}

extension ServerSettings.Client {
  fileprivate static func keys(_ nodes: [String]) -> Section<Self> {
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
          + "test whether a client library recovers."
      ).written { $0.isKept }
      let suite = SuiteSettings.keys(nodes)
      Key("suite", \.suite, suite.format, suite.explanation).listing(suite).otherwise("none")
        .page("how-to/fault-tests.md")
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
