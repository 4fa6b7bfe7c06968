#if Live
import Crypto
import FaultlineConfiguration
import FaultlineLiveHost
import FaultlineRaftHosting
import Foundation
import SwiftASN1
import X509

/// The files of a new local cluster: `client.yaml`, plus `NAME.yaml` and a data directory `NAME` for each node.
package struct LocalCluster: Sendable {
  package let directory: String
  package private(set) var access = ClusterAccess()
  private let usesTLS: Bool

  /// Creates the cluster's configuration files, data directories and any certificates.
  ///
  /// - Parameter first: the gRPC address of the first node. Other nodes use consecutive ports, and each HTTP port
  ///   is the gRPC port plus 100.
  /// - Throws: if the directory is not empty. Not even Faultline's own files are replaced, because they hold the
  ///   keys and the data of a cluster.
  package init(
    creating directory: String, name: String, nodes: [String], voters: Int? = nil, at first: Address,
    _ transport: TransportKind,
    usesTLS: Bool, heals: Bool = false
  ) throws {
    guard try Directory(creating: directory).names().isEmpty else {
      throw LiveError(
        .invalidArgument, "\(directory): the directory is not empty; choose a new or empty directory")
    }
    self.directory = directory
    self.usesTLS = usesTLS || transport == .http2
    access.cluster = name
    access.transport = transport
    access.members = nodes.enumerated().map { index, name in
      let port = first.port + index
      return .init(
        name: name, addresses: Addresses(grpc: Address(first.host, port), http: Address(first.host, port + 100)))
    }
    // Real hosts can stall for longer than the 150 ms election timeout that scenarios use by default.
    let healing = heals ? ", healing: on" : ""
    let raft =
      "raft: {election_timeout: 500ms..1s, heartbeat: 100ms, voters: \(Tree.list(nodes.prefix(voters ?? .max).map(Tree.word)))\(healing)}\n"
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

  /// Creates a cluster in a temporary directory. Uses a random address in 127.0.0.0/8 to avoid port conflicts
  /// between clusters.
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

  /// Returns the connection settings for a node or client, with paths relative to the cluster directory.
  func access(for name: String) -> ClusterAccess {
    var access = access
    if usesTLS { access.tls = .init(authority: "ca.pem", certificate: name + ".pem", key: name + ".key") }
    return access
  }

  func write(_ text: String, to name: String) throws(StorageError) {
    try Directory(creating: directory).replace(name, with: Array(text.utf8))
  }

  /// Creates a CA and issues a certificate for each node and for the client, valid for one year.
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
      // Include the IP address for tools such as curl, which cannot resolve node names.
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
