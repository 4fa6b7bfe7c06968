import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineReports
import FaultlineWorld

/// The outcome of a run and its causes, in a few sentences, and the time window that shows them.
package struct RunStory {
  let record: RunRecord
  var summary: RunSummary { record.summary }

  /// The last relevant events before the failure, and the failure itself, in order; empty if nothing went wrong.
  package private(set) var course: [Turn] = []

  package init(_ record: RunRecord) {
    self.record = record
    course = findCourse()
  }

  /// `leader-isolated broke election-safety at 12.437 s on n3: two leaders in term 5.`
  /// It is never shortened, because it is the only place that names the cause.
  package var headline: String { "\(summary.scenario) \(summary.sentence)." }

  /// The causes, in one or two sentences each; empty if the run passed.
  package var why: [String] {
    guard summary.verdict != .pass else { return [] }
    var sentences: [String] = []
    if let explanation = record.explanation, !headline.contains(explanation.sentence) {
      sentences.append(explanation.sentence.asSentence)
    }
    for expectation in missed.dropFirst(summary.violations.isEmpty ? 1 : 0) {
      sentences.append("Also missed: \(expectation.name), \(expectation.detail)".asSentence)
    }
    sentences += missed.compactMap { expectation in
      Self.meanings.first { expectation.name.hasPrefix($0.name) }.map { "“\($0.name.inWords)” counts \($0.words)." }
    }
    sentences += repetitions
    if let moment {
      if let trigger { sentences.append(trigger) }
      if let roles = roles(at: moment) { sentences.append(roles) }
      sentences.append(faults(before: moment))
    } else if record.faults.isEmpty {
      sentences.append(faults(before: 0))
    } else {
      let bit = record.faults.filter { !$0.occurrences.isEmpty }.prefix(5).map { "\($0.name) (\($0.inWords))" }
      if !bit.isEmpty {
        sentences.append("What was done to the cluster: \(bit.joined(separator: "; "))".asSentence)
      }
    }
    return sentences
  }

  /// Explanations for measures with names that do not say what is counted.
  private static let meanings: [(name: String, words: String)] = [
    ("thrash", "actions that were done again to the same node within a minute"),
    ("false_alarms", "diagnoses that no fault explains"),
    ("wrong_actions", "actions against what no fault explains"),
    ("incidents_open", "incidents still open a minute after what caused them was over"),
  ]

  private var missed: [Finding] { summary.expectations.filter { $0.outcome == .violated && $0.name != "safety" } }

  /// The most relevant time of a failed run, usually that of the failure; nil if there is none.
  package var moment: Int64? {
    if let violation = summary.violations.first { return violation.atNS }
    if let explanation = record.explanation { return explanation.operation.end_ns ?? explanation.operation.call_ns }
    if let end = record.proof?.end { return RunRecord.moment(end) }
    guard summary.verdict == .violation else { return nil }
    // The first incident that a loop closed too early, or else the first one that was diagnosed a second time.
    if let early = summary.incidents.first(where: { !faultsStillActing(as: $0).isEmpty }) { return early.endNS }
    if let again = again.first { return again[1].atNS }
    return lastHeal ?? longestSilence?.lowerBound
  }

  /// What the process did when it violated an invariant. The run ends with this event.
  private var trigger: String? {
    guard let trace = record.trace, let violation = summary.violations.first, let node = violation.node,
      let last = trace.events.last, last.at == violation.atNS,
      trace.processes.firstIndex(of: node) == Int(last.process)
    else { return nil }
    switch last.kind {
    case .message where last.detail > 0, .request where last.detail > 0:
      let place = Int(last.detail) - 1
      let message = trace.messages[place]
      let words = trace.words(of: place)
      let kind = trace.kinds[Int(message.kind)]
      let sender = trace.processes[Int(message.from)]
      let waited = message.outcome == .waited
      return "It happened as \(node) took in \(kind) from \(sender)\(words.isEmpty ? "" : " (\(words))"), "
        + "sent at \(HumanFormat.moment(trace.sentAt(place)))"
        + "\(waited ? ", which had waited there since \(HumanFormat.moment(trace.endedAt(place)))" : "")."
    case .timer: return "It happened as a timer of \(node) fired."
    case .sync: return "It happened as a sync of \(node) ended."
    case .start: return "It happened as \(node) started."
    default: return nil
    }
  }

  /// The process that the page shows first: the one that violated an invariant, that closed an incident too early or
  /// diagnosed it again, or that is named in a missed expectation; empty if there is none.
  package var subject: String {
    if let node = summary.violations.first?.node { return node }
    if let early = summary.incidents.first(where: { !faultsStillActing(as: $0).isEmpty }) { return early.node }
    if let again = again.first { return again[0].node }
    let words = missed.flatMap { $0.detail.split { !$0.isLetter && !$0.isNumber } }.map(String.init)
    return words.first { record.processes.contains($0) } ?? ""
  }

  // MARK: Loops

  /// Incidents with the same cause and subject that the same node diagnosed more than once, in the order of their
  /// second diagnosis.
  private var again: [[RunSummary.Incident]] {
    summary.incidents.grouped { [$0.node, $0.cause, $0.subject] }.map(\.elements).filter { $0.count > 1 }
      .sorted { $0[1].atNS < $1[1].atNS }
  }

  /// Incidents that were diagnosed repeatedly, one sentence for each: `n3 diagnosed link loss of n4 5 times (at 23.823
  /// s, …), and 4 times took it to be over while “…” still acted.`
  private var repetitions: [String] {
    guard summary.violations.isEmpty, record.explanation == nil else { return [] }
    return again.prefix(3).map { group in
      let first = group[0]
      let count = group.count
      let times = group.prefix(4).map { HumanFormat.moment($0.atNS) }.joined(separator: ", ")
      let deeds = Set(group.flatMap(\.actions).map(\.remedy)).sorted()
      var sentence =
        "\(first.node) diagnosed \(first.cause.inWords) of \(first.subject) \(count) times (at \(times)\(count > 4 ? ", …" : ""))"
      if !deeds.isEmpty { sentence += ", did \(Self.list(deeds))" }
      var early: [String: Int] = [:]
      for incident in group {
        for name in faultsStillActing(as: incident) { early[name, default: 0] += 1 }
      }
      for (name, times) in early.sorted(by: { $0.key < $1.key }) {
        sentence += ", and \(times == 1 ? "once" : "\(times) times") took it to be over while “\(name)” still acted"
      }
      return sentence + "."
    }
  }

  /// The names of the faults on the hosts of an incident that were still active when the incident was closed. Incidents
  /// about a dead node are excluded, because they are closed when other nodes have taken over.
  func faultsStillActing(as incident: RunSummary.Incident) -> [String] {
    guard incident.isTrue, incident.end == "closed", let end = incident.endNS, incident.cause != "node_down" else {
      return []
    }
    return acting(on: [incident.node, incident.subject], at: end)
  }

  /// The names of the faults that affect any of these hosts at this moment.
  private func acting(on names: [String], at moment: Int64) -> [String] {
    let hosts = Set(names.compactMap { record.processes.firstIndex(of: $0) })
    let acting = record.strikes.filter {
      $0.from <= moment && ($0.until ?? .max) > moment && !hosts.isDisjoint(with: $0.hosts)
    }
    return acting.map(\.fault).distinct.map { record.faults[$0].name }
  }

  /// The end of the last fault that ended before the run did.
  private var lastHeal: Int64? { record.strikes.compactMap(\.until).filter { $0 < summary.virtualNS }.max() }

  /// The longest period in which no operation succeeded; nil if there were no operations.
  private var longestSilence: Range<Int64>? {
    let times = record.operations.filter { $0.outcome == .ok }.compactMap(\.end).sorted()
    guard let first = record.operations.first?.call else { return nil }
    // Sorted, because the times may be out of order if the files belong to different runs.
    let bounds = ([first, summary.virtualNS] + times).sorted()
    return zip(bounds, bounds.dropFirst()).map { $0..<$1 }.max { $0.count < $1.count }
  }

  /// The initial time window of the page: at most about 160 messages before the relevant moment, and 60 after it.
  package var focus: Range<Int64> {
    let end = max(1, record.trace?.end.nanoseconds ?? summary.virtualNS)
    let moment = min(max(0, moment ?? record.strikes.first?.from ?? 0), end)
    var window = max(0, moment - end / 50)..<min(end, moment + end / 100 + 1)
    if let trace = record.trace, trace.messages.count > 0 {
      let next = (0..<trace.messages.count).partitioningIndex { trace.sentAt($0) > moment }
      let from = min(trace.sentAt(max(0, next - 160)), moment)
      // If there are few messages, the window reaches back further, to include 40 of them.
      let near = max(min(window.lowerBound, trace.sentAt(max(0, next - 40))), from)
      let until = next + 60 < trace.messages.count ? trace.sentAt(next + 60) : end
      window = near..<min(window.upperBound, max(until, moment + 1))
    }
    // The events of `course` in the last second are included, unless there are too many messages to draw.
    if let turn = course.first(where: { moment - $0.at <= 1_000_000_000 })?.at, turn < window.lowerBound,
      isNear(turn, moment)
    {
      window = max(0, turn - (moment - turn) / 10)..<window.upperBound
    }
    return window.isEmpty ? max(0, window.lowerBound - 1)..<(window.lowerBound + 1) : window
  }

  /// Whether fewer than 1,200 messages were sent between two times, so that each of them can be drawn.
  private func isNear(_ from: Int64, _ until: Int64) -> Bool {
    guard let trace = record.trace else { return true }
    return (0..<trace.messages.count).lazy.filter { (from...until).contains(trace.sentAt($0)) }.prefix(1_200).count
      < 1_200
  }

  // MARK: The cluster at a moment

  /// `At 12.437 s n1 was leader of term 5, n2 was follower of term 4 and n3 was down.`
  private func roles(at moment: Int64) -> String? {
    guard let trace = record.trace else { return nil }
    let scene = trace.scene(at: moment)
    let states = (0..<trace.nodes).map { node -> (who: String, what: String) in
      var scene = scene[node]
      // Clock errors and leases are mentioned only for nodes that violated an invariant.
      if !summary.violations.contains(where: { $0.node == trace.processes[node] }) {
        scene["clock"] = nil
        scene["lease"] = nil
      }
      return (trace.processes[node], Self.role(scene))
    }
    let groups = states.filter { !$0.what.isEmpty }.grouped(by: \.what)
    guard !groups.isEmpty, groups.count <= 12 else { return nil }
    // Leaders first; else in the order of the nodes.
    let leaders = groups.filter { $0.key.contains("leader of") }
    let phrases = (leaders + groups.filter { !$0.key.contains("leader of") }).map { what, nodes in
      let who = nodes.count > 8 ? "\(nodes.count) others" : Self.list(nodes.map(\.who))
      return nodes.count == 1 ? "\(who) was \(what)" : "\(who) were \(Self.plural(what))"
    }
    return "At \(HumanFormat.moment(moment)) \(Self.list(phrases))."
  }

  private static func plural(_ what: String) -> String {
    if what.hasSuffix("by its own account") { return what.replacing("by its own", with: "by their own") }
    if what == "leader" { return "leaders at the same time" }
    for role in ["follower", "candidate"] {
      if let range = what.firstRange(of: role) {
        return what[..<range.lowerBound] + role + "s" + what[range.upperBound...]
      }
    }
    return what
  }

  /// `leader of term 5`, `down`, `paused, follower of term 3`; empty if the process is up and has no role.
  private static func role(_ scene: [String: String]) -> String {
    let condition = scene["condition"] ?? "down"
    if condition == "down" { return "down" }
    var role = scene["role"] ?? scene["mode"].map { "\($0) by its own account" } ?? ""
    if let term = scene["term"], !role.isEmpty { role += " of term \(term)" }
    if let incidents = scene["incidents"] { role += ", with \(incidents)" }
    let parts = (condition == "up" ? [] : [condition]) + (role.isEmpty ? [] : [role])
    let clock = scene["clock"].map { ", its clock \($0)" } ?? ""
    let lease = scene["lease"].map { ", its lease \($0)" } ?? ""
    return parts.isEmpty ? "" : parts.joined(separator: ", ") + clock + lease
  }

  /// The faults that were active at this moment, and the last ones that had ended before.
  private func faults(before moment: Int64) -> String {
    let choices = record.scenario.firstMatch(of: /\nchoices:\n((?:  .*\n?)+)/).map {
      $0.1.split(separator: "\n").count
    }
    let fixed = choices.map {
      " \(HumanFormat.count(UInt64($0), "choice")) of chance \($0 == 1 ? "is" : "are") fixed by the scenario."
    }
    guard !record.faults.isEmpty else { return "No fault was injected in this run.\(fixed ?? "")" }
    let strikes = strikes(until: moment)
    // Faults on the subject come first; otherwise they are in the order of their beginnings.
    let acting = strikes.filter { $0.until.map { $0 >= moment } ?? true }
    let ranked = acting.filter { $0.hosts.contains(subject) } + acting.filter { !$0.hosts.contains(subject) }
    var sentence =
      acting.isEmpty
      ? "No fault acted at that moment"
      : "Acting then: "
        + ranked.map { strike in
          let end = strike.until.map { " until \(HumanFormat.moment($0))" } ?? ""
          return "\(strike.name) since \(HumanFormat.moment(strike.from))\(end)"
        }.joined(separator: "; ")
    let over = strikes.filter { ($0.until ?? .max) < moment }.sorted { $0.until! > $1.until! }
    if !over.isEmpty {
      let told = over.prefix(3).map { strike in
        let from = HumanFormat.moment(strike.from)
        let until = HumanFormat.moment(strike.until!)
        let time = strike.until == strike.from ? "at \(from)" : "from \(from) to \(until)"
        return "\(strike.name) \(time), which had ended \(HumanFormat.duration(moment - strike.until!)) before"
      }
      sentence += ". Before that: " + told.joined(separator: "; ")
      if over.count > 3 { sentence += "; and \(over.count - 3) earlier" }
    }
    return sentence + "."
  }

  /// The occurrences of faults that began until this moment, with what they did and to whom. Overlapping ones that did
  /// the same are merged.
  private func strikes(until moment: Int64) -> [(name: String, hosts: [String], from: Int64, until: Int64?)] {
    let strikes = record.strikes.filter { $0.from <= moment }.enumerated().sorted {
      ($0.element.from, $0.offset) < ($1.element.from, $1.offset)
    }
    var merged: [(name: String, hosts: [String], from: Int64, until: Int64?)] = []
    for (_, strike) in strikes {
      let hosts = strike.hosts.map { record.processes[$0] }
      let isSaid = hosts.count > 8 || hosts.allSatisfy { strike.words.contains($0) }
      let name = "“\(strike.words)”" + (isSaid ? "" : " (\(hosts.joined(separator: ", ")))")
      if let place = merged.lastIndex(where: { $0.name == name && ($0.until ?? .max) >= strike.from }) {
        if let end = merged[place].until { merged[place].until = strike.until.map { max($0, end) } }
      } else {
        merged.append((name, hosts, strike.from, strike.until))
      }
    }
    return merged
  }

  private static func list(_ words: [String]) -> String {
    guard words.count > 1 else { return words.first ?? "" }
    return words.dropLast().joined(separator: ", ") + " and " + words.last!
  }
}

extension String {
  /// The text with its first letter in upper case.
  package var capitalizedFirst: String { prefix(1).uppercased() + dropFirst() }

  fileprivate var asSentence: String { hasSuffix(".") ? self : self + "." }
}
