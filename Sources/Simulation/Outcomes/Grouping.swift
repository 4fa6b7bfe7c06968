extension Sequence {
  /// Groups the elements by key, in order of first occurrence.
  package func grouped<Key: Hashable>(by key: (Element) -> Key) -> [(key: Key, elements: [Element])] {
    var groups: [(key: Key, elements: [Element])] = []
    var positions: [Key: Int] = [:]
    for element in self {
      let key = key(element)
      if let index = positions[key] {
        groups[index].elements.append(element)
      } else {
        positions[key] = groups.count
        groups.append((key, [element]))
      }
    }
    return groups
  }
}

extension Sequence where Element: Hashable {
  /// The unique elements, in order of first occurrence.
  package var distinct: [Element] { grouped { $0 }.map(\.key) }
}

extension Sequence where Element: FixedWidthInteger {
  /// The sum of the elements, saturating at `Element.max` on overflow. The elements must not be negative.
  package var clampedSum: Element {
    reduce(0) { sum, next in
      let (total, overflow) = sum.addingReportingOverflow(next)
      return overflow ? .max : total
    }
  }
}
