import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios

/// Scans a run for behaviors that the hunt has not seen before, such as new system calls and log lines.
struct FeatureExtractor {
  private struct Counter: Hashable {
    let process: Int
    let hash: UInt64
  }

  /// The interval in which one fault of the run was actually active.
  private struct Period {
    let times: Range<Instant>
    /// The hash of the operator action; nil for other faults.
    let action: UInt64?
  }

  private let result: RunResult
  private let periods: [Period]
  private let known: Set<UInt64>
  private(set) var sites: [Site] = []
  /// The index of each site in `sites`, keyed by the hash of the site's behavior.
  private var indices: [UInt64: Int] = [:]
  private var lines: [(behavior: UInt64, at: Instant)] = []
  private var triggers: [ProcessObservation.Event: (site: Site.Trigger, hash: UInt64)] = [:]
  /// The files that were modified since their last sync.
  private var changed: Set<Counter> = []
  private var latest: [Counter: Site.Moment] = [:]

  init(_ result: RunResult, of trial: HuntTrial, at point: HuntPoint, known: Set<UInt64>) {
    self.result = result
    self.known = known
    periods = trial.faults.compactMap { fault in
      guard let first = fault.occurrence(in: result) else { return nil }
      let isAction = first.action?.fault is any Action
      return Period(
        times: first.from..<(first.until ?? result.end),
        action: isAction ? Self.hash(fault.action.fault.name(point.space.hosts)) : nil)
    }
    addObservations()
    addLines()
  }

  private mutating func addObservations() {
    for observation in result.observations {
      switch observation.event {
      case .call(let call, let path): addCall(call, of: path, observation)
      case .function(let name):
        let first = moment(observation.at, on: observation.process)
        add(
          .function, ProgramFile.behavior(of: name), at: first, trigger: .init(event: .function(name)))
      case .progress(let name, let score):
        addProgress(Self.hash(name), score, at: moment(observation.at, on: observation.process))
      case .leads: break
      }
    }
  }

  /// Records a system call as a behavior. A call made during an operator action, such as a checkpoint, counts as a
  /// separate behavior. A sync of an unchanged file also counts separately, because crash recovery can issue
  /// thousands of such syncs.
  private mutating func addCall(_ call: FaultTrigger.Call, of path: String, _ observation: ProcessObservation) {
    let trigger = triggers[observation.event] ?? Self.trigger(after: call, of: path)
    triggers[observation.event] = trigger
    let actions = periods.lazy.filter { $0.times.contains(observation.at) }.compactMap(\.action)
    let action = call == .send ? nil : actions.last
    let file = Counter(process: observation.process, hash: Self.hash(path))
    let isIdle = call == .sync && !changed.contains(file)
    if call == .sync { changed.remove(file) } else { changed.insert(file) }
    let behavior = trigger.hash &+ (action ?? 0) &+ (isIdle ? 2 : 0)
    let priority: Double? = isIdle ? 1 : call == .rename || action != nil ? 12 : nil
    let moment = count(trigger.hash, at: observation.at, on: observation.process)
    add(.call, behavior, at: moment, trigger: trigger.site, priority: priority)
  }

  /// Records each kind of log line, separately for nodes that have restarted.
  private mutating func addLines() {
    let crashes = result.recording.faults.flatMap(\.occurrences).filter { $0.action?.stopsProcesses == true }
    let firstCrashes = Dictionary(
      crashes.flatMap { crash in crash.hosts.map { ($0.index, crash.from) } }, uniquingKeysWith: min)
    for line in result.recording.output.lines where line.process < result.scenario.cluster.nodes.count {
      guard !line.isNote, case let pattern = Self.pattern(ofLine: line.text), !pattern.isEmpty else { continue }
      let hasRestarted = firstCrashes[line.process] ?? .never < line.at
      let behavior = Self.hash(pattern)
      add(
        .line, behavior &+ (hasRestarted ? 4 : 0), at: count(behavior, at: line.at, on: line.process),
        trigger: .init(event: .line(pattern)))
      lines.append((behavior, line.at))
    }
  }

  /// Estimates how long the program takes to react to a fault, which usually corresponds to one of its timeouts.
  /// The estimate is the median time from the start of the fault to the first appearance of each log line pattern.
  /// Returns nil unless the run had a long fault that overlapped no other fault.
  func reactionTime(at point: HuntPoint) -> Nanoseconds? {
    let lone = periods.first { period in
      let isLong = period.times.upperBound - period.times.lowerBound >= point.span / 4
      return isLong && period.action == nil && periods.count { $0.times.overlaps(period.times) } == 1
    }
    guard let times = lone?.times else { return nil }
    var seen: Set<UInt64> = []
    let first = lines.filter { times.contains($0.at) && seen.insert($0.behavior).inserted }
    // Ignore immediate reactions, which involve no timeout.
    let delays = first.map { $0.at - times.lowerBound }.filter { $0 >= point.span / 200 }
    return delays.isEmpty ? nil : delays[delays.count / 2]
  }

  private mutating func add(
    _ kind: Site.Kind, _ behavior: UInt64, at moment: Site.Moment, trigger: @autoclosure () -> Site.Trigger? = nil,
    priority: Double? = nil
  ) {
    guard !known.contains(behavior) else { return }
    let index = indices[behavior] ?? sites.count
    if index == sites.count {
      sites.append(
        Site(kind: kind, behavior: behavior, trigger: trigger(), priority: priority ?? kind.defaultPriority))
    }
    indices[behavior] = index
    sites[index].moments.append(moment)
  }

  /// Records a program's report of progress toward a target behavior. Only the report with the highest score is
  /// kept for each behavior; ties go to the earliest.
  private mutating func addProgress(_ behavior: UInt64, _ score: Double, at moment: Site.Moment) {
    let site = Site(
      kind: .progress, behavior: behavior, moments: [moment], score: score,
      priority: Site.Kind.progress.defaultPriority)
    guard let index = indices[behavior] else {
      indices[behavior] = sites.count
      return sites.append(site)
    }
    if score > sites[index].score ?? score { sites[index] = site }
  }

  // MARK: Moments

  private func moment(_ time: Instant, on process: Int) -> Site.Moment {
    let isNode = process < result.scenario.cluster.nodes.count
    return Site.Moment(nodeIndex: isNode ? UInt32(process) : nil, at: time - result.recording.readyAt)
  }

  /// Records an occurrence of a behavior, and returns the information that a fault trigger needs to target it. The
  /// trigger starts counting events halfway between the previous occurrence and this one, so that it still matches
  /// if shrinking shifts the timing slightly.
  private mutating func count(_ hash: UInt64, at time: Instant, on process: Int) -> Site.Moment {
    var moment = moment(time, on: process)
    let counter = Counter(process: process, hash: hash)
    if let last = latest[counter], last.at >= .zero {
      let halfway = Nanoseconds.milliseconds((last.at + moment.at).count / 2_000_000)
      (moment.since, moment.nth) = halfway > last.at ? (halfway, 1) : (last.since, last.nth + 1)
    }
    latest[counter] = moment
    return moment
  }

  // MARK: Patterns

  private static func hash(_ text: String) -> UInt64 { ~ProgramFile.behavior(of: text) }

  private static func trigger(after call: FaultTrigger.Call, of path: String) -> (site: Site.Trigger, hash: UInt64)
  {
    let glob = path.isEmpty ? nil : pattern(ofPath: path)
    return (Site.Trigger(event: .after([call]), path: glob), hash("\(call.rawValue) \(glob ?? "")"))
  }

  /// Generalizes a path to a glob, such as `wal/*-*.log` for `wal/0003-00af.log`. Words with digits or inner
  /// capitals are assumed to be generated.
  private static func pattern(ofPath path: String) -> String {
    var pattern = ""
    var word = ""
    for character in path + "/" {
      guard "/.-_".contains(character) else {
        word.append(character)
        continue
      }
      let isMixed = word.dropFirst().contains(where: \.isUppercase) && word.contains(where: \.isLowercase)
      pattern += word.allSatisfy(\.isLetter) && !isMixed ? word : "*"
      pattern.append(character)
      word = ""
    }
    return String(pattern.dropLast())
  }

  /// Returns a regular expression for the first plain words of a log line, skipping likely names, numbers and
  /// identifiers.
  private static func pattern(ofLine text: String) -> String {
    let lowercase = UInt8(ascii: "a")...UInt8(ascii: "z")
    let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
    let words: [ArraySlice<UInt8>] = Array(text.utf8.prefix(400)).split {
      !lowercase.contains($0 | 32) && !digits.contains($0)
    }
    let plain = words.filter { word in
      let isHexadecimal = word.allSatisfy { $0 | 32 <= UInt8(ascii: "f") }
      let isCapital = word.allSatisfy { lowercase.contains($0 ^ 32) }
      return word.count >= 4 && !isHexadecimal
        && (isCapital || word.dropFirst().allSatisfy { lowercase.contains($0) })
    }
    return String(decoding: Array(plain.prefix(8).joined(separator: ".*".utf8)), as: UTF8.self)
  }
}
