import FaultlineConfiguration
import FaultlineSystem

extension Tree {
  private static let maxExtendsDepth = 8

  /// Resolves `extends`. The scenario inherits each top-level key of the base file unless it defines that key
  /// itself. Keys written as dotted paths then override individual nested values.
  mutating func extend(depth: Int = 0) throws(ScenarioError) {
    guard case .map(let own) = content, let entry = own.first(where: { $0.key == "extends" }) else { return }
    let field = Field(name: entry.key, keyLocation: entry.location, value: entry.value)
    let path = try field.inputPath("the path of another scenario")
    guard depth < Self.maxExtendsDepth else {
      throw field.error("more than \(Self.maxExtendsDepth) scenarios extend each other; expected no cycle")
    }
    let text: String
    do { text = try SourceText.read(scenarioAt: path) } catch { throw field.error("\(error)") }
    var base = try YAMLTree.read(text: text, file: path)
    // A Compose file is untrusted however it is referenced, so its keys are never inherited.
    if base?.isCompose == true {
      guard whole.inner("compose") == nil else {
        throw field.error("found a second Compose file; expected a scenario")
      }
      self = without("extends")
      return try set("compose", at: entry.location, to: entry.value)
    }
    try base?.admit(isNamedByUser: TrustBoundary.current.trusts(entry.value.location))
    try base?.extend(depth: depth + 1)
    guard case .map(let inherited)? = base?.content else {
      throw field.mismatch(expected: "a scenario file")
    }
    let kept = inherited.filter { entry in entry.key != "name" && !own.contains { $0.key == entry.key } }
    content = .map(own.filter { $0.key != "extends" && !$0.key.contains(".") } + kept)
    for entry in own where entry.key.contains(".") { try set(entry.key, at: entry.location, to: entry.value) }
  }
}
