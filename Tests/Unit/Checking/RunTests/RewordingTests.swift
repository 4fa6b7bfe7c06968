import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineTelemetry
import Testing

@Suite("Reworded messages")
struct RewordingTests {
  private static let wordings = [
    "", "n1 ended with exit code 3. It wrote “late”", "G1a: violated “x”, which had no effect",
  ]

  private func result(outage: String) throws -> RunResult {
    let text = """
      {faultline: 1, name: a, duration: 4s, cluster: {nodes: 3}, workload: {rate: 20/s},
       faults: [{at: 1s, for: \(outage), crash: [n1, n2, n3]}], expect: [safety, {recovers: {within: 1ms}}]}
      """
    return try Run(scenario(text), telemetry: .off).perform()
  }

  /// Returns the IDs of a run after all of its messages have been replaced by each of `wordings`.
  private func ids(rewording original: RunResult) -> Set<[String?]> {
    let all = Self.wordings.map { wording -> [String?] in
      var result = original
      result.violations = original.violations.map {
        Violation(invariant: $0.invariant, at: $0.at, process: $0.process, detail: wording, clues: $0.clues)
      }
      for index in result.findings.indices { result.findings[index].detail = wording }
      return [result.groupID] + result.symptoms.dropFirst().map(\.id)
    }
    return Set(all)
  }

  @Test("The ID of a violated or an inconclusive expectation does not depend on its message")
  func expectations() throws {
    #expect(ids(rewording: try result(outage: "1s")) == [["recovers-late"]])
    #expect(ids(rewording: try result(outage: "3s")) == [["inconclusive-recovers"]])
  }

  @Test("A client's own error is identified by its code, and a server's error by its message")
  func clientErrors() {
    for wording in Self.wordings {
      let outcome = Outcome(.info, because: FailureReason(wording, code: "connection-closed"))
      #expect(Symptom("recovers", outcome.clues).id == "recovers-connection-closed")
    }
    #expect(Symptom("recovers", Outcome.failed("no leader").clues).id == "recovers-no-leader")
  }

  @Test("The ID of a violated invariant does not depend on its message")
  func invariants() throws {
    var result = try result(outage: "1s")
    func expect(_ id: String, _ violation: Violation) {
      result.violations = [violation]
      #expect(ids(rewording: result) == [[id, "recovers-late"]])
    }
    func violation(_ invariant: StaticText, _ clues: Clue...) -> Violation {
      Violation(invariant: invariant, at: .zero, process: 0, detail: "a sentence", clues: clues)
    }
    expect("election-safety", violation("election-safety"))
    expect("exit-1-log-is-corrupt", violation("process-runs", .exitCode(1), .message("the log is corrupt")))
    expect("exit-2", violation("process-runs", .exitCode(2), .earlierMessage("serving requests")))
    expect("sigsegv", violation("process-runs", .signal(11)))
    expect("always-one-owner", violation("assertion", .name("always: one owner")))
    expect("agree-checksum", violation("agree", .name("checksum")))
    expect("client-assertion-too-old", violation("client-assertion", .message("too old")))
  }
}
