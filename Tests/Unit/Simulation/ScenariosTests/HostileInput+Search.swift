extension HostileInput {
  /// Returns a scenario with the given schedule on line 5.
  private static func schedule(_ value: String) -> String { section("schedule: \(value)\n") }

  /// Scenarios with invalid schedules.
  static let schedules: [HostileInput] = [
    .init(
      "a mistyped schedule",
      schedule("erliest"),
      "5:11: schedule: found 'erliest'; expected earliest or pct; did you mean 'earliest'?"),
    .init(
      "nothing as a schedule",
      schedule(""),
      "5:10: schedule: found nothing; expected earliest or pct"),
    .init(
      "a list of schedules",
      schedule("[pct]"),
      "5:11: schedule: found a list; expected earliest or pct"),
    .init(
      "an unknown strategy",
      schedule("{random: {}}"),
      "5:12: unknown key 'random' in schedule; expected pct"),
    .init(
      "a strategy without a map",
      schedule("{pct: 3}"),
      "5:17: schedule.pct: found '3'; expected a map with depth or window"),
    .init(
      "an unknown setting of a strategy",
      schedule("{pct: {windows: 5ms}}"),
      "5:18: unknown key 'windows' in schedule.pct; did you mean 'window'?"),
    .init(
      "a depth of nothing",
      schedule("{pct: {depth: 0}}"),
      "5:25: schedule.pct.depth: found '0'; expected a whole number from 1 to 100"),
    .init(
      "a window of nothing",
      schedule("{pct: {window: 0s}}"),
      "5:26: schedule.pct.window: found '0s'; expected a duration above 0"),
    .init(
      "a window beyond the end",
      schedule("{pct: {window: 41s}}"),
      "5:26: schedule.pct.window: found '41s'; expected a time no longer than the run's duration of 40s"),
  ]

  /// Scenarios with invalid rare event expectations.
  static let rareEvents: [HostileInput] = [
    .init(
      "an unknown rare event",
      expect("[{measure: elections, at_most: 5}, {sometimes: split_votes}]"),
      "5:56: expect.sometimes: found 'split_votes'; expected election_won, leader_deposed, leader_crashed, "
        + "split_vote, log_truncated, snapshot_taken, snapshot_installed, membership_changed, leadership_transferred, repair_finished, read_during_leader_change, lease_expired, session_expired, "
        + "duplicate_request, version_refused, overloaded, process_crashed, process_exited, "
        + "message_lost, message_cut, message_duplicated, message_corrupted, message_filtered, "
        + "queue_full, sync_failed, sync_lost, write_misdirected, torn_record "
        + "or damage_found; did you mean 'split_vote'?"),
    .init(
      "a rare event twice",
      expect("[{measure: elections, at_most: 5}, {sometimes: [sync_lost, split_vote, sync_lost]}]"),
      "5:80: expect.sometimes: 'sync_lost' appears twice; expected it once"),
    .init(
      "no rare event",
      expect("[{measure: elections, at_most: 5}, {sometimes: []}]"),
      "5:56: expect.sometimes: found an empty list; expected a rare event or a list of them"),
    .init(
      "rare events without what they are",
      expect("[sometimes]"),
      "5:10: expect: found 'sometimes'; expected a map such as {sometimes: [process_crashed]}"),
    .init(
      "rare events alone",
      expect("[{sometimes: split_vote}]"),
      "5:9: 'sometimes' is only checked across many runs; add a per-run expectation, such as safety"
    ),
    .init(
      "safety and rare events without a workload",
      expect("[safety, {sometimes: split_vote}]"),
      "5:9: without a workload, safety alone proves little; add an expectation on a measure, such as {measure: leader_changes, at_least: 1}"
    ),
    .init(
      "a rare event of another program",
      "faultline: 1\nname: a\nduration: 4s\ncluster: {nodes: 3, program: gossip}\nexpect: [safety, {sometimes: split_vote}]\n",
      "5:30: no run of this scenario can reach 'split_vote'; expected process_crashed, process_exited, "
        + "message_lost, message_cut, message_duplicated, message_corrupted, "
        + "message_filtered, queue_full, sync_failed, sync_lost, write_misdirected, torn_record "
        + "or damage_found"),
    .init(
      "a rare event that has a bound",
      expect("[{sometimes: split_vote, at_most: 5}]"),
      "5:34: expect.at_most belongs to a measure; expected 'sometimes' alone"),
  ]
}
