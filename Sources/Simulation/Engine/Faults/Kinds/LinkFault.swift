import FaultlineConfiguration
import FaultlinePrimitives

/// A fault that changes the behavior of the links from some hosts to others.
package protocol SidedFault: Fault {
  var from: Selector { get set }
  var to: Selector { get set }
}

extension SidedFault {
  package func mapSelectors(_ transform: (Selector) -> Selector?) -> Self? {
    guard let from = transform(from), let to = transform(to) else { return nil }
    var fault = self
    fault.from = from
    fault.to = to
    return fault
  }

  package func resolved(by targets: TargetResolver) -> ResolvedFault? {
    guard let sides = targets.sides(from, to) else { return nil }
    var fault = self
    let links = targets.directed(sides.from, sides.to)
    fault.from = .hosts(sides.from.sorted())
    fault.to = .hosts(sides.to.sorted())
    return ResolvedFault(FaultAction(fault), hosts: links.hosts, links: links)
  }

  @KeyList<Self>
  static func sides(_ context: FaultContext) -> [Key<Self>] {
    let selector = Format<Selector>.selector(context, hasOtherSide: true)
    Key("from", \.from, selector, "The hosts that send the affected messages.").required
    Key("to", \.to, selector, "The hosts that receive the affected messages.").required
  }
}

extension FieldReader {
  /// Validates the `from` and `to` selectors. Throws if `others` is paired with `others` or `all`.
  func checkSides(_ from: Selector, _ to: Selector) throws(ScenarioError) {
    guard let field = optional("to") else { return }
    if from == .others, to == .others {
      throw field.mismatch(expected: "another selector: 'from' and 'to' cannot both be 'others'")
    }
    if (from, to) == (.all, .others) || (from, to) == (.others, .all) {
      throw field.mismatch(
        expected: "another selector: 'others' is empty when the opposite side is 'all'")
    }
  }
}

/// A fault that temporarily overrides link settings.
package struct LinkFault: SidedFault {
  package static let key = "link"
  package static let blank = LinkFault(from: .random, to: .others, change: LinkChange())
  package var from: Selector
  package var to: Selector
  package var change: LinkChange
  package var scope: FaultScope { messageKinds == .max ? .both : .program }

  package static func keys(_ context: FaultContext) -> [Key<LinkFault>] {
    settings("Temporarily overrides the link settings in [`network`](#network).") {
      sides(context)
      LinkChange.keys.keys.map { $0.within(\.change) }
      Key(
        "kinds", \.change.kinds, .kinds(context.hosts.program.messageKinds),
        "The affected message kinds, such as AppendEntries."
      ).written { $0.change.kinds != .max }.otherwise("all")
    } check: { fault, fields throws(ScenarioError) in
      try fields.checkSides(fault.from, fault.to)
      var change = fault.change
      change.kinds = .max
      try change.rejectEmpty(fields)
      for key in ["transport", "setup", "setup_timeout", "setup_failure", "reconnect"]
      where fields.optional("kinds") != nil {
        guard let field = fields.optional(key) else { continue }
        throw ScenarioError(
          at: field.keyLocation, "\(field.name) applies to the whole link; use either '\(key)' or 'kinds'")
      }
      try change.rejectContradiction(fields, over: context.links)
    }
  }

  package func name(_ hosts: Hosts) -> String { "link \(hosts.name(from))→\(hosts.name(to))" }
  package static var showsSettings: Bool { true }
  package var messageKinds: UInt32 { change.kinds }

  package var effects: [FaultRecord.Effect] {
    (change.drop != nil ? [.messagesFiltered] : []) + (change.corruption != nil ? [.messagesCorrupted] : [])
  }

  package func change(_ link: inout LinkProfile) { link = change.applied(to: link) }
}

extension Format<UInt32> {
  /// One or more message kind names, stored as a bit mask.
  fileprivate static func kinds(_ names: [String]) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        var mask: UInt32 = 0
        for element in try field.oneOrMore(alternatives(names)) {
          let word = try element.word(of: names)
          mask |= 1 << UInt32(names.firstIndex(of: word) ?? 0)
        }
        return mask
      },
      write: { mask in
        Tree.list(names.enumerated().filter { mask >> UInt32($0.offset) & 1 == 1 }.map { .plain($0.element) })
      },
      schema: ["anyOf": [["type": "string"], ["type": "array", "minItems": 1, "items": ["type": "string"]]]])
  }
}

extension FaultAction {
  package static func link(from: Selector, to: Selector, _ change: LinkChange) -> FaultAction {
    FaultAction(LinkFault(from: from, to: to, change: change))
  }
}

// MARK: - Hunts

extension LinkFault: HuntedFault {
  private static let maxPercentage = 30

  package static func traits(in space: FaultSpace) -> HuntTraits? {
    HuntTraits(weight: space.isSingleNode ? 1 : 3, .mild)
  }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    let draws = source.draws
    func share() -> Ratio { Ratio(UInt64(draws.logarithmic(1...maxPercentage)), 100) }
    let isEverywhere = !source.space.targetsMinority && draws.happens(.allLinks)
    let (from, to) = isEverywhere ? (.all, .all) : source.links(of: source.widened(target))
    let longest = draws.time(source.timeScale / 30, source.timeScale)
    let delays = Distribution.uniform(source.timeScale / 1_000, longest)
    var change = LinkChange()
    if source.space.hasDatagrams {
      change.loss = share()
      change.duplication = share()
      change.reordering = share()
      change.reorderDelay = delays
    } else {
      change[keyPath: draws.one(of: [\LinkChange.drop, \LinkChange.loss])] = share()
    }
    if draws.happens(.linkLatency) { change.latency = delays }
    return [.link(from: from, to: to, change)]
  }

  package var simplified: [LinkFault] {
    var simpler = self
    simpler.change.latency = nil
    return change.latency == nil ? [] : [simpler]
  }
}
