import FaultlineCertificates
import FaultlineIdentity
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineRPC
import FaultlineScenarios
import FaultlineWorld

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

  var fidelity = Fidelity.symbolic
  var servers = 3
  var attestation = NodeAttestation.Method.x509pop
  var svidLifetime = Nanoseconds.seconds(3_600)
  var rootLifetime = Nanoseconds.seconds(86_400)
  var backdate = Nanoseconds.seconds(10)
  var renewal = RenewalPolicy()
  var syncInterval = Nanoseconds.seconds(30)
  var issueTime = Nanoseconds.milliseconds(2)
  var callTimeout = Nanoseconds.seconds(5)
  var backoff = Backoff(initial: .seconds(1), factorThousandths: 2_000, longest: .seconds(60), jitter: Ratio(1, 2))
  var startsCold = false
  var storesSVIDs = true
  var rebootstraps = false
  var hasLoop = true
  var quarantine = Nanoseconds.seconds(300)
  var revocation = Revocation()

  var responders: Int { revocation.mode == .off ? 0 : revocation.responders }

  package var hosts: [String] { (1...servers).map { "spire\($0)" } + (0..<responders).map { "responder\($0 + 1)" } }

  package var obstacle: String? {
    verifier == nil
      ? "`fidelity: x509` requires the Certificates trait; use './faultline-live sim' instead of './faultline'"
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
    guard let verifier else { preconditionFailure(obstacle ?? "") }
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
    "Authenticates the program's messages with SVIDs from a simulated SPIRE.", IdentitySettings()
  ) {
    Key(
      "fidelity", \.fidelity, .word,
      "The certificate model: `symbolic`, or `x509` to use real certificates and the real validator.")
    Key("servers", \.servers, .integer(1...7), "The number of SPIRE servers, named `spire1`, `spire2`, ….")
    Key(
      "attestation", \.attestation, .word,
      "The node attestation method: `x509pop`, or a single-use `join_token`.")
    Key(
      "cold_start", \.startsCold, .flag,
      "Whether agents start unattested. Otherwise, all start with fresh SVIDs.")
    Key(
      "svid_ttl", \.svidLifetime, .wholeSeconds(from: 10),
      "The lifetime of workload and agent SVIDs, from the time of issuance.")
    Key(
      "root_ttl", \.rootLifetime, .wholeSeconds(from: 60),
      "The lifetime of a root. The next root is published at 1/2 of the lifetime and activated at 5/6.")
    Key("backdate", \.backdate, .wholeSeconds(from: 0), "How long before issuance a certificate becomes valid.")
    Key(
      "renew_at", \.renewal.fraction, .percentage,
      "The maximum fraction of an SVID's lifetime, including `backdate`, that elapses before renewal.")
    Key("jitter", \.renewal.jitter, .percentage, "The fraction of the lifetime by which a renewal may be early.")
    Key(
      "sync_interval", \.syncInterval, .wholeSeconds(from: 1),
      "How often an agent fetches its entry and the bundle.")
    Key(
      "issue_time", \.issueTime, .duration,
      "The CPU time that a server needs to issue an SVID. The `load` fault increases it.")
    Key(
      "call_timeout", \.callTimeout, .wholeSeconds(from: 1),
      "How long an agent waits for a server before it tries the next one.")
    Key(
      "max_backoff", \.backoff.longest, .duration(.seconds(1) ... .seconds(3_600)),
      "The maximum backoff of an agent after all servers failed. The backoff starts at 1 s and doubles.")
    Key(
      "store_svids", \.storesSVIDs, .flag,
      "Whether a workload's SVID survives a host crash. The agent's SVID and the bundle always do.")
    Key(
      "rebootstrap", \.rebootstraps, .flag,
      "Whether a re-attesting agent accepts the current bundle even if it does not trust the server's root.")
    Key(
      "loop", \.hasLoop, .flag,
      "Whether each agent runs a control loop that can renew, re-attest, revoke and quarantine.")
    Key(
      "quarantine", \.quarantine, .wholeSeconds(from: 1),
      "How long the control loop rejects all messages from a quarantined peer.")
    Key("revocation", \.revocation, Revocation.keys.format, Revocation.keys.explanation).listing(Revocation.keys)
      .otherwise("not checked")
  }
}

extension IdentitySettings.Revocation {
  fileprivate static let keys = Section("How receivers learn that an SVID is revoked.", Self()) {
    Key(
      "mode", \.mode, .word,
      "If the status of an SVID is unknown, `soft-fail` accepts it and `hard-fail` rejects it. `off` disables checks."
    ).required
    Key(
      "method", \.method, .word,
      "Receivers fetch a `crl`, or an `ocsp` response for each peer, or senders present a `stapled` response.")
    Key(
      "valid_for", \.validFor, .wholeSeconds(from: 20),
      "The lifetime of a CRL or OCSP response. It is refreshed halfway through.")
    Key(
      "responders", \.responders, .integer(1...7),
      "The number of hosts that serve OCSP responses and CRLs, named `responder1`, `responder2`, ….")
  }
}

extension Format<Nanoseconds> {
  static func wholeSeconds(from minimum: Int64) -> Format {
    Format.duration.checked { time, field throws(ScenarioError) in
      guard time.wholeSeconds >= minimum, time == .seconds(time.wholeSeconds), time.wholeSeconds <= Int32.max else {
        throw field.mismatch(expected: "whole seconds, at least \(minimum)s")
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
