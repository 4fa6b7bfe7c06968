import FaultlineConfiguration

extension Tree {
  package var whole: Field { Field(name: "", keyLocation: location, value: self) }

  package init(_ text: String, at location: FileLocation) {
    self.init(location: location, content: .text(text, plain: false))
  }
  package init(_ texts: [String], at location: FileLocation) {
    self.init(location: location, content: .list(texts.map { Tree($0, at: location) }))
  }

  package init(_ values: [String: Tree], at location: FileLocation) {
    let entries = values.sorted { $0.key < $1.key }.map {
      Entry(key: $0.key, location: $0.value.location, value: $0.value)
    }
    self.init(location: location, content: .map(entries))
  }

  package func without(_ keys: String...) -> Tree {
    guard case .map(let entries) = content else { return self }
    return Tree(location: location, content: .map(entries.filter { !keys.contains($0.key) }))
  }
}

extension Field {
  /// The elements of a list. Any other value counts as a list with one element.
  package var elements: [Field] { (try? list("")) ?? [self] }
}
