#if Live
import Crypto
import FaultlineCertificates
import FaultlineIdentity
import FaultlineLiveProtocol
import Foundation
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import SwiftASN1
import SwiftProtobuf
import X509

extension EmbeddedServer {
  private typealias State = EmbeddedAuthority.State

  var serverRoutes: RPCRouter<Transport> {
    var router = RPCRouter<Transport>()
    func admin<Request, Response>(
      _ method: SPIREMethod<Request, Response>,
      _ serve: @escaping @Sendable (inout State, Request, inout Response) throws -> Void
    ) {
      router.add(method) { [self] request, metadata, context in
        try authorize(metadata, context)
        return try authority.transact { state in try .with { try serve(&state, request, &$0) } }
      }
    }
    func deletion(_ method: ServerAPI.Deletion, _ delete: @escaping @Sendable (inout State, String) throws -> Void)
    {
      admin(method) { state, request, response in
        try request.rejectUnknownFields()
        response.results = request.ids.map { name in
          .with {
            $0.id = name
            $0.status = Spire_Status { try delete(&state, name) }
          }
        }
      }
    }

    router.add(ServerAPI.health) { _, _, _ in .with { $0.status = 1 } }
    router.add(ServerAPI.getBundle) { [authority] _, _, _ in try authority.current.bundle.message }
    router.addStream(ServerAPI.attestAgent, attest)

    admin(ServerAPI.getEntry) { state, request, response in
      response = try state.registry.entry(named: request.id).message
    }
    admin(ServerAPI.listEntries) { state, request, response in
      let filter = try Spire_EntryFilter(serializedBytes: request.filter)
      try filter.rejectUnknownFields()
      let entries = state.registry.entries.map(\.message).filter {
        (!filter.hasBySpiffeID || $0.spiffeID == filter.bySpiffeID)
          && (!filter.hasByParentID || $0.parentID == filter.byParentID)
      }
      (response.entries, response.nextPageToken) = request.page(of: entries, by: \.id)
    }
    for (method, exists) in [(ServerAPI.createEntries, false), (ServerAPI.updateEntries, true)] {
      admin(method) { state, request, response in
        let mask = exists ? request.hasInputMask ? request.inputMask : .all : nil
        response.results = request.entries.map { entry in
          .with { result in
            result.status = Spire_Status { result.entry = try state.store(entry, updating: mask).message }
          }
        }
      }
    }
    deletion(ServerAPI.deleteEntries) { state, name in
      let entry = try state.registry.delete(name)
      let now = state.now
      state.registry.revokeAll(of: entry.id, at: now)
    }

    admin(ServerAPI.listAgents) { state, request, response in
      try Empty(serializedBytes: request.filter).rejectUnknownFields()
      (response.agents, response.nextPageToken) = request.page(
        of: state.registry.agents.values.map(\.message), by: \.id.path)
    }
    for (method, bans) in [(ServerAPI.banAgent, true), (ServerAPI.deleteAgent, false)] {
      admin(method) { state, request, _ in try state.registry.evict(SPIFFEID(request.id), bans: bans, at: .current)
      }
    }
    admin(ServerAPI.createJoinToken) { state, request, token in
      try request.rejectUnknownFields()
      guard request.ttl > 0 else {
        throw RegistryError(.invalidArgument, "the join token's lifetime must be at least one second")
      }
      token.value = request.token.isEmpty ? UUID().uuidString.lowercased() : request.token
      token.expiresAt = state.now + Int64(request.ttl)
      try state.registry.addToken(token.value, until: token.expiresAt)
    }

    admin(ServerAPI.mintX509) { state, request, response in
      let signingRequest = try SigningRequest(Array(request.csr))
      guard signingRequest.ids.count == 1 else {
        throw RegistryError(.invalidArgument, "expected exactly one URI name in the signing request")
      }
      try state.registry.checkWorkloadID(signingRequest.ids[0])
      response.svid = try state.issue(
        signingRequest.ids[0], for: signingRequest.key, lifetime: request.ttl, dnsNames: signingRequest.dnsNames
      )
      .message
    }
    router.add(ServerAPI.mintJWT) { [self] request, metadata, context in
      try authorize(metadata, context)
      let state = try authority.current
      let id = try SPIFFEID(request.id)
      try state.registry.checkWorkloadID(id)
      let (token, expiry) = try await state.token(for: id, audience: request.audience, lifetime: request.ttl)
      return .with {
        $0.svid.token = token
        $0.svid.id = id.message
        $0.svid.issuedAt = state.now
        $0.svid.expiresAt = expiry
      }
    }

    admin(ServerAPI.listBundles) { state, request, response in
      (response.bundles, response.nextPageToken) = request.page(
        of: state.registry.federatedBundles.values.map(\.message), by: \.trustDomain)
    }
    admin(ServerAPI.setBundles) { state, request, response in
      response.results = request.bundle.map { bundle in
        .with {
          $0.bundle = bundle
          $0.status = Spire_Status { try state.federate(bundle) }
        }
      }
    }
    deletion(ServerAPI.deleteBundles) { try $0.registry.removeBundle(of: TrustDomain(nameOrID: $1)) }

    admin(ServerAPI.listRelationships) { state, request, response in
      (response.federationRelationships, response.nextPageToken) = request.page(
        of: state.registry.relationships.values.map(\.message), by: \.trustDomain)
    }
    for (method, exists) in [(ServerAPI.createRelationships, false), (ServerAPI.updateRelationships, true)] {
      admin(method) { state, request, response in
        let mask = exists && request.hasInputMask ? request.inputMask : nil
        response.results = request.federationRelationships.map { message in
          .with { result in
            result.status = Spire_Status {
              result.federationRelationship = try state.store(message, exists: exists, mask).message
            }
          }
        }
      }
    }
    deletion(ServerAPI.deleteRelationships) { state, name in
      guard try state.registry.relationships.removeValue(forKey: TrustDomain(nameOrID: name)) != nil else {
        throw RegistryError(.notFound, "no federation relationship with \(name)")
      }
    }
    return router
  }

  /// Throws unless the caller is an administrator. A Unix socket peer qualifies if it runs as root or as the
  /// server's user. Any other caller must present an SVID whose registration entry has `admin` set.
  private func authorize(_ metadata: Metadata, _ context: ServerContext) throws {
    if metadata.selectors.contains(where: { ["unix:uid:\(geteuid())", "unix:uid:0"].contains("\($0)") }) { return }
    let leaf = try (context.transportSpecific as? Transport.Context)?.peerCertificate?.serializeAsPEM().derBytes
    let isAdmin = try authority.transact { state in
      let validator = try Validator(trusting: [state.bundle], revocation: .hardFail)
      let lists = try state.revocationLists()
      let id = leaf.flatMap {
        try? validator.validate([$0], evidence: RevocationEvidence(crls: lists), at: state.now).id
      }
      return state.registry.entries.contains { $0.id == id && $0.isAdmin && $0.isActive(at: state.now) }
    }
    guard isAdmin else {
      throw RegistryError(.permissionDenied, "the caller has no valid admin SVID")
    }
  }

  @Sendable private func attest(
    _ request: StreamingServerRequest<[UInt8]>, send: (Spire_AttestAgentResponse) async throws -> Void
  ) async throws {
    var messages = request.messages.makeAsyncIterator()
    let params = try await Spire_AttestAgentRequest(serializedBytes: messages.next() ?? []).params
    guard let method = NodeAttestation.Method(rawValue: params.data.type) else {
      throw RegistryError(.invalidArgument, "the node attestor is not supported; expected join_token or x509pop")
    }
    let key = try SigningRequest(Array(params.params.csr)).key
    let challenge = ProofOfPossession.Signature()
    var claim = String(decoding: params.data.payload, as: UTF8.self)
    var leaf = [UInt8]()
    if method == .x509pop {
      let chain = ProofOfPossession.decode(params.data.payload).certificates?.map(Array.init) ?? []
      do { leaf = try nodeValidator.validate(chain, at: .current).path[0] } catch {
        throw RegistryError(.permissionDenied, "\(error)")
      }
      claim = Insecure.SHA1.hash(data: leaf).hexadecimal
    }
    var attestation = NodeAttestation(
      method, claim: claim, key: Array(key.subjectPublicKeyInfoBytes), nonce: Array(challenge.nonce), at: .current)
    if case .challenged = attestation.state {
      attestation.nodeKey = Array(try Certificate(derEncoded: leaf).publicKey.subjectPublicKeyInfoBytes)
      try await send(.with { $0.challenge = Data(ProofOfPossession(signature: challenge).json) })
      let response = try await Spire_AttestAgentRequest(serializedBytes: messages.next() ?? []).challengeResponse
      attestation.verifyResponse(at: .current) { ProofOfPossession.decode(response).isValidResponse($0, for: leaf) }
    }
    let svid = try authority.transact { try $0.issue($0.registry.admit(attestation, at: .current), for: key) }
    try await send(
      .with {
        $0.result.svid = svid.message
        $0.result.reattestable = method == .x509pop
      })
  }
}

extension EmbeddedAuthority.State {
  /// Creates or updates a registration entry and returns the stored version.
  ///
  /// - Parameter mask: the fields to update; nil to create the entry.
  fileprivate mutating func store(_ message: Spire_Entry, updating mask: Spire_EntryMask?) throws
    -> RegistrationEntry
  {
    try message.rejectUnknownFields()
    try SigningRequest.check(dnsNames: message.dnsNames)
    var entry = try mask == nil ? RegistrationEntry(message) : registry.entry(named: message.id)
    if let mask {
      let old = entry
      try entry.take(mask, from: message)
      try registry.update(entry)
      // Workloads that no longer match the entry must lose the ID.
      if (old.id, old.parent, Set(old.selectors)) != (entry.id, entry.parent, Set(entry.selectors)) {
        registry.revokeAll(of: old.id, at: .current)
      }
    } else {
      entry.name = entry.name.isEmpty ? UUID().uuidString.lowercased() : entry.name
      entry.revision = 0
      try registry.create(entry)
    }
    return try registry.entry(named: entry.name)
  }

  fileprivate mutating func federate(_ message: Spire_Bundle) throws {
    let bundle = try TrustBundle(message)
    // Validate now, because an unparsable key would break every later Workload API response.
    _ = try bundle.json()
    try registry.federate(bundle)
  }

  fileprivate mutating func store(
    _ message: Spire_FederationRelationship, exists: Bool, _ mask: Spire_BatchRelationshipRequest.Mask?
  )
    throws -> FederationRelationship
  {
    var new = try FederationRelationship(message)
    let old = registry.relationships[new.trustDomain]
    guard exists == (old != nil) else {
      throw RegistryError(
        exists ? .notFound : .alreadyExists,
        "there is \(exists ? "no" : "already a") federation relationship with \(new.trustDomain)")
    }
    if let old, mask?.bundleEndpointURL == false { new.endpoint = old.endpoint }
    if let old, mask?.bundleEndpointProfile == false { new.endpointID = old.endpointID }
    guard new.trustDomain != settings.trustDomain, new.endpoint.hasPrefix("https://") else {
      throw RegistryError(.invalidArgument, "federation requires a foreign trust domain and an https URL")
    }
    if message.hasTrustDomainBundle, mask?.trustDomainBundle != false {
      guard try TrustDomain(nameOrID: message.trustDomainBundle.trustDomain) == new.trustDomain else {
        throw RegistryError(.invalidArgument, "expected a trust bundle for \(new.trustDomain)")
      }
      try federate(message.trustDomainBundle)
    }
    registry.relationships[new.trustDomain] = new
    return new
  }
}

extension Message {
  /// Throws if the message has unknown fields, because ignoring a filter or setting would produce a wrong result.
  fileprivate func rejectUnknownFields() throws {
    guard unknownFields.data.isEmpty else {
      throw RPCError(code: .unimplemented, message: "the request has a field that this server does not support")
    }
  }
}

extension PageRequest {
  /// Returns the requested page and the next page token. A token is the key of the last item on the previous page.
  fileprivate func page<Item>(of items: [Item], by key: (Item) -> String) -> (items: [Item], next: String) {
    let rest = items.filter { key($0) > pageToken }.sorted { key($0) < key($1) }
    guard pageSize > 0, rest.count > pageSize else { return (rest, "") }
    return (Array(rest.prefix(Int(pageSize))), key(rest[Int(pageSize) - 1]))
  }
}
#endif
