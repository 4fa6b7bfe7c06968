import FaultlineEngine
import FaultlinePrimitives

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
    var others = (highlights + roleEvents + linkEvents() + controlLoopEvents).filter { $0.at <= moment }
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

  private static func inOrder(_ collected: [KeyEvent]) -> [KeyEvent] {
    collected.enumerated().sorted { ($0.element.at, $0.offset) < ($1.element.at, $1.offset) }.map(\.element)
  }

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

  /// Returns an event for each end of a link with an incident, listing how the link's state changed during the
  /// incident. These changes may explain why the incident was closed, because a control loop stops measuring a link
  /// that is declared dead.
  private func linkEvents() -> [KeyEvent] {
    let listed = summary.incidents.filter {
      $0.node != $0.subject && ["link_loss", "link_latency"].contains($0.cause)
    }
    guard !listed.isEmpty else { return [] }
    let verdicts = linkVerdicts(of: Set(listed.flatMap { [[$0.node, $0.subject], [$0.subject, $0.node]] }))
    return listed.flatMap { incident in
      [[incident.node, incident.subject], [incident.subject, incident.node]].compactMap { ends -> KeyEvent? in
        let span = incident.atNS...max(incident.atNS, incident.endNS ?? .max)
        let checked = (verdicts[ends] ?? []).filter { span.contains($0.at) }
        guard let first = checked.first, let last = checked.last else { return nil }
        var text = "\(ends[0]) declares its link to \(ends[1]) \(first.words) of the last 64 hellos lost"
        for verdict in checked.dropFirst().prefix(3) {
          text += ", at \(HumanFormat.moment(verdict.at)) \(verdict.words)"
        }
        if checked.count > 4 { text += ", and so on, \(checked.count) times until \(HumanFormat.moment(last.at))" }
        let falls = zip(checked, checked.dropFirst()).filter { $0.isDead && !$1.isDead && $0.lost > $1.lost }
        if let worst = falls.max(by: { $0.0.lost - $0.1.lost < $1.0.lost - $1.1.lost }) {
          text += "; while it is considered dead, the loss count falls from \(worst.0.lost) to \(worst.1.lost)"
        }
        return KeyEvent(at: first.at, subject: ends[0], clause: text)
      }
    }
  }

  private struct LinkVerdict {
    let at: Int64
    let isDead: Bool
    /// How many of the last 64 hello messages on the link were lost.
    let lost: Int

    /// A sentence fragment with the link's new state and the number of lost hello messages, such as `dead with 8`.
    var words: String { "\(isDead ? "dead" : "alive again") with \(lost)" }
  }

  /// Returns the state changes (alive to dead, or dead to alive) that nodes reported for each of the given links.
  ///
  /// - Parameter ends: the links, each given as the names of the observing node and its peer.
  private func linkVerdicts(of ends: Set<[String]>) -> [[String]: [LinkVerdict]] {
    guard let trace = record.trace else { return [:] }
    var verdicts: [[String]: [LinkVerdict]] = [:]
    var dead: Set<[String]> = []
    for change in trace.changes(of: ["links"]) {
      let node = trace.processes[change.process]
      let links = change.value.split(separator: "; ")
      for pair in ends where pair[0] == node {
        let words = links.first { $0.hasPrefix(pair[1] + " ") }?.dropFirst(pair[1].count + 1) ?? "up, nothing lost"
        let isDead = words.hasPrefix("down")
        guard isDead != dead.contains(pair) else { continue }
        if isDead { dead.insert(pair) } else { dead.remove(pair) }
        let lost = words.split(separator: " ").lazy.compactMap { Int($0) }.first ?? 0
        verdicts[pair, default: []].append(LinkVerdict(at: change.at, isDead: isDead, lost: lost))
      }
    }
    return verdicts
  }
}
