import FaultlineArtifacts
import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineText
import Foundation
import Synchronization

/// A test context that supplies the seed and collects the cluster runs of one test execution.
public final class Simulated: Sendable {
  /// The context of the current simulated test; nil outside a simulated test.
  @TaskLocal static var current: Simulated?

  /// The seed for the next run. The current test's seed takes precedence over `FAULTLINE_SEED`. The default is 1.
  static var seed: UInt64 { current?.seed ?? seeds(of: ProcessInfo.processInfo.environment)?.lowerBound ?? 1 }

  /// Returns the seeds requested by `FAULTLINE_SEED=7` or `FAULTLINE_SEEDS=1..100000`; nil if there are none.
  public static func seeds(of environment: [String: String]) -> ClosedRange<UInt64>? {
    if let one = environment["FAULTLINE_SEED"].flatMap({ UInt64($0) }) { return one...one }
    let ends = environment["FAULTLINE_SEEDS"]?.split(separator: ".").compactMap { UInt64($0) } ?? []
    return ends.count == 2 && ends[0] <= ends[1] ? ends[0]...ends[1] : nil
  }

  /// The seed of all random choices.
  public let seed: UInt64
  /// The name of the scenario.
  let name: String
  private let keepsLog: Bool
  private let results = Mutex<[RunResult]>([])
  private let log = Mutex<[String]>([])
  private let inconclusiveReasons = Mutex<[String]>([])

  /// Creates the context for running a test with one seed.
  ///
  /// - Parameters:
  ///   - name: the test name, which is converted to kebab case.
  ///   - keepsLog: whether to record each event, so that the first difference between two runs can be found.
  public init(seed: UInt64, name: String, keepsLog: Bool = false) {
    self.seed = seed
    self.keepsLog = keepsLog
    var short = ""
    for letter in name.unicodeScalars where short.utf8.count < 60 {
      let isCapital = ("A"..."Z").contains(letter)
      let isPlain = isCapital || ("a"..."z").contains(letter) || ("0"..."9").contains(letter)
      if isCapital || !isPlain, !short.isEmpty, short.last != "-" { short += "-" }
      if isPlain { short += String(letter).lowercased() }
    }
    self.name = short.last == "-" ? String(short.dropLast()) : short.isEmpty ? "test" : short
  }

  /// Calls `body`. Any cluster that `body` runs uses this seed.
  public func run(_ body: () async throws -> Void) async rethrows {
    try await Self.$current.withValue(self, operation: body)
  }

  func markInconclusive(_ reason: String) { inconclusiveReasons.withLock { $0.append(reason) } }

  /// The reason why a run was inconclusive; nil if all runs were conclusive.
  public var inconclusiveReason: String? { inconclusiveReasons.withLock { $0.first } }

  var eventRecording: EventRecording { keepsLog ? .log : .nothing }

  func add(_ result: RunResult, log entries: [LogEntry]) {
    results.withLock { $0.append(result) }
    if keepsLog { log.withLock { $0 += entries.map { LogText.line($0) } } }
  }

  /// Whether two tests with the same seed executed identically.
  public func isEqual(to other: Simulated) -> Bool { digests == other.digests }

  private var digests: [Digest] { results.withLock { $0.map(\.digest) } }

  /// Formats the first event that differs between two logged runs; nil if there is none.
  public func firstDifference(from other: Simulated) -> String? {
    let mine = log.withLock { $0 }
    let others = other.log.withLock { $0 }
    guard let index = (0..<max(mine.count, others.count)).first(where: { mine[at: $0] != others[at: $0] }) else {
      return nil
    }
    return
      "   first  \(mine[at: index] ?? "end of run\n")  second  \(others[at: index] ?? "end of run\n")"
  }

  /// Writes the files and HTML report of the last run to a subdirectory of `directory`.
  ///
  /// - Parameters:
  ///   - replay: the command that reproduces the run.
  ///   - failure: a test failure detected after the run, to show in the report.
  /// - Returns: the path of the report; nil if nothing ran.
  public func keep(in directory: String, replay: String, failure: String? = nil) throws -> String? {
    guard let result = results.withLock({ $0.last }) else { return nil }
    var summary = result.summary(version: Version.current, replay: replay)
    if let failure, summary.verdict != .violation {
      summary.verdict = .violation
      summary.violations = [
        .init(invariant: "an expectation of the test", atNS: result.end.nanoseconds, node: nil, detail: failure)
      ]
    }
    // Omit the scenario and the tape. Without the test's requests and rules, they cannot reproduce the run.
    let kept = try RunStore(root: directory).keep(
      result, summary, rendersReport: result.events <= Run.maxRenderedEvents,
      omitting: ["scenario.yaml", TapeFile.name])
    return HTMLReportFile.attachment(in: kept)
  }
}

extension [String] {
  fileprivate subscript(at index: Int) -> String? { index < count ? self[index] : nil }
}
