import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import Testing

@Suite("A loop that watches the service, and does no harm")
struct ServiceHealingTests {
  /// Restarts a voter that is silent towards the leader, even without a quorum.
  private static let reckless =
    "healing: {thresholds: {silence: 2s}, playbook: {member_down: [restart]}, disable_safeguards: [quorum, common_cause]}"

  private func run(
    _ faults: String, raft: String = "healing: on", cluster: String = "nodes: 6", links: String = "",
    workload: String = "rate: 12/s", expect: String = "no_harm"
  ) throws -> RunResult {
    let text = """
      faultline: 1
      name: service
      duration: 40s
      heal_at: 40s
      cluster: {\(cluster), raft: {voters: [n1, n2, n3], initial_state: {leader: n1}, \(raft)}}
      network: {latency: 1ms..3ms, links: [\(links)]}
      workload: {clients: 3, \(workload)}
      faults: [\(faults)]
      expect: [\(expect)]
      """
    return try Run(ScenarioReader.read(text: text, file: "service.yaml"), telemetry: .off).perform()
  }

  private func actions(_ result: RunResult) -> [String] {
    result.incidents.flatMap { incident in incident.actions.map { "\(incident.cause): \($0.remediation)" } }
  }

  @Test(
    "An outage raises an alert within ten seconds, although all probes are answered",
    arguments: [
      ("disk: {nodes: [n2, n3], sync: 400ms}", "there is no leader"),
      ("disk: {nodes: all, stall: true}", ""),
      ("partition: {groups: [[n1, n2, n3], [c1, c2, c3]]}", "most clients"),
    ])
  func alerts(fault: String, reason: String) throws {
    let alert = try #require(try run("{at: 5s, \(fault)}").group?.alerts.first { $0.name == "service_down" })
    #expect(alert.atNS < 15_000_000_000 && alert.reason.hasPrefix(reason))
  }

  @Test("Clients that finish, pause or miss one follower raise no alert")
  func quiet() throws {
    #expect(try run("", workload: "rate: 12/s, stop: 5s").incidents.isEmpty)
    #expect(try run("", workload: "think: 7s").incidents.isEmpty)
    #expect(
      try run("{at: 0s, for: 1s, pause: [n1, n2, n3]}", workload: "think: 7s, timeout: 500ms").incidents.isEmpty)
    #expect(try run("{at: 5s, partition: {groups: [[n3], [c1, c2, c3]]}}").incidents.isEmpty)
  }

  @Test(
    "A leader that cannot serve the clients hands over",
    arguments: [
      "link: {from: n1, to: clients, drop: 100%}", "partition: {groups: [[n1], [c1, c2]]}",
      "link: {from: n1, to: clients, drop: 100%}}, {at: 1s, load: {nodes: [n2, n3], cpu: 85%, of: host}",
    ])
  func transfers(fault: String) throws {
    let result = try run("{at: 5s, \(fault)}", expect: "{measure: availability, at_least: 75%}")
    #expect(result.verdict == .pass && actions(result).first == "service_down: transfer_leadership")
  }

  @Test("A leader stays next to its clients, however far the other members are")
  func distantMembers() throws {
    let (near, far) = ("[n1, c1, c2, c3]", "[n2, n3]")
    let links = "{from: \(near), to: \(far), latency: 40ms}, {from: \(far), to: \(near), latency: 40ms}"
    #expect(try run("", links: links, workload: "rate: 12/s, reads: lease").incidents.isEmpty)
    #expect(try run("", links: links, workload: "rate: 12/s, reads: lease, start: 10s").incidents.isEmpty)
  }

  @Test("A transfer that makes the service worse is undone")
  func undoes() throws {
    // Probes do not show that the successors are slow at replication.
    let links = "{from: [n2, n3], to: [n1, n2, n3], kinds: [AppendEntries], latency: 90ms}"
    let result = try run("{at: 5s, for: 10s, latency: {from: n1, to: others, add: 12ms}}, {at: 0s, link: \(links)}")
    #expect(
      actions(result).prefix(2) == ["slow_leader: transfer_leadership", "harmful_transfer: transfer_leadership"])
    #expect(result.group?.leaders.compactMap(\.node).dropFirst(2).first == "n1")
  }

  @Test("A transfer that was undone is not repeated")
  func remembers() throws {
    let slow = "{from: n2, to: [n1, n3], kinds: [AppendEntries], latency: 90ms}"
    let result = try run("{at: 0s, link: \(slow)}, {at: 5s, partition: {groups: [[n1], [n3]]}}", expect: "safety")
    #expect(result.group?.leaders.compactMap(\.node) == ["n1", "n2", "n1"])
  }

  @Test("The leader stays if no voter reaches the clients")
  func lostClients() throws {
    let result = try run("{at: 5s, partition: {groups: [[n1, n2, n3], [c1, c2, c3]]}}")
    #expect(result.group?.leaders.compactMap(\.node) == ["n1"])
  }

  @Test("A few slow requests are harm, and a stall is not offset by faster responses")
  func losses() {
    func requests(_ milliseconds: (_ tenth: Int) -> Int64) -> [ClientRequest] {
      (0..<600).map { tenth in
        var request = ClientRequest(
          number: tenth, at: .zero + .milliseconds(Int64(tenth) * 100), home: NodeID(0), node: NodeID(0))
        request.outcome = .served
        request.time = .milliseconds(milliseconds(tenth))
        return request
      }
    }
    #expect(ServiceLoss(requests { $0 % 5 == 0 ? 300 : 2 }, against: requests { _ in 2 }).harm != nil)
    let stalled = requests { (400..<550).contains($0) ? Int64(550 - $0) * 100 : 2 }
    #expect(ServiceLoss(stalled, against: requests { _ in 40 }).harm != nil)
  }

  @Test("A sync that blocks makes the leader's disk matter", arguments: [false, true])
  func slowLeaderDisk(blocks: Bool) throws {
    let result = try run("{at: 5s, disk: {nodes: n1, sync: 80ms}}", raft: "healing: on, blocking_sync: \(blocks)")
    #expect(actions(result) == (blocks ? ["slow_leader: transfer_leadership"] : []))
  }

  @Test("A busy voter that keeps up is left alone")
  func busyVoter() throws {
    #expect(
      actions(try run("{at: 5s, load: {nodes: n3, cpu: 85%, of: host}}", raft: "healing: on, work: 2ms")).isEmpty)
  }

  @Test(
    "A replacement that gives a rack the majority is harm, and the default loop avoids it",
    arguments: ["", "zones"])
  func racks(disabled: String) throws {
    let result = try run(
      "{at: 2s, for: 8s, crash: n3}, {at: 15s, for: 15s, power: {rack: a}}",
      raft: "healing: {thresholds: {silence: 2s}, disable_safeguards: [\(disabled)]}",
      cluster: "nodes: 6, racks: {a: [n1, n4], b: [n2, n5], c: [n3, n6]}")
    #expect(result.verdict == (disabled.isEmpty ? .pass : .violation))
  }

  @Test("A near spare is preferred to a distant one")
  func distantSpare() throws {
    let result = try run("{at: 2s, crash: n2}", links: "{from: n4, to: [n1, n2, n3], latency: 40ms}")
    #expect(result.group?.memberships.last?.voters == ["n1", "n3", "n5"])
  }

  @Test("A fault that happens to hit the new voter proves no harm, but a written one does not pass")
  func badLuck() throws {
    let result = try run(
      "{at: 2s, for: 8s, crash: n3}, {at: 15s, for: 15s, partition: {isolate: [n2, n4]}}, {at: 15s, for: 15s, crash: n2}",
      raft: "healing: {thresholds: {silence: 2s}}")
    #expect(result.verdict == .inconclusive && result.findings[0].detail.contains("hit other roles"))
  }

  @Test(
    "Restarts that cause an outage are harm, also for clients that wait",
    arguments: ["rate: 12/s", "think: 200ms", "rate: 12/s, timeout: 35s"])
  func restarts(pacing: String) throws {
    let fault = "{at: 2s, for: 20s, link: {from: [n2, n3], to: n1, kinds: [Healing], drop: 100%}}"
    let result = try run(fault, raft: Self.reckless, cluster: "nodes: 3, restart_after: 12s", workload: pacing)
    #expect(result.groupID == "no-harm-restart")
  }

  @Test("Higher latency is harm too")
  func latency() throws {
    let links = "{from: n2, to: [n1, n3, c1, c2, c3], latency: 60ms}"
    let raft =
      "healing: {thresholds: {sync_time: 10ms, regression: off, slowness: off}, disable_safeguards: [healthy_target]}"
    let result = try run("{at: 2s, disk: {nodes: n1, sync: 20ms}}", raft: raft, links: links)
    #expect(result.findings[0].detail.contains("twice as slow") && result.verdict == .violation)
  }
}
