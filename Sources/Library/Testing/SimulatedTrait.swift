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
    let asked = Simulated.seeds(of: environment)
    if asked == nil, let text = environment["FAULTLINE_SEED"] ?? environment["FAULTLINE_SEEDS"] {
      // Other seeds than those that the user asked for would prove something else.
      Issue.record("found the seeds '\(text)'; expected FAULTLINE_SEED=7 or FAULTLINE_SEEDS=1..100")
      return
    }
    let seeds = asked ?? seeds
    await withoutActuallyEscaping(function) { function in
      let attempt = Attempt(test: test, testCase: testCase, function: function)
      if let failed = await attempt.firstFailure(of: seeds) {
        await attempt.show(seed: failed)
        await attempt.checkRepeats(seed: failed)
      } else if let doubt = attempt.findings.doubt {
        Issue.record("no seed proved anything: \(doubt)", sourceLocation: test.sourceLocation)
      } else {
        await attempt.checkRepeats(seed: seeds.lowerBound)
      }
    }
  }
}

extension Trait where Self == SimulatedTrait {
  /// Runs the test once with each of these seeds, on all cores. Every `Cluster` in the test then uses this seed.
  ///
  /// The test stops at the first seed that fails. It reports the failure of that seed only, with the command that repeats
  /// it and the page of the run. `FAULTLINE_SEED=7` runs a single seed, and `FAULTLINE_SEEDS=1..100000` others.
  ///
  /// The first seed runs twice. If both runs differ, the test fails too, because no failure could be repeated.
  ///
  /// - Parameter seeds: from 0 on.
  ///
  /// ```swift
  /// @Test(.simulated(seeds: 1...200))
  /// func agreesAfterAPartition() async throws { … }
  /// ```
  public static func simulated(seeds: ClosedRange<Int> = 1...100) -> Self {
    SimulatedTrait(seeds: UInt64(max(0, seeds.lowerBound))...UInt64(max(0, seeds.upperBound)))
  }
}

/// A test and the ways to perform it.
private struct Attempt: Sendable {
  let test: Test
  let testCase: Test.Case?
  let function: @Sendable () async throws -> Void
  let findings = Findings()

  /// Whether any seed proved something.
  final class Findings: Sendable {
    private let state = Mutex<(isProved: Bool, doubt: String?)>((false, nil))

    /// nil if some run proved something.
    var doubt: String? { state.withLock { $0.isProved ? nil : $0.doubt } }

    func add(_ doubt: String?) {
      state.withLock { if let doubt { $0.doubt = $0.doubt ?? doubt } else { $0.isProved = true } }
    }
  }

  /// Performs the test with each seed, in this order, on all cores. Returns the lowest seed that failed.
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

  /// Performs the test without reporting anything.
  private func fails(_ seed: UInt64) async -> Bool {
    let failed = Mutex(false)
    let silence: IssueHandlingTrait = .compactMapIssues { issue in
      if issue.isFailure { failed.withLock { $0 = true } }
      return nil
    }
    do {
      let run = Simulated(seed: seed, name: test.name)
      try await run.run { try await silence.provideScope(for: test, testCase: testCase, performing: function) }
      findings.add(run.doubt)
    } catch {
      return true
    }
    return failed.withLock { $0 }
  }

  /// Performs the test with a seed that failed, and reports why.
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
      let page = isFirst ? (try? run.keep(in: "results/tests", replay: command, failure: failure)) ?? nil : nil
      return "seed \(seed); repeat it with: \(command)\(page.map { "\nWhat happened: \($0)" } ?? "")"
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
      // `#require` has reported it.
    } catch {
      Issue.record(error, advice(on: "\(error)"), sourceLocation: test.sourceLocation)
    }
    if !failed.withLock({ $0 }) {
      Issue.record(
        "seed \(seed) failed once, and passed when it was repeated: the test or a node depends on something else",
        sourceLocation: test.sourceLocation)
    }
  }

  /// Performs the test twice with the same seed, and reports where both runs differ.
  func checkRepeats(seed: UInt64) async {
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
