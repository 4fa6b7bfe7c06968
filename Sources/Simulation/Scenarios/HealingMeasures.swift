extension Scenario.Measure {
  /// The measures of a group of servers, with or without a control loop.
  package static let ofGroups = [majorityUnavailability, utility, harm, benefit, utilityLost] + ofKnownMembers
  /// The measures that need a `GroupRecord`.
  package static let ofKnownMembers = [
    diagnosisTime, repairTime, timeWithoutRedundancy, remediations, replacements, refusedRemediations, alerts,
    falseAlarms,
  ]

  package static let majorityUnavailability = Scenario.Measure(
    "majority_unavailability", .duration, needsOperations: true,
    "The total duration of outages while a majority of the intended members was up and connected.")
  package static let repairTime = Scenario.Measure(
    "repair_time", .duration,
    "The time from the loss of a voter until the configured number of intact voters was running again.")
  package static let timeWithoutRedundancy = Scenario.Measure(
    "time_without_redundancy", .duration, "The total time with fewer intact, running voters than configured.")
  package static let replacements = Scenario.Measure(
    "replacements", .count, "The number of times that a node became a voter.")
  package static let refusedRemediations = Scenario.Measure(
    "refused_remediations", .count, "The number of remediation requests that were refused as unsafe or impossible.")
  package static let diagnosisTime = Scenario.Measure(
    "diagnosis_time", .duration,
    "The time from the beginning of a fault until the first diagnosis that identifies it.")
  package static let falseAlarms = Scenario.Measure(
    "false_alarms", .count, "The number of diagnoses that no injected fault explains.")
  package static let remediations = Scenario.Measure(
    "remediations", .count, "The number of remediation actions, excluding `release` and `scale_down`.")
  package static let alerts = Scenario.Measure(
    "alerts", .count, "The number of incidents for which an operator was alerted.")
  package static let utility = Scenario.Measure(
    "utility", .share, needsOperations: true,
    "The overall service quality, as a percentage of the maximum: the total score of all responses, minus "
      + "penalties for spare nodes and disruptive remediations."
  )
  package static let harm = Scenario.Measure(
    "harm", .count, needsOperations: true,
    "The number of failed requests that succeeded in a baseline run without remediation.")
  package static let benefit = Scenario.Measure(
    "benefit", .count, needsOperations: true,
    "The number of successful requests that failed in a baseline run without remediation.")
  package static let utilityLost = Scenario.Measure(
    "utility_lost", .share, needsOperations: true,
    "The drop in `utility` relative to a baseline run without remediation, in percentage points. Never negative.")
}
