import FaultlineConfiguration
import FaultlineScenarioLanguage
import FaultlineSystem

/// Merges Compose files and services as `docker compose config` does (The Compose Specification, "Merge").
///
/// Maps are merged key by key, lists are concatenated, and other values are replaced. `Rule` lists the exceptions.
enum ComposeMerge {
  private enum Rule {
    case replace
    /// Scenario keys, in which a list replaces a list.
    case scenario
    /// A map, or a list of `NAME=value` entries in which the last entry for a name counts.
    case assignments
    /// A map, or a list of names that all have the given settings.
    case names(settings: [String: String])
    /// A map, or a string that is the value of the given key.
    case shorthand(key: String)
    /// A list, or a single element.
    case elements
    /// A list in which an element replaces an earlier one with the same mount point.
    case mounts

    /// Returns the rule for the value at a key path in a file.
    init?(at path: [String]) {
      if path == ["x-faultline"] {
        self = .scenario
        return
      }
      guard path.first == "services", let rule = Self.ofService[path.dropFirst(2).joined(separator: ".")] else {
        return nil
      }
      self = rule
    }

    private static let ofService: [String: Rule] = [
      "command": .replace, "entrypoint": .replace, "healthcheck.test": .replace, "x-faultline": .scenario,
      "environment": .assignments, "labels": .assignments, "sysctls": .assignments, "build.args": .assignments,
      "depends_on": .names(settings: ["condition": "service_started", "required": "true"]),
      "networks": .names(settings: [:]), "build": .shorthand(key: "context"), "env_file": .elements,
      "tmpfs": .elements, "volumes": .mounts, "secrets": .mounts, "configs": .mounts,
    ]
  }

  /// Merges `new` into `base`, which must have no tags.
  ///
  /// The result keeps the tags of `new`, because a service that extends another one is also merged into earlier
  /// files. `Tree.untagged` removes them.
  ///
  /// - Parameter path: the key path of both values in their files.
  static func merge(_ new: Tree, into base: Tree, at path: [String] = []) -> Tree {
    guard new.mergeTag == nil else { return new }
    let rule = Rule(at: path)
    if case .replace = rule { return new }
    guard !new.isNull else { return base }
    guard !base.isNull else { return new }
    switch rule {
    case .scenario:
      var merged = base
      merged.merge(new)
      return merged
    case .assignments: return Tree(elements: assignments(base, without: new) + assignments(new.untagged), like: new)
    case .names(let settings): return combine(map(new, of: settings), into: map(base, of: settings), at: path)
    case .shorthand(let key): return combine(map(new, key: key), into: map(base, key: key), at: path)
    case .elements: return Tree(elements: unique(base.items + new.items, by: CanonicalYAML.flow), like: new)
    case .mounts:
      let mounts = unique(base.items + new.untagged.items) { mountPoint(of: $0, kind: path[2]) }
      return Tree(elements: mounts, like: new)
    case .replace, nil: return combine(new, into: base, at: path)
    }
  }

  private static func combine(_ new: Tree, into base: Tree, at path: [String]) -> Tree {
    switch (base.content, new.content) {
    case (.map(var entries), .map(let more)):
      for entry in more {
        guard let index = entries.firstIndex(where: { $0.key == entry.key }) else {
          entries.append(entry)
          continue
        }
        let value = merge(entry.value, into: entries[index].value, at: path + [entry.key])
        let isReplaced = value.location == entry.value.location
        entries[index] = Tree.Entry(
          key: entry.key, location: isReplaced ? entry.location : entries[index].location, value: value)
      }
      return Tree(location: base.location, content: .map(entries))
    case (.list(let old), .list(let more)):
      return Tree(elements: unique(old + more, by: CanonicalYAML.flow), like: new)
    default: return new
    }
  }

  /// Removes duplicates. The last value with an identity takes the position of the first.
  private static func unique(_ values: [Tree], by identity: (Tree) -> String) -> [Tree] {
    var positions: [String: Int] = [:]
    var result: [Tree] = []
    for value in values {
      let position = positions[identity(value)] ?? result.count
      positions[identity(value)] = position
      if position == result.count { result.append(value) } else { result[position] = value }
    }
    return result
  }

  private static func mountPoint(of mount: Tree, kind: String) -> String {
    if let target = try? mount.whole.inner("target")?.text("") { return target }
    let text = (try? (mount.whole.inner("source") ?? mount.whole).text("")) ?? ""
    guard kind == "volumes" else { return (kind == "secrets" ? "/run/secrets/" : "/") + text }
    let target = text.split(separator: ":").prefix(2).last ?? ""
    return "/" + String(target).pathParts.joined(separator: "/")
  }

  /// Converts a map to a list of assignments, leaving out the names that `other` resets. As in Docker, a name cannot
  /// be reset in a list.
  private static func assignments(_ tree: Tree, without other: Tree? = nil) -> [Tree] {
    guard case .map(let entries) = tree.content else { return tree.items }
    return entries.filter { other?.whole.inner($0.key)?.value.mergeTag?.tag != .reset }.map { entry in
      guard case .text(let text, _) = entry.value.content else { return entry.value }
      return Tree(entry.value.isNull ? entry.key : "\(entry.key)=\(text)", at: entry.value.location)
    }
  }

  private static func map(_ tree: Tree, of settings: [String: String]) -> Tree {
    guard case .list = tree.content, let names = try? tree.whole.texts() else { return tree }
    let value = Tree(settings.mapValues { Tree($0, at: tree.location) }, at: tree.location)
    return Tree(Dictionary(names.map { ($0, value) }) { $1 }, at: tree.location)
  }

  private static func map(_ tree: Tree, key: String) -> Tree {
    if case .text = tree.content { Tree([key: tree], at: tree.location) } else { tree }
  }
}

extension Tree {
  fileprivate init(elements: [Tree], like other: Tree) {
    self.init(location: other.location, content: .list(elements))
  }

  fileprivate var items: [Tree] { whole.elements.map(\.value) }

  var mergeTag: (tag: MergeTag, value: Tree)? {
    guard case .map(let entries) = content, entries.count == 1 else { return nil }
    return MergeTag(rawValue: entries[0].key).map { ($0, entries[0].value) }
  }

  /// The tree without its `!reset` values and `!override` tags.
  var untagged: Tree {
    if let (tag, value) = mergeTag { return tag == .override ? value.untagged : Tree([:], at: location) }
    var tree = self
    switch content {
    case .text: break
    case .list(let elements): tree.content = .list(elements.filter { $0.mergeTag?.tag != .reset }.map(\.untagged))
    case .map(let entries):
      let kept = entries.filter { $0.value.mergeTag?.tag != .reset }
      tree.content = .map(kept.map { Entry(key: $0.key, location: $0.location, value: $0.value.untagged) })
    }
    return tree
  }
}
