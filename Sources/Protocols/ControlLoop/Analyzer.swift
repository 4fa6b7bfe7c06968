import FaultlinePrimitives

/// The information that the analyzer needs in addition to the metric readings.
struct AnalysisContext {
  let id: NodeID
  /// The time of the analysis. When a single sample is checked, this is the sample's timestamp.
  let at: Instant
  /// The age at which a sample counts as missing.
  let staleAfter: Nanoseconds
  let thresholds: Thresholds

  /// Whether the reading describes the current state. A reading that is not fresh counts as missing: it neither
  /// confirms nor excludes a fault.
  func isFresh(_ reading: Reading) -> Bool { reading.series.metric.isCondition || at - reading.at < staleAfter }
}

/// The Analyze phase: detects abnormal series (symptoms) and diagnoses their causes.
public struct Analyzer: Hashable, Sendable {
  /// A series with an abnormal value.
  struct Symptom: Hashable, Sendable {
    let series: Series
    var isConfirmed = false
    /// The number of consecutive samples that count toward changing `isConfirmed`. For an unconfirmed symptom,
    /// these are samples above the limit. For a confirmed symptom, they are samples clearly below it.
    var run: UInt8 = 0
  }

  /// The confirmed and unconfirmed symptoms, sorted by series.
  var symptoms: ContiguousArray<Symptom> = []
  /// Whether the node's own work explains its high CPU load; nil if the CPU load is not a confirmed symptom.
  var isExplained: Bool?
  var recovery = Recovery()

  /// Whether there is nothing to analyze: no series is abnormal, and the node is not out of service.
  var isQuiet: Bool { symptoms.isEmpty && !recovery.isOut }

  /// Whether a series exceeds its limit but is not yet a confirmed symptom.
  var isSuspicious: Bool { symptoms.contains { !$0.isConfirmed } }

  /// Whether the series is a confirmed symptom.
  public func isSymptom(_ series: Series) -> Bool { symptoms.contains { $0.series == series && $0.isConfirmed } }

  // MARK: Symptoms

  /// Evaluates a new sample. Returns whether it is normal.
  mutating func check(_ reading: Reading, _ settings: LoopSettings, _ analysisContext: AnalysisContext) -> Bool {
    let series = reading.series
    switch series.metric {
    case .liveness where series.subject == analysisContext.id: return true
    case _ where series.metric.isCondition:
      if reading.value > 0 {
        forget(series)
        return true
      }
      if !isSymptom(series) { insert(Symptom(series: series, isConfirmed: true)) }
      return false
    case .cpu, .memory, .queue: guard series.subject == analysisContext.id else { return true }
    case .loss: guard series.subject != analysisContext.id else { return true }
    case .ownCPU, .service: return true
    default: break
    }
    guard let limit = settings.limit(of: reading, analysisContext.thresholds) else { return true }
    let isBreach = reading.value > limit
    guard let index = symptoms.firstIndex(where: { $0.series == series }) else {
      guard isBreach else { return true }
      let isSevere = reading.value >= settings.system[series.metric]?.severe ?? .max
      insert(Symptom(series: series, isConfirmed: isSevere, run: isSevere ? 0 : 1))
      return false
    }
    // Samples with a gap between them are not consecutive.
    if reading.gap >= analysisContext.staleAfter { symptoms[index].run = 0 }
    if symptoms[index].isConfirmed {
      let isEnd = reading.value < settings.end(of: limit) || reading.value == 0
      symptoms[index].run = isEnd ? symptoms[index].run + 1 : 0
      if symptoms[index].run >= settings.confirmations { symptoms.remove(at: index) }
    } else if isBreach {
      symptoms[index].run += 1
      if symptoms[index].run >= settings.confirmations {
        symptoms[index].isConfirmed = true
        symptoms[index].run = 0
      }
    } else {
      symptoms.remove(at: index)
      return true
    }
    return false
  }

  mutating func forget(_ series: Series) { symptoms.removeAll { $0.series == series } }

  private mutating func insert(_ symptom: Symptom) {
    let index = symptoms.firstIndex { $0.series > symptom.series } ?? symptoms.count
    symptoms.insert(symptom, at: index)
  }
}

/// Decides when a node that is out of service has recovered.
struct Recovery: Hashable, Sendable {
  /// The cap on the relapse count. Each time a symptom returns, the time that the metric must stay healthy doubles,
  /// so this cap limits the increase to a factor of 8.
  static let maxRelapses: UInt8 = 3

  private(set) var isOut = false
  private var relapses: UInt8 = 0
  private var returnedAt: Instant?
  private var healthySince: Instant?
  /// The next time at which the node may have recovered even without new samples.
  private(set) var nextCheck: Instant?

  /// Updates the state after an analysis. Returns whether the node has recovered.
  mutating func update(_ context: LoopContext, isHealthy: Bool, at now: Instant, _ settings: LoopSettings) -> Bool {
    nextCheck = nil
    if context.isOutOfService != isOut { serviceChanged(at: now, settings) }
    guard isOut, isHealthy else {
      healthySince = nil
      return false
    }
    let since = healthySince ?? now
    healthySince = since
    // Returns sooner if the other nodes are overloaded: overload always loses requests, while a relapse is only a
    // risk.
    let end = since + settings.healthyPeriod / (context.isNeeded ? 10 : 1) * Int64(1 << relapses)
    if end > now { nextCheck = end }
    return end <= now
  }

  private mutating func serviceChanged(at now: Instant, _ settings: LoopSettings) {
    isOut.toggle()
    if isOut {
      let isRelapse = returnedAt.map { now - $0 < settings.relapseWindow } ?? false
      relapses = isRelapse ? min(relapses + 1, Self.maxRelapses) : 0
    } else {
      returnedAt = now
    }
  }
}

// MARK: - Causes

extension Analyzer {
  /// Returns the current diagnoses, most severe first.
  mutating func analyze(
    _ readings: ContiguousArray<Reading>, _ context: LoopContext, _ settings: LoopSettings,
    _ analysisContext: AnalysisContext
  ) -> [Diagnosis] {
    var analysis = AnalysisState(readings: readings, settings: settings, analysisContext: analysisContext)
    if !symptoms.isEmpty {
      analysis.take(symptoms)
      explainLoad(&analysis)
    } else {
      isExplained = nil
    }
    diagnoseLinks(&analysis)
    diagnoseNode(&analysis)
    diagnosePeers(&analysis, context)
    diagnoseRecovery(&analysis, context)
    var diagnoses = analysis.diagnoses
    if diagnoses.count > 1 { diagnoses.sort(by: Diagnosis.ranks) }
    return diagnoses
  }

  /// Decides whether the node's own work explains its high CPU load. To avoid flapping, a positive decision is
  /// reversed only when the node's own fraction of the load falls 10 percentage points below `ownShare`. If a
  /// reading is missing, the previous decision stands.
  private mutating func explainLoad(_ analysis: inout AnalysisState) {
    let id = analysis.analysisContext.id
    guard analysis.own(.cpu) else {
      isExplained = nil
      return
    }
    // The load can drop below its limit before the symptom clears. Such a reading does not indicate the cause.
    guard let cpu = analysis.fresh(.cpu, id), let own = analysis.fresh(.ownCPU, id),
      cpu.value > analysis.settings.limit(of: cpu, analysis.analysisContext.thresholds) ?? 0
    else {
      if isExplained == nil { isExplained = false }
      return
    }
    let share = isExplained == true ? max(analysis.settings.ownShare - 100_000, 1) : analysis.settings.ownShare
    isExplained = own.value * 1_000_000 >= cpu.value * share
  }

  private func diagnoseLinks(_ analysis: inout AnalysisState) {
    guard !analysis.links.isEmpty else { return }
    var all = 0
    var faulty = 0
    for reading in analysis.readings where analysis.counts(reading) {
      let peer = reading.series.subject
      // A link with both a latency and a loss reading is counted once, for its latency.
      if reading.series.metric == .loss, let other = analysis.reading(Series(.latency, peer)),
        analysis.counts(other)
      {
        continue
      }
      // A link to a dead neighbor says nothing about this node.
      if analysis.isDead(peer) { continue }
      all += 1
      if analysis.hasSymptom(peer) { faulty += 1 }
    }
    if faulty >= 2, faulty * 2 >= all {
      let series = analysis.links.filter { !analysis.isDead($0.subject) }
      let severity = max(Int64(faulty) * 1_000_000 / Int64(all), analysis.severity(series))
      analysis.add(.nodeDegraded, analysis.analysisContext.id, severity, series)
      for link in analysis.links where analysis.isDead(link.subject) { analysis.addLink(link) }
    } else {
      for link in analysis.links { analysis.addLink(link) }
    }
  }

  private func diagnoseNode(_ analysis: inout AnalysisState) {
    guard !symptoms.isEmpty else { return }
    let id = analysis.analysisContext.id
    if analysis.own(.memory) { analysis.add(.memoryPressure, id, [Series(.memory, id)]) }
    var demand: [Series] = []
    if analysis.own(.cpu) { demand.append(Series(.cpu, id)) }
    if analysis.own(.queue) { demand.append(Series(.queue, id)) }
    // High latency alone indicates overload only if no other cause was found.
    if analysis.own(.latency), !demand.isEmpty || analysis.diagnoses.isEmpty { demand.append(Series(.latency, id)) }
    guard !demand.isEmpty else { return }
    analysis.add(isExplained == false ? .runaway : .cpuSaturation, id, demand)
  }

  private func diagnosePeers(_ analysis: inout AnalysisState, _ context: LoopContext) {
    guard context.isDecider else { return }
    for peer in analysis.dead where !context.outOfService.contains(peer) {
      analysis.add(.nodeDown, peer, 1_000_000, [Series(.liveness, peer)])
    }
  }

  private mutating func diagnoseRecovery(_ analysis: inout AnalysisState, _ context: LoopContext) {
    let id = analysis.analysisContext.id
    var isHealthy = false
    if context.isOutOfService {
      // Peer faults do not make this node unhealthy, but it needs at least one fresh reading of its own to count as
      // healthy. Lossy links are tolerated if the other nodes are overloaded, because the overload loses more
      // requests.
      let harmless: [Metric] =
        [.liveness, .responsiveness, .upstream, .nameService] + (context.isNeeded ? [.loss] : [])
      isHealthy =
        symptoms.allSatisfy { harmless.contains($0.series.metric) }
        && analysis.readings.contains { $0.series.subject == id && analysis.analysisContext.isFresh($0) }
        && analysis.hasSpareCPU
    }
    let now = analysis.analysisContext.at
    if recovery.update(context, isHealthy: isHealthy, at: now, analysis.settings) {
      analysis.add(.recovered, id, 1, [])
    }
  }
}

/// The inputs and intermediate results of one analysis.
private struct AnalysisState {
  let readings: ContiguousArray<Reading>
  let settings: LoopSettings
  let analysisContext: AnalysisContext
  var diagnoses: [Diagnosis] = []
  /// A bit set of this node's metrics that have a confirmed symptom. The other confirmed symptoms are in the sorted
  /// lists `links` (affected links) and `dead` (dead peers).
  private(set) var ownMetrics: UInt8 = 0
  private(set) var links: [Series] = []
  private(set) var dead: [NodeID] = []

  mutating func take(_ symptoms: ContiguousArray<Analyzer.Symptom>) {
    for symptom in symptoms where symptom.isConfirmed {
      let series = symptom.series
      if let cause = settings.system[series.metric]?.cause {
        add(
          cause, series.subject, cause == .idle ? 1 : series.metric.isCondition ? 1_000_000 : severity([series]),
          [series])
      } else if series.metric == .liveness {
        dead.append(series.subject)
      } else if series.subject == analysisContext.id {
        ownMetrics |= 1 << series.metric.rawValue
      } else {
        links.append(series)
      }
    }
  }

  func own(_ metric: Metric) -> Bool { ownMetrics & 1 << metric.rawValue != 0 }

  /// Whether at least half of the CPU is available for this node's own work; true if unknown. Without this check,
  /// an idle node would look healthy even if another process used most of its CPU.
  var hasSpareCPU: Bool {
    guard let busy = fresh(.cpu, analysisContext.id), let own = fresh(.ownCPU, analysisContext.id) else {
      return true
    }
    return busy.value - own.value <= 500_000
  }

  func isDead(_ peer: NodeID) -> Bool { dead.contains(peer) }

  private func isLink(_ reading: Reading) -> Bool {
    let series = reading.series
    return (series.metric == .latency || series.metric == .loss) && series.subject != analysisContext.id
  }

  func reading(_ series: Series) -> Reading? { readings.first { $0.series == series } }

  func fresh(_ metric: Metric, _ subject: NodeID) -> Reading? {
    guard let reading = reading(Series(metric, subject)), analysisContext.isFresh(reading) else { return nil }
    return reading
  }

  /// Whether the link to this neighbor has a confirmed symptom.
  func hasSymptom(_ peer: NodeID) -> Bool { links.contains { $0.subject == peer } }

  /// Returns whether the reading describes a link whose state is known. The state is known if the link has a recent
  /// sample or a confirmed symptom.
  func counts(_ reading: Reading) -> Bool {
    isLink(reading) && (analysisContext.isFresh(reading) || hasSymptom(reading.series.subject))
  }

  // MARK: Diagnoses

  mutating func addLink(_ link: Series) {
    add(link.metric == .loss ? .linkLoss : .linkLatency, link.subject, [link])
  }

  mutating func add(_ cause: Cause, _ subject: NodeID, _ series: [Series]) {
    add(cause, subject, severity(series), series)
  }

  mutating func add(_ cause: Cause, _ subject: NodeID, _ severity: Int64, _ series: [Series]) {
    diagnoses.append(Diagnosis(cause: cause, subject: subject, severity: severity, symptoms: series))
  }

  /// Returns the highest severity among the given series, from 1 to 1,000,000 ppm.
  func severity(_ series: [Series]) -> Int64 {
    var worst: Int64 = 1
    for one in series {
      guard let reading = reading(one), let limit = settings.limit(of: reading, analysisContext.thresholds),
        reading.value > limit
      else { continue }
      let excess = reading.value - limit
      // Without an upper bound, twice the limit counts as half of the highest severity.
      let headroom = one.metric.kind == .fraction ? 1_000_000 - limit : reading.value
      worst = max(worst, Int64(min(Int128(excess) * 1_000_000 / Int128(max(headroom, 1)), 1_000_000)))
    }
    return worst
  }
}
