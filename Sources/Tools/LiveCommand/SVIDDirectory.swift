#if Live
import FaultlineCertificates
import FaultlineIdentity
import FaultlineLive
import FaultlineLiveHost
import FaultlineSystem
import Foundation

/// The directory to which `--write` saves an X.509-SVID, its key and its trust bundle.
struct SVIDDirectory {
  private let path: String
  private let roots: Data

  /// Throws if one of the three files may not be replaced. Call it before requesting the SVID, which may use up a
  /// join token.
  init(claiming path: String, for bundle: TrustBundle?) throws {
    self.path = path
    roots = Data(PEM.encode(bundle?.x509Authorities ?? []).utf8)
    try file("bundle.pem").claim(for: roots)
    try file("svid.key").claim()
    try file("svid.pem").claim()
  }

  func write(_ identity: X509Identity) throws {
    // Unlike `OutputFile`, this makes a new directory private.
    _ = try Directory(creating: path)
    try file("bundle.pem").write(roots, mode: 0o600)
    try file("svid.key").write(PEM.encode([identity.key], label: "PRIVATE KEY").utf8, mode: 0o600)
    try file("svid.pem").write(PEM.encode(identity.svid.chain).utf8, mode: 0o600)
  }

  private func file(_ name: String) -> OutputFile { OutputFile("\(path)/\(name)", .credentials) }
}
#endif
