import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import Testing

@Suite("Symptoms")
struct SymptomTests {
  private let abort = ProcessEnd.killed(signal: 6)
  private let segmentationFault = ProcessEnd.killed(signal: 11)

  /// Returns the symptom of a program that wrote the lines of `text`, and ended after `pause`. It writes them at
  /// once, except that `…` stands for 200 ms of silence.
  private func symptom(
    _ text: String, _ end: ProcessEnd = .exited(1), pause: Nanoseconds = .zero, wording: String = ""
  ) -> Symptom {
    var output = RecentOutput()
    var time = Instant.zero + .seconds(10)
    for line in text.split(separator: "\n") {
      if line == "…" { time = time + .milliseconds(200) } else { output.append(String(line), at: time) }
    }
    let failure = output.failure(
      after: end, and: nil, subject: wording, remarks: [wording], isIsolated: false, at: time + pause)
    return Symptom("process-runs", failure.clues)
  }

  @Test("The ID of an exit ignores nodes, numbers and timestamps, but not the message")
  func exits() {
    let first = symptom("2000-01-01T00:00:03Z [ERROR] record 17 is corrupt").id
    #expect(first == "exit-1-record-is-corrupt")
    #expect(first == symptom("[ERROR] record 4 is corrupt\n[INFO] bye").id)
    #expect(first == symptom("7:M 01 Jan 2000 # record 4 is corrupt").id)
    #expect(first != symptom("record 17 is missing").id)
  }

  @Test("Output that did not cause a crash is not part of its ID")
  func unrelatedOutput() {
    #expect(symptom("serving requests", .exited(2), pause: .seconds(1)).id == "exit-2")
    #expect(symptom("serving requests", segmentationFault).id == "sigsegv")
    #expect(symptom("", segmentationFault).id == "sigsegv")
  }

  @Test("An exit that a pause separated from its message belongs to the known finding with that message")
  func pausedExit() {
    let symptom = symptom("record 4 is corrupt", pause: .seconds(1))
    #expect(symptom.id { $0 == "exit-1-record-is-corrupt" } == "exit-1-record-is-corrupt")
    #expect(symptom.id { $0 == "exit-1-record-is-missing" } == "exit-1")
  }

  @Test("An assertion keeps its ID when it moves to another function")
  func assertions() {
    let ids = ["a.c:12: load", "b.c:40: recover"].map {
      symptom("store: \($0): Assertion `end > start' failed.", abort).id
    }
    #expect(ids[0] == ids[1] && ids[0].hasPrefix("sigabrt-assertion-end-start-failed"))
  }

  @Test("Long messages that begin alike have different IDs")
  func longMessages() {
    let ids = ["index", "journal"].map { symptom("could not open or create its own \($0)").id }
    #expect(ids[0] != ids[1] && ids.allSatisfy { $0.hasPrefix("exit-1-could-not-open-or-create-") })
  }

  @Test(
    "Errors that differ anywhere in their message have different IDs",
    arguments: [
      "error: cannot open “a.db”: %", "error: It wrote “x”, and finally “%”", "error: it died of SIGSEGV: %",
      "error: " + String(repeating: "while loading ", count: 50) + "%", "error: cannot open a.db\n%",
      "error: cannot open a.db\n  caused by: %", "error: %\nfatal: startup failed",
      "thread 'main' panicked at src/main.rs:5:9:\n%\nnote: run with `RUST_BACKTRACE=1`",
      "starting up\nFATAL: %, aborting", "Error: startup failed\nCaused by:\n    0: opening the store\n    1: %",
      "ValueError: %\nThe above exception was the cause\nTraceback (most recent call last):\nRuntimeError: failed",
      "Exception in thread \"main\" IOException: %\n\tat A.main(A.java:3)\nCaused by: NullPointerException",
      "level=error msg=\"%\"\nlevel=info msg=closing\nlevel=fatal msg=stopped",
      "opening the store\n…\nERROR: %, exiting", "WARN cannot reach a peer\n…\ndb: %",
      "cannot reach a peer\n…\ndb: %",
      "INFO opening the store\n…\n  × %", "thread 'main' panicked at src/main.rs:5:9:\n[wal] index=4 %",
      "00:00:01 ERROR startup failed\n00:00:01 CRITICAL %",
      "OSError: refused\n…\nTraceback (most recent call last):\n  File \"a.py\", line 3\n__main__.Stop: %",
      "  + Exception Group Traceback (most recent call last):\n    | ValueError: %\n    +--------",
      "Error: cannot open\n    at open (a.js:1:2) {\n  [cause]: Error: %\n}", "1 error occurred:\n\t* %",
      "opening the store\nKeyError('%')",
      "# === ASSERTION FAILED ===\n# ==> '%' is not true\n" + String(repeating: "uptime:1\n", count: 99) + "failed",
    ])
  func differentMessages(template: String) {
    let ids = ["lock file exists", "data is corrupt"].map { symptom(template.replacing("%", with: $0)).id }
    #expect(ids[0] != ids[1] && ids.allSatisfy { $0.hasPrefix("exit-1-") })
  }

  @Test(
    "Errors that differ in one name or code have different IDs",
    arguments: [
      ("worker ended with exit code 3", "worker ended with exit code 4"), ("crc32 mismatch", "sha256 mismatch"),
      ("TransactionCoordinatorFencedError", "TransactionCoordinatorFencingError"), ("记录17损坏", "记录17丢失"),
      ("Assertion `n > 0' failed.", "Assertion `i < n' failed."), ("cannot open a.db", "cannot open b.db"),
      ("no table 'x'", "no table 'y'"), ("Assertion `n < max' failed.", "Assertion `n > max' failed."),
      ("error: Utf8Error", "error: Base64Error"), ("error: \u{1B}[31mLocked", "error: \u{1B}[31mCorrupt"),
    ])
  func differentWords(first: String, second: String) {
    #expect(symptom(first).id != symptom(second).id)
  }

  @Test(
    "Occurrences of one error have the same ID",
    arguments: [
      ("cannot open “a.db”", #"cannot open "a.db""#), ("node1 failed after 15ms", "node2 failed after 2s"),
      ("error: bad checksum fe80a1", "error: bad checksum 03bc77"),
      ("7:M cannot read /n1/wal-1.log from 'n1:80'", "9:S cannot read /n2/wal-7.log from 'n2:81'"),
      ("error: attempt 1 failed\nerror: attempt 2 failed", "error: attempt 1 failed"),
      ("Error: closed\n    at read (a.js:1:2)", "Error: closed\n    at write (b.js:3:4)"),
      ("fatal: data is corrupt", "warn: failed to reach peer\nfatal: data is corrupt\nINFO closing 2 connections"),
      ("fatal: request failed, code 7f3a9c1e", "fatal: request failed, code 11b0c2d4"),
      ("bad address 0xfeed", "bad address 0x7f3a"), ("bad session Xk3fQz9w", "bad session p0Lm2Rtv"),
      ("Assertion `ok' failed, pid 41", "Assertion `ok' failed, pid 42"),
      ("failed after 1.5µs", "failed after 2ms"),
    ])
  func sameError(first: String, second: String) {
    #expect(symptom(first).id == symptom(second).id)
  }

  @Test(
    "The sentence around a failure is not part of its ID",
    arguments: ["exit code 3 ", "died of SIGBUS ", "It wrote “all is well”", "Earlier, it wrote “"])
  func wording(_ wording: String) {
    for end in [.exited(1), abort, segmentationFault, .killed(signal: 9)] {
      for pause in [Nanoseconds.zero, .seconds(1)] {
        #expect(
          symptom("log is corrupt", end, pause: pause, wording: wording)
            == symptom("log is corrupt", end, pause: pause))
      }
    }
  }

  @Test("Assertions whose names differ only in an operator have different IDs")
  func assertionNames() {
    let ids = ["one owner", "size < limit", "size > limit"].map {
      Symptom("assertion", [.name("always: \($0)")]).id
    }
    #expect(ids[0] == "always-one-owner" && ids[1] != ids[2])
  }
}
