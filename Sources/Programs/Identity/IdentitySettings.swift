import FaultlineCertificates
import FaultlineIdentity
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineRPC
import FaultlineScenarios
import FaultlineWorld

/// The section `identity` of a scenario.
package struct IdentitySettings: CompanionSettings {
  enum Fidelity: String, CaseIterable { case symbolic, x509 }

  struct Revocation: Hashable {
    enum Method: String, CaseIterable { case crl, ocsp, stapled }

    var method = Method.crl
    var mode = RevocationMode.off
    var validFor = Nanoseconds.seconds(600)
    var responders = 1

    /// The time between two publications, and between two attempts to fetch one.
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
      ? "`fidelity: x509` needs the package trait Certificates; use './faultline-live sim' in place of './faultline'"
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
    "Authenticates the messages of the program with SVIDs from a simulated SPIRE.", IdentitySettings()
  ) {
    Key(
      "fidelity", \.fidelity, .word,
      "`symbolic`, or `x509`, with which real certificates go through the real validator.")
    Key("servers", \.servers, .integer(1...7), "The number of servers, which are the hosts `spire1`, `spire2`, ….")
    Key(
      "attestation", \.attestation, .word,
      "How agents prove what they are: `x509pop`, or with a `join_token`, which can be used only once.")
    Key(
      "cold_start", \.startsCold, .flag,
      "Whether the agents still have to attest when the run begins. Otherwise all have new SVIDs.")
    Key(
      "svid_ttl", \.svidLifetime, .wholeSeconds(from: 10),
      "How long the SVIDs of workloads and agents are valid after they are issued.")
    Key(
      "root_ttl", \.rootLifetime, .wholeSeconds(from: 60),
      "How long a root is valid. The next one is published after half of that, and signs from five sixths on.")
    Key("backdate", \.backdate, .wholeSeconds(from: 0), "How long a certificate is valid before it is issued.")
    Key(
      "renew_at", \.renewal.fraction, .percentage,
      "The share of an SVID's lifetime, which includes `backdate`, after which it is renewed at the latest.")
    Key("jitter", \.renewal.jitter, .percentage, "The share of the lifetime by which a renewal may be earlier.")
    Key(
      "sync_interval", \.syncInterval, .wholeSeconds(from: 1),
      "How often an agent fetches its entry and the bundle.")
    Key(
      "issue_time", \.issueTime, .duration,
      "The processor time that a server needs for an SVID. The fault `load` prolongs it.")
    Key(
      "call_timeout", \.callTimeout, .wholeSeconds(from: 1),
      "How long an agent waits for a server before it tries the next one.")
    Key(
      "max_backoff", \.backoff.longest, .duration(.seconds(1) ... .seconds(3_600)),
      "The longest pause of an agent after all servers have failed. The pause doubles from 1 s on.")
    Key(
      "store_svids", \.storesSVIDs, .flag,
      "Whether the SVID of a workload survives a crash of its host. That of the agent and the bundle always do.")
    Key(
      "rebootstrap", \.rebootstraps, .flag,
      "Whether an agent that attests again gets the current bundle, even if it does not know the server's root.")
    Key(
      "loop", \.hasLoop, .flag,
      "Whether each agent has a control loop, which renews, attests again, revokes and quarantines.")
    Key(
      "quarantine", \.quarantine, .wholeSeconds(from: 1),
      "How long the control loop has all messages of a peer refused.")
    Key("revocation", \.revocation, Revocation.keys.format, Revocation.keys.explanation).listing(Revocation.keys)
      .otherwise("not checked")
  }
}

extension IdentitySettings.Revocation {
  fileprivate static let keys = Section("How receivers learn that an SVID is revoked.", Self()) {
    Key(
      "mode", \.mode, .word,
      "If the status of an SVID is unknown, `soft-fail` accepts it and `hard-fail` refuses it. `off` checks nothing."
    ).required
    Key(
      "method", \.method, .word,
      "Receivers fetch a `crl`, or an `ocsp` response for each peer, or senders show a `stapled` response.")
    Key(
      "valid_for", \.validFor, .wholeSeconds(from: 20),
      "How long a CRL or response is valid. It is fetched again after half of that.")
    Key(
      "responders", \.responders, .integer(1...7),
      "The number of the hosts `responder1`, `responder2`, …, each an OCSP responder and a distribution point.")
  }
}

extension Format<Nanoseconds> {
  static func wholeSeconds(from least: Int64) -> Format {
    Format.duration.checked { time, field throws(ScenarioError) in
      guard time.wholeSeconds >= least, time == .seconds(time.wholeSeconds), time.wholeSeconds <= Int32.max else {
        throw field.mismatch(expected: "whole seconds, at least \(least)s")
      }
    }
  }
}

extension Nanoseconds {
  var wholeSeconds: Int64 { count / 1_000_000_000 }
}

extension Instant {
  /// The reading of a wall clock, as certificates state times.
  var unixTime: UnixTime { (self - .zero).wholeSeconds }
}
