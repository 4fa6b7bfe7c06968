import FaultlineExperiments
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

/// Lists the behaviors of a run, as far as they are not known.
struct Survey {
  private struct Counter: Hashable {
    let process: Int
    let place: UInt64
  }

  /// One of the faults of the run, from when it began until it really ended.
  private struct Period {
    let times: Range<Instant>
    /// The hash of the scenario's action; nil for another fault.
    let action: UInt64?
  }

  private let result: RunResult
  private let periods: [Period]
  private let known: Set<UInt64>
  private(set) var sites: [Site] = []
  /// Indices into `sites`, by behavior.
  private var indices: [UInt64: Int] = [:]
  private var lines: [(behavior: UInt64, at: Instant)] = []
  private var places: [Sighting.Event: (text: String, hash: UInt64)] = [:]
  /// The files that calls have changed since their last sync.
  private var changed: Set<Counter> = []
  private var latest: [Counter: Site.Moment] = [:]

  init(of order: Corpus.Order, _ result: RunResult) {
    self.result = result
    known = order.known
    periods = order.trial.faults.compactMap { fault in
      guard let first = fault.occurrence(in: result) else { return nil }
      let isAction = first.action?.fault is any Action
      return Period(
        times: first.from..<(first.until ?? result.end), action: isAction ? Self.hash(fault.action) : nil)
    }
    addSightings()
    addUnsyncedSends()
    addLines()
    for mark in result.marks where mark.count > 0 {
      add(.mark, Self.hash(mark.name) &+ UInt64(mark.count.leadingZeroBitCount), at: nil)
    }
  }

  private mutating func addSightings() {
    for sighting in result.sightings {
      switch sighting.event {
      case .call(let call, let path): addCall(call, of: path, sighting)
      case .function(let name):
        let first = moment(sighting.at, on: sighting.process)
        add(.function, ProgramFile.behavior(of: name), at: first, place: "function: \(Spelling.quoted(name))")
      case .progress(let name, let score):
        addProgress(Self.hash(name), score, at: moment(sighting.at, on: sighting.process))
      }
    }
  }

  /// The same call is another behavior during an action, such as a checkpoint. So is the sync of a file that no call has changed, of
  /// which a recovery can have thousands.
  private mutating func addCall(_ call: FaultPlace.Call, of path: String, _ sighting: Sighting) {
    let place = places[sighting.event] ?? Self.place(after: call, of: path)
    places[sighting.event] = place
    let actions = periods.lazy.filter { $0.times.contains(sighting.at) }.compactMap(\.action)
    let action = call == .send ? nil : actions.last
    let file = Counter(process: sighting.process, place: Self.hash(path))
    let isIdle = call == .sync && !changed.contains(file)
    if call == .sync { changed.remove(file) } else { changed.insert(file) }
    let behavior = place.hash &+ (action ?? 0) &+ (isIdle ? 2 : 0)
    let priority: Double? = isIdle ? 1 : call == .rename || action != nil ? 12 : nil
    let moment = count(place.hash, at: sighting.at, on: sighting.process)
    add(.call, behavior, at: moment, place: place.text, priority: priority)
  }

  /// Such a message may promise what a loss of power takes back. A send during a sync is usual, so those that wait longer are another
  /// behavior, and so are those of several nodes at once.
  private mutating func addUnsyncedSends() {
    var open: [Int: (change: Instant, send: Instant?)] = [:]
    let longestSync = result.scenario.disks.base.sync.limit
    func close(_ process: Int, at end: Instant) {
      guard let (change, send) = open.removeValue(forKey: process), let send else { return }
      let others = open.values.count { $0.send != nil }
      let isLong = end - change > longestSync * 3
      let behavior = Self.hash("unsynced \(isLong) \(send == change) \(min(others, 2))")
      add(.unsynced, behavior, at: moment(max(send, end - longestSync * 2), on: process))
    }
    var crashes = result.recording.faults.flatMap(\.occurrences).filter {
      ["crash", "power"].contains($0.action?.kind)
    }
    crashes.sort { $0.from > $1.from }
    for sighting in result.sightings {
      guard case .call(let call, _) = sighting.event else { continue }
      while let crash = crashes.last, crash.from < sighting.at {
        for host in crashes.removeLast().hosts { open[host.index] = nil }
      }
      let last = open[sighting.process]
      switch call {
      case .sync: close(sighting.process, at: sighting.at)
      case .send: open[sighting.process]?.send = last?.send ?? sighting.at
      default: open[sighting.process] = last ?? (sighting.at, nil)
      }
    }
    // What is never synced can be lost at any time, but only an early loss leaves time to see it.
    for process in open.keys.sorted() { close(process, at: .zero + (result.end - Instant.zero) / 3) }
  }

  private mutating func addLines() {
    for line in result.recording.output.lines where line.process < result.scenario.cluster.nodes.count {
      let isOfHost = line.isHighlighted && line.text.hasPrefix("(")
      guard !isOfHost, case let pattern = Self.pattern(ofLine: line.text), !pattern.isEmpty else { continue }
      let behavior = Self.hash(pattern)
      add(.line, behavior, at: count(behavior, at: line.at, on: line.process), place: "line: '\(pattern)'")
      lines.append((behavior, line.at))
    }
  }

  /// How long the program has taken to react to a fault, which is mostly one of its timeouts: the median time after which a kind of
  /// line first appears. Returns nil unless a long fault has acted alone.
  func reactionTime(at point: HuntPoint) -> Nanoseconds? {
    let lone = periods.first { period in
      let isLong = period.times.upperBound - period.times.lowerBound >= point.span / 4
      return isLong && period.action == nil && periods.count { $0.times.overlaps(period.times) } == 1
    }
    guard let times = lone?.times else { return nil }
    var seen: Set<UInt64> = []
    let first = lines.filter { times.contains($0.at) && seen.insert($0.behavior).inserted }
    // A program notices some faults at once.
    let delays = first.map { $0.at - times.lowerBound }.filter { $0 >= point.span / 200 }
    return delays.isEmpty ? nil : delays[delays.count / 2]
  }

  private mutating func add(
    _ kind: Site.Kind, _ behavior: UInt64, at moment: Site.Moment?, place: @autoclosure () -> String? = nil,
    priority: Double? = nil
  ) {
    guard !known.contains(behavior) else { return }
    let index = indices[behavior] ?? sites.count
    if index == sites.count {
      sites.append(Site(kind: kind, behavior: behavior, place: place(), priority: priority ?? kind.usualPriority))
    }
    indices[behavior] = index
    sites[index].count += 1
    if let moment { sites[index].moments.append(moment) }
  }

  /// Keeps the first moment with the best score.
  private mutating func addProgress(_ behavior: UInt64, _ score: Double, at moment: Site.Moment) {
    let site = Site(
      kind: .progress, behavior: behavior, moments: [moment], score: score,
      priority: Site.Kind.progress.usualPriority)
    guard let index = indices[behavior] else {
      indices[behavior] = sites.count
      return sites.append(site)
    }
    if score > sites[index].score ?? score { sites[index] = site }
  }

  // MARK: Moments

  private func moment(_ time: Instant, on process: Int) -> Site.Moment {
    let nodes = result.scenario.cluster.nodes
    return Site.Moment(node: process < nodes.count ? nodes[process] : nil, at: time - result.recording.readyAt)
  }

  /// Counts from halfway after the event before, so that the place stays the same if shrinking moves it a little.
  private mutating func count(_ place: UInt64, at time: Instant, on process: Int) -> Site.Moment {
    var moment = moment(time, on: process)
    let counter = Counter(process: process, place: place)
    if let last = latest[counter], last.at >= .zero {
      let halfway = Nanoseconds.milliseconds((last.at + moment.at).count / 2_000_000)
      (moment.since, moment.nth) = halfway > last.at ? (halfway, 1) : (last.since, last.nth + 1)
    }
    latest[counter] = moment
    return moment
  }

  // MARK: Patterns

  private static func hash(_ text: String) -> UInt64 { ~ProgramFile.behavior(of: text) }

  private static func place(after call: FaultPlace.Call, of path: String) -> (text: String, hash: UInt64) {
    let file = path.isEmpty ? "" : ", path: \(Spelling.quoted(pattern(ofPath: path)))"
    let text = "after: \(call.rawValue)\(file)"
    return (text, hash(text))
  }

  /// `wal/*-*.log` for `wal/0003-00af.log`. A word with a digit, or with capitals in its middle, is probably generated.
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

  /// A regular expression of the first plain words. The others are mostly names, numbers and identifiers.
  private static func pattern(ofLine text: String) -> String {
    let small = UInt8(ascii: "a")...UInt8(ascii: "z")
    let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
    let words: [ArraySlice<UInt8>] = Array(text.utf8.prefix(400)).split {
      !small.contains($0 | 32) && !digits.contains($0)
    }
    let plain = words.filter { word in
      let isHexadecimal = word.allSatisfy { $0 | 32 <= UInt8(ascii: "f") }
      let isCapital = word.allSatisfy { small.contains($0 ^ 32) }
      return word.count >= 4 && !isHexadecimal && (isCapital || word.dropFirst().allSatisfy { small.contains($0) })
    }
    return String(decoding: Array(plain.prefix(8).joined(separator: ".*".utf8)), as: UTF8.self)
  }
}
