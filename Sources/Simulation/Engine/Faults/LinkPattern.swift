import FaultlinePrimitives

/// The set of directed links that a fault affects. To avoid per-link storage, each host has an integer in `marks`,
/// and a rule matches links by comparing the integers of their two hosts.
package struct LinkPattern: Hashable, Sendable {
  enum Rule: UInt64, Hashable, Sendable {
    /// Matches links between hosts in different groups. `marks` holds each host's group number, or -1 for no group.
    case apart
    /// Matches links from senders to receivers. In `marks`, bit 0 flags a sender and bit 1 flags a receiver.
    case directed
    /// Matches links between hosts that are not neighbors in a ring. `marks` holds each host's ring position, or -1
    /// if the host is not in the ring.
    case notRingNeighbors
  }

  let rule: Rule
  let marks: [Int32]
  /// The number of hosts in the ring.
  let size: Int32
  /// Per-host exemption flags; nil if no host is exempt. The fault does not affect links between two exempt hosts.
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

  /// The partition shape that is equivalent to this link pattern. It names specific hosts instead of using
  /// selectors.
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

extension TargetResolver {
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

  /// Returns a pattern that separates `groups`. If `rest` is true, the remaining nodes form one more group.
  private func apart(groups: [[NodeID]], rest: Bool) -> LinkPattern {
    var marks = [Int32](repeating: -1, count: processes.count)
    if rest { for node in 0..<nodes { marks[node] = Int32(groups.count) } }
    for (number, group) in groups.enumerated() {
      for host in group { marks[host.index] = Int32(number) }
    }
    return LinkPattern(.apart, marks: marks)
  }
}
