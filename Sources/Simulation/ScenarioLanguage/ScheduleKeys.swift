import FaultlineEngine
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios

extension Format<Scenario.Schedule> {
  /// The format of `schedule`: `earliest`, `mixed`, or a strategy such as `{pct: {depth: 3, window: 5ms}}`.
  ///
  /// - Parameter duration: the duration of the run, which limits the durations in the settings.
  static func schedule(_ duration: Nanoseconds) -> Format {
    let pct = PrioritySchedule.keys(duration)
    let delays = DelaySchedule.keys(duration)
    let kinds = ["pct", "delays"]
    return Format(
      read: { field throws(ScenarioError) in
        guard case .map = field.value.content else {
          switch try field.word(of: ["earliest", "mixed"] + kinds) {
          case "earliest": return .plan(.earliest)
          case "mixed": return .mixed
          case "pct": return .plan(pct.standard.plan)
          default: return .plan(delays.standard.plan)
          }
        }
        let fields = try FieldReader(field.value, name: field.name, keys: kinds)
        let (kind, strategy) = try fields.exactlyOne(of: kinds)
        return .plan(kind == "pct" ? try pct.read(strategy).plan : try delays.read(strategy).plan)
      },
      write: { schedule in
        switch schedule {
        case .mixed: .plain("mixed")
        case .plan(.earliest): .plain("earliest")
        case .plan(.priorities(let depth, let window, let holder)):
          .map("pct", Tree.map(pct.write(PrioritySchedule(depth: depth, window: window, holder: holder))))
        case .plan(.delays(let bound, let time)):
          .map("delays", Tree.map(delays.write(DelaySchedule(bound: bound, time: time))))
        }
      },
      schema: [
        "anyOf": [
          ["enum": .words(["earliest", "mixed"] + kinds)],
          ScenarioSchema.map(
            "The event with the highest random priority happens first.", required: ["pct"], [("pct", pct.schema)]),
          ScenarioSchema.map(
            "Events happen in order of time, except for a few random delays.", required: ["delays"],
            [("delays", delays.schema)]),
        ]
      ])
  }
}

private struct PrioritySchedule {
  var depth = 3
  var window = Nanoseconds.milliseconds(5)
  var holder = SchedulePlan.PriorityHolder.links

  var plan: SchedulePlan { .priorities(depth: depth, window: window, of: holder) }

  static func keys(_ duration: Nanoseconds) -> Section<PrioritySchedule> {
    Section(
      "Probabilistic concurrency testing, within a window of virtual time.",
      PrioritySchedule(window: min(.milliseconds(5), duration))
    ) {
      Key(
        "depth", \.depth, .integer(1...100),
        "The bug depth to search for, in ordering constraints. Priorities change `depth` − 1 times per run.")
      Key("window", \.window, .duration(within: duration), "The maximum delay of an event.")
      Key(
        "priorities", \.holder, .word,
        "How scheduling priorities are assigned: `links` gives each link and each process a separate priority; "
          + "`processes` gives a process and its incoming links a shared priority."
      )
    }
  }
}

private struct DelaySchedule {
  var bound = 5
  var time = Nanoseconds.milliseconds(10)

  var plan: SchedulePlan { .delays(bound: bound, by: time) }

  static func keys(_ duration: Nanoseconds) -> Section<DelaySchedule> {
    Section("Delay-bounded scheduling.", DelaySchedule(time: min(.milliseconds(10), duration))) {
      Key(
        "bound", \.bound, .integer(1...1_000), "The maximum number of delays that the scheduler injects in a run.")
      Key("by", \.time, .duration(within: duration), "How long a link or process is delayed each time.")
    }
  }
}

extension Format<Nanoseconds> {
  fileprivate static func duration(within duration: Nanoseconds) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        let length = try field.positiveDuration()
        guard length <= duration else {
          throw field.mismatch(expected: "a time no longer than the run's duration of \(Units.text(duration))")
        }
        return length
      },
      write: Tree.duration, schema: ScenarioSchema.reference("duration"))
  }
}
