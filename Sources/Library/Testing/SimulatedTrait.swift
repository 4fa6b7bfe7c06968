@_exported import Faultline
import Foundation
import Synchronization
import Testing

/// Runs a test with many seeds. See `Trait.simulated(seeds:)`.
public struct SimulatedTrait: TestTrait, TestScoping {
  let seeds: ClosedRange<UInt64>

  public func provideScope(
    for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
  ) async throws {
    let environment = ProcessInfo.processInfo.environment
    let requested = Simulated.seeds(of: environment)
    if requested == nil, let text = environment["FAULTLINE_SEED"] ?? environment["FAULTLINE_SEEDS"] {
      // Do not silently fall back to seeds that the user did not request.
      Issue.record("found the seeds '\(text)'; expected FAULTLINE_SEED=7 or FAULTLINE_SEEDS=1..100")
      return
    }
    let seeds = requested ?? seeds
    await withoutActuallyEscaping(function) { function in
      let attempt = SeededTest(test: test, testCase: testCase, function: function)
      if let failed = await attempt.firstFailure(of: seeds) {
        await attempt.show(seed: failed)
        await attempt.checkDeterminism(seed: failed)
      } else if let inconclusiveReason = attempt.findings.inconclusiveReason {
        Issue.record("all seeds were inconclusive: \(inconclusiveReason)", sourceLocation: test.sourceLocation)
      } else {
        await attempt.checkDeterminism(seed: seeds.lowerBound)
      }
    }
  }
}

extension Trait where Self == SimulatedTrait {
  /// Runs the test once with each of these seeds, on all cores. Every `Cluster` in the test then uses this seed.
  ///
  /// The test stops at the first failing seed and reports only that failure, with a command that reproduces it and
  /// the path of the HTML report. Override the seeds with `FAULTLINE_SEED=7` or `FAULTLINE_SEEDS=1..100000`.
  ///
  /// The first seed runs twice as a determinism check. The test fails if the two runs differ.
  ///
  /// - Parameter seeds: a range of nonnegative seeds.
  ///
  /// ```swift
  /// @Test(.simulated(seeds: 1...200))
  /// func agreesAfterAPartition() async throws { … }
  /// ```
  public static func simulated(seeds: ClosedRange<Int> = 1...100) -> Self {
    SimulatedTrait(seeds: UInt64(max(0, seeds.lowerBound))...UInt64(max(0, seeds.upperBound)))
  }
}

/// Runs one test case with different seeds.
private struct SeededTest: Sendable {
  let test: Test
  let testCase: Test.Case?
  let function: @Sendable () async throws -> Void
  let findings = ConclusivenessTracker()

  /// Tracks whether any seed gave a conclusive result.
  final class ConclusivenessTracker: Sendable {
    private let state = Mutex<(isConclusive: Bool, inconclusiveReason: String?)>((false, nil))

    /// The first reason for an inconclusive result; nil if any run was conclusive.
    var inconclusiveReason: String? { state.withLock { $0.isConclusive ? nil : $0.inconclusiveReason } }

    func add(_ inconclusiveReason: String?) {
      state.withLock {
        if let inconclusiveReason {
          $0.inconclusiveReason = $0.inconclusiveReason ?? inconclusiveReason
        } else {
          $0.isConclusive = true
        }
      }
    }
  }

  /// Runs the test with each seed in ascending order, on all cores. Returns the lowest seed that failed.
  func firstFailure(of seeds: ClosedRange<UInt64>) async -> UInt64? {
    await withTaskGroup(of: UInt64?.self) { group in
      var next: UInt64? = seeds.lowerBound
      func start() {
        guard let seed = next else { return }
        next = seed == seeds.upperBound ? nil : seed + 1
        group.addTask { await fails(seed) ? seed : nil }
      }
      for _ in 0..<ProcessInfo.processInfo.activeProcessorCount { start() }
      var failed: UInt64?
      for await result in group {
        if let result { failed = min(failed ?? result, result) }
        if failed == nil { start() }
      }
      return failed
    }
  }

  /// Runs the test without recording issues, and returns whether it failed.
  private func fails(_ seed: UInt64) async -> Bool {
    let failed = Mutex(false)
    let silence: IssueHandlingTrait = .compactMapIssues { issue in
      if issue.isFailure { failed.withLock { $0 = true } }
      return nil
    }
    do {
      let run = Simulated(seed: seed, name: test.name)
      try await run.run { try await silence.provideScope(for: test, testCase: testCase, performing: function) }
      findings.add(run.inconclusiveReason)
    } catch {
      return true
    }
    return failed.withLock { $0 }
  }

  /// Reruns the test with a failing seed and reports the failure.
  func show(seed: UInt64) async {
    let run = Simulated(seed: seed, name: test.name)
    let failed = Mutex(false)
    let name = test.name.prefix { $0 != "(" }
    let command = "FAULTLINE_SEED=\(seed) swift test --filter \(name)"
    @Sendable func advice(on failure: String) -> Comment {
      let isFirst = failed.withLock { failed in
        defer { failed = true }
        return !failed
      }
      let report = isFirst ? (try? run.keep(in: "results/tests", replay: command, failure: failure)) ?? nil : nil
      return "seed \(seed); reproduce it with: \(command)\(report.map { "\nHTML report: \($0)" } ?? "")"
    }
    let adding: IssueHandlingTrait = .compactMapIssues { issue in
      var issue = issue
      if issue.isFailure { issue.comments.append(advice(on: "\(issue)")) }
      return issue
    }
    do {
      try await run.run {
        try await adding.provideScope(for: test, testCase: testCase, performing: function)
      }
    } catch is ExpectationFailedError {
      // `#require` already recorded the issue.
    } catch {
      Issue.record(error, advice(on: "\(error)"), sourceLocation: test.sourceLocation)
    }
    if !failed.withLock({ $0 }) {
      Issue.record(
        "seed \(seed) failed once but passed when rerun: the test or a node is nondeterministic",
        sourceLocation: test.sourceLocation)
    }
  }

  /// Runs the test twice with the same seed, and reports the first difference between the runs.
  func checkDeterminism(seed: UInt64) async {
    func perform(keepsLog: Bool) async -> Simulated {
      let run = Simulated(seed: seed, name: test.name, keepsLog: keepsLog)
      let silence: IssueHandlingTrait = .compactMapIssues { _ in nil }
      try? await run.run { try await silence.provideScope(for: test, testCase: testCase, performing: function) }
      return run
    }
    let first = await perform(keepsLog: false)
    let second = await perform(keepsLog: false)
    guard !first.isEqual(to: second) else { return }
    let difference = await perform(keepsLog: true).firstDifference(from: await perform(keepsLog: true))
    Issue.record(
      """
      two runs with seed \(seed) differ. A node must take random numbers from its context, and must not depend on the \
      order of a Set or a Dictionary.
      \(difference ?? "")
      """, sourceLocation: test.sourceLocation)
  }
}
