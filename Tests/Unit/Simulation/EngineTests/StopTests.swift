import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("How a simulation stops")
struct StopTests {
  @Test("A run stops with a stall if virtual time no longer advances", .slow)
  func stall() {
    var ping = Probe([(.milliseconds(1), .send(1, to: 1))])
    ping.echoes = true
    var pong = Probe()
    pong.echoes = true
    var harness = ProbeHarness([ping, pong], network: .stream(.constant(.zero)))
    #expect(harness.run(for: .seconds(1)) == .stall)
    #expect(harness.simulation.now == .zero + .milliseconds(1))
    #expect(harness.simulation.events > harness.simulation.stallLimit)
  }

  @Test("A step changes a program in place, or a long run would take quadratic time")
  func inPlace() {
    let sender = Probe(stream(to: 1, count: 20, every: .milliseconds(1)))
    let writer = Probe((1...20).map { (.milliseconds(Int64($0)), .sync(UInt64($0))) })
    var harness = ProbeHarness([sender, writer])
    #expect(harness.run(for: .seconds(1)) == .reached)
    #expect(harness[1].lines.count > 40)
    #expect(harness[1].copies == 0)
  }

  @Test("An event budget is exact, and a run in slices equals an uninterrupted one")
  func budget() {
    let probes = [Probe(stream(to: 1, count: 100, every: .milliseconds(1))), Probe()]
    var whole = ProbeHarness(probes)
    #expect(whole.run(for: .seconds(1)) == .reached)
    var sliced = ProbeHarness(probes)
    var slices = 0
    while sliced.simulation.run(until: .zero + .seconds(1), budget: 7) == .budget { slices += 1 }
    #expect(slices == (whole.simulation.events) / 7)
    #expect(sliced.simulation.digest == whole.simulation.digest)
  }
}
