import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineTelemetry

extension TelemetrySettings {
  /// Returns the maximum number of times that metrics are sampled in a run. Without this limit, the samples could
  /// take up gigabytes.
  package static func maxSamples(nodes: Int) -> Int64 { Int64(max(20, 15_000 / max(5, nodes))) }

  static let keys = Section("Settings for spans and metrics. They do not affect the run.", TelemetrySettings()) {
    Key("sampler", \.sampler, .sampler, "Which spans are recorded.")
      .otherwise("all spans, except in a mesh with many requests").page("reference/telemetry.md#sampling")
    Key("tail", \.tail, TailSampler.keys.format, TailSampler.keys.explanation).listing(TailSampler.keys).otherwise(
      "all traces")
    Key(
      "propagation", \.propagation, .propagation,
      "The trace header formats, globally or per host: `{n1: b3, n2: none, others: tracecontext}`."
    ).page("reference/telemetry.md#propagation")
    Key(
      "baggage", \.baggage, .baggage,
      "The W3C baggage attached to each operation. Its entries become attributes of every span that it reaches.")
    Key(
      "interval", \.interval, .positiveDuration,
      "The metrics sampling interval, in whole milliseconds."
    )
    .otherwise("`1s`, or more in long runs and large clusters")
    Key(
      "series_limit", \.seriesLimit, .integer(1...1_000_000),
      "The maximum number of series per metric. Excess series are aggregated into a series with the label `otel_metric_overflow`."
    )
    Key(
      "histograms", \.histogramsAreExponential, .word(["explicit": false, "exponential": true]),
      "The bucket layout of histograms in OTLP output: `explicit` or `exponential`.")
  }

  /// Validates the settings that depend on other sections.
  func check(_ field: Field, _ hosts: Hosts, lasting duration: Nanoseconds) throws(ScenarioError) {
    for (name, entry) in field.inner("propagation")?.entries ?? []
    where name != "others" && hosts.number(of: name) == nil {
      throw entry.keyError("there is no such host; expected the name of a node or a client, or 'others'")
    }
    guard let interval, let field = field.inner("interval") else { return }
    let limit = Self.maxSamples(nodes: hosts.nodes.count)
    guard interval.count % 1_000_000 == 0, duration.count / interval.count <= limit else {
      throw field.mismatch(
        expected: "a whole number of milliseconds, large enough that the run has at most \(limit) samples")
    }
  }
}

extension TailSampler {
  fileprivate static let keys = Section(
    "Keeps only some traces after the run: violations and their linked traces, the slowest 1%, and 1% of the rest.",
    TailSampler()
  ) {
    Key("errors", \.keepsErrors, .flag, "Whether traces with an error are kept.")
  }
}

extension Sampler {
  fileprivate static let words = ["always_on", "always_off"]
  private static let kinds = ["ratio", "rate", "parent_based", "by_name"]
  /// The format of a nested sampler, whose contents the schema does not validate.
  private static let inner = Format(
    read: Sampler.init, write: \.written, schema: ["anyOf": [["enum": .words(words)], ["type": "object"]]])

  private static let branches = Section("Selects a sampler based on the parent span.", Branches()) {
    Key("root", \.root, inner, "The sampler for spans without a parent.")
    Key("remote_sampled", \.remoteSampled, inner, "The sampler for spans with a sampled remote parent.")
    Key("remote_not_sampled", \.remoteNotSampled, inner, "The sampler for spans with an unsampled remote parent.")
    Key("local_sampled", \.localSampled, inner, "The sampler for spans with a sampled local parent.")
    Key("local_not_sampled", \.localNotSampled, inner, "The sampler for spans with an unsampled local parent.")
  }

  fileprivate static var schema: SchemaValue {
    let values: [SchemaValue] = [
      Format.percentage.schema, Format.rate.schema, branches.schema,
      ["type": "object", "additionalProperties": inner.schema],
    ]
    return [
      "anyOf": [
        ["enum": .words(words)],
        ScenarioSchema.map(
          "The sampler that decides which spans are recorded.", zip(kinds, values).map { ($0, $1) }),
      ]
    ]
  }

  fileprivate init(_ field: Field) throws(ScenarioError) {
    guard field.entries != nil else {
      let expected = "always_on, always_off, or a map with \(alternatives(Self.kinds))"
      let index = try field.parsed(expected) { Self.words.firstIndex(of: $0) }
      self = index == 0 ? .alwaysOn : .alwaysOff
      return
    }
    let (kind, value) = try FieldReader(field.value, name: field.name, keys: Self.kinds).exactlyOne(of: Self.kinds)
    switch kind {
    case "ratio": self = .ratio(try value.percentage())
    case "rate": self = .rate(try Format.rate.read(value))
    case "parent_based": self = .parentBased(try Self.branches.read(value))
    default:
      guard let entries = value.entries else {
        throw value.mismatch(expected: "a map such as {put: always_on, others: always_off}")
      }
      let known = SpanType.allCases.map(\.definition.name.description)
      var rules: [Rule] = []
      for (name, entry) in entries where name != "others" {
        guard name != "operation" else {
          throw entry.keyError("'operation' is not a span name; use the name of a specific operation, such as put")
        }
        // The names of operations have no dot, and each program has its own.
        guard !name.contains(".") || known.contains(name) else {
          throw entry.keyError("no span has this name" + suggestion(for: name, among: known))
        }
        rules.append(Rule(name, try Sampler(entry)))
      }
      self = .byName(rules, others: try value.inner("others").map(Sampler.init) ?? .alwaysOn)
    }
  }

  fileprivate var written: Tree {
    switch self {
    case .alwaysOn: return .plain("always_on")
    case .alwaysOff: return .plain("always_off")
    case .ratio(let ratio): return .map("ratio", Format.percentage.write(ratio))
    case .rate(let rate): return .map("rate", Format.rate.write(rate))
    case .parentBased(let branches): return .map("parent_based", .map(Self.branches.write(branches)))
    case .byName(let rules, let others):
      let named: Tree.Pairs = rules.map { ($0.name, $0.sampler.written) }
      return .map("by_name", .map(named + [("others", others.written)], quoting: { $0 != "others" }))
    }
  }
}

extension Format<Sampler> {
  package static let sampler = Format(read: Sampler.init, write: \.written, schema: Sampler.schema)
}

extension Format<[Propagator]> {
  private static let words = Propagator.allCases.map(\.rawValue) + ["none"]

  package static let propagators = Format(
    read: { field throws(ScenarioError) in
      var all: [Propagator] = []
      for element in try field.oneOrMore(alternatives(words)) {
        if let each = Propagator(rawValue: try element.word(of: words)), !all.contains(each) { all.append(each) }
      }
      return all
    },
    write: { $0.isEmpty ? .plain("none") : .list($0.map { .plain($0.rawValue) }) },
    schema: ["anyOf": [["enum": .words(words)], ["type": "array", "items": ["enum": .words(words)]]]])
}

extension Format<TelemetrySettings.Propagation> {
  private static let list = Format<[Propagator]>.propagators

  fileprivate static let propagation = Format(
    read: { field throws(ScenarioError) in
      var propagation = Value()
      for (name, entry) in field.entries ?? [("others", field)] { propagation.hosts[name] = try list.read(entry) }
      propagation.others = propagation.hosts.removeValue(forKey: "others") ?? propagation.others
      return propagation
    },
    write: { propagation in
      let hosts = propagation.hosts.sorted { $0.key < $1.key }.map {
        ($0.key, list.write($0.value))
      }
      let others = list.write(propagation.others)
      return hosts.isEmpty ? others : Tree.map(hosts + [("others", others)], quoting: CanonicalYAML.isAmbiguous)
    },
    schema: ["anyOf": [list.schema, ["type": "object", "additionalProperties": list.schema]]])
}

extension Format<Baggage> {
  fileprivate static let baggage = Format(
    read: { field throws(ScenarioError) in
      guard let entries = field.entries else { throw field.mismatch(expected: "a map such as {tenant: blue}") }
      var baggage = Baggage()
      for (key, entry) in entries where !baggage.append(key, try entry.text("a string")) {
        throw entry.keyError(
          "expected a key without spaces and separators, and at most 180 members of 8192 bytes in total")
      }
      return baggage
    },
    write: { Tree.map($0.members.map { ($0.key, .string($0.value)) }, quoting: { _ in true }) },
    schema: Format<[String: String]>.texts.schema)
}
