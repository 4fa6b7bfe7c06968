import FaultlineConfiguration
import FaultlineSystem

/// Collects the parts of a Compose project that Faultline does not honor, each with its service and line.
struct ComposeWarnings {
  /// The ignored keys that a correct service may fail without. Others, such as `logging` and resource limits, only
  /// restrict or observe a service.
  private static let essentialKeys = Set(
    """
    cap_add cgroup device_cgroup_rules devices dns dns_opt dns_search domainname external_links extra_hosts gpus \
    group_add ipc mac_address models pid post_start pre_start pre_stop privileged runtime stdin_open tty ulimits \
    use_api_socket userns_mode uts volumes_from networks.ipv4_address networks.ipv6_address networks.link_local_ips \
    networks.mac_address networks.interface_name volumes.driver volumes.driver_opts volumes.external \
    env_file.format
    """.split(separator: " ").map(String.init))
  /// Every machine has an init process, all ports are open, and a service cannot see labels.
  private static let keysWithoutTranslation = ["init", "expose", "labels"]
  /// The maps whose keys the user chooses.
  private static let mapsOfNames = ["args", "depends_on", "environment", "networks", "sysctls"]

  private let directory: String
  /// The ignored keys, each with the places that use it.
  private var ignored: [String: [String]] = [:]
  private var sentences: [String] = []
  private var missingFeatures: [String: [String]] = [:]

  /// - Parameter directory: the project directory, to which file names are relative.
  init(directory: String) { self.directory = resolvedPath(".", in: directory) ?? directory }

  private func place(of field: Field, in owner: String) -> String {
    let location = field.keyLocation
    return
      "\(owner) at \(relativePath(resolvedPath(location.file) ?? location.file, from: directory)):\(location.line)"
  }

  /// Records a key that has no effect.
  mutating func ignore(_ key: String, _ field: Field, in owner: String) {
    let place = place(of: field, in: owner)
    if ignored[key]?.contains(place) != true { ignored[key, default: []].append(place) }
    if Self.essentialKeys.contains(key) || key.hasPrefix("sysctls."), !field.isFalse {
      recordMissing(key, field, in: owner)
    }
  }

  /// Records the keys at any depth below `field` that the translation has not consumed.
  ///
  /// - Parameter path: the keys that lead to `field`, without names that the user has chosen.
  mutating func ignoreUnconsumed(below field: Field, _ path: [String] = [], in owner: String) {
    for (key, inner) in field.elements.flatMap({ $0.entries ?? [] }) where !inner.value.isNull {
      let name = (path + [key]).joined(separator: ".")
      guard !key.hasPrefix("x-"), !Self.keysWithoutTranslation.contains(name) else { continue }
      guard ConsumedKeys.current?.contains(inner) == true else {
        ignore(name, inner, in: owner)
        continue
      }
      let values = Self.mapsOfNames.contains(key) ? (inner.entries ?? []).map(\.field) : [inner]
      for value in values { ignoreUnconsumed(below: value, path + [key], in: owner) }
    }
  }

  /// Records a feature that a service may fail without, and what happens instead.
  mutating func replace(_ feature: String, _ field: Field, in service: String, by consequence: String) {
    warn("\(feature) \(consequence)", field, in: service)
    recordMissing(feature, field, in: service)
  }

  mutating func warn(_ text: String, _ field: Field, in service: String) {
    let sentence = "\(place(of: field, in: service)): \(text)"
    if !sentences.contains(sentence) { sentences.append(sentence) }
  }

  private mutating func recordMissing(_ feature: String, _ field: Field, in service: String) {
    let description = "\(feature) (\(place(of: field, in: service)))"
    if !missingFeatures(of: service).contains(description) {
      missingFeatures[service, default: []].append(description)
    }
  }

  func missingFeatures(of service: String) -> [String] { missingFeatures[service] ?? [] }

  var notes: [String] {
    let keys = ignored.sorted { $0.key < $1.key }.map { "\($0.key) (\($0.value.joined(separator: ", ")))" }
    let summary = "these keys of the Compose file have no effect: \(keys.joined(separator: ", "))"
    return (keys.isEmpty ? [] : [summary]) + sentences
  }
}
