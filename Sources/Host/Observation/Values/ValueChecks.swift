import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineTelemetry

/// One report of a node, with what the node had reported before since its server started.
struct ValueObservation {
  package let node: Int
  package let name: String
  let at: Instant
  let report: ValueReport
  /// The values that an output line last reported.
  let logged: [String: String]

  var observation: Evidence.Observation { Evidence.Observation(of: node, at: at) }
  var origin: String { "\(name) at \(HumanFormat.moment(at.nanoseconds))" }
}

package struct ValueViolation {
  let invariant: StaticText
  let detail: String
  var clues: [Clue] = []
}

/// What the reports of a run have shown about one rule that was not violated.
enum ValueEvidence {
  case shown(String, Evidence)
  case lacking(String)
}

/// A safety rule that each report must satisfy.
protocol ValueCheck {
  /// The values without which the rule cannot be checked.
  var names: [String] { get }
  mutating func observe(_ observation: ValueObservation) -> ValueViolation?
  /// Called when a node's server starts. `keepsData` is false if its disk was emptied or damaged.
  mutating func observeStart(of node: Int, keepsData: Bool)
  var evidence: ValueEvidence { get }
}

extension ValueCheck {
  mutating func observeStart(of node: Int, keepsData: Bool) {}
}

/// Election safety: at most one node leads in a term (Raft paper, figure 3).
struct OneLeaderCheck: ValueCheck {
  let names = [ValueName.term, ValueName.role]
  private var leaders: [String: (node: Int, origin: String, at: Instant)] = [:]

  package mutating func observe(_ observation: ValueObservation) -> ValueViolation? {
    let report = observation.report
    // Only a report of the role is a claim: a deposed leader often logs its new term before its new role. A polled
    // role may be older than a logged term.
    let term = report.values[ValueName.term] ?? (report.isPolled ? nil : observation.logged[ValueName.term])
    guard report.claimsLeadership == true, let term else { return nil }
    let first = leaders[term] ?? (observation.node, observation.origin, observation.at)
    leaders[term] = first
    guard first.node != observation.node else { return nil }
    return ValueViolation(
      invariant: "one-leader-per-term",
      detail: "term \(term) has two leaders: \(first.origin) and \(observation.origin)")
  }

  var evidence: ValueEvidence {
    guard leaders.isEmpty else {
      let claims = leaders.values.map { Evidence.Observation(of: $0.node, at: $0.at) }
      return .shown(
        "one leader in each of \(HumanFormat.count(UInt64(leaders.count), "term"))", Evidence(.values, claims))
    }
    return .lacking(
      "no node reported the role 'leader' with its term; take both from output lines or from one command, and use "
        + "`names` if the role has another name")
  }
}

struct AgreementCheck: ValueCheck {
  private let value: String
  private let keys: [String]
  private let isSingleNode: Bool
  private var firstReports: [[String]: (text: String, node: Int, origin: String, at: Instant)] = [:]
  private var comparedKeys: Set<[String]> = []
  /// The reports that were compared with that of another node.
  private var compared: [Evidence.Observation] = []

  init(_ value: String, keys: [String], isSingleNode: Bool) {
    self.value = value
    self.keys = keys
    self.isSingleNode = isSingleNode
  }

  var names: [String] { [value] + keys }

  package mutating func observe(_ observation: ValueObservation) -> ValueViolation? {
    // Values from different reports may belong to different moments.
    let key = keys.compactMap { observation.report.values[$0] }
    guard let text = observation.report.values[value], key.count == keys.count else { return nil }
    guard let first = firstReports[key] else {
      firstReports[key] = (text, observation.node, observation.origin, observation.at)
      if isSingleNode { compared.append(observation.observation) }
      return nil
    }
    if first.node != observation.node, comparedKeys.insert(key).inserted {
      compared.append(Evidence.Observation(of: first.node, at: first.at))
    }
    if comparedKeys.contains(key) || isSingleNode { compared.append(observation.observation) }
    guard first.text != text else { return nil }
    let place = zip(keys, key).map { "\($0) \($1)" }.listed
    return ValueViolation(
      invariant: "agree",
      detail:
        "“\(value)” differs for \(place): \(first.text) on \(first.origin), and \(text) on \(observation.origin)",
      clues: [.name(value)])
  }

  var evidence: ValueEvidence {
    guard !firstReports.isEmpty else {
      return .lacking("no single line, scrape or command reported \(names.map { "'\($0)'" }.listed) together")
    }
    guard !comparedKeys.isEmpty || isSingleNode else {
      return .lacking("no two nodes reported '\(value)' for the same \(keys.listed)")
    }
    let detail = "\(value) agreed for \(HumanFormat.count(UInt64(comparedKeys.count), "value")) of \(keys.listed)"
    return .shown(detail, Evidence(.values, compared, after: [.lastFault, .restarts]))
  }
}

struct MonotonicCheck: ValueCheck {
  private let value: String
  private let isDurable: Bool
  private var highest: [Int: (number: ReportedNumber, text: String, at: Instant, hasRestarted: Bool)] = [:]
  /// Whether the rule says nothing unless a node has reported the value twice.
  private var needsComparison: Bool
  private var invalidText: String?
  private var reports: [Evidence.Observation] = []
  private let scopes: [Evidence.Scope]

  init(_ value: String, isDurable: Bool, needsComparison: Bool) {
    self.value = value
    self.needsComparison = needsComparison
    self.isDurable = isDurable
    scopes = isDurable || needsComparison ? [.restarts] : []
  }

  var names: [String] { [value] }

  mutating func observeStart(of node: Int, keepsData: Bool) {
    if isDurable, keepsData { highest[node]?.hasRestarted = true } else { highest[node] = nil }
  }

  package mutating func observe(_ observation: ValueObservation) -> ValueViolation? {
    guard let text = observation.report.values[value] else { return nil }
    guard let number = ReportedNumber(text) else {
      invalidText = invalidText ?? text
      return nil
    }
    reports.append(observation.observation)
    if highest[observation.node] != nil { needsComparison = false }
    guard let old = highest.updateValue((number, text, observation.at, false), forKey: observation.node),
      number < old.number
    else { return nil }
    return ValueViolation(
      invariant: old.hasRestarted ? "durable" : "monotonic",
      detail: "“\(value)” fell from \(old.text) at \(HumanFormat.moment(old.at.nanoseconds)) to \(text) on "
        + observation.origin + (old.hasRestarted ? ", after a restart" : ""), clues: [.name(value)])
  }

  var evidence: ValueEvidence {
    if let invalidText { return .lacking("found '\(invalidText)' as the value '\(value)'; expected a number") }
    guard !needsComparison else { return .lacking("no node reported '\(value)' twice") }
    return .shown("\(value) never fell", Evidence(.values, reports, after: scopes))
  }
}

/// A reported number. Integers are compared exactly, because a `Double` cannot tell large timestamps apart.
struct ReportedNumber: Comparable {
  private let approximate: Double
  private let exact: Int128?

  init?(_ text: String) {
    let isHexadecimal = text.hasPrefix("0x")
    exact = isHexadecimal ? Int128(text.dropFirst(2), radix: 16) : Int128(text)
    guard let approximate = exact.map(Double.init) ?? Double(text), approximate.isFinite else { return nil }
    self.approximate = approximate
  }

  static func < (left: ReportedNumber, right: ReportedNumber) -> Bool {
    guard let one = left.exact, let other = right.exact else { return left.approximate < right.approximate }
    return one < other
  }
}
