import FaultlinePrimitives

extension Analyzer {
  /// The present causes, the most severe first.
  mutating func analyze(
    _ readings: ContiguousArray<Reading>, _ context: LoopContext, _ settings: LoopSettings, _ outlook: Outlook
  ) -> [Diagnosis] {
    var findings = Findings(readings: readings, settings: settings, outlook: outlook)
    if !symptoms.isEmpty {
      findings.take(symptoms)
      explainLoad(&findings)
    } else {
      isExplained = nil
    }
    diagnoseLinks(&findings)
    diagnoseNode(&findings)
    diagnosePeers(&findings, context)
    diagnoseRecovery(&findings, context)
    var diagnoses = findings.diagnoses
    if diagnoses.count > 1 { diagnoses.sort(by: Diagnosis.ranks) }
    return diagnoses
  }

  /// Decides whether the node's own work explains the processor load. Once it does, the share of the own work must fall
  /// 10 % of the load below `ownShare` to change that. A missing reading does not change an earlier decision.
  private mutating func explainLoad(_ findings: inout Findings) {
    let id = findings.outlook.id
    guard findings.own(.cpu) else {
      isExplained = nil
      return
    }
    // The load can be below its limit while the symptom lasts. It then says nothing about what has caused the symptom.
    guard let cpu = findings.fresh(.cpu, id), let own = findings.fresh(.ownCPU, id),
      cpu.value > findings.settings.limit(of: cpu, findings.outlook.thresholds) ?? 0
    else {
      if isExplained == nil { isExplained = false }
      return
    }
    let share = isExplained == true ? max(findings.settings.ownShare - 100_000, 1) : findings.settings.ownShare
    isExplained = own.value * 1_000_000 >= cpu.value * share
  }

  private func diagnoseLinks(_ findings: inout Findings) {
    guard !findings.links.isEmpty else { return }
    var all = 0
    var ill = 0
    for reading in findings.readings where findings.counts(reading) {
      let peer = reading.series.subject
      // A link with both a latency and a loss reading is counted once, for its latency.
      if reading.series.metric == .loss, let other = findings.reading(Series(.latency, peer)),
        findings.counts(other)
      {
        continue
      }
      // A link to a dead neighbor says nothing about this node.
      if findings.isDead(peer) { continue }
      all += 1
      if findings.hasSymptom(peer) { ill += 1 }
    }
    if ill >= 2, ill * 2 >= all {
      let series = findings.links.filter { !findings.isDead($0.subject) }
      let severity = max(Int64(ill) * 1_000_000 / Int64(all), findings.severity(series))
      findings.add(.nodeDegraded, findings.outlook.id, severity, series)
      for link in findings.links where findings.isDead(link.subject) { findings.addLink(link) }
    } else {
      for link in findings.links { findings.addLink(link) }
    }
  }

  private func diagnoseNode(_ findings: inout Findings) {
    guard !symptoms.isEmpty else { return }
    let id = findings.outlook.id
    if findings.own(.memory) { findings.add(.memoryPressure, id, [Series(.memory, id)]) }
    var demand: [Series] = []
    if findings.own(.cpu) { demand.append(Series(.cpu, id)) }
    if findings.own(.queue) { demand.append(Series(.queue, id)) }
    // High latency alone counts as a sign of too much demand only if no other cause was found.
    if findings.own(.latency), !demand.isEmpty || findings.diagnoses.isEmpty { demand.append(Series(.latency, id)) }
    guard !demand.isEmpty else { return }
    findings.add(isExplained == false ? .runaway : .cpuSaturation, id, demand)
  }

  private func diagnosePeers(_ findings: inout Findings, _ context: LoopContext) {
    guard context.isDecider else { return }
    for peer in findings.dead where !context.outOfService.contains(peer) {
      findings.add(.nodeDown, peer, 1_000_000, [Series(.liveness, peer)])
    }
  }

  private mutating func diagnoseRecovery(_ findings: inout Findings, _ context: LoopContext) {
    let id = findings.outlook.id
    var isHealthy = false
    if context.isOutOfService {
      // Faults of peers do not make this node unhealthy. Without any fresh reading of its own, the node cannot be considered
      // healthy. Its lossy links cost less than an overload of the others.
      let harmless: [Metric] = [.liveness, .upstream, .nameService] + (context.isNeeded ? [.loss] : [])
      isHealthy =
        symptoms.allSatisfy { harmless.contains($0.series.metric) }
        && findings.readings.contains { $0.series.subject == id && findings.outlook.isFresh($0) }
        && findings.hasSpareCPU
    }
    let now = findings.outlook.at
    if recovery.update(context, isHealthy: isHealthy, at: now, findings.settings) {
      findings.add(.recovered, id, 1, [])
    }
  }
}

/// The results of one analysis so far.
private struct Findings {
  let readings: ContiguousArray<Reading>
  let settings: LoopSettings
  let outlook: Outlook
  var diagnoses: [Diagnosis] = []
  /// The confirmed symptoms: the metrics of this node, as one bit each, the links, and the dead peers. The lists are in
  /// ascending order.
  private(set) var ownMetrics: UInt8 = 0
  private(set) var links: [Series] = []
  private(set) var dead: [NodeID] = []

  mutating func take(_ symptoms: ContiguousArray<Analyzer.Symptom>) {
    for symptom in symptoms where symptom.isConfirmed {
      let series = symptom.series
      if let cause = series.metric.cause {
        add(
          cause, series.subject, cause == .idle ? 1 : series.metric.isCondition ? 1_000_000 : severity([series]),
          [series])
      } else if series.metric == .liveness {
        dead.append(series.subject)
      } else if series.subject == outlook.id {
        ownMetrics |= 1 << series.metric.rawValue
      } else {
        links.append(series)
      }
    }
  }

  func own(_ metric: Metric) -> Bool { ownMetrics & 1 << metric.rawValue != 0 }

  /// Whether at least half of the processor is available to this node's own work, or this is unknown. An idle node
  /// looks healthy even if something else uses most of its processor.
  var hasSpareCPU: Bool {
    guard let busy = fresh(.cpu, outlook.id), let own = fresh(.ownCPU, outlook.id) else { return true }
    return busy.value - own.value <= 500_000
  }

  func isDead(_ peer: NodeID) -> Bool { dead.contains(peer) }

  private func isLink(_ reading: Reading) -> Bool {
    let series = reading.series
    return (series.metric == .latency || series.metric == .loss) && series.subject != outlook.id
  }

  func reading(_ series: Series) -> Reading? { readings.first { $0.series == series } }

  func fresh(_ metric: Metric, _ subject: NodeID) -> Reading? {
    guard let reading = reading(Series(metric, subject)), outlook.isFresh(reading) else { return nil }
    return reading
  }

  /// Whether the link to this neighbor has a confirmed symptom.
  func hasSymptom(_ peer: NodeID) -> Bool { links.contains { $0.subject == peer } }

  /// Whether the reading is about a link in a known state: the reading is fresh, or the link has a symptom.
  func counts(_ reading: Reading) -> Bool {
    isLink(reading) && (outlook.isFresh(reading) || hasSymptom(reading.series.subject))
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

  /// The severity of the worst of these symptoms, from 1 to 1,000,000 ppm.
  func severity(_ series: [Series]) -> Int64 {
    var worst: Int64 = 1
    for one in series {
      guard let reading = reading(one), let limit = settings.limit(of: reading, outlook.thresholds),
        reading.value > limit
      else { continue }
      let excess = reading.value - limit
      // Latency has no upper bound: twice the limit counts as half of the highest severity.
      let room = one.metric == .latency ? reading.value : 1_000_000 - limit
      worst = max(worst, min(excess * 1_000_000 / max(room, 1), 1_000_000))
    }
    return worst
  }
}
