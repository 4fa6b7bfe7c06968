import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarioLanguage
import Testing

@Suite("Large scenarios")
struct LargeFileTests {
  @Test("Many link exceptions are validated as a few link types")
  func links() throws {
    let links = (1...1_000).map { "{from: n1, to: n2, latency: \($0)us, loss: \($0 % 90)%}" }
    let scenario = try ScenarioReader.read(
      text: HostileInput.section("network: {links: [\(links.joined(separator: ", "))]}\n"), file: "a")
    #expect(scenario.network.exceptions.count == 1_000)
    #expect(ScenarioReader.LinkKinds(scenario.network).all.count == 1)
  }

  @Test("A link exception may rely on settings of earlier exceptions only")
  func kinds() throws {
    let datagrams = "{from: n1, to: n2, transport: datagram}"
    let setup = "{from: n3, to: n4, setup: 1ms}"
    for (links, isRight) in [
      ([datagrams, setup, "{from: n1, to: n2, duplication: 1%}"], true),
      ([setup, "{from: n1, to: n2, duplication: 1%}"], false),
      ([datagrams, setup, "{from: n3, to: n4, reconnect: {initial: 1ms}}"], true),
      ([datagrams, "{from: n3, to: n4, queue: 64kB}"], false),
    ] {
      let text = HostileInput.section("network: {links: [\(links.joined(separator: ", "))]}\n")
      let isRead = (try? ScenarioReader.read(text: text, file: "a")) != nil
      #expect(isRead == isRight, "\(links)")
    }
  }
}
