import FaultlinePrimitives

/// A yes-or-no decision that a hunt makes at random. A scenario can override its probability in `hunt.odds`.
package enum Chance: CaseIterable, Sendable {
  // Scheduler
  case remediationStep, freshStart, restartAfterKnownExit, maxAvoidance
  // Environment
  case randomThreads, otherSyncTime, otherLatency, constantLatency, disorderedDatagrams, workloadChanges
  case eachWorkloadChange
  // Schedule
  case denseSchedule, knownTimeScale, usesActions, sparesAreExempt, healingPattern, healingPatternWithLoop
  case pattern, patternInDenseHunt, longPattern, longPatternDespiteTimeout, crashInFirstStart, stopsClients
  case longOutage
  // Faults
  case targetsLeader, targetsSeveral, followsOtherFault, sameTarget, endsWithOtherFault, backgroundFault
  case shortCrash, shortFault, triggeredCrash, triggeredCrashOfOnlyNode, knownTrigger, unsyncedTrigger
  case isolatesWitness, isolatesWitnessOfPowerLoss, revealsDamage, partitionHolds, fullDelay, allLinks
  case linkLatency, pausesClients, pausesLockHolders, clockDrift, damagesBusyFile
  // Patterns
  case slowSyncBeforeOutage, leaderClockJumps, stallsDisk, outlastsTimeLimit, firstOutageKind, longRollingFaults
  case lossesByRole, earlyLastLoss, interruptsWithOutage, lossAfterRepair
  // Mutations
  case randomMutation, changesRecentFault, repeatsFault, repeatsFaultOnProgress, singlePowerLoss, latePowerLoss
  case crashAfterDiskChange, crashesAllReplicas
  // Nearby schedules
  case nearbyEnvironment, nearbyParameters, nearbyRepetition

  /// The key in `hunt.odds`, such as `fresh_start`.
  package var name: String { "\(self)".map { $0.isUppercase ? "_" + $0.lowercased() : String($0) }.joined() }

  /// The default probability, `times` out of `total`, and what happens then.
  package var definition: (times: UInt64, total: UInt64, meaning: String) {
    switch self {
    case .remediationStep: (1, 3, "A guided run disturbs a step of a remediation.")
    case .freshStart: (1, 5, "The files of the cluster's first start are not synced before the faults begin.")
    case .restartAfterKnownExit:
      (3, 4, "A server is restarted after an exit that is an open finding. After an accepted one, it always is.")
    case .maxAvoidance: (3, 4, "The upper limit on leaving out a fault kind that leads to known findings.")
    case .randomThreads: (1, 3, "Threads are scheduled at random.")
    case .otherSyncTime: (1, 2, "The disks get another sync time.")
    case .otherLatency: (1, 2, "The network gets another latency.")
    case .constantLatency: (1, 2, "That latency is constant.")
    case .disorderedDatagrams: (3, 4, "Datagrams are duplicated and reordered throughout the run.")
    case .workloadChanges: (1, 4, "A run with random faults may change the workload.")
    case .eachWorkloadChange: (2, 3, "Each possible change of the workload is made.")
    case .denseSchedule: (3, 4, "A run of a simulated program has many overlapping faults.")
    case .knownTimeScale: (3, 4, "Faults last about as long as a timeout that the hunt has inferred.")
    case .usesActions: (3, 4, "A run includes the scenario's `actions`.")
    case .sparesAreExempt: (3, 4, "Faults target only the initial members of a group, not its spares.")
    case .healingPattern: (1, 2, "A run of a group without a control loop follows a healing pattern.")
    case .healingPatternWithLoop: (2, 3, "A run of a group with a control loop follows a healing pattern.")
    case .pattern: (1, 2, "A run of a real program, or one that targets a minority, follows a fault pattern.")
    case .patternInDenseHunt: (1, 6, "Any other run follows a fault pattern.")
    case .longPattern: (1, 2, "A pattern lasts for most of the run, if no timeout is known.")
    case .longPatternDespiteTimeout: (1, 5, "A pattern lasts for most of the run, although a timeout is known.")
    case .crashInFirstStart: (1, 6, "A node crashes in one of its first disk operations.")
    case .stopsClients: (1, 2, "The clients stop at a fault that may lose data.")
    case .longOutage: (1, 12, "Random faults of services include an outage that lasts for `longest_outage`.")
    case .targetsLeader: (1, 2, "A fault targets the leader.")
    case .targetsSeveral: (1, 4, "A fault targets several nodes.")
    case .followsOtherFault: (1, 2, "A fault is timed relative to an earlier one.")
    case .sameTarget: (2, 3, "Such a fault has the target of the earlier one.")
    case .endsWithOtherFault: (1, 2, "Such a fault ends at about the same time as the earlier one.")
    case .backgroundFault: (1, 2, "A mild fault lasts for much of the run.")
    case .shortCrash: (1, 2, "A fault that acts immediately, such as a crash, is short.")
    case .shortFault: (1, 4, "Any other fault is short.")
    case .triggeredCrash: (1, 3, "A crash in a cluster of real programs waits for a system call.")
    case .triggeredCrashOfOnlyNode: (2, 3, "The same, if faults can target only one node.")
    case .knownTrigger: (1, 2, "A trigger is a system call that an earlier run has made.")
    case .unsyncedTrigger: (3, 4, "The trigger of a power loss waits for unsynced changes.")
    case .isolatesWitness:
      (2, 3, "After a targeted crash, another node is partitioned, so that it cannot mask lost data.")
    case .isolatesWitnessOfPowerLoss: (1, 3, "The same after a random power loss.")
    case .revealsDamage: (3, 4, "A restart follows a fault that damages files.")
    case .partitionHolds: (1, 3, "A partition delays messages instead of dropping them.")
    case .fullDelay: (1, 2, "Added latency is as long as its fault.")
    case .allLinks: (1, 2, "A link fault affects all links.")
    case .linkLatency: (1, 4, "A link fault also changes the latency.")
    case .pausesClients: (1, 8, "A pause targets clients.")
    case .pausesLockHolders: (3, 4, "A pause targets clients that hold locks.")
    case .clockDrift: (2, 3, "A clock fault is a drift, if the scenario allows drift.")
    case .damagesBusyFile: (3, 4, "Damage hits a file that the program writes often.")
    case .slowSyncBeforeOutage: (1, 2, "Syncs are slow just before all nodes lose power.")
    case .leaderClockJumps: (1, 2, "The clock of a partitioned leader jumps back.")
    case .stallsDisk: (1, 2, "A leader is stalled by its disk instead of a pause.")
    case .outlastsTimeLimit: (1, 4, "A fault lasts longer than the limits of `available` and `redundancy`.")
    case .firstOutageKind: (1, 3, "An outage is a crash, instead of a random kind of outage.")
    case .longRollingFaults: (1, 6, "Two rolling faults share the whole run.")
    case .lossesByRole: (2, 3, "Lost members are selected by role instead of by name.")
    case .earlyLastLoss: (1, 2, "The last loss of a member leaves time to exceed the time limits.")
    case .interruptsWithOutage: (3, 4, "A remediation is interrupted by an outage instead of a random fault.")
    case .lossAfterRepair: (1, 2, "Another member is lost after an interrupted remediation.")
    case .randomMutation: (1, 4, "A mutation is picked at random instead of in turn.")
    case .changesRecentFault: (3, 4, "An untargeted mutation changes a recent fault instead of adding one.")
    case .repeatsFault: (1, 4, "That change repeats the fault.")
    case .repeatsFaultOnProgress: (3, 4, "The same, after the program has reported progress.")
    case .singlePowerLoss: (1, 3, "Only the node with unsynced data loses power.")
    case .latePowerLoss: (1, 4, "A targeted power loss comes some time after its trigger.")
    case .crashAfterDiskChange: (1, 2, "A crash at a log line or function waits for a later disk change.")
    case .crashesAllReplicas: (1, 2, "All nodes crash at the same system call.")
    case .nearbyEnvironment: (1, 4, "A recheck has other disk and network speeds.")
    case .nearbyParameters: (1, 4, "A recheck changes the parameters of a fault.")
    case .nearbyRepetition: (1, 2, "A recheck repeats the faults, if there is time.")
    }
  }
}

/// The probability of each `Chance`.
package struct Odds: Hashable, Sendable {
  package var overrides: [Chance: Ratio] = [:]

  package init() {}

  package subscript(chance: Chance) -> Double {
    (overrides[chance] ?? Ratio(chance.definition.times, chance.definition.total)).double
  }
}
