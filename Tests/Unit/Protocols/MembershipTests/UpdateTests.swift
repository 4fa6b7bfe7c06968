import FaultlineMembership
import FaultlinePrimitives
import Testing

@Suite("Precedence of updates (section 4.2)")
struct UpdateTests {
  static let claims: [Membership.Update] = Membership.Status.allCases.flatMap { status in
    (0..<4).map { Membership.Update(n(1), status, incarnation: $0) }
  }

  /// The paper's table; nil for combinations that it does not define.
  static func paper(_ new: Membership.Update, over held: Membership.Update) -> Bool? {
    let i = new.incarnation
    let j = held.incarnation
    return switch (new.status, held.status) {
    case (.alive, .suspect), (.alive, .alive): i > j
    case (.suspect, .suspect): i > j
    case (.suspect, .alive): i >= j
    case (.dead, .alive), (.dead, .suspect): true
    case (.alive, .dead), (.suspect, .dead): false
    case (.dead, .dead): nil
    }
  }

  @Test("Precedence follows the paper, except that a later incarnation overrides a dead status")
  func table() {
    for new in Self.claims {
      for held in Self.claims {
        let i = new.incarnation
        let j = held.incarnation
        let expected: Bool
        switch (new.status, held.status) {
        case (.dead, .alive), (.dead, .suspect): expected = i >= j
        case (_, .dead): expected = i > j
        default:
          guard let paper = Self.paper(new, over: held) else { continue }
          expected = paper
        }
        #expect(new.overrides(held) == expected, "\(new.summary) over \(held.summary)")
        // Within one incarnation there is no exception.
        if i == j, let paper = Self.paper(new, over: held) {
          #expect(new.overrides(held) == paper, "\(new.summary) over \(held.summary)")
        }
      }
    }
  }

  @Test("Of two different updates exactly one overrides the other")
  func totality() {
    for one in Self.claims {
      for other in Self.claims {
        #expect((one.overrides(other) || other.overrides(one)) == (one != other))
        #expect(!(one.overrides(other) && other.overrides(one)))
        for third in Self.claims where one.overrides(other) && other.overrides(third) {
          #expect(one.overrides(third))
        }
      }
    }
  }

  @Test("Updates in any order lead to the same result")
  func order() {
    var draws = SeededRandom(1)
    for _ in 0..<200 {
      var claims = Self.claims
      var roster = Roster()
      while !claims.isEmpty { _ = roster.take(claims.remove(at: Int(draws.draw(below: UInt64(claims.count))))) }
      #expect(roster.claim(about: n(1)) == Membership.Update(n(1), .dead, incarnation: 3))
      #expect(roster.records.count == 1 && roster.dead == 1 && roster.suspects == 0)
    }
  }
}

@Suite("Roster of members")
struct RosterTests {
  @Test("The roster's counts and records match those of a plain array")
  func table() {
    var draws = SeededRandom(2)
    var roster = Roster()
    var table: [Membership.Update] = (0..<20).map { Membership.Update(n($0), .alive, incarnation: 0) }
    for _ in 0..<500 {
      let status = Membership.Status(rawValue: UInt8(draws.draw(below: 3)))!
      let update = Membership.Update(
        n(UInt32(draws.draw(below: 20))), status, incarnation: UInt32(draws.draw(below: 6)))
      let held = table[update.node.index]
      let former = roster.take(update)
      #expect(former == (update.overrides(held) ? held.status : nil))
      if former != nil { table[update.node.index] = update }
      #expect(Array(roster.records) == table.filter { $0.status != .alive || $0.incarnation > 0 })
      #expect(roster.dead == table.count { $0.status == .dead })
      #expect(roster.suspects == table.count { $0.status == .suspect })
      #expect(table.allSatisfy { roster.claim(about: $0.node) == $0 })
    }
  }

  @Test("Ranks select each remaining member once, whichever members are dead or excluded")
  func ranks() {
    for dead in 0..<64 {
      for excluded in 0..<64 where dead & excluded == 0 {
        var roster = Roster()
        for node in UInt32(0)..<6 where dead >> Int(node) & 1 == 1 {
          _ = roster.take(Membership.Update(n(node), .dead, incarnation: 0))
        }
        let without = ContiguousArray((UInt32(0)..<6).filter { excluded >> Int($0) & 1 == 1 }.map(n))
        let left = (UInt32(0)..<6).filter { (dead | excluded) >> Int($0) & 1 == 0 }.map(n)
        #expect(left.indices.map { roster.member(ranked: $0, without: without) } == left)
        let gone = (UInt32(0)..<6).filter { dead >> Int($0) & 1 == 1 }.map(n)
        #expect((0..<roster.dead).map { roster.deadMember(ranked: $0) } == gone)
      }
    }
  }
}
