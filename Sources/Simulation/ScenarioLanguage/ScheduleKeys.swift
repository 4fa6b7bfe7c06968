import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives

extension Format<SchedulePlan> {
  /// The format of `schedule`: `earliest`, `pct`, or `{pct: {depth: 3, window: 5ms}}`.
  ///
  /// - Parameter duration: the duration of the run, which limits the durations in the settings.
  static func schedule(_ duration: Nanoseconds) -> Format {
    let pct = PrioritySchedule.keys(duration)
    let words = ["earliest", "pct"]
    return Format(
      read: { field throws(ScenarioError) in
        guard case .map = field.value.content else {
          return try field.word(of: words) == "pct" ? pct.standard.plan : .earliest
        }
        let fields = try FieldReader(field.value, name: field.name, keys: ["pct"])
        return try pct.read(fields.required("pct")).plan
      },
      write: { schedule in
        switch schedule {
        case .earliest: .plain("earliest")
        case .priorities(let depth, let window):
          .map("pct", Tree.map(pct.write(PrioritySchedule(depth: depth, window: window))))
        }
      },
      schema: [
        "anyOf": [
          ["enum": .words(words)],
          ScenarioSchema.map(
            "The event with the highest random priority happens first.", required: ["pct"], [("pct", pct.schema)]),
        ]
      ])
  }
}

private struct PrioritySchedule {
  var depth = 3
  var window = Nanoseconds.milliseconds(5)

  var plan: SchedulePlan { .priorities(depth: depth, window: window) }

  static func keys(_ duration: Nanoseconds) -> Section<PrioritySchedule> {
    Section(
      "Probabilistic concurrency testing, within a window of virtual time.",
      PrioritySchedule(window: min(.milliseconds(5), duration))
    ) {
      Key(
        "depth", \.depth, .integer(1...100),
        "The bug depth to search for, in ordering constraints. Priorities change `depth` − 1 times per run.")
      Key("window", \.window, .duration(within: duration), "The maximum delay of an event.")
    }
  }
}

extension Format<Nanoseconds> {
  fileprivate static func duration(within duration: Nanoseconds) -> Format {
    positiveDuration.checked { length, field throws(ScenarioError) in
      guard length > duration else { return }
      throw field.mismatch(expected: "a time no longer than the run's duration of \(Units.text(duration))")
    }
  }
}
