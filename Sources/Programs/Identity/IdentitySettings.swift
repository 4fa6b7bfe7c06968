import FaultlineCertificates
import FaultlineConfiguration
import FaultlineEngine
import FaultlineIdentity
import FaultlinePrimitives
import FaultlineRPC
import FaultlineScenarios

/// The `identity` section of a scenario.
package struct IdentitySettings: CompanionSettings {
  enum Fidelity: String, CaseIterable { case symbolic, x509 }

  struct Revocation: Hashable {
    enum Method: String, CaseIterable { case crl, ocsp, stapled }

    var method = Method.crl
    var mode = RevocationMode.off
    var validFor = Nanoseconds.seconds(600)
    var responders = 1

    /// The interval at which revocation data is published and fetches are retried.
    var interval: Nanoseconds { validFor / 20 }
  }

  /// The number of SPIRE servers.
  static let servers = 3

  var fidelity = Fidelity.symbolic
  var attestation = NodeAttestation.Method.x509pop
  var svidLifetime = Nanoseconds.seconds(3_600)
  var rootLifetime = Nanoseconds.seconds(86_400)
  var backdate = Nanoseconds.seconds(10)
  var renewal = RenewalPolicy()
  var syncInterval = Nanoseconds.seconds(30)
  var issueTime = Nanoseconds.milliseconds(2)
  var startsCold = false
  var rebootstraps = false
  var hasLoop = true
  var quarantine = Nanoseconds.seconds(300)
  var revocation = Revocation()

  var responders: Int { revocation.mode == .off ? 0 : revocation.responders }

  package var hosts: [String] {
    (1...Self.servers).map { "spire\($0)" } + (0..<responders).map { "responder\($0 + 1)" }
  }

  package var unmetRequirement: String? {
    verifier == nil
      ? "`fidelity: x509` requires the Certificates trait; use './faultline live sim' instead of './faultline'"
      : nil
  }

  private var verifier: (any SVIDVerifier)? {
    #if Certificates
    if fidelity == .x509 { return X509Verifier() }
    #endif
    return fidelity == .symbolic ? SymbolicVerifier() : nil
  }

  package func companion(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan, logs: Bool)
    -> any MeasuredCompanion
  {
    guard let verifier else { preconditionFailure(unmetRequirement ?? "") }
    return companion(scenario, seed: seed, telemetry, logs: logs, verifier: verifier)
  }

  package func companion(
    _ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan, logs: Bool, verifier: any SVIDVerifier
  ) -> any MeasuredCompanion {
    let deployment = Deployment(self, agents: scenario.processNames.count)
    let plan = scenario.companionPlan(seed: seed, programs: deployment.programs, telemetry, logs: logs)
    return AuthenticatedLinks(
      Simulation(plan, checker: IssuanceChecker(plan.programs.compactMap(\.agent))), deployment, verifier)
  }

  package static let faults: [any Fault.Type] = [
    Revoke.self, RotateRoot.self, ForcedRenewal.self, EntryChange.self, Impersonation.self,
  ]

  package static let keys = Section(
    "The settings of a simulated SPIRE deployment, whose SVIDs authenticate the program's messages.",
    IdentitySettings()
  ) {
    Key(
      "fidelity", \.fidelity, .word,
      "How certificates are simulated: `symbolic` (no cryptography) or `x509` (real certificates and validation).")
    Key(
      "attestation", \.attestation, .word,
      "How SPIRE agents prove their identity: `x509pop` (a node certificate) or `join_token` (a one-time token).")
    Key(
      "cold_start", \.startsCold, .flag,
      "Whether SPIRE agents start without SVIDs and must attest first. If false, they start with fresh SVIDs.")
    Key(
      "svid_ttl", \.svidLifetime, .wholeSeconds(from: 10),
      "The lifetime of workload and agent SVIDs, from the time of issuance.")
    Key(
      "root_ttl", \.rootLifetime, .wholeSeconds(from: 60),
      "The lifetime of a root CA. Its successor is published after 1/2 of this time and starts signing after 5/6.")
    Key(
      "backdate", \.backdate, .wholeSeconds(from: 0),
      "How far the start of a certificate's validity period is backdated, to tolerate clock skew.")
    Key(
      "renew_at", \.renewal.fraction, .percentage,
      "The maximum fraction of an SVID's lifetime, including `backdate`, that elapses before renewal.")
    Key(
      "jitter", \.renewal.jitter, .percentage,
      "The maximum random amount by which an SVID is renewed early, as a fraction of its lifetime.")
    Key(
      "sync_interval", \.syncInterval, .wholeSeconds(from: 1),
      "The interval at which a SPIRE agent fetches its registration entry and the trust bundle.")
    Key(
      "issue_time", \.issueTime, .duration,
      "The CPU time that a server needs to issue an SVID. The `load` fault increases it.")
    Key(
      "rebootstrap", \.rebootstraps, .flag,
      "Whether a re-attesting agent accepts a new trust bundle from a server whose root CA it does not trust.")
    Key(
      "loop", \.hasLoop, .flag,
      "Whether agents run a control loop that renews SVIDs, re-attests, reports stolen SVIDs and blocks peers.")
    Key(
      "quarantine", \.quarantine, .wholeSeconds(from: 1),
      "How long a host rejects all messages from a peer that its control loop quarantined.")
    Key("revocation", \.revocation, Revocation.keys.format, Revocation.keys.explanation).listing(Revocation.keys)
      .otherwise("not checked")
  }
}

extension IdentitySettings.Revocation {
  fileprivate static let keys = Section("How hosts check whether a peer's SVID is revoked.", Self()) {
    Key(
      "mode", \.mode, .word,
      "How strictly certificate revocation is enforced. `soft-fail` accepts an SVID whose revocation status is "
        + "unknown, `hard-fail` rejects such an SVID, and `off` disables revocation checks."
    ).required
    Key(
      "method", \.method, .word,
      "How certificate revocation is checked: `crl` (receivers fetch a revocation list), `ocsp` (receivers "
        + "query each peer's status) or `stapled` (senders present an OCSP response).")
    Key(
      "valid_for", \.validFor, .wholeSeconds(from: 20),
      "The lifetime of a CRL or OCSP response. Agents fetch a new one after half of this time.")
    Key(
      "responders", \.responders, .integer(1...7),
      "The number of hosts that serve OCSP responses and CRLs, named `responder1`, `responder2`, ….")
  }
}

extension Format<Nanoseconds> {
  static func wholeSeconds(from minimum: Int64) -> Format {
    Format.duration.checked { time, field throws(ScenarioError) in
      guard time.wholeSeconds >= minimum, time == .seconds(time.wholeSeconds), time.wholeSeconds <= Int32.max else {
        throw field.mismatch(expected: "a duration in whole seconds, at least \(minimum)s")
      }
    }
  }
}

extension Nanoseconds {
  var wholeSeconds: Int64 { count / 1_000_000_000 }
}

extension Instant {
  /// This wall-clock time in whole seconds, as used in certificates.
  var unixTime: UnixTime { (self - .zero).wholeSeconds }
}
