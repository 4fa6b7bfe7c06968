extension Sequence {
  /// The elements in groups with the same key. The groups are in the order of their first elements.
  package func grouped<Key: Hashable>(by key: (Element) -> Key) -> [(key: Key, elements: [Element])] {
    var groups: [(key: Key, elements: [Element])] = []
    var places: [Key: Int] = [:]
    for element in self {
      let key = key(element)
      if let place = places[key] {
        groups[place].elements.append(element)
      } else {
        places[key] = groups.count
        groups.append((key, [element]))
      }
    }
    return groups
  }
}

extension Sequence where Element: Hashable {
  /// Every element once, in the order of their first occurrences.
  package var distinct: [Element] { grouped { $0 }.map(\.key) }
}

extension Sequence where Element: FixedWidthInteger {
  /// The sum of non-negative numbers, or the type's maximum if it overflows. Totals over many runs, and numbers from
  /// files, may be too large.
  package var clampedSum: Element {
    reduce(0) { sum, next in
      let (total, overflow) = sum.addingReportingOverflow(next)
      return overflow ? .max : total
    }
  }
}
