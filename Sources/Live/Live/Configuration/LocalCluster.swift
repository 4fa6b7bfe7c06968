#if Live
import Crypto
import Foundation
import FaultlineLanguage
import FaultlineLiveHost
import FaultlineRaftHosting
import SwiftASN1
import X509

/// The files of a new cluster on this machine: for each node `NAME.yaml` and the data directory `NAME`, and `client.yaml`.
package struct LocalCluster: Sendable {
  package let directory: String
  package private(set) var access = ClusterAccess()
  private let usesTLS: Bool

  /// - Parameter first: the gRPC address of the first node. The others follow, and the ports for HTTP are 100 higher.
  package init(
    creating directory: String, name: String, nodes: [String], voters: Int? = nil, at first: Address,
    _ transport: TransportKind,
    usesTLS: Bool
  ) throws {
    (self.directory, self.usesTLS) = (directory, usesTLS || transport == .http2)
    (access.cluster, access.transport) = (name, transport)
    access.members = nodes.enumerated().map { place, name in
      let port = first.port + place
      return .init(
        name: name, addresses: Addresses(grpc: Address(first.host, port), http: Address(first.host, port + 100)))
    }
    // Real machines stall for longer than the 150 ms after which the nodes of a scenario begin an election.
    let raft =
      "raft: {election_timeout: 500ms..1s, heartbeat: 100ms, voters: \(Spelling.list(nodes.prefix(voters ?? .max).map(Spelling.word)))}\n"
    for name in nodes {
      try DataDirectory<RaftRecord>.create("\(directory)/\(name)")
      try write(
        "name: \(name)\ndata: \(name)\n" + ClusterAccess.keys.document(access(for: name)) + raft, to: name + ".yaml"
      )
    }
    try write(ClusterAccess.keys.document(access(for: "client")), to: "client.yaml")
    if self.usesTLS { try issueCertificates() }
    access = try ClusterAccess(path: directory + "/client.yaml")
  }

  /// A cluster in a temporary directory. It has a random address in 127.0.0.0/8, so that clusters do not compete for ports.
  static func temporary(in parent: String, name: String, nodes: [String], _ transport: TransportKind, usesTLS: Bool)
    throws -> LocalCluster
  {
    let host = "127." + (0..<3).map { _ in "\(Int.random(in: 2...254))" }.joined(separator: ".")
    return try LocalCluster(
      creating: URL(fileURLWithPath: "\(parent)/.live-\(host)").path, name: name, nodes: nodes,
      at: Address(host, 27_101),
      transport, usesTLS: usesTLS)
  }

  func remove() { try? FileManager.default.removeItem(atPath: directory) }

  /// The part of a node's or client's file, with paths that are relative to the directory.
  func access(for name: String) -> ClusterAccess {
    var access = access
    if usesTLS { access.tls = .init(authority: "ca.pem", certificate: name + ".pem", key: name + ".key") }
    return access
  }

  func write(_ text: String, to name: String) throws(StorageError) {
    try Directory(creating: directory).replace(name, with: Array(text.replacing(" \n", with: "\n").utf8))
  }

  /// Makes an authority, and certificates for a year.
  private func issueCertificates() throws {
    let authorityKey = Certificate.PrivateKey(P256.Signing.PrivateKey())
    func issue(_ name: String, _ key: Certificate.PrivateKey, _ extensions: Certificate.Extensions) throws {
      let certificate = try Certificate(
        version: .v3, serialNumber: .init(), publicKey: key.publicKey, notValidBefore: Date() - 3_600,
        notValidAfter: Date() + 365 * 86_400, issuer: DistinguishedName { CommonName("ca") },
        subject: DistinguishedName { CommonName(name) }, extensions: extensions, issuerPrivateKey: authorityKey)
      try write(certificate.serializeAsPEM().pemString + "\n", to: name + ".pem")
      try write(key.serializeAsPEM().pemString + "\n", to: name + ".key")
    }
    let identifier = SubjectKeyIdentifier(hash: authorityKey.publicKey)
    try issue(
      "ca", authorityKey,
      Certificate.Extensions {
        Critical(BasicConstraints.isCertificateAuthority(maxPathLength: 0))
        Critical(KeyUsage(keyCertSign: true))
        identifier
      })
    for name in access.names + ["client"] {
      // The address is for tools such as curl, which do not know the names of nodes.
      let address: [GeneralName] =
        name == "client" ? [] : [.ipAddress(ASN1OctetString(contentBytes: [127, 0, 0, 1]))]
      try issue(
        name, Certificate.PrivateKey(P256.Signing.PrivateKey()),
        Certificate.Extensions {
          SubjectAlternativeNames([.dnsName(name)] + address)
          AuthorityKeyIdentifier(keyIdentifier: identifier.keyIdentifier)
          try ExtendedKeyUsage(name == "client" ? [.clientAuth] : [.clientAuth, .serverAuth])
        })
    }
  }
}
#endif
