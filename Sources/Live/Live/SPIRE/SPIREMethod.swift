#if Live
import FaultlineLiveProtocol
import GRPCCore
import SwiftProtobuf

typealias Empty = Google_Protobuf_Empty

/// A method of the SPIRE Server API or of the Workload API.
struct SPIREMethod<Request: Message, Response: Message>: Sendable {
  let descriptor: MethodDescriptor

  fileprivate init(_ service: String, _ name: String) {
    descriptor = MethodDescriptor(fullyQualifiedService: service, method: name)
  }
}

enum ServerAPI {
  private static let entry = "spire.api.server.entry.v1.Entry", agent = "spire.api.server.agent.v1.Agent"
  private static let bundle = "spire.api.server.bundle.v1.Bundle", svid = "spire.api.server.svid.v1.SVID"
  private static let domain = "spire.api.server.trustdomain.v1.TrustDomain"
  typealias Deletion = SPIREMethod<Spire_BatchDeleteRequest, Spire_BatchDeleteResponse>
  typealias Entries = SPIREMethod<Spire_BatchEntryRequest, Spire_BatchEntryResponse>
  typealias Relationships = SPIREMethod<Spire_BatchRelationshipRequest, Spire_BatchRelationshipResponse>

  static let listEntries = SPIREMethod<Spire_FilteredListRequest, Spire_ListEntriesResponse>(entry, "ListEntries")
  static let getEntry = SPIREMethod<Spire_GetRequest, Spire_Entry>(entry, "GetEntry")
  static let createEntries = Entries(entry, "BatchCreateEntry")
  static let updateEntries = Entries(entry, "BatchUpdateEntry")
  static let deleteEntries = Deletion(entry, "BatchDeleteEntry")

  static let listAgents = SPIREMethod<Spire_FilteredListRequest, Spire_ListAgentsResponse>(agent, "ListAgents")
  static let attestAgent = SPIREMethod<Spire_AttestAgentRequest, Spire_AttestAgentResponse>(agent, "AttestAgent")
  static let banAgent = SPIREMethod<Spire_AgentRequest, Empty>(agent, "BanAgent")
  static let deleteAgent = SPIREMethod<Spire_AgentRequest, Empty>(agent, "DeleteAgent")
  static let createJoinToken = SPIREMethod<Spire_CreateJoinTokenRequest, Spire_JoinToken>(agent, "CreateJoinToken")

  static let getBundle = SPIREMethod<Empty, Spire_Bundle>(bundle, "GetBundle")
  static let listBundles = SPIREMethod<Spire_ListRequest, Spire_ListFederatedBundlesResponse>(
    bundle, "ListFederatedBundles")
  static let setBundles = SPIREMethod<Spire_BatchBundleRequest, Spire_BatchBundleResponse>(
    bundle, "BatchSetFederatedBundle")
  static let deleteBundles = Deletion(bundle, "BatchDeleteFederatedBundle")

  static let mintX509 = SPIREMethod<Spire_MintX509SVIDRequest, Spire_MintX509SVIDResponse>(svid, "MintX509SVID")
  static let mintJWT = SPIREMethod<Spire_MintJWTSVIDRequest, Spire_MintJWTSVIDResponse>(svid, "MintJWTSVID")

  static let listRelationships = SPIREMethod<Spire_ListRequest, Spire_ListRelationshipsResponse>(
    domain, "ListFederationRelationships")
  static let createRelationships = Relationships(domain, "BatchCreateFederationRelationship")
  static let updateRelationships = Relationships(domain, "BatchUpdateFederationRelationship")
  static let deleteRelationships = Deletion(domain, "BatchDeleteFederationRelationship")

  static let health = SPIREMethod<Empty, Spire_HealthCheckResponse>("grpc.health.v1.Health", "Check")
}

enum WorkloadAPI {
  private static let service = "SpiffeWorkloadAPI"
  /// The security header that every call must set to `true`. A request forged by a web page cannot include it.
  static let header = "workload.spiffe.io"

  static let x509SVIDs = SPIREMethod<Empty, Workload_X509SVIDResponse>(service, "FetchX509SVID")
  static let x509Bundles = SPIREMethod<Empty, Workload_X509BundlesResponse>(service, "FetchX509Bundles")
  static let jwtSVIDs = SPIREMethod<Workload_JWTSVIDRequest, Workload_JWTSVIDResponse>(service, "FetchJWTSVID")
  static let jwtBundles = SPIREMethod<Empty, Workload_JWTBundlesResponse>(service, "FetchJWTBundles")
  static let validateJWT = SPIREMethod<Workload_ValidateJWTSVIDRequest, Workload_ValidateJWTSVIDResponse>(
    service, "ValidateJWTSVID")
}
#endif
