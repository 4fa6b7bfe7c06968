import FaultlineConsole
import FaultlineExecutor
import FaultlineFuzzer
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRun
import FaultlineRunner
import FaultlineScenarios
import FaultlineShrinker
import FaultlineStore
import FaultlineText
import Foundation

/// The jobs that a worker process can perform. A new strategy adds its job here.
package let workerJobs: [any WorkerJob.Type] = [
  RunJob.self, DigestJob.self, SeedJob.self, CrashPlanJob.self, CrashJob.self, FuzzJob.self, CandidateJob.self,
]

/// What a worker process reports about one run.
package struct RunReport: Codable, Sendable {
  var row: RunRow
  /// Nil for the run of a sweep.
  var record: TrialRecord?
  /// The file accesses that this worker has not yet reported for the scenario.
  var accesses: [FileAccess] = []
  /// Nil unless this is a finished baseline run of a hunt.
  var baseline: HuntBaseline?

  /// Performs a run and reports it.
  ///
  /// - Parameter number: the seed of a sweep's run, or the number of any other run.
  init(number: UInt64, of scenario: String, _ perform: () throws -> (result: RunResult, record: TrialRecord?))
    rethrows
  {
    FileAccessLog.enable(scope: scenario)
    let start = ContinuousClock.now
    let cpu = ProcessorTime.used
    let (result, record) = try perform()
    var summary = result.summary(wall: start.elapsed)
    summary.seed = number
    // Expected events are included even if they did not occur.
    let awaited = result.scenario.expectedMarks.map(\.name)
    summary.marks = result.marks.filter {
      $0.count > 0 || awaited.contains($0.name) || MarkCount.isProperty($0.name)
    }
    var sentence = summary.remark
    if record != nil {
      sentence = result.verdict == .inconclusive ? result.inconclusiveReason : sentence
      // The record counts the faults, of which a run can have hundreds.
      summary.faults = []
      summary.approximations = []
    }
    let group = result.verdict == .violation ? record?.symptoms.first?.id ?? result.groupID : result.groupID
    row = RunRow(summary, fingerprint: group, sentence: sentence, cpuNS: (ProcessorTime.used - cpu).count)
    self.record = record
    let rest = ProcessUsage(cpuNs: max(0, (record?.usage ?? []).reduce(row.cpuNS) { $0 - $1.usage.cpuNs }))
    self.record?.usage?.append(PhaseUsage(node: "faultline", phase: .simulator, rest))
    accesses = FileAccessLog.take()
  }

  /// Reports a run whose worker was lost.
  init(number: UInt64, after loss: WorkerLoss) {
    let summary = RunSummary(seed: number, after: loss)
    row = RunRow(summary, fingerprint: loss.symptom.id, sentence: summary.sentence, cpuNS: 0)
    record = TrialRecord(verdict: summary.verdict, symptom: loss.symptom)
  }
}

enum ProcessorTime {
  /// The CPU time used by this process and by the child processes that have ended.
  static var used: Nanoseconds {
    var time = timespec()
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
    var children = rusage()
    getrusage(__rusage_who_t(RUSAGE_CHILDREN.rawValue), &children)
    let seconds = time.tv_sec + children.ru_utime.tv_sec + children.ru_stime.tv_sec
    let microseconds = children.ru_utime.tv_usec + children.ru_stime.tv_usec
    return Nanoseconds(Int64(seconds * 1_000_000_000 + microseconds * 1_000 + time.tv_nsec))
  }
}
