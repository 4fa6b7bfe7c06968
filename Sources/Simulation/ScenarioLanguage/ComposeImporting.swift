import FaultlineConfiguration
import FaultlineSystem

/// Support for Compose files, which an executable registers in the `Catalog` along with the `server` program.
package protocol ComposeImporting: Sendable {
  typealias Settings = [(key: String, value: String)]

  /// Converts a Compose file, or a scenario that references one, into a plain scenario. Returns the overrides in
  /// `settings` that the caller still needs to apply.
  static func translate(_ tree: inout Tree, settings: Settings) throws(ScenarioError) -> Settings

  /// Returns the current values of the Compose variables that a scenario's `variables` section lists.
  static func secrets(from sources: Secrets.Sources, at field: Field) throws(ScenarioError) -> Secrets
}

/// A YAML tag that controls how a value of a Compose file is merged. A `Tree` represents a tagged value as a map
/// whose only key is the tag.
package enum MergeTag: String {
  case reset = "!reset"
  case override = "!override"

  package func applied(to value: Tree) -> Tree { Tree([rawValue: value], at: value.location) }
}

/// The settings of a program whose nodes may lack features that their Compose file asks for.
package protocol IncompletelySupported {
  /// Describes the missing features that may explain a failure of a node, or of the whole cluster if `node` is nil.
  func missingFeatures(affecting node: Int?) -> [String]
}

extension Tree {
  /// Whether the tree is a Compose file, judging by its content or its file name. The name is checked too, because
  /// a file that users take for a Compose file must never get the broader privileges of a scenario.
  package var isCompose: Bool {
    location.file.hasComposeName
      || (whole.inner("services") ?? whole.inner("include")) != nil && whole.inner("faultline") == nil
  }
}

extension String {
  /// Whether this path ends in a name that Compose files have.
  package var hasComposeName: Bool {
    let name = pathParts.last ?? ""
    return name.hasPrefix("compose.") || name.hasPrefix("docker-compose")
  }
}
