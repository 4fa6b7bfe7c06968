import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

extension ScenarioReader {
  package static func faultContext(of scenario: Scenario, _ hosts: Hosts? = nil) -> FaultContext {
    FaultContext(
      hosts: hosts ?? scenario.hosts, links: LinkKinds(scenario.network).all, resources: scenario.resources,
      span: FaultSpan(duration: scenario.duration, healAt: scenario.healAt))
  }

  /// Reads one fault, such as `{at: 1s, crash: n1}`.
  package static func fault(text: String, _ context: FaultContext) throws(ScenarioError) -> PlannedFault {
    guard let tree = try YAMLTree.read(text: text, file: "<fault>") else {
      throw ScenarioError(at: FileLocation(file: "<fault>"), "found nothing; expected a fault")
    }
    let field = Field(name: "fault", keyLocation: tree.location, value: tree)
    return try fault(field, FaultParameters.once(context.hosts), context, position: 1, previous: .zero)
  }

  /// Reads a fault that a test starts, such as `{crash: db}`. It begins at time zero, and lasts until the test ends it.
  package static func requestedFault(text: String, in scenario: Scenario) throws(ScenarioError) -> PlannedFault {
    let location = FileLocation(file: "<request>")
    guard var tree = try YAMLTree.read(text: text, file: location.file), case .map(let entries) = tree.content
    else {
      throw ScenarioError(at: location, "found \(quoted(text)); expected a fault, such as {crash: db}")
    }
    if let timing = entries.first(where: { ["at", "then", "every", "between", "one_of", "id"].contains($0.key) }) {
      throw ScenarioError(at: timing.location, "a test starts one fault at once; remove '\(timing.key)'")
    }
    try tree.set("at", at: location, to: .duration(.zero))
    let limited = faultContext(of: scenario)
    let span = FaultSpan(duration: Units.maxDuration, healAt: .zero + Units.maxDuration)
    let context = FaultContext(hosts: limited.hosts, links: limited.links, resources: limited.resources, span: span)
    let field = Field(name: "fault", keyLocation: tree.location, value: tree)
    return try fault(field, FaultParameters.once(context.hosts), context, position: 1)
  }

  /// A cache of parsed faults, which most points of a sweep share.
  struct FaultCache {
    fileprivate static let limit = 32
    fileprivate var all: [(text: Tree?, context: FaultContext, faults: [PlannedFault], needsLinks: Bool)] = []
  }

  static func faults(_ field: Field?, _ context: FaultContext, _ known: inout FaultCache) throws(ScenarioError)
    -> [PlannedFault]
  {
    let same = known.all.last { text, old, _, needsLinks in
      old.span == context.span && old.resources == context.resources && (!needsLinks || old.links == context.links)
        && old.hosts == context.hosts && text == field?.value
    }
    if let same { return same.faults }
    let faults = try faults(field, context)
    let needsLinks = faults.flatMap(\.actions).contains { $0.fault is LinkFault }
    known.all = known.all.suffix(FaultCache.limit) + [(field?.value, context, faults, needsLinks)]
    return faults
  }

  private static func faults(_ field: Field?, _ context: FaultContext) throws(ScenarioError) -> [PlannedFault] {
    var faults: [PlannedFault] = []
    var seen: Set<UInt32> = []
    let single = FaultParameters.once(context.hosts)
    for (index, element) in try (field?.list("a list of faults") ?? []).enumerated() {
      let previous: Instant? = if case .once(let at, _, _) = faults.last?.schedule { at } else { nil }
      let fault = try fault(element, single, context, position: index + 1, previous: previous)
      guard seen.insert(fault.id).inserted else {
        throw ScenarioError(
          at: (element.inner("id") ?? element).value.location,
          "\(element.name): a second fault has the id \(fault.id); expected unique ids "
            + "(the default is the list position)")
      }
      faults.append(fault)
    }
    return faults
  }

  /// - Parameter previous: the scheduled time of the fault that a step would follow; nil if there is no such fault.
  private static func fault(
    _ element: Field, _ single: Section<FaultParameters>, _ context: FaultContext, position: Int,
    previous: Instant? = nil
  ) throws(ScenarioError) -> PlannedFault {
    guard case .map(let entries) = element.value.content else {
      throw element.mismatch(expected: "a map such as {at: 10s, for: 5s, crash: leader}")
    }
    // Timed and repeating faults have different keys. If a fault has none of them, the error suggests the keys of both.
    let present = Set(entries.map(\.key))
    let repeats = !present.isDisjoint(with: ["every", "between", "one_of"])
    guard repeats || !present.isDisjoint(with: ["at", "then", "when"]) else {
      let keys =
        single.names + Grammar.actions + Grammar.modes.map(\.mode) + ["every", "between", "one_of"]
      _ = try FieldReader(element.value, name: element.name, keys: keys)
      throw element.error(
        "this fault has no start time; expected 'at', 'when', or 'every' with 'between' and 'one_of'")
    }
    if repeats, let at = entries.first(where: { ["at", "then", "when"].contains($0.key) }) {
      throw ScenarioError(
        at: at.location,
        "\(element.name): '\(at.key)' is for one-time faults and 'every' is for repeating faults; use only one of them"
      )
    }
    let fields = try FieldReader(
      element.value, name: element.name,
      keys: repeats
        ? FaultParameters.repeating.names : single.names + Grammar.actions + Grammar.modes.map(\.mode))
    var terms = try (repeats ? FaultParameters.repeating : single).read(fields)
    if let delay = terms.afterPrevious {
      let (_, field) = try fields.exactlyOne(of: ["then", "at"])
      guard let previous else { throw field.keyError("a step must follow a one-time fault; use 'at' here") }
      terms.at = previous + delay
    }
    try checkTriggers(terms, fields, context)
    let schedule = repeats ? try repeating(terms, fields, context) : try once(terms, fields, context)
    if let trigger = terms.trigger, trigger.event.isInProcess, trigger.nodes.isEmpty, trigger.selector == nil,
      case .once(_, _, let action) = schedule
    {
      let all = context.hosts.nodes.indices.map { NodeID(UInt32($0)) }
      let named = all.filter((action.sides.first ?? []).contains)
      terms.trigger?.nodes = named.isEmpty ? all : named
    }
    var fault = PlannedFault(id: terms.id ?? UInt32(position), name: "", schedule: schedule, trigger: terms.trigger)
    fault.endTrigger = terms.endTrigger
    fault.follows = terms.afterPrevious != nil
    fault.name = terms.name ?? context.hosts.defaultName(of: fault)
    try checkSelectors(of: fault, element)
    fault.choiceKey = terms.choiceKey
    if let length = terms.length, length != .constant(length.limit) { fault.length = length }
    return fault
  }

  private static func checkTriggers(_ terms: FaultParameters, _ fields: FieldReader, _ context: FaultContext)
    throws(ScenarioError)
  {
    if terms.trigger?.event.isInProcess == true { try context.requireRealPrograms(fields.required("when")) }
    if terms.trigger?.event == .cluster(.nextStep) {
      throw try fields.required("when").error(
        "a fault cannot wait for the step after it; use 'next_step' in 'until'")
    }
    guard let end = terms.endTrigger else { return }
    let field = try fields.required("until")
    if end.event.isInProcess { try context.requireRealPrograms(field) }
    if end.event == .cluster(.recovered) {
      throw field.error("a cluster recovers only after all faults have ended; expected another event")
    }
    if let timeout = field.inner("within") {
      throw timeout.keyError("the fault's duration limits the wait; use 'for'")
    }
  }

  /// Rejects the selectors that can never find a target in this fault.
  private static func checkSelectors(of fault: PlannedFault, _ element: Field) throws(ScenarioError) {
    let selectors = fault.actions.flatMap(\.selectors) + [fault.endTrigger?.selector].compactMap(\.self)
    if fault.trigger?.selector == .state(.eventNode) {
      throw element.error("'event_node' is known only after the event; expected other nodes in 'when'")
    }
    if selectors.contains(.state(.eventNode)), fault.trigger?.event ?? .cluster(.recovered) == .cluster(.recovered)
    {
      throw element.error("'event_node' needs an event that occurs on a node; add a 'when' such as 'elected'")
    }
    if (selectors + [fault.trigger?.selector]).contains(.state(.previousTarget)), !fault.follows {
      throw element.error("'previous_target' needs a previous step; use 'then' instead of 'at'")
    }
  }

  /// Rejects faults that could begin at `heal_at` or later, for scenarios with `heal: core`.
  static func rejectLateFaults(_ faults: [PlannedFault], _ field: Field?, _ span: FaultSpan) throws(ScenarioError) {
    guard let field, let elements = try? field.list("a list of faults") else { return }
    for (fault, element) in zip(faults, elements) {
      let last: Instant
      switch fault.schedule {
      case .once(let at, _, _): last = at
      case .repeating(let nemesis): last = nemesis.to - Nanoseconds(1)
      }
      guard last >= span.healAt else { continue }
      throw ScenarioError(
        at: element.value.location,
        "\(field.name): with 'heal: core' no fault may start after heal_at, \(Units.text(span.healAt - .zero)), but this "
          + "fault could; schedule it earlier")
    }
  }

  // MARK: Once

  private static func once(
    _ terms: FaultParameters, _ fields: FieldReader, _ context: FaultContext
  ) throws(ScenarioError) -> PlannedFault.Schedule {
    let span = context.span
    let end = Instant.zero + span.duration
    let atField = try fields.required(["at", "then"].first { fields.optional($0) != nil } ?? "when")
    guard terms.at < end else {
      throw atField.mismatch(expected: "a time before the end of the run, at \(Units.text(span.duration))")
    }
    let (action, field) = try action(fields, context)
    if let until = fields.optional("until"), action.isInstant || (action.fault as? any Action)?.lasts == false {
      throw until.keyError("'\(action.kind)' ends by itself; expected no 'until'")
    }
    if try isInstant(action, fields) { return .once(at: terms.at, until: terms.at, action) }
    if terms.trigger?.event.isInProcess == true, terms.afterPrevious == nil, terms.length == nil {
      throw try fields.required("when").keyError("the fault has no duration; 'when' requires 'for'")
    }
    if terms.trigger == nil, action.fault is HoldThread {
      throw field.keyError("this fault stops the thread that reaches a trigger; add a 'when' key")
    }
    if let trigger = terms.trigger, action.fault is HoldThread, !trigger.event.isInProcess || trigger.delay > .zero
    {
      throw try fields.required("when").error(
        "'hold_thread' stops the thread that reaches the trigger; expected a system call, a line or a function, "
          + "without a delay")
    }
    guard terms.length != nil || terms.at < span.healAt else {
      throw atField.mismatch(
        expected:
          "a time before heal_at, \(Units.text(span.healAt - .zero)), because a fault without 'for' lasts until then"
      )
    }
    let until = terms.length.map { terms.at + $0.limit } ?? span.healAt
    if let lasting = fields.optional("for"), until > end {
      throw lasting.error(
        "the fault would end at \(CanonicalYAML.moment(until)); "
          + "expected it to end within the duration of \(Units.text(span.duration))")
    }
    try action.fault.check(lasting: terms.length?.minimum ?? until - terms.at, field, context)
    return .once(at: terms.at, until: until, action)
  }

  /// Returns whether the action is instantaneous. Throws if an instantaneous action is given a duration with the
  /// `for` key.
  private static func isInstant(_ action: FaultAction, _ fields: FieldReader) throws(ScenarioError) -> Bool {
    guard let name = action.fault.instantName else { return false }
    guard let lasting = fields.optional("for") else { return true }
    throw lasting.keyError("\(name) is instantaneous; expected no 'for'")
  }

  // MARK: Repeating

  private static func repeating(
    _ terms: FaultParameters, _ fields: FieldReader, _ context: FaultContext
  ) throws(ScenarioError) -> PlannedFault.Schedule {
    guard terms.every.minimum >= .milliseconds(1) else {
      throw try fields.required("every").error(
        "the shortest interval is \(Units.text(terms.every.minimum)); expected at least 1ms")
    }
    let actions = try fields.required("one_of")
    var branches: [PlannedFault.Branch] = []
    // The default timeout of an operator action.
    let limit = min(.seconds(30), context.span.duration - terms.between.upperBound)
    for element in try actions.list("a list of actions") { branches.append(try branch(element, limit, context)) }
    guard !branches.isEmpty else { throw actions.error("found an empty list; expected at least one action") }
    let from = terms.between.lowerBound
    let to = terms.between.upperBound
    let end = branches.reduce(to) { max($0, to + $1.duration) }
    guard end <= context.span.duration else {
      throw try fields.required("between").error(
        "the last fault could end at \(Units.text(end)); "
          + "expected it to end within the duration of \(Units.text(context.span.duration))")
    }
    return .repeating(
      PlannedFault.Nemesis(
        every: terms.every, from: .zero + from, to: .zero + to, branches: branches, swarms: terms.swarms,
        oneAtATime: terms.oneAtATime))
  }

  static func branch(_ element: Field, _ limit: Nanoseconds, _ context: FaultContext) throws(ScenarioError)
    -> PlannedFault.Branch
  {
    let keys = FaultParameters.branch.names + Grammar.actions + Grammar.modes.map(\.mode)
    let fields = try FieldReader(element.value, name: element.name, keys: keys)
    let terms = try FaultParameters.branch.read(fields)
    let (action, field) = try action(fields, context)
    if try isInstant(action, fields) {
      return PlannedFault.Branch(action: action, duration: .zero, weight: terms.weight)
    }
    if (action.fault as? any Action)?.lasts != false || limit <= .zero { _ = try fields.required("for") }
    var branch = PlannedFault.Branch(action: action, duration: limit, weight: terms.weight)
    branch.length = terms.length ?? branch.length
    try action.fault.check(lasting: branch.length.minimum, field, context)
    return branch
  }

  // MARK: Actions

  /// Parses the action of a one-time fault, or of one branch of a repeating fault. Returns the action and the YAML
  /// field that defines it.
  private static func action(
    _ fields: FieldReader, _ context: FaultContext
  ) throws(ScenarioError) -> (FaultAction, Field) {
    let (key, field) = try fields.exactlyOne(of: Grammar.actions)
    for (mode, action) in Grammar.modes where action != key {
      guard let field = fields.optional(mode) else { continue }
      throw ScenarioError(at: field.keyLocation, "\(field.name) belongs to a \(action); found it with '\(key)'")
    }
    guard let kind = FaultContext.allKinds.first(where: { $0.key == key }) else {
      throw field.mismatch(expected: alternatives(Grammar.actions))
    }
    return (try kind.read(fields, context), field)
  }
}
