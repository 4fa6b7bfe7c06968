import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives

extension ScenarioReader {
  static func network(_ field: Field?, _ hosts: Hosts) throws(ScenarioError) -> NetworkPlan {
    var plan = NetworkPlan()
    guard let field else { return plan }
    let fields = try FieldReader(field.value, name: field.name, keys: LinkChange.networkKeys.names)
    let change = try LinkChange.keys.read(fields, over: LinkChange())
    plan.base = change.applied(to: .standard)
    try change.rejectContradiction(fields, over: [.standard])
    plan.encodesMessages = try fields.optional("codec")?.word(of: ["typed", "wire"]) == "wire"
    var profiles = LinkKinds(plan)
    for element in try fields.optional("links")?.list(
      "a list of maps with 'from', 'to' and the settings to override")
      ?? []
    {
      plan.exceptions.append(try exception(element, hosts, over: profiles.all))
      profiles.insert(plan.exceptions[plan.exceptions.count - 1].change.applied(to: plan.base))
    }
    return plan
  }

  /// The link profiles against which a link override is validated. Profiles that `rejectContradiction` treats as
  /// equivalent are stored only once, to keep validation fast.
  package struct LinkKinds {
    private struct Traits: Hashable {
      var transport: Transport
      var duplicates, reorders, hasSetup, failsSetup, isLimited: Bool

      init(_ profile: LinkProfile) {
        transport = profile.transport
        duplicates = !profile.duplication.isZero
        reorders = !profile.reordering.isZero
        hasSetup = profile.setup != .constant(.zero)
        failsSetup = !profile.setupFailure.isZero
        isLimited = profile.bandwidth != nil
      }
    }

    package private(set) var all: [LinkProfile] = []
    private var seen: Set<Traits> = []

    mutating func insert(_ profile: LinkProfile) {
      if seen.insert(Traits(profile)).inserted { all.append(profile) }
    }

    package init(_ plan: NetworkPlan) {
      insert(plan.base)
      for exception in plan.exceptions { insert(exception.change.applied(to: plan.base)) }
    }
  }

  private static func exception(
    _ element: Field, _ hosts: Hosts, over profiles: [LinkProfile]
  ) throws(ScenarioError) -> NetworkPlan.Exception {
    let fields = try FieldReader(element.value, name: element.name, keys: ["from", "to"] + LinkChange.keys.names)
    let from = try hosts.hosts(fields.required("from"))
    let to = try hosts.hosts(fields.required("to"))
    let change = try LinkChange.keys.read(fields, over: LinkChange())
    try change.rejectEmpty(fields)
    try change.rejectContradiction(fields, over: profiles)
    return NetworkPlan.Exception(from: from, to: to, change: change)
  }
}
