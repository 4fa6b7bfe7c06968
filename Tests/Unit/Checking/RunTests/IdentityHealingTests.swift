import FaultlineEngine
import FaultlineOutcomes
import FaultlineRun
import FaultlineScenarioLanguage
import Testing

@Suite("Identities in a self-healing cluster")
struct IdentityHealingTests {
  private static let checked = "revocation: {mode: hard-fail, valid_for: 20s}"

  private func run(_ identity: String, _ faults: String, seconds: Int = 50, policy: String = "guarded") throws
    -> RunResult
  {
    let text = """
      faultline: 1
      name: identities
      duration: \(seconds)s
      cluster:
        nodes: 4
        raft:
          voters: [n1, n2, n3]
          initial_state: {leader: n1}
          heartbeat: 200ms
          election_timeout: 600ms..1200ms
          healing: {policy: \(policy), thresholds: {silence: 4s, lag: 4s}}
      identity: {loop: false, \(identity)}
      network: {latency: 2ms}
      workload: {clients: 1, rate: 2/s, mix: {put: 100%}}
      faults: [\(faults)]
      expect: [safety]
      """
    return try Run(ScenarioReader.read(text: text, file: "s.yaml"), telemetry: .off).perform()
  }

  /// Returns the actions of all incidents, such as `identity_revoked n2: replace done`.
  private func actions(_ result: RunResult) -> [String] {
    result.incidents.flatMap { incident in
      incident.actions.map { "\(incident.cause) \($0.subject): \($0.remediation) \($0.outcome)" }
    }
  }

  @Test("A revoked member attests again, although its peers reject it", arguments: ["n1", "n2"])
  func revoked(node: String) throws {
    let result = try run(Self.checked, "{at: 2s, revoke: {nodes: \(node), ban: false}}")
    #expect(actions(result) == ["identity_revoked \(node): renew_identity done"])
    #expect(!result.incidents.contains { $0.isOpen || $0.cause == "member_down" })
  }

  @Test("The wait for the OCSP response about a new certificate is no incident")
  func firstContact() throws {
    let renewals = (10...14).map { "{at: \($0)s, renew: n2}" }.joined(separator: ", ")
    let result = try run("revocation: {mode: hard-fail, method: ocsp, valid_for: 20s}", renewals, seconds: 20)
    #expect(result.incidents.filter { $0.atNS > 10_000_000_000 } == [])
  }

  @Test("A banned member is replaced after its renewal has failed")
  func banned() throws {
    let result = try run(Self.checked, "{at: 2s, revoke: {nodes: n2}}")
    #expect(actions(result) == ["identity_revoked n2: renew_identity failed", "identity_revoked n2: replace done"])
    #expect(!result.incidents.contains { $0.isOpen }, "n2 learns of its removal")
  }

  @Test("If all members are revoked, they renew without a leader", arguments: ["guarded", "none"])
  func allRevoked(policy: String) throws {
    let result = try run(Self.checked, "{at: 2s, revoke: {nodes: [n1, n2, n3], ban: false}}", policy: policy)
    #expect((result.group?.leaders.last?.node == nil) == (policy == "none"))
  }

  @Test("A certificate that its agent would renew too late is renewed in time")
  func expiring() throws {
    let result = try run("svid_ttl: 100s, renew_at: 99%, jitter: 0%", "", seconds: 95)
    #expect(actions(result).sorted() == (1...3).map { "identity_expiring n\($0): renew_identity done" })
  }

  @Test("A member that cannot get a certificate from available servers is replaced")
  func unrenewable() throws {
    let result = try run("sync_interval: 2s", "{at: 2s, entry: {nodes: n2, ttl: none}}")
    #expect(
      actions(result) == ["identity_expiring n2: renew_identity failed", "identity_expiring n2: replace done"])
  }

  @Test(
    "An outage of the identity servers replaces nobody, even if only one certificate expires",
    arguments: ["guarded", "experience"])
  func outage(policy: String) throws {
    let faults = "{at: 2s, entry: {nodes: n2, ttl: 20s}}, {at: 8s, for: 50s, crash: [spire1, spire2, spire3]}"
    let result = try run("sync_interval: 2s", faults, seconds: 120, policy: policy)
    #expect(actions(result).first == "identity_expiring n2: renew_identity failed")
    #expect(actions(result).allSatisfy { $0.contains("renew_identity") })
    #expect(result.group?.memberships.count == 1)
    #expect(!result.incidents.contains { $0.isOpen })
  }
}
