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
      let isSevere = settings.isSevere(reading)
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

extension Instant? {
  /// Encodes the time relative to `now` as an integer for use in a state digest.
  func folded(at now: Instant) -> UInt64 { map { ($0 - now).folded } ?? UInt64(bitPattern: .min) }
}
