import KeyValue
import Language
import Primitives
import RPC
import Scenarios

extension Scenario.WorkloadPlan {
  /// - Parameter duration: the duration of the run.
  static func keys(_ duration: Nanoseconds) -> Section<Scenario.WorkloadPlan> {
    Section(
      "The operations that clients send to the cluster. Either `rate` or `think` is required.",
      Scenario.WorkloadPlan(
        clients: 1, pacing: .rate(milliPerSecond: 0),
        operations: KVWorkload(weights: [50_000, 50_000], keys: .uniform(count: 16)), timeout: .seconds(1),
        calls: CallPolicy.keys(within: .seconds(1)).standard, start: .zero, stop: .zero + duration)
    ) {
      Key(
        "type", \.type, .workload,
        "What the clients do with a program of your own: `echo`, `broadcast`, `lin-kv` and others. For [servers](servers.md#clients), it is `commands` or `own`."
      ).page("your-own-programs.md#workloads")
      Key(
        "clients", \.clients, .integer(1...1_000),
        "The number of clients, up to 1,000. They are named `c1`, `c2` and so on, and each has its own host.")
      Key(
        "rate", \.rate, .rate,
        "The rate of operations over all clients, as a Poisson process. Each operation goes to a random live client."
      ).otherwise("required without `think`").written { $0.isGenerated }
      Key(
        "think", \.think, .duration,
        "How long a client waits after the end of an operation before it starts the next one."
      ).otherwise("required without `rate`")
      Key(
        "in_flight", \.inFlight, .integer(1...10_000),
        "The number of operations that each client has in flight at the same time. Only with `think`."
      ).otherwise("1")
      Key(
        "mix", \.operations.weights, .mix,
        "The share of each kind of operation. The shares must add up to 100 %."
      ).page("scenarios.md#operations").written { $0.isStore }
      Key(
        "reads", \.operations.reads, .reads,
        "How servers answer a `get`: one kind of read, or a map with the shares of several kinds."
      ).page("scenarios.md#operations").written { $0.type == nil }
      Key(
        "keys", \.operations.keys, .keys,
        "The number of different keys, or their distribution: `{uniform: {count: N}}` or `{zipf: {count: N, exponent: 0.99}}`."
      ).written { $0.isGenerated }
      Key(
        "topology", \.topology,
        .word([
          "grid": .grid, "line": .line, "total": .total, "tree": .tree, "tree2": .tree2, "tree3": .tree3,
          "tree4": .tree4,
        ]),
        "For the workload `broadcast`: which neighbors each node is given."
      ).written { $0.type == "broadcast" }
      Key("value_size", \.operations.valueSize, .size(8...65_536), "The size of each written value.")
        .written { $0.type == nil }
      Key(
        "timeout", \.timeout, .positiveDuration,
        "The time limit of an operation, including its retries. If no answer arrives in time, the outcome is unknown."
      ).written { $0.isGenerated }
      Key(
        "sessions", \.usesSessions, .flag,
        "Whether clients write within sessions, so that a repeated request is applied only once."
      ).written { $0.type == nil }
      Key(
        "retry", \.calls, { CallPolicy.keys(within: $0?.timeout ?? .seconds(1)).format },
        "How clients retry operations."
      ).page("calls.md#a-call").listing(CallPolicy.keys(within: .seconds(1))).written { $0.type == nil }
      Key(
        "start", \.start, .moment,
        "The time at which clients start to send operations, counted from the start of the run.")
      Key(
        "stop", \.stop, .moment,
        "The time at which clients stop sending new operations, counted from the start of the run."
      ).otherwise("the end of the run")
      Key(
        "only", \.only, .numbers,
        "The numbers of the operations that clients send, in ascending order. All others are left out."
      ).otherwise("all")
    } check: { workload, fields throws(ScenarioError) in
      try workload.check(fields, duration)
    }
  }

  private mutating func check(_ fields: FieldReader, _ duration: Nanoseconds) throws(ScenarioError) {
    if isGenerated, try fields.exactlyOne(of: ["rate", "think"]).key == "rate",
      let inFlight = fields.optional("in_flight")
    {
      throw ScenarioError(at: inFlight.keyPlace, "\(inFlight.name) goes with 'think'; found it beside 'rate'")
    }
    if let type { try check(type, fields) }
    if type != "broadcast", let topology = fields.optional("topology") {
      throw topology.keyError("only the workload 'broadcast' has this key; remove it")
    }
    if fields.optional("retry") == nil { calls = CallPolicy.keys(within: timeout).standard }
    let (first, last) = (fields.optional("start"), fields.optional("stop"))
    if let last, stop > .zero + duration {
      throw last.mismatch(expected: "a moment within the duration of \(Units.text(duration))")
    }
    guard start >= stop else { return }
    throw ScenarioError(
      at: (first ?? last)?.value.place ?? fields.place,
      "\(fields.name): the start, \(Spelling.moment(start)), is not before the stop, \(Spelling.moment(stop))")
  }

  private var kind: WorkloadType? { Scenario.programs.lazy.flatMap { $0.workloads }.first { $0.name == type } }
  fileprivate var isGenerated: Bool { kind?.isGenerated ?? true }
  /// Whether the scenario makes the operations of a key-value store.
  fileprivate var isStore: Bool { isGenerated && kind?.isStore ?? true }

  /// Rejects keys that have no meaning for this type of workload.
  private mutating func check(_ type: String, _ fields: FieldReader) throws(ScenarioError) {
    let pacing = isGenerated ? [] : ["rate", "think", "in_flight", "keys", "timeout", "only"]
    for key in ["reads", "value_size", "sessions", "retry"] + (isStore ? [] : ["mix"]) + pacing {
      guard let field = fields.optional(key) else { continue }
      throw field.keyError("the workload '\(type)' has no such key; remove it")
    }
    guard isStore, let possible = kind?.mix else { return }
    guard let mix = fields.optional("mix") else {
      operations.weights = KVOperation.Kind.allCases.map { possible[$0] ?? 0 }
      return
    }
    for (kind, weight) in zip(KVOperation.Kind.allCases, operations.weights)
    where weight > 0 && possible[kind] == nil {
      let names = KVOperation.Kind.allCases.filter { possible[$0] != nil }.map(\.name.description)
      throw (mix.inner(kind.name.description) ?? mix).keyError(
        "the workload '\(type)' has no operation '\(kind.name)'; expected \(alternatives(names))")
    }
  }

  // MARK: Pacing

  fileprivate var rate: UInt64? {
    get { if case .rate(let rate) = pacing { rate } else { nil } }
    set { if let newValue { pacing = .rate(milliPerSecond: newValue) } }
  }

  fileprivate var think: Nanoseconds? {
    get { if case .think(let time, _) = pacing { time } else { nil } }
    set { if let newValue { pacing = .think(newValue, inFlight: inFlight ?? 1) } }
  }

  fileprivate var inFlight: Int? {
    get { if case .think(_, let inFlight) = pacing { inFlight } else { nil } }
    set { if let newValue, let think { pacing = .think(think, inFlight: newValue) } }
  }
}

extension Format<KeyDistribution> {
  fileprivate static var keys: Format {
    let count = Format<Int>.integer(1...1_000_000)
    let exponent = Format<Int>.thousandths(0, 5_000, "a number from 0 to 5")
    let (uniform, zipf) = ("All keys are equally likely.", "Key k has the weight 1/kˢ, where s is the exponent.")
    return Format(
      read: { field throws(ScenarioError) in
        guard case .map = field.value.content else { return .uniform(count: try count.read(field)) }
        let fields = try FieldReader(field.value, name: field.name, keys: ["uniform", "zipf"])
        let (kind, inner) = try fields.exactlyOne(of: ["uniform", "zipf"])
        let keys = try FieldReader(
          inner.value, name: inner.name, keys: kind == "uniform" ? ["count"] : ["count", "exponent"])
        let number = try count.read(keys.required("count"))
        if kind == "uniform" { return .uniform(count: number) }
        return .zipf(count: number, exponentThousandths: try exponent.read(keys.required("exponent")))
      },
      write: { keys in
        switch keys {
        case .uniform(let number): count.write(number)
        case .zipf(let number, let power):
          "{zipf: {count: \(number), exponent: \(exponent.write(power))}}"
        }
      },
      schema: [
        "anyOf": [
          count.schema,
          ScenarioSchema.map(
            uniform, required: ["uniform"],
            [("uniform", ScenarioSchema.map(uniform, required: ["count"], [("count", count.schema)]))]),
          ScenarioSchema.map(
            zipf, required: ["zipf"],
            [
              (
                "zipf",
                ScenarioSchema.map(
                  zipf, required: ["count", "exponent"], [("count", count.schema), ("exponent", exponent.schema)])
              )
            ]),
        ]
      ])
  }
}

extension Format<String> {
  /// A type of workload of any program.
  fileprivate static var workload: Format {
    let types = Scenario.programs.flatMap { $0.workloads }.map(\.name)
    return Format(
      read: { field throws(ScenarioError) in try field.word(of: types) }, write: Spelling.word,
      schema: ["enum": .words(types)])
  }
}

// MARK: - Shares

extension Format<[UInt64]> {
  /// The numbers of operations, in ascending order.
  fileprivate static let numbers = Format(
    read: { field throws(ScenarioError) in
      var numbers: [UInt64] = []
      for element in try field.list("a list of operations' numbers") {
        let number = try element.integer(in: 0...UInt64.max)
        guard numbers.last.map({ $0 < number }) ?? true else {
          throw element.mismatch(expected: "numbers in ascending order, each once")
        }
        numbers.append(number)
      }
      return numbers
    },
    write: { Spelling.list($0.map { "\($0)" }) },
    schema: ["type": "array", "items": ["type": "integer", "minimum": 0]])

  /// The shares of the kinds of operations, in thousandths of a percent.
  fileprivate static var mix: Format {
    let shares = shares(KVOperation.Kind.allCases.map(\.name.description))
    return Format(
      read: { field throws(ScenarioError) in
        let weights = try shares.read(field)
        // `append` makes lists and `add` makes sets, which cannot be combined with `put`, `delete` or `cas`. A run has
        // only one of the two, because the checker treats them differently.
        for kind in [KVOperation.Kind.append, .add] where weights[Int(kind.rawValue)] > 0 {
          let other = KVOperation.Kind.allCases.first {
            $0 != kind && $0 != .get && weights[Int($0.rawValue)] > 0
          }
          guard let other else { continue }
          throw field.error("'\(kind.name)' goes with 'get' alone; found it beside '\(other.name)'")
        }
        return weights
      },
      write: shares.write, schema: shares.schema)
  }

  /// The shares of the read modes, in thousandths of a percent.
  fileprivate static var reads: Format {
    let names = ["log", "read_index", "lease", "follower", "session", "stale", "local"]
    let shares = shares(names)
    return Format(
      read: { field throws(ScenarioError) in
        var weights = [UInt64](repeating: 0, count: names.count)
        if case .map = field.value.content {
          weights = try shares.read(field)
        } else {
          let word = try field.word(of: names)
          weights[names.firstIndex(of: word)!] = 100_000
        }
        return weights
      },
      write: { weights in weights.firstIndex(of: 100_000).map { names[$0] } ?? shares.write(weights) },
      schema: ["anyOf": [["enum": .words(names)], shares.schema]])
  }

  /// A map of percentages that add up to 100 %, stored in thousandths of a percent, in the order of `names`.
  private static func shares(_ names: [String]) -> Format {
    let share = Format<UInt64>.parts(decimals: 3, 0...100_000, "a percentage such as 40%")
    return Format(
      read: { field throws(ScenarioError) in
        let fields = try FieldReader(field.value, name: field.name, keys: names)
        var shares: [UInt64] = []
        for name in names {
          shares.append(try fields.optional(name).map { field throws(ScenarioError) in try share.read(field) } ?? 0)
        }
        let sum = shares.reduce(0, +)
        guard sum == 100_000 else {
          throw ScenarioError(
            at: field.value.place,
            "\(field.name) adds up to \(Units.decimalText(sum, scale: 3))%; expected exactly 100%")
        }
        return shares
      },
      write: { shares in Spelling.map(zip(names, shares).filter { $0.1 > 0 }.map { ($0, share.write($1)) }) },
      schema: ScenarioSchema.map("Shares, which must add up to 100 %.", names.map { ($0, share.schema) }))
  }
}
