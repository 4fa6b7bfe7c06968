import FaultlineEngine
import FaultlinePrimitives
import Testing

@Suite("Pinned choices")
struct ChoiceTests {
  private func harness(_ choices: [NamedChoice], network: LinkProfile = .stream(.constant(.milliseconds(4))))
    -> ProbeHarness
  {
    var harness = ProbeHarness(
      [Probe(stream(to: 1, count: 10, every: .milliseconds(10))), Probe()], network: network, choices: choices)
    harness.run(for: .seconds(1))
    return harness
  }

  private func message(_ number: UInt64, _ word: String, _ value: FixedChoice.Value) -> NamedChoice {
    let purpose = NamedChoice.Purposes.message.first { NamedChoice.Purposes.word($0) == word }!
    return NamedChoice(.message(kind: 0, from: NodeID(0), to: NodeID(1)), number: number, purpose, value)
  }

  @Test("A pinned latency delays one message, and on a stream also the messages behind it")
  func latency() {
    let slow = harness([message(3, "latency", .length(.milliseconds(25)))])
    let at = slow[1].messages.map { $0.at }
    #expect(at[2] == .milliseconds(24) && at[3] == .milliseconds(55) && at[4] == .milliseconds(55))
    #expect(at[6] == .milliseconds(64))
    let datagrams = harness(
      [message(3, "latency", .length(.milliseconds(25)))], network: .datagram(.constant(.milliseconds(4))))
    #expect(datagrams[1].numbers == [0, 1, 2, 4, 5, 3, 6, 7, 8, 9])
  }

  @Test("A pinned choice drops, loses or corrupts exactly one message", arguments: ["drop", "loss", "corruption"])
  func lost(word: String) {
    let harness = harness([message(3, word, .truth(true))])
    #expect(harness[1].numbers == [0, 1, 2, 4, 5, 6, 7, 8, 9])
    #expect((harness[0].closeCount == 1) == (word != "drop"))
    #expect(harness.simulation.recording().unreachedChoices.isEmpty)
  }

  @Test("A pinned choice duplicates exactly one datagram")
  func doubled() {
    let harness = harness(
      [message(3, "duplication", .truth(true))], network: .datagram(.constant(.milliseconds(4))))
    #expect(harness[1].numbers == [0, 1, 2, 3, 3, 4, 5, 6, 7, 8, 9])
  }

  @Test("The recording lists pinned choices that the run never made")
  func unmade() {
    let harness = harness([message(9, "drop", .truth(true)), message(10, "drop", .truth(true))])
    #expect(harness.simulation.recording().unreachedChoices == [1])
  }

  @Test("Pinned choices set the duration of one sync and make another one fail")
  func syncs() {
    func choice(_ number: UInt64, _ word: String, _ value: FixedChoice.Value) -> NamedChoice {
      NamedChoice(
        .node(NodeID(0)), number: number,
        NamedChoice.Purposes.node.first { NamedChoice.Purposes.word($0) == word }!,
        value)
    }
    let script = (0..<4).flatMap { (number: Int64) -> [(at: Nanoseconds, act: Probe.ScriptAction)] in
      let at = Nanoseconds.milliseconds(10 * number)
      return [(at, .append(UInt64(number))), (at, .sync(UInt64(number + 1)))]
    }
    var harness = ProbeHarness(
      [Probe(script)], disk: .immediate,
      choices: [choice(1, "sync", .length(.milliseconds(7))), choice(2, "failure", .truth(true))])
    harness.run(for: .seconds(1))
    let heard = harness[0].lines.dropFirst().map { $0.heard }
    #expect(heard == [.written(1), .written(2), .failed(3), .written(4)])
    #expect(harness[0].lines[2].at == .milliseconds(17))
    #expect(harness.simulation.recording().unreachedChoices.isEmpty)
  }
}
