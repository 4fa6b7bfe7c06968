#if Live
import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineScenarioLanguage
import Foundation

/// A host and a port.
package struct Address: Hashable, Sendable, CustomStringConvertible {
  package var host: String
  package var port: Int

  package init(_ host: String, _ port: Int) {
    self.host = host
    self.port = port
  }

  package init?(_ text: String) {
    guard let found = text.wholeMatch(of: /(?:\[([0-9a-fA-F:.]+)\]|([A-Za-z0-9.-]+)):([0-9]+)/)?.output,
      let host = found.1 ?? found.2, let port = UInt16(found.3), port > 0
    else { return nil }
    self.init(String(host), Int(port))
  }

  package var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }

  package var isLoopback: Bool {
    var address = in_addr()
    return host == "localhost" || host == "::1" || host.hasPrefix("127.") && inet_pton(AF_INET, host, &address) == 1
  }
}

/// The gRPC and HTTP addresses of a node. A node always serves both protocols.
package struct Addresses: Hashable, Sendable {
  package var grpc = Address("", 0)
  package var http = Address("", 0)

  static let keys = Section("The addresses of a node.", Addresses()) {
    Key("grpc", \.grpc, .address, "The address of the node's gRPC API.").required
    Key("http", \.http, .address, "The address of the node's HTTP API.").required
  }
}

package enum TransportKind: String, CaseIterable, Sendable {
  case grpc, http1, http2

  package var title: String { self == .grpc ? "gRPC" : self == .http1 ? "HTTP/1.1" : "HTTP/2" }
}

/// The settings for connecting to a cluster. Client and node configuration files both contain these settings.
package struct ClusterAccess: Sendable {
  package struct Member: Sendable {
    package let name: String
    package var addresses: Addresses
  }

  struct TLSFiles: Sendable {
    var authority = "", certificate = "", key = ""

    static let keys = Section("The PEM files for mutual TLS. They are reloaded when they change.", TLSFiles()) {
      Key("ca", \.authority, .path, "The file that contains the trusted CA certificates.").required
      Key(
        "certificate", \.certificate, .path,
        "The certificate chain file. A node's certificate must include the node's name as a DNS name."
      ).required
      Key("key", \.key, .path, "The file that contains the certificate's private key.").required
    }
  }

  var cluster = "local"
  package var members: [Member] = []
  package var transport = TransportKind.grpc
  var tls: TLSFiles?
  var spiffe: SPIFFESettings?
  var tokenFile: String?
  var maxValue = 1 << 20
  var connectionTimeout = Nanoseconds.seconds(3)
  var maxBackoff = Nanoseconds.milliseconds(100)

  package var usesTLS: Bool { tls != nil || spiffe != nil }
  package var names: [String] { members.map(\.name) }

  func address(of node: NodeID) -> Address {
    transport == .grpc ? members[node.index].addresses.grpc : members[node.index].addresses.http
  }

  func node(named name: String) throws(LiveError) -> NodeID {
    guard let index = names.firstIndex(of: name) else {
      throw LiveError(
        .invalidArgument, "the running configuration has no node \(quoted(name)); expected \(alternatives(names))")
    }
    return NodeID(UInt32(index))
  }

  /// Hashes the cluster name and the names of `nodes`, so that both ends of a connection can check that their
  /// configurations agree.
  func fingerprint(_ nodes: [NodeID]) -> UInt64 {
    var digest = Digest()
    digest.fold(bytes: Array(([cluster] + nodes.map { names[$0.index] }).joined(separator: " ").utf8))
    return digest.words.low
  }

  static let keys = Section("Cluster connection settings.", ClusterAccess()) {
    Key("cluster", \.cluster, .name, "The cluster name. Nodes reject messages from other clusters.").required
    Key(
      "members", \.members, .members,
      "All past, current and future members, each as `NAME: {grpc: HOST:PORT, http: HOST:PORT}`. The order must be the same in all files; append new nodes at the end."
    ).required
    Key(
      "transport", \.transport, .word,
      "The protocol for outgoing connections: `grpc`, `http1` or `http2` (requires `tls`).")
    Key("tls", \.tls, TLSFiles.keys.format, TLSFiles.keys.explanation).listing(TLSFiles.keys).otherwise("none")
    Key("spiffe", \.spiffe, SPIFFESettings.keys.format, SPIFFESettings.keys.explanation).listing(
      SPIFFESettings.keys
    ).otherwise("none").page("how-to/spire.md#live-nodes")
    Key(
      "token_file", \.tokenFile, .path,
      "A file containing a secret of at least 16 characters, sent as the bearer token of every request.")
    Key(
      "connection_timeout", \.connectionTimeout, .duration(.milliseconds(100) ... .seconds(60)),
      "How long to wait for an acknowledgment from a node before closing the connection to it.")
    Key(
      "max_backoff", \.maxBackoff, .duration(.milliseconds(10) ... .seconds(120)),
      "The maximum delay between connection attempts.")
    Key(
      "max_value", \.maxValue, .size(1...4 << 20), "The maximum size of a stored value. Keys are limited to 4 KiB.")
  } check: { access, fields throws(ScenarioError) in
    if access.tls != nil, let field = fields.optional("spiffe") {
      throw field.keyError("found two sources of certificates; set either `tls` or `spiffe`, but not both")
    }
    if access.transport == .http2, !access.usesTLS {
      throw try fields.required("transport").error("HTTP/2 requires TLS; expected a `tls` section or `http1`")
    }
  }
}

extension ClusterAccess {
  /// Reads a client or node configuration file.
  package init(path: String) throws(ScenarioError) { self = try Self.keys.read(NodeConfiguration.fields(of: path)) }
}

extension Section {
  func document(_ settings: Settings) -> String { CanonicalYAML.document(Tree.map(write(settings)).block) }
}

extension Format<Address> {
  static let address = Format(
    read: { field throws(ScenarioError) in
      let expected = "an address such as 127.0.0.1:7101"
      guard let address = Address(try field.text(expected)) else { throw field.mismatch(expected: expected) }
      return address
    }, write: { Tree.string("\($0)") }, schema: ["type": "string"])
}

extension Format<String> {
  /// The format of a configuration value that is a file path. Relative paths are resolved against the directory of
  /// the configuration file.
  static let path = Format(
    read: { field throws(ScenarioError) in
      let path = try field.text("a path")
      return path.hasPrefix("/") ? path : field.keyLocation.directory + path
    }, write: Tree.string, schema: ["type": "string"])

  static let name = Format.text.checked { name, field throws(ScenarioError) in
    guard ScenarioReader.isName(name, limit: 64) else {
      throw field.mismatch(expected: "a name using a-z, 0-9 and -")
    }
  }
}

extension Format<[ClusterAccess.Member]> {
  fileprivate static let members = Format(
    read: { field throws(ScenarioError) in
      guard let entries = field.entries, (1...256).contains(entries.count) else {
        throw field.mismatch(expected: "a map of 1 to 256 nodes")
      }
      return try entries.map { name, member throws(ScenarioError) in
        guard ScenarioReader.isName(name, limit: 63) else {
          throw member.keyError("expected a name using a-z, 0-9 and -")
        }
        return ClusterAccess.Member(name: name, addresses: try Addresses.keys.read(member))
      }
    },
    write: { members in
      let pairs: Tree.Pairs = members.map { ($0.name, Addresses.keys.format.write($0.addresses)) }
      return Tree.map(pairs, quoting: CanonicalYAML.isAmbiguous).block
    },
    schema: ["type": "object"])
}
#endif
