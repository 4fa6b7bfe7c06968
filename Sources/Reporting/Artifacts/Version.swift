import FaultlinePrimitives
import Foundation

/// The version and build identifiers of Faultline.
package enum Version {
  /// The version number. Within one version, a scenario and a seed always produce the same digest.
  /// `Tests/Fixtures/Scenarios/versions.json` has the golden digests of each version.
  package static let number = "0.3.0"

  /// The commit of the sources, such as `8884fdf3c1` or `8884fdf3c1.modified`; empty if the program was built without
  /// the launcher or without git. An executable sets it when it starts, before anything reads a version.
  nonisolated(unsafe) package static var commit = ""

  /// The version that is stored with runs: `0.3.0+8884fdf3c1`, or only the number if the commit is unknown.
  package static let current = commit.isEmpty ? number : "\(number)+\(commit)"

  /// Whether `current` identifies the source code exactly, with a known commit and no local changes.
  package static let isExact = !commit.isEmpty && !commit.hasSuffix(".modified")

  /// The output of `--version`.
  package static let text =
    commit.isEmpty ? "\(number) (the commit is unknown: built without git or ./faultline)" : current

  /// Identifies this build by the first eight digits of the executable's digest. The version number is not enough,
  /// because two builds of the same version may behave differently.
  package static let build: String = {
    guard let bytes = try? Data(contentsOf: URL(fileURLWithPath: "/proc/self/exe"), options: .mappedIfSafe) else {
      return "unknown"
    }
    var digest = Digest()
    bytes.withUnsafeBytes { digest.fold(bytes: $0) }
    return String(digest.hexadecimal.prefix(8))
  }()
}
