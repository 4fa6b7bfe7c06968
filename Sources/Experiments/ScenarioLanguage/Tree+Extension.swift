import FaultlineLanguage
import FaultlineSystem

extension Tree {
  private static let mostBases = 8

  /// Replaces the key `extends` by the top-level keys of the file that it names, except those that this scenario has itself.
  /// A key with dots then changes a part of them.
  mutating func extend(depth: Int = 0) throws(ScenarioError) {
    guard case .map(let own) = content, let entry = own.first(where: { $0.key == "extends" }) else { return }
    let field = Field(name: entry.key, keyPlace: entry.place, value: entry.value)
    let path = try field.inputPath("the path of another scenario")
    guard depth < Self.mostBases else {
      throw field.error("more than \(Self.mostBases) scenarios extend each other; expected no cycle")
    }
    let text: String
    do { text = try SourceText.read(path: path) } catch { throw field.error("\(error)") }
    var base = try YAMLTree.read(text: text, file: path)
    // A Compose file is untrusted however it is named, so its keys are never inherited.
    if base?.isCompose == true {
      guard whole.inner("compose") == nil else {
        throw field.error("found a second Compose file; expected a scenario")
      }
      self = without("extends")
      return try set("compose", at: entry.place, to: entry.value)
    }
    try base?.admit(isNamedByUser: TrustBoundary.current.trusts(entry.value.place))
    try base?.extend(depth: depth + 1)
    guard case .map(let inherited)? = base?.content else {
      throw field.mismatch(expected: "a file with a scenario")
    }
    let kept = inherited.filter { entry in entry.key != "name" && !own.contains { $0.key == entry.key } }
    content = .map(own.filter { $0.key != "extends" && !$0.key.contains(".") } + kept)
    for entry in own where entry.key.contains(".") { try set(entry.key, at: entry.place, to: entry.value) }
  }
}
