import FaultlineSystem

/// The parts of the host's system directories that a machine without a container image can read.
struct HostView: Hashable {
  /// Name prefixes of the `/etc` entries that are safe to expose. Installed software needs these entries, and they
  /// contain no credentials.
  private static let publicConfiguration = [
    "alternatives", "ld.so.", "os-release", "protocols", "services", "mime.types", "terminfo", "fonts", "python",
    "java-", "perl", "php", "postgresql-common", "crypto-policies",
  ]
  private static let publicCertificates = ["/etc/ssl/certs", "/etc/ssl/openssl.cnf", "/etc/pki/ca-trust"]
  /// The host directories that an untrusted scenario can read only with explicit permission, because they often
  /// contain private files.
  private static let restrictedDirectories = ["/opt", "/etc"]

  /// The visible host paths, each mounted at the same path in the machine.
  let paths: [String]

  /// Creates a view of the host's file system that is restricted to what `privileges` allows. Pass nil for a
  /// trusted scenario.
  init(_ privileges: Privileges?) {
    guard let privileges else {
      paths = CommandResolver.software + ["/etc"]
      return
    }
    let names = FileTree.names(in: "/etc").filter { Self.publicConfiguration.contains(where: $0.hasPrefix) }
    var all = CommandResolver.software.filter { !Self.restrictedDirectories.contains($0) }
    all += Self.restrictedDirectories.filter(privileges.allows)
    all += privileges.paths.filter { Self.restrictedDirectories.contains(where: $0.isWithin) }
    all += names.map { "/etc/" + $0 } + Self.publicCertificates
    paths = all.filter { path in !all.contains { $0 != path && path.isWithin($0) } }
  }

  func shows(_ path: String) -> Bool { paths.contains(where: path.isWithin) }
}

extension Privileges {
  /// Returns a test for whether programs with these privileges may read what a path leads to.
  package func visibility() -> (String) -> Bool {
    let view = HostView(self)
    return { allows($0) || Self.resolve($0).map(view.shows) == true }
  }
}
