import FaultlineScenarios

extension Scenario.Measure {
  package static let detectionTime = Scenario.Measure(
    "detection_time", .duration,
    "The time from a node's crash until the first live node considered it suspect or dead.")
  package static let falseDeaths = Scenario.Measure(
    "false_deaths", .count, "The number of times a node declared a live node dead.")
  package static let healTime = Scenario.Measure(
    "heal_time", .duration, needsOperations: true,
    "The time from the start of a fault until service was restored, for faults that were healed before they ended."
  )
  package static let healRate = Scenario.Measure(
    "heal_rate", .share, needsOperations: true,
    "The percentage of faults during which service was restored, among the fault kinds listed in `recovers.during`."
  )
  package static let wrongActions = Scenario.Measure(
    "wrong_actions", .count, "The number of remediation actions triggered by false alarms.")
  package static let thrash = Scenario.Measure(
    "thrash", .count, "The number of remediation actions repeated on the same node within a minute.")
  package static let incidentsOpen = Scenario.Measure(
    "incidents_open", .count,
    "The number of incidents still open at the end of the run, at least a minute after their cause ended.")
  package static let staleExperience = Scenario.Measure(
    "stale_experience", .count,
    "The number of live nodes that lacked updates to the shared remediation statistics at the end of the run.")
  package static let falseDeathsOfHealthy = Scenario.Measure(
    "false_deaths_of_healthy", .count,
    "The number of times a live node was declared dead although no fault affected it in the previous 30 s.")
  package static let falseDeathsAtHealthy = Scenario.Measure(
    "false_deaths_at_healthy", .count,
    "The number of times a node declared a live node dead although no fault affected either in the previous 30 s.")
  package static let remediationsPerIncident = Scenario.Measure(
    "remediations_per_incident", .count, "The number of remediation actions per diagnosed fault.")
  package static let repeatedRemediations = Scenario.Measure(
    "repeated_remediations", .count,
    "The number of remediation actions that repeated an earlier action on the same node.")
  package static let timeToAlert = Scenario.Measure(
    "time_to_alert", .duration, "The time from the beginning of a fault until an operator was first alerted.")
  package static let degradedAnswers = Scenario.Measure(
    "degraded_answers", .count,
    "The number of responses sent without upstream data or a durable log record. They count as successes for "
      + "`availability`, but as failures for `recovers.during`."
  )
  package static let responseTime = Scenario.Measure(
    "response_time", .duration, needsOperations: true,
    "The latency of each request, including retries. A failed request counts as at least `timeout`.")
  package static let spareTime = Scenario.Measure(
    "spare_time", .duration, "The total time that spare nodes spent in service.")
  package static let healingMessages = Scenario.Measure(
    "healing_messages", .count, "The number of messages sent by the self-healing protocols.")
  package static let healingBytes = Scenario.Measure(
    "healing_bytes", .count, "The total size of the messages sent by the self-healing protocols, in bytes.")
}
