import FaultlineConfiguration
import FaultlineScenarioLanguage
import Testing

@Suite("Faults at the points of a sweep")
struct SweptFaultTests {
  @Test(
    "A fault that is valid at one sweep point is parsed again if the next point can invalidate it",
    arguments: [
      ("cluster.nodes", "5", "3"), ("duration", "9s", "2s"), ("network.transport", "datagram", "stream"),
      ("workload.clients", "2", "1"), ("faults.1.crash", "c1", "c01"),
    ])
  func reread(key: String, right: String, wrong: String) {
    let text = """
      faultline: 1
      name: a
      duration: 9s
      cluster: {nodes: 5}
      network: {transport: datagram}
      workload: {clients: 2, rate: 1/s, mix: {put: 100%}}
      faults: [{at: 3s, for: 1s, link: {from: n5, to: n1, duplication: 5%}}, {at: 1s, for: 1ms, crash: c2}]
      expect: [safety]
      sweep: {vary: {\(key): [\(right), \(wrong)]}}
      """
    let error = #expect(throws: ScenarioError.self) { try ScenarioReader.read(text: text, file: "a.yaml") }
    #expect(error?.message.hasSuffix("\(key)=\(wrong)") == true)
  }
}
