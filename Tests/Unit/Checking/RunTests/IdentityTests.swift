import FaultlineConfiguration
import FaultlineEngine
import FaultlineIdentity
import FaultlineIdentityProgram
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineTestTraits
import Testing

@Suite("Authenticated links")
struct AuthenticatedLinkTests {
  private let rootOverlap = "Tests/Fixtures/Scenarios/identity/root-overlap"

  private func run(_ name: String, _ first: (String, String), _ second: (String, String) = ("seed", "1")) throws
    -> RunResult
  {
    try Run(Repository.read("\(name).yaml", first, second), telemetry: .off).perform()
  }

  /// A verifier that ignores one rule.
  private struct FaultyVerifier: CompanionSettings, SVIDVerifier {
    static var keys: Section<Self> { preconditionFailure("it is never read from a file") }
    static var faults: [any Fault.Type] { IdentitySettings.faults }
    static var measures: [Scenario.Measure] { IdentitySettings.measures }

    let settings: IdentitySettings
    let ignored: VerificationError.Rule
    var hosts: [String] { settings.hosts }
    var unmetRequirement: String? { nil }

    func companion(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan, logs: Bool)
      -> any MeasuredCompanion
    {
      settings.companion(scenario, seed: seed, telemetry, logs: logs, verifier: self)
    }

    func violatedRule(
      of svid: SymbolicSVID, expecting subject: UInt32, roots: [Root], _ statement: RevocationStatement?,
      _ mode: RevocationMode, at now: UnixTime
    ) -> VerificationError.Rule? {
      let rule = SymbolicVerifier().violatedRule(
        of: svid, expecting: subject, roots: roots, statement, mode, at: now)
      return rule == ignored ? nil : rule
    }
  }

  @Test(
    "A verifier that ignores a rule fails a scenario", .slow,
    arguments: [
      (VerificationError.Rule.expired, "Tests/Fixtures/Scenarios/identity/authority-cut-off"),
      (.notYetValid, "Tests/Fixtures/Scenarios/identity/skew-at-expiry"),
      (.signature, "Tests/Fixtures/Scenarios/identity/foreign-authority"),
      (.unexpectedID, "Tests/Fixtures/Scenarios/identity/stolen-key-elsewhere"),
      (.revoked, "scenarios/identity/revoked-leader"), (.revocationUnknown, "scenarios/identity/stolen-key"),
    ])
  func faultyVerifier(rule: VerificationError.Rule, name: String) throws {
    var scenario = try Repository.read("\(name).yaml")
    scenario.identity = .init(
      FaultyVerifier(settings: try #require(scenario.identity?.settings as? IdentitySettings), ignored: rule))
    let result = try Run(scenario, telemetry: .off).perform()
    #expect(result.verdict == .violation)
    #expect(
      result.violations.first?.invariant
        == (rule == .revoked || rule == .revocationUnknown ? "withdrawn-trust-ends" : "authenticated-messages"))
  }

  @Test(
    "Hunts detect a verifier that still trusts a retired root, a revoked SVID or a stale statement", .slow,
    arguments: [
      (VerificationError.Rule.unknownIssuer, "crl"), (.unknownIssuer, "stapled"), (.revoked, "crl"),
      (.revoked, "ocsp"),
      (.revocationUnknown, "crl"), (.revocationUnknown, "stapled"),
    ])
  func withdrawn(rule: VerificationError.Rule, hunt: String) throws {
    var scenario = try Repository.read("Tests/Fixtures/Scenarios/hunt-identity/\(hunt).yaml")
    scenario.identity = .init(
      FaultyVerifier(settings: try #require(scenario.identity?.settings as? IdentitySettings), ignored: rule))
    #expect(
      try (1...40).contains { seed in
        try Run(scenario, seed: seed, telemetry: .off).perform().violations.first?.invariant
          == "withdrawn-trust-ends"
      })
  }

  @Test(
    "With ten minutes of clock skew, no node loses service regardless of when an outage starts", .slow,
    arguments: ["n1", "[n1, spire1, spire2, spire3]"], ["10m", "-10m"])
  func worstSkew(hosts: String, step: String) throws {
    func rejected(renewingAt share: String) throws -> Double {
      try stride(from: 40, to: 76, by: 4).reduce(0) { sum, minute in
        let faults =
          "[{at: 1s, clock: {nodes: \(hosts), step: \(step)}}, {at: \(minute)m, for: 1799s, crash: [spire1, spire2, spire3]}]"
        let identity = "{backdate: 10m, jitter: 0%, renew_at: \(share)}"
        return sum
          + (try run(rootOverlap, ("faults", faults), ("identity", identity)).greatest("wrongly_refused"))
      }
    }
    #expect(try rejected(renewingAt: "40%") == 0)
    #expect(try rejected(renewingAt: "50%") > 0)
  }

  @Test(
    "A node that missed a root rotation stays locked out if any part of the remediation is disabled", .slow,
    arguments: [("loop", "false"), ("rebootstrap", "false"), ("attestation", "join_token")])
  func remediation(key: String, value: String) throws {
    #expect(
      try run("Tests/Fixtures/Scenarios/identity/root-rotation-partitioned", ("identity.\(key)", value)).greatest(
        "lockout_time") > 3_600e9)
  }

  @Test("A node that missed a root rotation while it had no registration entry attests again")
  func rotationWithoutEntry() throws {
    let faults = """
      [{at: 1m, entry: {nodes: n1, ttl: none}}, {at: 5m, for: 25m, partition: {groups: [[n1], [spire1, spire2, spire3]]}},
       {at: 6m, rotate_root: {activate_after: 2m, retire_after: 20m}}, {at: 35m, entry: {nodes: n1, ttl: 20m}}]
      """
    let result = try run(
      "Tests/Fixtures/Scenarios/identity/root-rotation-partitioned", ("faults", faults),
      ("cluster.gossip.interval", "1m"))
    #expect(result.greatest("reattestations") >= 1)
  }

  @Test("Renewal time includes waiting for the renewal of the agent's own SVID", .slow)
  func waitingRenewal() throws {
    #expect(
      try run("scenarios/identity/authority-down", ("ties", "sequence"), ("seed", "35")).greatest("renewal_time")
        > 120e9)
  }

  @Test("Jitter prevents agents from renewing simultaneously", .slow)
  func jitter() throws {
    #expect(
      try run(
        "Tests/Fixtures/Scenarios/identity/renewal-storm", ("faults", "[]"),
        ("identity", "{svid_ttl: 30m, jitter: 0%}")
      ).greatest(
        "renewal_peak") > 100)
    #expect(
      try run("Tests/Fixtures/Scenarios/identity/renewal-storm", ("faults", "[]"), ("identity", "{svid_ttl: 30m}"))
        .greatest(
          "renewal_peak") < 12)
  }

  @Test("A revocation that no server commits has no effect", .slow)
  func lostRevocation() throws {
    let faults = "[{at: 1m, for: 2m, crash: [spire1, spire2, spire3]}, {at: 2m, revoke: {nodes: n1}}]"
    #expect(try run(rootOverlap, ("faults", faults)).verdict == .inconclusive)
  }

  @Test("A host that restarts during an outage has service, because it has stored its SVID", .slow)
  func restart() throws {
    let faults = "[{at: 1m, for: 5m, crash: [spire1, spire2, spire3]}, {at: 2m, restart: n1}]"
    #expect(try run(rootOverlap, ("faults", faults)).greatest("wrongly_refused") == 0)
  }

  @Test("Agents back off if the servers reject newly issued SVIDs", .slow)
  func serversBeforeTheirRoot() throws {
    let result = try run(
      rootOverlap, ("faults", "[{at: 1s, clock: {nodes: [spire1, spire2, spire3], step: -5m}}]"))
    #expect(try result.events < run(rootOverlap, ("faults", "[]")).events * 3 / 2)
  }

  @Test("A stolen key that is never revoked is exposed until its SVID expires", .slow)
  func theft() throws {
    let result = try run(rootOverlap, ("faults", "[{at: 10m, for: 1h, impersonate: {nodes: n2, with: key}}]"))
    #expect((2_980e9...3_001e9).contains(result.greatest("exposure_time")))
  }

  @Test(
    "A fault that cannot target an identity server is rejected",
    arguments: [
      "wipe: spire1", "renew: spire1", "transfer_leadership: spire1",
      "rolling_restart: {nodes: [spire1], each: 1s, between: 1s}",
    ])
  func wrongHost(fault: String) {
    let error = #expect(throws: (any Error).self) {
      try Repository.read("scenarios/identity/rotation.yaml", ("faults", "[{at: 1s, \(fault)}]"))
    }
    #expect(error.map { "\($0)" }?.contains("cannot target 'spire1'") == true)
  }

  @Test(
    "Wire encoding does not change the digest", .slow,
    arguments: [
      "scenarios/identity/stolen-key", "scenarios/identity/revoked-leader",
      "Tests/Fixtures/Scenarios/identity/root-rotation-partitioned",
    ])
  func wire(name: String) throws {
    #expect(try run(name, ("network.codec", "wire")).digest == run(name, ("seed", "1")).digest)
  }

  @Test(
    "Enabling `identity` without identity faults does not change a program's history", .slow,
    arguments: [
      "scenarios/raft/leader-crash", "Tests/Fixtures/Scenarios/crdt/restarts", "scenarios/mesh/heal-crash",
      "scenarios/gossip/spread",
    ])
  func anyProgram(name: String) throws {
    let plain = try Run(Repository.read("\(name).yaml"), telemetry: .off).perform()
    let authenticated = try Run(Repository.read("\(name).yaml", ("identity", "{}")), telemetry: .off).perform()
    #expect(authenticated.recording.history == plain.recording.history && authenticated.verdict == .pass)
  }
}

extension RunResult {
  fileprivate func greatest(_ measure: String) -> Double {
    figures.first { $0.measure.name == measure }?.values.last ?? .nan
  }
}
