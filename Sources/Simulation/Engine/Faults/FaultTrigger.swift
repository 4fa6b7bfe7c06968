import FaultlineConfiguration
import FaultlinePrimitives

/// An event that starts or ends a fault, such as "before the third rename on n2" or "when a node is elected".
package struct FaultTrigger: Hashable, Sendable {
  /// A category of system call. All categories except `send` operate on a file on disk. The order of the cases must
  /// match the corresponding C enum in `CTracer`.
  package enum Call: String, CaseIterable, Codable, Sendable {
    case write, truncate, sync, create, rename, remove, read, send

    /// The system calls that can change what a disk would contain after a power loss.
    package static let changes: [Call] = [.write, .truncate, .sync, .create, .rename, .remove]
  }

  package enum Event: Hashable, Codable, Sendable {
    case before([Call])
    case after([Call])
    /// The program wrote an output line that matches this regular expression.
    case line(String)
    /// The function with this name is called.
    case function(String)
    case cluster(ClusterEvent)
    /// The node value with this name changes.
    case value(String)

    /// Whether the event occurs inside a real process, which is halted at that point.
    package var isInProcess: Bool {
      switch self {
      case .before, .after, .line, .function: true
      case .cluster, .value: false
      }
    }
  }

  /// The nodes to watch for the event; empty for all nodes. Matching events on all of them count toward `nth`.
  package var nodes: [NodeID]
  /// Selects `nodes` when the trigger is armed; nil if they are fixed.
  package var selector: Selector?
  package var event: Event
  /// The text to which a value must change; nil for any change.
  package var expected: String?
  /// The time from the event until the trigger takes effect.
  package var delay = Nanoseconds.zero
  /// A glob pattern for the file's path or name; nil matches any file.
  package var path: String?
  /// Whether the trigger ignores events unless the node has unsynced file changes.
  package var needsUnsynced = false
  /// Which matching event fires the trigger: 1 for the first, 2 for the second, and so on. The count continues
  /// across restarts.
  package var nth: Int
  /// The maximum time to wait for the trigger; nil waits until the end of the run.
  package var timeout: Nanoseconds?

  package init(_ event: Event, on nodes: [NodeID] = [], path: String? = nil, nth: Int = 1) {
    self.nodes = nodes
    self.event = event
    self.path = path
    self.nth = nth
  }

  /// Describes the trigger, for example `before the 3rd rename of *.tmp on n2`.
  package func describe(_ names: (NodeID) -> String) -> String {
    let ending = (11...13).contains(nth % 100) || nth % 10 > 3 ? "th" : ["th", "st", "nd", "rd"][nth % 10]
    let ordinal = "the \(nth)\(ending)"
    func name(_ calls: [Call]) -> String { alternatives(calls.map(\.rawValue)) }
    let what =
      switch event {
      case .before(let calls): "before \(ordinal) \(name(calls))"
      case .after(let calls): "after \(ordinal) \(name(calls))"
      case .line(let pattern): "after \(ordinal) line matching \(quoted(pattern))"
      case .function(let name): "at \(ordinal) call of \(name)"
      case .cluster(let event): "after \(nth == 1 ? "" : ordinal + " ")'\(event.rawValue)'"
      case .value(let name): "after \(ordinal) change of \(name)" + (expected.map { " to \($0)" } ?? "")
      }
    let condition = (path.map { " of \($0)" } ?? "") + (needsUnsynced ? " with unsynced changes" : "")
    let place = nodes.isEmpty ? "" : " on " + alternatives(nodes.map(names))
    return (delay > .zero ? "\(Units.text(delay)) " : "") + what + condition + place
  }

  /// Returns the format of `when` and `until`: a map, or the name of a cluster event.
  package static func format(_ hosts: Hosts) -> Format<FaultTrigger> {
    let keys = keys(hosts)
    return Format(
      read: { field throws(ScenarioError) in
        if case .map = field.value.content { return try keys.read(field) }
        return FaultTrigger(.cluster(try field.word(ClusterEvent.self)))
      },
      write: { trigger in
        if case .cluster(let event) = trigger.event, trigger == FaultTrigger(trigger.event) {
          return .plain(event.rawValue)
        }
        return Tree.map(keys.write(trigger))
      }, schema: ["anyOf": [Format<ClusterEvent>.word.schema, keys.schema]])
  }

  /// The nodes to watch, as a scenario gives them; nil for the default.
  private var watched: Selector? {
    get { selector ?? (nodes.isEmpty ? nil : .hosts(nodes)) }
    set { if case .hosts(let hosts) = newValue { nodes = hosts.sorted() } else { selector = newValue } }
  }

  private static func watchedFormat(_ hosts: Hosts) -> Format<Selector> {
    let selector = Format<Selector>.selector(FaultContext(hosts: hosts))
    let list = Format<[NodeID]>.nodes(Array(hosts.names.prefix(hosts.nodes.count + hosts.clients)))
    return Format(
      read: { field throws(ScenarioError) in
        if case .list = field.value.content { return .hosts(try list.read(field)) }
        let selected = try selector.read(field)
        if case .hosts = selected { return .hosts(try list.read(field)) }
        return selected
      },
      write: { if case .hosts(let nodes) = $0 { list.write(nodes) } else { selector.write($0) } },
      schema: selector.schema)
  }

  /// Returns the keys of a fault's `when` section. If `nodes` is omitted, the parsed node list is empty.
  package static func keys(_ hosts: Hosts) -> Section<FaultTrigger> {
    Section("The event that triggers the fault.", FaultTrigger(.before([]))) {
      Key<FaultTrigger>(
        "nodes", watchedFormat(hosts),
        "The nodes or clients to watch for the event. A selector such as `leader` is resolved when the wait begins.",
        get: { $0.watched }, set: { $0.watched = $1 }
      ).otherwise("all nodes, or for an event in a process the fault's hosts")
      Key<FaultTrigger>(
        "event", Format<ClusterEvent>.word,
        "A cluster event: \(alternatives(ClusterEvent.allCases.map { "`\($0.rawValue)`" })).",
        get: { if case .cluster(let event) = $0.event { event } else { nil } }, set: { $0.event = .cluster($1) }
      ).page("how-to/hunt.md#events")
      Key<FaultTrigger>(
        "value", .text, "The name of a node value, such as `term`, whose change triggers the fault.",
        get: { if case .value(let name) = $0.event { name } else { nil } }, set: { $0.event = .value($1) })
      Key("is", \.expected, .text, "The text to which `value` must change, such as `candidate`.")
      Key<FaultTrigger>(
        "before", .calls,
        "The system calls before which the fault is triggered: one or more of `write`, `truncate`, `sync`, "
          + "`create`, `rename`, `remove`, `read` and `send`.",
        get: { if case .before(let calls) = $0.event, !calls.isEmpty { calls } else { nil } },
        set: { $0.event = .before($1) })
      Key<FaultTrigger>(
        "after", .calls, "The system calls after which the fault is triggered. See `before` for the values.",
        get: { if case .after(let calls) = $0.event { calls } else { nil } }, set: { $0.event = .after($1) })
      Key<FaultTrigger>(
        "line", .text, "A regular expression for the line of program output that triggers the fault.",
        get: { if case .line(let pattern) = $0.event { pattern } else { nil } }, set: { $0.event = .line($1) })
      Key<FaultTrigger>(
        "function", .text,
        "The name of a function, in an executable or shared library, that triggers the fault when called.",
        get: { if case .function(let name) = $0.event { name } else { nil } }, set: { $0.event = .function($1) })
      Key(
        "path", \.path, .text,
        "The files on which a system call triggers the fault, as a glob for the path or name, such as `*.wal`.")
      Key(
        "unsynced", \.needsUnsynced, .flag,
        "Whether the trigger ignores events unless the node has unsynced file changes."
      )
      .written { $0.needsUnsynced }
      Key(
        "nth", \.nth, .integer(1...1_000_000_000),
        "Which matching event triggers the fault: 1 is the first event after the fault's `at` time."
      ).written { $0.nth > 1 || $0.event.isInProcess }
      Key("delay", \.delay, .duration, "The time from the event until the fault begins or ends.")
        .written { $0.delay > .zero }
      Key(
        "within", \.timeout, .positiveDuration,
        "How long to wait for the trigger after the fault's `at` time. On timeout, the fault is skipped.")
    } check: { trigger, fields throws(ScenarioError) in
      let (kind, _) = try fields.exactlyOne(of: ["before", "after", "line", "function", "event", "value"])
      if kind != "value", let expected = fields.optional("is") {
        throw expected.keyError("this key requires `value`")
      }
      if !trigger.event.isInProcess, let unsynced = fields.optional("unsynced") {
        throw unsynced.keyError("this key applies only to system calls, lines and functions")
      }
      switch trigger.event {
      case .before(let calls) where !calls.contains(.send), .after(let calls) where !calls.contains(.send): break
      default:
        if let path = fields.optional("path") { throw path.keyError("a path applies only to file system calls") }
      }
    }
  }
}

extension Format<[FaultTrigger.Call]> {
  /// A system call category, or a list of categories.
  static let calls = Format(
    read: { field throws(ScenarioError) in
      try field.oneOrMore("system calls, such as write or sync").map(Format<FaultTrigger.Call>.word.read)
    },
    write: { $0.count == 1 ? .plain($0[0].rawValue) : .list($0.map { .plain($0.rawValue) }) },
    schema: [
      "anyOf": [
        Format<FaultTrigger.Call>.word.schema, ["type": "array", "items": Format<FaultTrigger.Call>.word.schema],
      ]
    ])
}
