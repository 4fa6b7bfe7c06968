import FaultlineOutcomes
import Testing

@Suite("Symptoms")
struct SymptomTests {
  private func id(_ detail: String) -> String { Symptom(invariant: "process-runs", ofProcess: detail).id }

  @Test("The ID of an exit ignores nodes, numbers and timestamps, but not the message")
  func exits() {
    let first = id("n1 ended with exit code 1. It wrote “2000-01-01T00:00:03Z [ERROR] record 17 is corrupt”")
    #expect(first == "exit-1-record-is-corrupt")
    #expect(first == id("n3 ended with exit code 1. It wrote “[ERROR] record 4 is corrupt”, and finally “bye”"))
    #expect(first == id("n1 ended with exit code 1. It wrote “7:M 01 Jan 2000 # record 4 is corrupt”"))
    #expect(first != id("n1 ended with exit code 1. It wrote “record 17 is missing”"))
  }

  @Test("Output that did not cause a crash is not part of its ID")
  func unrelatedOutput() {
    #expect(id("n1 ended with exit code 2. Earlier, it wrote “serving requests”") == "exit-2")
    #expect(id("n1 had a process that crashed: store died of SIGSEGV. It wrote “serving requests”") == "sigsegv")
    #expect(id("n1 was terminated by signal 11 (Segmentation fault)") == "sigsegv")
  }

  @Test("An exit that a pause separated from its message belongs to the known finding with that message")
  func pausedExit() {
    let detail = "n1 ended with exit code 1. Earlier, it wrote “record 4 is corrupt”"
    let symptom = Symptom(invariant: "process-runs", ofProcess: detail)
    #expect(symptom.id { $0 == "exit-1-record-is-corrupt" } == "exit-1-record-is-corrupt")
    #expect(symptom.id { $0 == "exit-1-record-is-missing" } == "exit-1")
  }

  @Test("An assertion keeps its ID when it moves to another function")
  func assertions() {
    let ids = ["a.c:12: load", "b.c:40: recover"].map {
      id(
        "n1 had a process that crashed: store died of SIGABRT. It wrote “store: \($0): Assertion `end > start' failed.”"
      )
    }
    #expect(ids == ["sigabrt-assertion-end-start-failed", "sigabrt-assertion-end-start-failed"])
  }

  @Test("Long messages that begin alike have different IDs")
  func longMessages() {
    let ids = ["index", "journal"].map { Symptom("exit-1", message: "could not open or create its own \($0)").id }
    #expect(ids[0] != ids[1] && ids.allSatisfy { $0.hasPrefix("exit-1-could-not-open-or-create-") })
  }
}
