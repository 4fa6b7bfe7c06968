#if Live
import FaultlineCertificates
import FaultlineIdentity
import FaultlineLiveProtocol
import Foundation
import GRPCCore
import SwiftProtobuf

extension EmbeddedServer {
  var workloadRoutes: RPCRouter<Transport> {
    var router = RPCRouter<Transport>()
    /// Registers a streaming method that sends a response immediately, and again whenever the response changes.
    func watch<Response: Equatable>(
      _ method: SPIREMethod<Empty, Response>,
      _ respond:
        @escaping @Sendable (inout EmbeddedAuthority.State, [RegistrationEntry], inout Response) throws -> Void
    ) {
      router.addStream(method) { [authority] request, send in
        var last: Response?
        while true {
          let response = try authority.transact { state in
            try Response.with { try respond(&state, state.entries(for: request.metadata), &$0) }
          }
          if exchange(&last, with: response) != response { try await send(response) }
          try await Task.sleep(for: .milliseconds(250))
        }
      }
    }

    watch(WorkloadAPI.x509SVIDs) { state, entries, response in
      let bundles = state.bundles(for: entries)
      response.svids = try entries.map { entry in
        let identity = try state.identity(for: entry)
        return .with {
          $0.spiffeID = "\(entry.id)"
          $0.hint = entry.hint
          $0.bundle = Data(bundles[0].x509Authorities.joined())
          $0.x509Svid = Data(identity.svid.chain.joined())
          $0.x509SvidKey = Data(identity.key)
        }
      }
      for bundle in bundles.dropFirst() {
        response.federatedBundles["\(bundle.trustDomain.id)"] = Data(bundle.x509Authorities.joined())
      }
      response.crl = try state.revocationLists().map { Data($0) }
    }
    watch(WorkloadAPI.x509Bundles) { state, entries, response in
      for bundle in state.bundles(for: entries) {
        response.bundles["\(bundle.trustDomain.id)"] = Data(bundle.x509Authorities.joined())
      }
      response.crl = try state.revocationLists().map { Data($0) }
    }
    watch(WorkloadAPI.jwtBundles) { state, entries, response in
      for var bundle in state.bundles(for: entries) where !bundle.jwtAuthorities.isEmpty {
        bundle.x509Authorities = []
        response.bundles["\(bundle.trustDomain.id)"] = Data(try bundle.json())
      }
    }
    router.add(WorkloadAPI.jwtSVIDs) { [authority] request, metadata, _ in
      let state = try authority.current
      let id = try request.spiffeID.isEmpty ? nil : SPIFFEID(request.spiffeID)
      var response = Workload_JWTSVIDResponse()
      for entry in try state.entries(for: metadata) where entry.id == id ?? entry.id {
        let token = try await state.token(for: entry.id, audience: request.audience, lifetime: entry.jwtLifetime)
          .token
        response.svids.append(
          .with {
            $0.spiffeID = "\(entry.id)"
            $0.svid = token
            $0.hint = entry.hint
          })
      }
      guard !response.svids.isEmpty else {
        throw RegistryError(.permissionDenied, "no registration entry grants the caller \(request.spiffeID)")
      }
      return response
    }
    router.add(WorkloadAPI.validateJWT) { [authority] request, metadata, _ in
      let state = try authority.current
      let svid = try await JWTSVID(
        validating: request.svid, audience: request.audience,
        trusting: state.bundles(for: state.entries(for: metadata)), at: state.now)
      return try .with {
        $0.spiffeID = "\(svid.id)"
        $0.claims = try .init(jsonUTF8Data: JWTSVID.payload(of: request.svid) ?? Data())
      }
    }
    return router
  }
}

extension EmbeddedAuthority.State {
  /// Returns the registration entries that match a caller. Throws if there are none.
  fileprivate func entries(for caller: Metadata) throws -> [RegistrationEntry] {
    guard caller.first(WorkloadAPI.header) == "true" else {
      throw RegistryError(.invalidArgument, "expected the header \(WorkloadAPI.header): true")
    }
    let entries = registry.entries(
      of: try EmbeddedServer.agentID(in: settings.trustDomain), matching: caller.selectors, at: now)
    guard !entries.isEmpty else {
      throw RegistryError(
        .permissionDenied, "no registration entry matches the caller's selectors \(caller.selectors)")
    }
    return entries
  }

  /// Returns the local trust domain's bundle, followed by the bundles of the federated trust domains listed in
  /// `entries`.
  fileprivate func bundles(for entries: [RegistrationEntry]) -> [TrustBundle] {
    [bundle] + Set(entries.flatMap(\.federatesWith)).sorted().compactMap { registry.federatedBundles[$0] }
  }
}
#endif
