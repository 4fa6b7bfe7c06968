import FaultlinePrimitives

/// The directed links that a fault affects. One mark for each host takes less memory than one for each link.
package struct LinkPattern: Hashable, Sendable {
  enum Rule: UInt64, Hashable, Sendable {
    /// Links between hosts with different marks, both at least 0.
    case apart
    /// Links from hosts whose mark has bit 0 to other hosts whose mark has bit 1.
    case directed
    /// Links between hosts whose marks, both at least 0, are not adjacent on a circle.
    case notRingNeighbors
  }

  let rule: Rule
  let marks: [Int32]
  /// The number of hosts on the circle.
  let size: Int32
  /// If set, links between two of these hosts are not affected.
  var spared: ContiguousArray<Bool>?

  fileprivate init(_ rule: Rule, marks: [Int32], size: Int = 0) {
    self.rule = rule
    self.marks = marks
    self.size = Int32(size)
  }

  func matches(from: NodeID, to: NodeID) -> Bool {
    guard from != to else { return false }
    if let spared, spared[from.index], spared[to.index] { return false }
    let left = marks[from.index]
    let right = marks[to.index]
    switch rule {
    case .apart: return left >= 0 && right >= 0 && left != right
    case .directed: return left & 1 != 0 && right & 2 != 0
    case .notRingNeighbors:
      guard left >= 0, right >= 0 else { return false }
      let distance = abs(left - right)
      return distance > 1 && distance < size - 1
    }
  }

  var hosts: [NodeID] { hosts { rule == .directed ? $0 != 0 : $0 >= 0 } }

  private func hosts(_ belongs: (Int32) -> Bool) -> [NodeID] {
    marks.indices.filter { belongs(marks[$0]) }.map { NodeID(UInt32($0)) }
  }

  /// The partition shape that selects these links, with hosts instead of selectors.
  var shape: PartitionShape {
    switch rule {
    case .apart:
      let groups = (0...max(0, marks.max() ?? 0)).map { mark in hosts { $0 == mark } }
      return .groups(groups.filter { !$0.isEmpty })
    case .directed: return .oneWay(from: .hosts(hosts { $0 & 1 != 0 }), to: .hosts(hosts { $0 & 2 != 0 }))
    case .notRingNeighbors:
      return .circle(hosts { $0 >= 0 }.sorted { marks[$0.index] < marks[$1.index] })
    }
  }
}

// MARK: - Patterns of partitions and link faults

extension TargetChoice {
  func pattern(_ shape: PartitionShape) -> LinkPattern? {
    switch shape {
    case .halves:
      return apart(groups: [Array(shuffledNodes(.shape).prefix(members / 2))], rest: true)
    case .isolate(let selector):
      guard let hosts = hosts(selector) else { return nil }
      return apart(groups: [hosts], rest: true)
    case .oneWay(let from, let to):
      guard let sides = sides(from, to) else { return nil }
      return directed(sides.from, sides.to)
    case .bridge:
      let order = shuffledNodes(.shape)
      guard order.count >= 3 else { return nil }
      let half = (members - 1) / 2
      return apart(groups: [Array(order[1..<(1 + half)]), Array(order[(1 + half)...])], rest: false)
    case .ring: return members < 4 ? nil : circle(shuffledNodes(.shape))
    case .circle(let order): return circle(order)
    case .groups(let groups): return apart(groups: groups, rest: false)
    case .domains(let domain): return apart(groups: domains[domain], rest: false)
    }
  }

  func directed(_ from: [NodeID], _ to: [NodeID]) -> LinkPattern {
    var marks = [Int32](repeating: 0, count: processes.count)
    for host in from { marks[host.index] |= 1 }
    for host in to { marks[host.index] |= 2 }
    return LinkPattern(.directed, marks: marks)
  }

  private func circle(_ order: [NodeID]) -> LinkPattern {
    var marks = [Int32](repeating: -1, count: processes.count)
    for (position, node) in order.enumerated() { marks[node.index] = Int32(position) }
    return LinkPattern(.notRingNeighbors, marks: marks, size: order.count)
  }

  /// `rest`: whether the nodes in no group form another group.
  private func apart(groups: [[NodeID]], rest: Bool) -> LinkPattern {
    var marks = [Int32](repeating: -1, count: processes.count)
    if rest { for node in 0..<nodes { marks[node] = Int32(groups.count) } }
    for (number, group) in groups.enumerated() {
      for host in group { marks[host.index] = Int32(number) }
    }
    return LinkPattern(.apart, marks: marks)
  }
}
