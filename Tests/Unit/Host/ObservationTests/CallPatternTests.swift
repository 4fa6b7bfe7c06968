import FaultlineObservation
import FaultlinePrimitives
import FaultlineScenarios
import Testing

@Suite("The distinct calls of a dependency")
struct CallPatternTests {
  /// Returns the calls of a caller that makes the same requests, 1 ms apart, once a second.
  private func calls(_ requests: [String], hasClients: Bool = true, causes: [String] = [""]) -> [String] {
    let rounds = (0..<8).map { Instant.zero + .seconds($0) }
    let calls = rounds.flatMap { start in
      requests.enumerated().map {
        ServiceCall(from: 0, to: 1, port: 80, request: $1, at: start + .milliseconds(Int64($0)))
      }
    }
    let inbound = rounds.enumerated().map {
      ServiceCall(from: 2, to: 0, port: 80, request: causes[$0 % causes.count], at: $1)
    }
    let pattern = CallPattern(calls, inbound: hasClients ? inbound : [], period: .zero..<(.zero + .seconds(8)))
    return pattern.distinctCalls.map { "\($0.label) is \($0.nth) after \($0.afterMS)" }
  }

  @Test("Encrypted calls differ by their positions")
  func encrypted() { #expect(calls(["", ""]) == ["call 1 of 2 is 1 after 1000", "call 2 of 2 is 2 after 1000"]) }

  @Test("They also differ by the request that has caused them")
  func causes() {
    let expected = ["call 1 of 1 for POST pay is 1 after 1000", "call 1 of 1 for GET cart is 1 after 2000"]
    #expect(calls([""], causes: ["GET cart", "POST pay"]) == expected)
  }

  @Test(
    "Calls with the same words differ by their positions too, unless they are the iterations of a worker's loop")
  func sameWords() {
    #expect(calls(["POST", "POST"]) == ["POST is 1 after 1000", "POST #2 is 2 after 1000"])
    #expect(calls(["POST", "POST"], hasClients: false) == ["POST is 1 after 1000"])
  }
}
