import FaultlineConfiguration
import FaultlineScenarios
import FaultlineSystem
import Foundation

extension SweepPlan.Setting {
  /// Returns the argument for `--set` that reproduces this setting. Paths in `sweep.vary` are relative to the scenario
  /// file, but paths in `--set` are relative to the working directory.
  ///
  /// - Parameters:
  ///   - path: the scenario file.
  ///   - point: the canonical YAML of the sweep point. A string counts as a path if its resolved form occurs there.
  /// - Precondition: the scenario is trusted, because `--set` grants access to the paths that it names.
  package func argument(forScenarioAt path: String, point: String) -> String {
    let directory = FileLocation(file: path).directory
    guard !directory.isEmpty, let tree = try? YAMLTree.read(text: value, file: path) else { return text }

    func isPath(_ name: String) -> Bool {
      guard !name.isEmpty, !name.hasPrefix("/"), CommandResolver.exists(directory + name) else { return false }
      let forms = [directory + name, absolutePath(name, in: directory), resolvedPath(name, in: directory)]
      return forms.compactMap(\.self).contains { point.contains(CanonicalYAML.quoted($0)) }
    }

    func relocated(_ tree: Tree) -> Tree {
      var tree = tree
      switch tree.content {
      case .text(let name, let plain): if isPath(name) { tree.content = .text(directory + name, plain: plain) }
      case .list(let elements): tree.content = .list(elements.map(relocated))
      case .map(let entries):
        tree.content = .map(
          entries.map { Tree.Entry(key: $0.key, location: $0.location, value: relocated($0.value)) })
      }
      return tree
    }

    return "\(key)=\(CanonicalYAML.flow(relocated(tree)))"
  }
}
