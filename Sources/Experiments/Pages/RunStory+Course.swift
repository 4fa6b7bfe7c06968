import FaultlinePrimitives
import FaultlineWorld

extension RunStory {
  /// An event that may help to explain the failure.
  package struct Turn: Hashable, Sendable {
    package var at: Int64
    package var text: String
  }

  /// The first process that a turn mentions. The page shows the state of this process at that time.
  func subject(of turn: Turn) -> String? {
    turn.text.split { !$0.isLetter && !$0.isNumber }.lazy.map(String.init).first { record.processes.contains($0) }
  }

  func findCourse() -> [Turn] {
    guard let moment else { return [] }
    let highlights = record.output.lines.filter(\.isHighlighted).map {
      Turn(at: $0.at.nanoseconds, text: "\(record.processes[$0.process]) logs: \($0.text.prefix(200))")
    }
    var faults = faultTurns.filter { $0.at <= moment }
    var others = (highlights + roleTurns + linkTurns() + loopTurns).filter { $0.at <= moment }
    var proof: [Turn] = []
    if let explanation = record.explanation, summary.violations.isEmpty {
      // A history that is not linearizable is explained by operations on its key. Events before the first of these
      // explain nothing, unless a fault was still acting then.
      let earlier = (explanation.order + explanation.around).sorted { $0.call_ns < $1.call_ns }
      proof = (Self.ends(of: earlier, most: 2 * Self.longest) + [explanation.operation]).map {
        Turn(at: $0.call_ns, text: $0.text + (lastSender(to: $0.number).map { ", answered by \($0)" } ?? ""))
      }
      let first = proof.map(\.at).min() ?? 0
      let begin = record.strikes.filter { $0.from < first && first < $0.until ?? .max }.map(\.from).max() ?? first
      // The cause may also lie before them, as if a crash had left a replica behind.
      let recent = faults.filter { $0.at >= begin }
      faults = recent.isEmpty ? faults.suffix(2) : recent
      others = others.filter { $0.at >= begin }
    }
    others = Self.inOrder(others)
    // Pre-votes are relevant only if no election followed them.
    if let election = others.lastIndex(where: { $0.text.contains(" leads") || $0.text.contains("stands for") }) {
      others = others.indices.filter { $0 > election || !others[$0].text.contains("starts a pre-vote") }.map {
        others[$0]
      }
    }
    // No amount of other events displaces the faults or the proof. At equal times faults come first, because they are the cause.
    faults = Self.inOrder(faults).suffix(proof.isEmpty ? Self.longest / 2 : 2 * Self.longest)
    let room = max(
      Self.longest / 2, (highlights.isEmpty ? Self.longest : 2 * Self.longest) - faults.count - proof.count)
    var turns = Self.inOrder(faults + others.suffix(room) + proof)
    for violation in summary.violations.prefix(3) {
      turns.append(
        Turn(at: violation.atNS, text: "\(violation.invariant) is broken"))
    }
    return turns
  }

  private static let longest = 8

  private static func inOrder(_ turns: [Turn]) -> [Turn] {
    turns.enumerated().sorted { ($0.element.at, $0.offset) < ($1.element.at, $1.offset) }.map(\.element)
  }

  /// The first and the last elements, if there are too many.
  private static func ends<Element>(of elements: [Element], most: Int) -> [Element] {
    elements.count <= most ? elements : elements.prefix(most / 2) + elements.suffix(most / 2)
  }

  /// The sender of the message after which a real process has ended an operation; nil if that is not known.
  private func lastSender(to operation: UInt64) -> String? {
    guard !record.output.lines.isEmpty,
      record.operations.contains(where: { $0.number == operation && $0.outcome == .ok }),
      let trace = record.trace, let end = trace.operations.first(where: { $0.number == operation })?.answeredIn,
      end > 0
    else { return nil }
    let last = trace.events[Int(end) - 1]
    let arrivals = trace.events[..<Int(end)].reversed().prefix { $0.at == last.at }.filter {
      $0.kind == .message && $0.process == last.process && $0.detail > 0
    }
    let senders = arrivals.map { trace.messages[Int($0.detail) - 1].from }.distinct
    return senders.count == 1 ? trace.processes[Int(senders[0])] : nil
  }

  private var faultTurns: [Turn] {
    record.strikes.flatMap { strike -> [Turn] in
      let begin = Turn(at: strike.from, text: "↯ \(strike.words)")
      guard let end = strike.until, end > strike.from else { return [begin] }
      // An overlapping occurrence of a fault may do the same beyond this moment.
      let goesOn = record.strikes.contains {
        $0.words == strike.words && $0.from < end && ($0.until ?? .max) > end
      }
      return goesOn ? [begin] : [begin, Turn(at: end, text: "\(strike.words) is over")]
    }
  }

  /// Starts and ends of nodes, and changes of their roles.
  private var roleTurns: [Turn] {
    guard let trace = record.trace else { return [] }
    var now = trace.processes.map { _ in [String: String]() }
    var turns: [Turn] = []
    for (process, at, name, value) in trace.changes(of: ["condition", "role", "term"]) where process < trace.nodes {
      let before = now[process][name]
      now[process][name] = value
      let node = trace.processes[process]
      switch (name, before, value) {
      case ("condition", "up"?, "down"): turns.append(Turn(at: at, text: "\(node) is down"))
      case ("condition", "down"?, "up"): turns.append(Turn(at: at, text: "\(node) starts again"))
      case ("role", "leader"?, _):
        turns.append(Turn(at: at, text: "\(node) no longer leads"))
      case ("role", _, "leader"): turns.append(Turn(at: at, text: "\(node) leads"))
      case ("role", _, "pre-candidate"):
        turns.append(Turn(at: at, text: "\(node) starts a pre-vote"))
      case ("role", _, "candidate"): turns.append(Turn(at: at, text: "\(node) stands for election"))
      case ("term", _, let term):
        // A role and its term change in the same event, and the trace lists the role first.
        if let last = turns.last, last.at == at, last.text.hasPrefix(node), !last.text.contains("term") {
          turns[turns.count - 1].text += ", term \(term)"
        }
      default: break
      }
      if name == "role", let term = now[process]["term"], value == "leader",
        !turns[turns.count - 1].text.contains("term")
      {
        turns[turns.count - 1].text += ", term \(term)"
      }
    }
    return turns
  }

  static func aside(_ words: String?) -> String { words.map { " (\($0))" } ?? "" }

  /// The incidents that control loops diagnosed, with measurements, actions and ends.
  private var loopTurns: [Turn] {
    summary.incidents.flatMap { incident in
      let what = "\(incident.cause.inWords) of \(incident.subject)"
      var turns = [
        Turn(at: incident.atNS, text: "\(incident.node) diagnoses \(what)\(Self.aside(incident.diagnosedBy))")
      ]
      turns += incident.actions.map {
        Turn(
          at: $0.atNS,
          text: "\(incident.node): \($0.remedy) of \($0.subject), \($0.isOpen ? "under way" : $0.outcome)")
      }
      if let end = incident.endNS {
        let early = faultsStillActing(as: incident).map { ", though “\($0)” still acts" }.joined()
        let how = (incident.isOpen ? "over" : incident.end) + Self.aside(incident.closedBy)
        turns.append(Turn(at: end, text: "\(incident.node): \(what) is \(how)\(early)"))
      }
      return turns
    }
  }

  /// How both ends of a link rated it while an incident about it was open, with one turn for each end. A loop measures
  /// a link only while the link is up, so a link that is considered dead may explain why an incident was closed.
  private func linkTurns() -> [Turn] {
    let told = summary.incidents.filter {
      $0.node != $0.subject && ["link_loss", "link_latency"].contains($0.cause)
    }
    guard !told.isEmpty else { return [] }
    let verdicts = linkVerdicts(of: Set(told.flatMap { [[$0.node, $0.subject], [$0.subject, $0.node]] }))
    return told.flatMap { incident in
      [[incident.node, incident.subject], [incident.subject, incident.node]].compactMap { ends -> Turn? in
        let span = incident.atNS...max(incident.atNS, incident.endNS ?? .max)
        let checked = (verdicts[ends] ?? []).filter { span.contains($0.at) }
        guard let first = checked.first, let last = checked.last else { return nil }
        var text = "\(ends[0]) takes its link to \(ends[1]) for \(first.words) of the last 64 hellos lost"
        for verdict in checked.dropFirst().prefix(3) {
          text += ", at \(HumanFormat.moment(verdict.at)) for \(verdict.words)"
        }
        if checked.count > 4 { text += ", and so on, \(checked.count) times until \(HumanFormat.moment(last.at))" }
        let falls = zip(checked, checked.dropFirst()).filter { $0.isDead && !$1.isDead && $0.lost > $1.lost }
        if let worst = falls.max(by: { $0.0.lost - $0.1.lost < $1.0.lost - $1.1.lost }) {
          text += "; while it is taken for dead, what counts as lost falls from \(worst.0.lost) to \(worst.1.lost)"
        }
        return Turn(at: first.at, text: text)
      }
    }
  }

  private struct LinkVerdict {
    let at: Int64
    let isDead: Bool
    /// The number of lost hellos among the last 64.
    let lost: Int

    /// `dead with 8`
    var words: String { "\(isDead ? "dead" : "alive again") with \(lost)" }
  }

  /// The times at which nodes declared their links dead, or alive again.
  ///
  /// - Parameter ends: pairs of a node and the node at the other end of its link.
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
