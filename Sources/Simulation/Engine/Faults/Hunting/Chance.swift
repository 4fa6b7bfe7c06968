/// A yes-or-no decision that a hunt makes at random.
package enum Chance: Sendable {
  // Scheduler
  case freshStart, restartAfterKnownExit, maxAvoidance, finishesCostlyRun
  // Environment
  case randomThreads, otherSyncTime, otherLatency, constantLatency, disorderedDatagrams, workloadChanges
  case eachWorkloadChange, moreClients, variedSetting, extremeSetting
  // Schedule
  case knownTimeScale, usesRequestedFaults, sparesAreExempt, healingPattern, crashInFirstStart, stopsClients
  // Faults
  case targetsLeader, targetsSeveral, backgroundFault
  case shortCrash, triggeredCrash, triggeredCrashOfOnlyNode, knownTrigger, unsyncedTrigger
  case isolatesWitness, isolatesWitnessOfPowerLoss, revealsDamage, partitionHolds, fullDelay, allLinks
  case linkLatency, pausesClients, pausesLockHolders, clockDrift, damagesBusyFile
  // Episodes
  case preparation, secondPreparation, actionDisrupts
  case burstDuringPartition, readsDuringOutage, readsAtLikelyStaleLeader, actionDuringPartition
  case electionStorm, preparationBeforeStorm, stormStrikesAtOnce, strikesAtCommit, restartsInSlowNetwork
  case strikesAtOnce, endsAtEvent, repeatsAction, delaysIncoming, slowsRequestsFirst, intermittentDiskError
  case slowSyncBeforeOutage, leaderClockJumps
  // Healing patterns
  case outlastsTimeLimit, firstOutageKind, longRollingFaults, lossesByRole, earlyLastLoss
  // Mutations
  case randomMutation, changesRecentFault, repeatsFault, repeatsFaultOnProgress, latePowerLoss
  case crashAfterDiskChange
  // Nearby schedules
  case nearbyEnvironment, nearbyParameters, nearbyRepetition

  /// The comments say what happens with this probability.
  package var probability: Double {
    switch self {
    case .freshStart: 1 / 5  // The files of the cluster's first start are not synced before the faults begin.
    case .restartAfterKnownExit: 3 / 4  // A server restarts after an exit that is an open, unaccepted finding.
    case .maxAvoidance: 3 / 4  // The upper limit on leaving out a fault kind that leads to known findings.
    case .finishesCostlyRun: 1 / 4  // A run may exceed the cost limit in a way that has been harmless so far.
    case .randomThreads: 1 / 3  // Threads are scheduled at random.
    case .otherSyncTime: 1 / 2  // The disks get another sync time.
    case .otherLatency: 1 / 2  // The network gets another latency.
    case .constantLatency: 1 / 2  // That latency is constant.
    case .disorderedDatagrams: 3 / 4  // Datagrams are duplicated and reordered throughout the run.
    case .workloadChanges: 1 / 4  // A run may change the workload.
    case .eachWorkloadChange: 2 / 3  // Each possible change of the workload is made.
    case .moreClients: 1 / 6  // A run that may change the workload has three times as many clients.
    case .variedSetting: 3 / 4  // Each setting in `hunt.vary` gets a random value instead of the scenario's.
    case .extremeSetting: 1 / 4  // That value is an end of its range.
    case .knownTimeScale: 3 / 4  // Faults last about as long as a timeout that the hunt has inferred.
    case .usesRequestedFaults: 3 / 4  // A run includes the scenario's `actions` and the kinds in `with`.
    case .sparesAreExempt: 3 / 4  // Faults target only the initial members of a group, not its spares.
    case .healingPattern: 3 / 4  // The episodes of a replicated group follow a healing pattern.
    case .preparation: 2 / 3  // Any other episode begins with a preparation.
    case .secondPreparation: 1 / 4  // It has a second one.
    case .actionDisrupts: 1 / 5  // The disruption is one of the scenario's `actions` instead of an outage.
    case .burstDuringPartition: 1 / 4  // A partitioned node gets a burst of writes.
    case .readsDuringOutage: 1 / 4  // A burst of reads lasts through an outage of the leader.
    case .readsAtLikelyStaleLeader: 1 / 2  // The same, if its messages are delayed or its clock is slow.
    case .actionDuringPartition: 1 / 3  // Any other partitioned node gets one of the scenario's `actions`.
    case .electionStorm: 1 / 3  // An episode deposes the leader, and interrupts the elections that follow.
    case .preparationBeforeStorm: 1 / 3  // Such an episode begins with a preparation.
    case .stormStrikesAtOnce: 2 / 3  // An interruption comes at the very moment of the vote or the election.
    case .strikesAtCommit: 3 / 4  // After new leaders were partitioned, so is the next at its first commit.
    case .restartsInSlowNetwork: 1 / 2  // The disruption in a slow network is a crash or a power loss.
    case .strikesAtOnce: 1 / 3  // A step has no delay after its event.
    case .endsAtEvent: 1 / 2  // An outage ends at an election or a snapshot.
    case .repeatsAction: 1 / 2  // An action is repeated before it has ended.
    case .delaysIncoming: 3 / 4  // Late messages are those to a node, instead of those from it.
    case .slowsRequestsFirst: 1 / 2  // The node's requests are slow first, so the late messages are responses.
    case .intermittentDiskError: 1 / 2  // A disk error fails only some operations, so that a retry can succeed.
    case .crashInFirstStart: 1 / 6  // A node crashes in one of its first disk operations.
    case .stopsClients: 1 / 2  // The clients stop at a fault that may lose data.
    case .targetsLeader: 1 / 2  // A fault targets the leader.
    case .targetsSeveral: 1 / 4  // A fault targets several nodes.
    case .backgroundFault: 1 / 2  // A mild fault lasts through many others.
    case .shortCrash: 1 / 2  // A fault that acts immediately, such as a crash, is short.
    case .triggeredCrash: 1 / 3  // A crash in a cluster of real programs waits for a system call.
    case .triggeredCrashOfOnlyNode: 2 / 3  // The same, if faults can target only one node.
    case .knownTrigger: 1 / 2  // A trigger is a system call that an earlier run has made.
    case .unsyncedTrigger: 3 / 4  // The trigger of a power loss waits for unsynced changes.
    case .isolatesWitness: 2 / 3  // While followers crash, the leader is partitioned, or it could mask lost data.
    case .isolatesWitnessOfPowerLoss: 1 / 3  // After a power loss, another node is partitioned for that reason.
    case .revealsDamage: 3 / 4  // A restart follows a fault that damages files.
    case .partitionHolds: 1 / 3  // A partition delays messages instead of dropping them.
    case .fullDelay: 1 / 2  // Added latency is as long as its fault.
    case .allLinks: 1 / 2  // A link fault affects all links.
    case .linkLatency: 1 / 4  // A link fault also changes the latency.
    case .pausesClients: 1 / 8  // A pause targets clients.
    case .pausesLockHolders: 3 / 4  // A pause targets clients that hold locks.
    case .clockDrift: 2 / 3  // A clock fault is a drift, if the scenario allows drift.
    case .damagesBusyFile: 3 / 4  // Damage hits a file that the program writes often.
    case .slowSyncBeforeOutage: 1 / 2  // Syncs are slow just before all nodes lose power.
    case .leaderClockJumps: 1 / 2  // The clock of a partitioned leader jumps back.
    case .outlastsTimeLimit: 1 / 4  // A fault lasts longer than the limits of `available` and `redundancy`.
    case .firstOutageKind: 1 / 3  // An outage is a crash, instead of a random kind of outage.
    case .longRollingFaults: 1 / 6  // Two rolling faults share the whole run.
    case .lossesByRole: 2 / 3  // Lost members are selected by role instead of by name.
    case .earlyLastLoss: 1 / 2  // The last loss of a member leaves time to exceed the time limits.
    case .randomMutation: 1 / 4  // A mutation is picked at random instead of in turn.
    case .changesRecentFault: 3 / 4  // An untargeted mutation changes a recent fault instead of adding one.
    case .repeatsFault: 1 / 4  // That change repeats the fault.
    case .repeatsFaultOnProgress: 3 / 4  // The same, after the program has reported progress.
    case .latePowerLoss: 1 / 4  // A targeted power loss comes some time after its trigger.
    case .crashAfterDiskChange: 1 / 2  // A crash at a log line or function waits for a later disk change.
    case .nearbyEnvironment: 1 / 4  // A recheck has other disk and network speeds.
    case .nearbyParameters: 1 / 4  // A recheck changes the parameters of a fault.
    case .nearbyRepetition: 1 / 2  // A recheck repeats the faults, if there is time.
    }
  }
}
