import FaultlineClients
import FaultlineConfiguration
import FaultlineEngine
import FaultlineObservation
import FaultlineProcesses
import FaultlineRuntime
import FaultlineSystem
import FaultlineTestControl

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
      ).page("how-to/servers.md#start")
      Key("ready_within", \.readyWithin, .positiveDuration, "The timeout for the cluster to become ready.")
        .written { $0.readyWithin != ServerSettings(nodes: []).readyWithin }
      Key("absent", \.absent, .nodes(nodes), "The nodes that stay out of the cluster until an action starts them.")
        .written { !$0.absent.isEmpty }.otherwise("none")
      let membership = MembershipSettings.keys(nodes)
      Key("membership", \.membership, membership.format, membership.explanation).listing(membership).otherwise(
        "none"
      )
      .page("how-to/heal-a-cluster.md#heal-real-servers")
      let healing = ServerHealingSettings.keys(nodes)
      Key("healing", \.healing, healing.format, healing.explanation).listing(healing).otherwise("none")
        .page("how-to/heal-a-cluster.md#heal-real-servers")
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
      Key(
        "notes", \.notes, .list("sentences"), "Warnings to print before a run, for example about Compose file keys."
      )
      .written { !$0.notes.isEmpty }.otherwise("none")
      Key(
        "dns", \.usesNameServer, .flag,
        "Whether `/etc/hosts` omits the nodes, so that every lookup reaches the name server. This is always so with "
          + "the faults `dns` and `new_address`, in test suites, and in hunts of services."
      ).written { $0.usesNameServer }
      Program.cpusKey.within(\.program)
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
      cpusKey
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
        .listing(ToxiproxySettings.keys).page("how-to/tests.md#toxiproxy")
      clientKey(nodes)
    }
  }

  /// A variant cannot set this key, because a node keeps its machine.
  fileprivate static var cpusKey: Key<Self> {
    Key(
      "cpus", \.declaredCPUs, .integer(1...MachineImage.maxCPUs),
      "The number of CPUs that programs see. Threads still run one at a time."
    ).otherwise("1, or chosen by the seed with `threads: random`")
  }

  fileprivate static func clientKey(_ nodes: [String]) -> Key<Self> {
    let keys = ClientSettings.keys(nodes)
    return Key("client", \.client, keys.format, keys.explanation)
      .written { $0.client != ClientSettings() }.listing(keys).page("how-to/servers.md#clients")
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
        .page("how-to/servers.md#start")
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
      Key("metrics", \.metrics, MetricsEndpoint.keys.format, MetricsEndpoint.keys.explanation).listing(
        MetricsEndpoint.keys
      ).otherwise(
        "none"
      )
      .page("how-to/invariants.md#metrics")
      Key("traces", \.exportsTraces, .flag, "Whether the node runs an OTLP/HTTP receiver on port 4318.")
        .written { $0.exportsTraces }.page("how-to/invariants.md#traces")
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
    Section("Defines the value `role` from output lines, so that faults can select the `leader`.", Self()) {
      Key(
        "from", \.from, placeholders.pattern,
        "A regular expression for the line that a server logs when it becomes the leader."
      ).required
      Key(
        "until", \.until, placeholders.pattern,
        "A regular expression for the line that a server writes when it loses leadership.")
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
