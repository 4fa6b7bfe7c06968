import FaultlineScenarios

extension Scenario.Measure {
  package static let detectionTime = Scenario.Measure(
    "detection_time", .duration,
    "The time from a node's crash until the first live node considered it suspect or dead.")
  package static let falseDeaths = Scenario.Measure(
    "false_deaths", .count, "The number of times a node declared a live node dead.")
  package static let diagnosisTime = Scenario.Measure(
    "diagnosis_time", .duration,
    "The time from the beginning of a fault until the first diagnosis that identifies it.")
  package static let healTime = Scenario.Measure(
    "heal_time", .duration, needsOperations: true,
    "The time from the start of a fault until service was restored, for faults that were healed before they ended."
  )
  package static let healRate = Scenario.Measure(
    "heal_rate", .share, needsOperations: true,
    "The percentage of faults that were healed before they ended, among the kinds listed in `heals`.")
  package static let falseAlarms = Scenario.Measure(
    "false_alarms", .count, "Diagnoses that no fault explains.")
  package static let wrongActions = Scenario.Measure(
    "wrong_actions", .count, "Remediation actions for diagnoses that no fault explains.")
  package static let thrash = Scenario.Measure(
    "thrash", .count, "Remediation actions that were repeated on the same node within a minute.")
  package static let incidentsOpen = Scenario.Measure(
    "incidents_open", .count,
    "Incidents that were still open at the end, a minute or more after their cause was gone.")
  package static let lessonsMissing = Scenario.Measure(
    "lessons_missing", .count, "Live nodes whose shared experience was incomplete at the end.")
  package static let falseDeathsOfHealthy = Scenario.Measure(
    "false_deaths_of_healthy", .count,
    "The `false_deaths` of nodes that no fault affected in the previous 30 s.")
  package static let falseDeathsAtHealthy = Scenario.Measure(
    "false_deaths_at_healthy", .count, "The `false_deaths_of_healthy` whose observer was also unaffected.")
  package static let remedies = Scenario.Measure(
    "remedies", .count, "Remediation actions for faults, excluding `release` and `scale_down`.")
  package static let remediesPerIncident = Scenario.Measure(
    "remedies_per_incident", .count, "The number of remediation actions per diagnosed fault.")
  package static let repeatedRemedies = Scenario.Measure(
    "repeated_remedies", .count,
    "Remediation actions that had already been applied to the same node earlier in the run.")
  package static let handOvers = Scenario.Measure(
    "hand_overs", .count, "Incidents that were handed over to an operator.")
  package static let handOverTime = Scenario.Measure(
    "hand_over_time", .duration, "The time from the beginning of a fault until an operator was first alerted.")
  package static let degradedAnswers = Scenario.Measure(
    "degraded_answers", .count,
    "Responses without upstream data or a durable log record. They count toward `availability`, but not `heals`."
  )
  package static let responseTime = Scenario.Measure(
    "response_time", .duration, needsOperations: true,
    "The latency of each request, including retries. A failed request counts as at least `timeout`.")
  package static let spareTime = Scenario.Measure(
    "spare_time", .duration, "The total time that spare nodes spent in service.")
  package static let utility = Scenario.Measure(
    "utility", .share, needsOperations: true,
    "The value of all responses minus the cost of spares and disruptive remediations, as a percentage of the maximum."
  )
  package static let harm = Scenario.Measure(
    "harm", .count, needsOperations: true,
    "Requests that failed but succeed in the same run without remediation.")
  package static let benefit = Scenario.Measure(
    "benefit", .count, needsOperations: true,
    "Requests that succeeded but fail in the same run without remediation.")
  package static let utilityLost = Scenario.Measure(
    "utility_lost", .share, needsOperations: true,
    "The drop in `utility` compared with the same run without remediation, in percentage points; at least 0.")
  package static let healingMessages = Scenario.Measure(
    "healing_messages", .count, "Messages that were sent for healing.")
  package static let healingBytes = Scenario.Measure(
    "healing_bytes", .count, "The total size of the messages sent for healing, in bytes.")
}
