import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives

/// The parameters of a fault other than its action: its name, injection time and duration.
struct FaultParameters {
  var id: UInt32?
  var name: String?
  /// Identifies an occurrence of another fault. If set, this fault reuses the random choices of that occurrence.
  var choiceKey: PlannedFault.ChoiceKey?
  var at = Instant.zero
  /// The time from the start of the previous step; nil if the fault is not a step.
  var afterPrevious: Nanoseconds?
  var trigger: FaultTrigger?
  var endTrigger: FaultTrigger?
  var length: Distribution?
  var every = Distribution.constant(.zero)
  var between = Nanoseconds.zero..<Nanoseconds.zero
  var swarms = false
  var oneAtATime = false
  var weight: UInt64 = 1

  @KeyList<Self>
  private static var common: [Key<Self>] {
    Key(
      "id", \.id, .integer(1...4_000_000_000),
      "The fault's ID, which seeds its random choices. The default is its 1-based position in the list.")
    Key(
      "name", \.name, .faultName, "The name of the fault in reports. By default, a descriptive name is generated.")
  }

  static func once(_ hosts: Hosts = Hosts(nodes: [])) -> Section<Self> {
    let trigger = FaultTrigger.format(hosts)
    return Section("A fault that is injected once.", Self()) {
      common
      Key(
        "choices_of", \.choiceKey, PlannedFault.ChoiceKey.keys.format, PlannedFault.ChoiceKey.keys.explanation)
      Key(
        "at", \.at, .moment,
        "The start time of the fault, relative to the start of the run. With `when`, the trigger is armed at this time."
      ).written { $0.afterPrevious == nil && ($0.trigger == nil || $0.at > .zero) }
      Key(
        "then", \.afterPrevious, .duration,
        "Replaces `at`, and makes the fault a step that is due this long after the previous fault in the list began."
      )
      Key("when", \.trigger, trigger, "The event that starts the fault.")
      Key("until", \.endTrigger, trigger, "The event that ends the fault before its duration is over.")
      Key(
        "for", \.length, .length,
        "How long the fault lasts, as a fixed duration or a distribution. By default it lasts until `heal_at`.")
    }
  }

  static let repeating = Section(
    "A fault that is injected repeatedly, each time with one of several actions.", Self()
  ) {
    common
    Key("every", \.every, .distribution, "The time from one injection to the next, at least 1ms.").required
    Key("between", \.between, .period, "The period in which all injections begin.").required
    Key(
      "swarm", \.swarms, .flag, "Whether each seed disables a random subset of the actions (swarm testing).")
    Key(
      "one_at_a_time", \.oneAtATime, .flag, "Whether an injection is skipped if the previous one is still active.")
    Key(
      "one_of", ["type": "array", "minItems": 1, "items": ScenarioSchema.fault(branch)],
      "The possible actions. Each injection picks one at random, by weight."
    ).required
  }

  static let branch = Section("An action and how long it lasts.", Self()) {
    Key(
      "for", \.length, .length,
      "How long the action lasts, as a duration or a distribution. Not allowed for instantaneous actions.")
    Key(
      "weight", \.weight, .integer(1...1_000_000), "The relative probability of this action. The default is 1.")
  }
}

extension FaultParameters {
  /// Returns the identity and the timing of a fault, without its name and its duration.
  ///
  /// - Parameter previous: the scheduled time of the previous fault in the list.
  init(_ fault: PlannedFault, previous: Instant) {
    self.init(id: fault.id, choiceKey: fault.choiceKey, at: fault.start)
    afterPrevious = fault.follows ? fault.start - previous : nil
    trigger = fault.trigger
    endTrigger = fault.endTrigger
  }
}

extension PlannedFault.ChoiceKey {
  fileprivate static let keys = Section(
    "Makes this fault reuse the random choices from one injection of another fault.",
    PlannedFault.ChoiceKey(fault: 0, number: 0)
  ) {
    Key("fault", \.fault, .integer(1...4_000_000_000), "The ID of the fault whose random choices are reused.")
      .required
    Key(
      "number", \.number, .integer(0...UInt32.max),
      "The zero-based index of the injection whose random choices are reused."
    ).required
  }
}

extension Format<String> {
  fileprivate static let faultName = Format<String>(
    expected: "a string of 1 to 200 characters", parse: { (1...200).contains($0.unicodeScalars.count) ? $0 : nil },
    write: Tree.string, schema: ["type": "string", "minLength": 1, "maxLength": 200])
}

extension Format<Distribution> {
  fileprivate static let length = distribution.checked { length, field throws(ScenarioError) in
    if length.limit == .zero { throw field.mismatch(expected: "a duration above 0") }
  }
}

extension Format<Range<Nanoseconds>> {
  fileprivate static let period = Format(
    read: { field throws(ScenarioError) in
      let (low, high) = try field.durationRange()
      return low..<high
    },
    write: { Tree.list([.duration($0.lowerBound), .duration($0.upperBound)]) },
    schema: ScenarioSchema.reference("range"))
}
