import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText

/// Builds the narrative of a run's report: the outcome, its likely causes, and the time window to display first.
package struct RunStory {
  let record: RunRecord
  var summary: RunSummary { record.summary }

  /// The events leading up to and including the failure, in time order. Empty if the run did not fail.
  package private(set) var keyEvents: [KeyEvent] = []

  package init(_ record: RunRecord) {
    self.record = record
    keyEvents = findKeyEvents()
  }

  /// The scenario name and outcome, such as `leader-isolated failed: election-safety violated at 12.437 s on n3:
  /// two leaders in term 5.` Never truncated, because the cause appears nowhere else.
  package var headline: String { "\(summary.scenario) \(summary.sentence)." }

  /// Short paragraphs that explain the circumstances of the failure. Empty if the run passed.
  package var explanations: [String] {
    guard summary.verdict != .pass else { return [] }
    var sentences: [String] = []
    if let explanation = record.explanation, !headline.contains(explanation.sentence) {
      sentences.append(explanation.sentence.asSentence)
    }
    for expectation in violatedExpectations.dropFirst(summary.violations.isEmpty ? 1 : 0) {
      sentences.append("Also violated: \(expectation.name), \(expectation.detail)".asSentence)
    }
    sentences += repetitions
    if let moment {
      if let trigger { sentences.append(trigger) }
      if let roles = roles(at: moment) { sentences.append(roles) }
      sentences.append(faults(before: moment))
    } else if record.faults.isEmpty {
      sentences.append(faults(before: 0))
    } else {
      let injected = record.faults.filter { !$0.occurrences.isEmpty }.prefix(5).map { "\($0.name) (\($0.inWords))" }
      if !injected.isEmpty {
        sentences.append("Injected faults: \(injected.joined(separator: "; "))".asSentence)
      }
    }
    return sentences
  }

  private var violatedExpectations: [Finding] {
    // An expectation that only names a violated invariant adds nothing to the headline.
    summary.expectations.filter { $0.outcome == .violated && $0.name != "safety" && $0.invariant == nil }
  }

  /// The time that the report focuses on, in nanoseconds, or nil if there is none. Usually the time of the failure.
  package var moment: Int64? {
    if let violation = summary.violations.first { return violation.atNS }
    if let explanation = record.explanation { return explanation.operation.end_ns ?? explanation.operation.call_ns }
    if let end = record.proof?.end { return RunRecord.moment(end) }
    guard summary.verdict == .violation else { return nil }
    // The first incident that a loop closed too early, or else the first one that was diagnosed a second time.
    if let early = summary.incidents.first(where: { !faultsStillActive(as: $0).isEmpty }) { return early.endNS }
    if let repeatedIncidents = repeatedIncidents.first { return repeatedIncidents[1].atNS }
    return lastHeal ?? longestOutage?.lowerBound
  }

  /// Describes the event that the process was handling when it violated an invariant. This is the run's last event.
  private var trigger: String? {
    guard let trace = record.trace, let violation = summary.violations.first, let node = violation.node,
      let last = trace.events.last, last.at == violation.atNS,
      trace.processes.firstIndex(of: node) == Int(last.process)
    else { return nil }
    switch last.kind {
    case .message where last.detail > 0, .request where last.detail > 0:
      let index = Int(last.detail) - 1
      let message = trace.messages[index]
      let words = trace.summary(of: index)
      let kind = trace.kinds[Int(message.kind)]
      let sender = trace.processes[Int(message.from)]
      let waited = message.outcome == .waited
      return
        "The violation occurred when \(node) handled \(kind) from \(sender)\(words.isEmpty ? "" : " (\(words))"), "
        + "sent at \(HumanFormat.moment(trace.sentAt(index)))"
        + "\(waited ? ", queued since \(HumanFormat.moment(trace.endedAt(index)))" : "")."
    case .timer: return "The violation occurred when a timer of \(node) fired."
    case .sync: return "The violation occurred when a disk sync on \(node) completed."
    case .start: return "The violation occurred when \(node) started."
    default: return nil
    }
  }

  /// The name of the process most closely involved in the failure, which the report selects initially. Empty if no
  /// process can be identified.
  package var subject: String {
    if let node = summary.violations.first?.node { return node }
    if let early = summary.incidents.first(where: { !faultsStillActive(as: $0).isEmpty }) { return early.node }
    if let repeatedIncidents = repeatedIncidents.first { return repeatedIncidents[0].node }
    return violatedExpectations.lazy.compactMap(\.node).first ?? ""
  }

  // MARK: Control loops

  /// Groups of recurring incidents. The incidents in a group have the same cause and subject, and were diagnosed by
  /// the same node. Groups are ordered by their first recurrence.
  private var repeatedIncidents: [[RunSummary.Incident]] {
    summary.incidents.grouped { [$0.node, $0.cause, $0.subject] }.map(\.elements).filter { $0.count > 1 }
      .sorted { $0[1].atNS < $1[1].atNS }
  }

  /// One sentence for each repeatedly diagnosed incident. Each gives the diagnosis times, the remediation actions,
  /// and the number of times the incident was closed prematurely.
  private var repetitions: [String] {
    guard summary.violations.isEmpty, record.explanation == nil else { return [] }
    return repeatedIncidents.prefix(3).map { group in
      let first = group[0]
      let count = group.count
      let times = group.prefix(4).map { HumanFormat.moment($0.atNS) }.joined(separator: ", ")
      let actionNames = Set(group.flatMap(\.actions).map(\.remediation)).sorted()
      var sentence =
        "\(first.node) diagnosed \(first.cause.inWords) of \(first.subject) \(count) times (at \(times)\(count > 4 ? ", …" : ""))"
      if !actionNames.isEmpty { sentence += ", applied \(actionNames.listed)" }
      var early: [String: Int] = [:]
      for incident in group {
        for name in faultsStillActive(as: incident) { early[name, default: 0] += 1 }
      }
      for (name, times) in early.sorted(by: { $0.key < $1.key }) {
        sentence += ", and \(times == 1 ? "once" : "\(times) times") closed it while “\(name)” was still active"
      }
      return sentence + "."
    }
  }

  /// Returns the names of the faults that were still active on an incident's hosts when the incident was closed.
  /// Returns none unless the incident has recurred, because a repair need not end the fault.
  private func faultsStillActive(as incident: RunSummary.Incident) -> [String] {
    guard incident.isTrue, incident.end == "closed", let end = incident.endNS,
      repeatedIncidents.contains(where: { $0.contains(incident) })
    else { return [] }
    return activeFaults(on: [incident.node, incident.subject], at: end)
  }

  /// Returns the names of the faults that affect any of the named hosts at the given time.
  private func activeFaults(on names: [String], at moment: Int64) -> [String] {
    let hosts = Set(names.compactMap { record.processes.firstIndex(of: $0) })
    let activeFaults = record.faultIntervals.filter {
      $0.from <= moment && ($0.until ?? .max) > moment && !hosts.isDisjoint(with: $0.hosts)
    }
    return activeFaults.map(\.fault).distinct.map { record.faults[$0].name }
  }

  /// The latest time at which a fault ended, ignoring faults that lasted until the end of the run.
  private var lastHeal: Int64? { record.faultIntervals.compactMap(\.until).filter { $0 < summary.virtualNS }.max() }

  /// The longest period in which no operation succeeded; nil if there were no operations.
  private var longestOutage: Range<Int64>? {
    let times = record.operations.filter { $0.outcome == .ok }.compactMap(\.end).sorted()
    guard let first = record.operations.first?.call else { return nil }
    // Sorted, because the times may be out of order if the files belong to different runs.
    let bounds = ([first, summary.virtualNS] + times).sorted()
    return zip(bounds, bounds.dropFirst()).map { $0..<$1 }.max { $0.count < $1.count }
  }

  /// The time window that the report shows initially. It covers up to about 160 messages before the failure and 60
  /// after it. Without a failure, the window is placed around the first fault.
  package var focus: Range<Int64> {
    let end = max(1, record.trace?.end.nanoseconds ?? summary.virtualNS)
    let moment = min(max(0, moment ?? record.faultIntervals.first?.from ?? 0), end)
    var window = max(0, moment - end / 50)..<min(end, moment + end / 100 + 1)
    if let trace = record.trace, trace.messages.count > 0 {
      let next = (0..<trace.messages.count).partitioningIndex { trace.sentAt($0) > moment }
      let from = min(trace.sentAt(max(0, next - 160)), moment)
      // If there are few messages, the window reaches back further, to include 40 of them.
      let near = max(min(window.lowerBound, trace.sentAt(max(0, next - 40))), from)
      let until = next + 60 < trace.messages.count ? trace.sentAt(next + 60) : end
      window = near..<min(window.upperBound, max(until, moment + 1))
    }
    // Include the key events of the last second, unless there are too many messages to render.
    if let keyEvent = keyEvents.first(where: { moment - $0.at <= 1_000_000_000 })?.at, keyEvent < window.lowerBound,
      canRenderMessages(keyEvent, moment)
    {
      window = max(0, keyEvent - (moment - keyEvent) / 10)..<window.upperBound
    }
    return window.isEmpty ? max(0, window.lowerBound - 1)..<(window.lowerBound + 1) : window
  }

  /// Whether fewer than 1,200 messages were sent between two times, so that each of them can be drawn.
  private func canRenderMessages(_ from: Int64, _ until: Int64) -> Bool {
    guard let trace = record.trace else { return true }
    return (0..<trace.messages.count).lazy.filter { (from...until).contains(trace.sentAt($0)) }.prefix(1_200).count
      < 1_200
  }

  // MARK: Cluster state

  /// Describes the nodes' roles at a time, such as `At 12.437 s n1 was leader of term 5 and n2 was down.`
  private func roles(at moment: Int64) -> String? {
    guard let trace = record.trace else { return nil }
    let visibleState = trace.visibleState(at: moment)
    let states = (0..<trace.nodes).map { node -> (who: String, state: NodeState) in
      var visibleState = visibleState[node]
      // Clock errors and leases are mentioned only for nodes that violated an invariant.
      if !summary.violations.contains(where: { $0.node == trace.processes[node] }) {
        visibleState["clock"] = nil
        visibleState["lease"] = nil
      }
      return (trace.processes[node], NodeState(visibleState))
    }
    let groups = states.filter { !$0.state.phrase().isEmpty }.grouped { $0.state.phrase() }
    guard !groups.isEmpty, groups.count <= 12 else { return nil }
    // Leaders first; else in the order of the nodes.
    let leaders = groups.filter { $0.elements[0].state.leadsTerm }
    let phrases = (leaders + groups.filter { !$0.elements[0].state.leadsTerm }).map { what, nodes in
      let who = nodes.count > 8 ? "\(nodes.count) others" : nodes.map(\.who).listed
      return nodes.count == 1 ? "\(who) was \(what)" : "\(who) were \(nodes[0].state.phrase(isPlural: true))"
    }
    return "At \(HumanFormat.moment(moment)) \(phrases.listed)."
  }

  /// The values that the trace has for a node at one time.
  private struct NodeState {
    private let values: [String: String]

    init(_ values: [String: String]) { self.values = values }

    private var condition: String { values["condition"] ?? "down" }
    var leadsTerm: Bool { condition != "down" && values["role"] == "leader" && values["term"] != nil }

    /// Describes the state, such as `paused, follower of term 3`. Empty if the process is up and has no role.
    func phrase(isPlural: Bool = false) -> String {
      if condition == "down" { return "down" }
      var role = values["role"] ?? values["mode"].map { "\($0) (self-reported)" } ?? ""
      if isPlural, ["follower", "candidate", "pre-candidate"].contains(role) { role += "s" }
      if isPlural, role == "leader", condition == "up", !leadsTerm { role = "leaders at the same time" }
      if let term = values["term"], !role.isEmpty { role += " of term \(term)" }
      if let incidents = values["incidents"] { role += ", with \(incidents)" }
      let parts = (condition == "up" ? [] : [condition]) + (role.isEmpty ? [] : [role])
      let clock = values["clock"].map { ", its clock \($0)" } ?? ""
      let lease = values["lease"].map { ", its lease \($0)" } ?? ""
      return parts.isEmpty ? "" : parts.joined(separator: ", ") + clock + lease
    }
  }

  /// Describes the faults that were active at the given time, and up to three that ended most recently before it.
  private func faults(before moment: Int64) -> String {
    let fixed = summary.pinnedChoices.map {
      " \(HumanFormat.count(UInt64($0), "random choice")) \($0 == 1 ? "is" : "are") pinned by the scenario."
    }
    guard !record.faults.isEmpty else { return "No fault was injected in this run.\(fixed ?? "")" }
    let faultIntervals = faultIntervals(until: moment)
    // List faults on the subject first, then by start time.
    let activeFaults = faultIntervals.filter { $0.until.map { $0 >= moment } ?? true }
    let ranked =
      activeFaults.filter { $0.hosts.contains(subject) } + activeFaults.filter { !$0.hosts.contains(subject) }
    var sentence =
      activeFaults.isEmpty
      ? "No fault was active at that time"
      : "Active faults: "
        + ranked.map { interval in
          let end = interval.until.map { " until \(HumanFormat.moment($0))" } ?? ""
          return "\(interval.name) since \(HumanFormat.moment(interval.from))\(end)"
        }.joined(separator: "; ")
    let over = faultIntervals.filter { ($0.until ?? .max) < moment }.sorted { $0.until! > $1.until! }
    if !over.isEmpty {
      let listed = over.prefix(3).map { interval in
        let from = HumanFormat.moment(interval.from)
        let until = HumanFormat.moment(interval.until!)
        let time = interval.until == interval.from ? "at \(from)" : "from \(from) to \(until)"
        return "\(interval.name) \(time), which had ended \(HumanFormat.duration(moment - interval.until!)) before"
      }
      sentence += ". Before that: " + listed.joined(separator: "; ")
      if over.count > 3 { sentence += "; and \(over.count - 3) earlier" }
    }
    return sentence + "."
  }

  /// Returns the fault occurrences that started by the given time, merging identical ones that overlap.
  private func faultIntervals(until moment: Int64) -> [(name: String, hosts: [String], from: Int64, until: Int64?)]
  {
    let faultIntervals = record.faultIntervals.filter { $0.from <= moment }.sorted { $0.from < $1.from }
    var merged: [(name: String, hosts: [String], from: Int64, until: Int64?)] = []
    for interval in faultIntervals {
      let hosts = interval.hosts.map { record.processes[$0] }
      let omitsHosts = hosts.count > 8 || hosts.allSatisfy { interval.action.contains($0) }
      let name = "“\(interval.action)”" + (omitsHosts ? "" : " (\(hosts.joined(separator: ", ")))")
      if let index = merged.lastIndex(where: { $0.name == name && ($0.until ?? .max) >= interval.from }) {
        if let end = merged[index].until { merged[index].until = interval.until.map { max($0, end) } }
      } else {
        merged.append((name, hosts, interval.from, interval.until))
      }
    }
    return merged
  }
}

extension String {
  /// The string with its first letter in uppercase.
  package var capitalizedFirst: String { prefix(1).uppercased() + dropFirst() }

  fileprivate var asSentence: String { hasSuffix(".") ? self : self + "." }
}

// MARK: - Course

extension RunStory {
  /// An event that may help to explain the failure.
  package struct KeyEvent: Hashable, Sendable {
    package var at: Int64
    /// The process whose state is shown if the event is selected.
    var subject: String?
    var kind = Kind.other
    var clause: String
    /// The term that the subject has after a change of its role.
    var term: String?

    enum Kind { case preVote, election, other }

    package var text: String { clause + (term.map { ", term \($0)" } ?? "") }
  }

  func findKeyEvents() -> [KeyEvent] {
    guard let moment else { return [] }
    let highlights = record.output.lines.filter(\.isHighlighted).map {
      KeyEvent(
        at: $0.at.nanoseconds, subject: record.processes[$0.process],
        clause: "\(record.processes[$0.process]) logs: \($0.text.prefix(200))")
    }
    var faults = faultEvents.filter { $0.at <= moment }
    var others = (highlights + roleEvents + controlLoopEvents).filter { $0.at <= moment }
    var proof: [KeyEvent] = []
    if let explanation = record.explanation, summary.violations.isEmpty {
      // A history that is not linearizable is explained by operations on its key. Events before the first of these
      // explain nothing, unless a fault was still active then.
      let earlier = (explanation.order + explanation.around).sorted { $0.call_ns < $1.call_ns }
      proof = (Self.ends(of: earlier, maxCount: 2 * Self.maxEvents) + [explanation.operation]).map {
        KeyEvent(
          at: $0.call_ns, subject: $0.process,
          clause: $0.text + (lastSender(to: $0.number).map { ", answered by \($0)" } ?? ""))
      }
      let first = proof.map(\.at).min() ?? 0
      let begin =
        record.faultIntervals.filter { $0.from < first && first < $0.until ?? .max }.map(\.from).max() ?? first
      // The cause may also be earlier, for example a crash that left a replica behind.
      let recent = faults.filter { $0.at >= begin }
      faults = recent.isEmpty ? faults.suffix(2) : recent
      others = others.filter { $0.at >= begin }
    }
    others = Self.inOrder(others)
    // Pre-votes are relevant only if no election followed them.
    if let election = others.lastIndex(where: { $0.kind == .election }) {
      others = others.indices.filter { $0 > election || others[$0].kind != .preVote }.map {
        others[$0]
      }
    }
    // Other events never displace the faults or the proof. At equal times, faults come first because they are the
    // cause.
    faults = Self.inOrder(faults).suffix(proof.isEmpty ? Self.maxEvents / 2 : 2 * Self.maxEvents)
    let room = max(
      Self.maxEvents / 2, (highlights.isEmpty ? Self.maxEvents : 2 * Self.maxEvents) - faults.count - proof.count)
    var collected = Self.inOrder(faults + others.suffix(room) + proof)
    for violation in summary.violations.prefix(3) {
      collected.append(
        KeyEvent(at: violation.atNS, clause: "\(violation.invariant) is violated"))
    }
    return collected
  }

  private static let maxEvents = 8

  private static func inOrder(_ collected: [KeyEvent]) -> [KeyEvent] { collected.sorted { $0.at < $1.at } }

  /// Limits the number of elements by dropping those in the middle.
  private static func ends<Element>(of elements: [Element], maxCount: Int) -> [Element] {
    elements.count <= maxCount ? elements : elements.prefix(maxCount / 2) + elements.suffix(maxCount / 2)
  }

  /// Returns the sender of the message that completed a real client's operation, or nil if unknown.
  private func lastSender(to operation: UInt64) -> String? {
    guard !record.output.lines.isEmpty,
      record.operations.contains(where: { $0.number == operation && $0.outcome == .ok }),
      let trace = record.trace, let end = trace.operations.first(where: { $0.number == operation })?.completedIn,
      end > 0
    else { return nil }
    let last = trace.events[Int(end) - 1]
    let arrivals = trace.events[..<Int(end)].reversed().prefix { $0.at == last.at }.filter {
      $0.kind == .message && $0.process == last.process && $0.detail > 0
    }
    let senders = arrivals.map { trace.messages[Int($0.detail) - 1].from }.distinct
    return senders.count == 1 ? trace.processes[Int(senders[0])] : nil
  }

  private var faultEvents: [KeyEvent] {
    record.faultIntervals.flatMap { interval -> [KeyEvent] in
      let host = interval.hosts.first.map { record.processes[$0] }
      let begin = KeyEvent(at: interval.from, subject: host, clause: "↯ \(interval.action)")
      guard let end = interval.until, end > interval.from else { return [begin] }
      // An overlapping occurrence of the same fault may still be active.
      let isStillActive = record.faultIntervals.contains {
        $0.action == interval.action && $0.from < end && ($0.until ?? .max) > end
      }
      return isStillActive ? [begin] : [begin, KeyEvent(at: end, subject: host, clause: "\(interval.action) ends")]
    }
  }

  /// Events for node crashes, restarts and role changes.
  private var roleEvents: [KeyEvent] {
    guard let trace = record.trace else { return [] }
    var now = trace.processes.map { _ in [String: String]() }
    var collected: [KeyEvent] = []
    for (process, at, name, value) in trace.changes(of: ["condition", "role", "term"]) where process < trace.nodes {
      let before = now[process][name]
      now[process][name] = value
      let node = trace.processes[process]
      func add(_ kind: KeyEvent.Kind, _ predicate: String, term: String? = nil) {
        collected.append(KeyEvent(at: at, subject: node, kind: kind, clause: "\(node) \(predicate)", term: term))
      }
      switch (name, before, value) {
      case ("condition", "up"?, "down"): add(.other, "is down")
      case ("condition", "down"?, "up"): add(.other, "restarts")
      case ("role", "leader"?, _): add(.election, "is no longer leader")
      case ("role", _, "leader"): add(.election, "becomes leader", term: now[process]["term"])
      case ("role", _, "pre-candidate"): add(.preVote, "starts a pre-vote")
      case ("role", _, "candidate"): add(.election, "starts an election")
      case ("term", _, let term) where !term.isEmpty:
        // A role and its term change in the same event, and the trace lists the role first.
        if let last = collected.last, last.at == at, last.subject == node, last.term == nil {
          collected[collected.count - 1].term = term
        }
      default: break
      }
    }
    return collected
  }

  static func parenthetical(_ words: String?) -> String { words.map { " (\($0))" } ?? "" }

  /// Events for the diagnosis, remediation actions and closing of each control loop incident.
  private var controlLoopEvents: [KeyEvent] {
    summary.incidents.flatMap { incident in
      let what = "\(incident.cause.inWords) of \(incident.subject)"
      var collected = [
        KeyEvent(
          at: incident.atNS, subject: incident.node,
          clause: "\(incident.node) diagnoses \(what)\(Self.parenthetical(incident.diagnosedBy))")
      ]
      collected += incident.actions.map {
        KeyEvent(
          at: $0.atNS, subject: incident.node,
          clause: "\(incident.node): \($0.remediation) of \($0.subject), \($0.isOpen ? "in progress" : $0.outcome)")
      }
      if let end = incident.endNS {
        let early = faultsStillActive(as: incident).map { ", though “\($0)” is still active" }.joined()
        let how = (incident.isOpen ? "over" : incident.end) + Self.parenthetical(incident.closedBy)
        collected.append(
          KeyEvent(at: end, subject: incident.node, clause: "\(incident.node): \(what) is \(how)\(early)"))
      }
      return collected
    }
  }
}
