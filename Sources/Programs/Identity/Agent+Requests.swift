import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// A request from the scenario's program to the agent on its host.
struct WorkloadRequest: AdministratorCommand {
  let renews: Bool

  var summary: String { renews ? "renew its SVID for the workload" : "call a server for the workload" }
  func fold(into digest: inout Digest) { digest.fold(renews ? 1 : 0) }
}

extension Agent {
  /// The span of a renewal that the workload requested, which belongs to the workload's trace.
  private static let requestedRenewal = SpanKey(.renewal, 1)

  /// Returns the state of the workload's own identity.
  func status(at now: UnixTime) -> IdentityStatus {
    var status = IdentityStatus()
    status.successfulCalls = successfulCalls
    status.isRevoked = isRevoked
    status.age = 1
    guard let svid = persisted.workload?.svid else { return status }
    if statement?.revoked.contains(svid.serial) == true { status.isRevoked = true }
    let issuedAt = svid.validity.notBefore + deployment.settings.backdate.wholeSeconds
    let age = Double(now - issuedAt) / Double(max(1, svid.validity.notAfter + 1 - issuedAt))
    status.age = min(max(age, 0), 1)
    return status
  }

  mutating func take(_ request: WorkloadRequest, _ context: inout StepContext, _ effects: inout Effects<Spire>) {
    backoffUntil = .zero
    syncAt = .zero
    guard request.renews else { return }
    persisted.workload?.renewAt = 0
    if status(at: context.wall.unixTime).isRevoked { beginAttestation(&context) }
    if context.telemetry { effects.report(.start(Self.requestedRenewal, parent: .incoming)) }
  }

  func endRequestedRenewal(_ status: SpanStatus, _ context: StepContext, _ effects: inout Effects<Spire>) {
    if context.telemetry { effects.report(.end(Self.requestedRenewal, status)) }
  }
}
