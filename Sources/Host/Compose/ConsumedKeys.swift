import FaultlineConfiguration
import Synchronization

/// The keys of a Compose project that the translation has used. `ComposeWarnings` names all others.
///
/// `Field.given` consumes a key, and `Field.inner` only looks at it.
final class ConsumedKeys: Sendable {
  /// Services can share a location through YAML aliases, and the elements of a list share a name.
  private struct Key: Hashable {
    let name: String
    let location: FileLocation

    init(_ field: Field) { (name, location) = (field.name, field.keyLocation) }
  }

  @TaskLocal static var current: ConsumedKeys?
  private let keys = Mutex<Set<Key>>([])

  func insert(_ field: Field) { keys.withLock { _ = $0.insert(Key(field)) } }
  func contains(_ field: Field) -> Bool { keys.withLock { $0.contains(Key(field)) } }
}

extension Field {
  /// Consumes a key, and returns it unless it is missing or null.
  func given(_ key: String) -> Field? {
    guard let field = inner(key), !field.value.isNull else { return nil }
    ConsumedKeys.current?.insert(field)
    return field
  }

  /// Consumes a key if its value describes what Faultline does anyway.
  func accept(_ key: String, ifEqualTo value: String) {
    if (try? inner(key)?.text("")) == value { _ = given(key) }
  }
}
