import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Why a message did not arrive.
@usableFromInline package enum DropReason: Int, Sendable, CaseIterable {
  case loss, cut, reset, queueFull, processDown, undecodable, filtered, corrupted, unreachable, unauthenticated

  @usableFromInline package var name: StaticText {
    switch self {
    case .loss: "loss"
    case .cut: "cut"
    case .reset: "reset"
    case .queueFull: "queue_full"
    case .processDown: "process_down"
    case .undecodable: "undecodable"
    case .filtered: "filtered"
    case .corrupted: "corrupted"
    case .unreachable: "unreachable"
    case .unauthenticated: "unauthenticated"
    }
  }

  /// Whether a stream's connection can end for this reason.
  var endsConnections: Bool {
    switch self {
    case .cut, .reset, .processDown: true
    case .loss, .queueFull, .undecodable, .filtered, .corrupted, .unreachable, .unauthenticated: false
    }
  }
}

@usableFromInline package struct MessageCounts: Hashable, Sendable {
  @usableFromInline package var sent: UInt64 = 0
  /// The size of all messages that were sent, in their encoded form.
  @usableFromInline package var bytesSent: UInt64 = 0
  @usableFromInline package var delivered: UInt64 = 0
  @usableFromInline package var duplicated: UInt64 = 0
  /// By `DropReason.rawValue`.
  @usableFromInline package var dropped = [UInt64](repeating: 0, count: DropReason.allCases.count)
  @usableFromInline package var connections = ConnectionCounts()
  @usableFromInline package var byKind = [UInt64](repeating: 0, count: StepLimits.kinds)

  @usableFromInline package init() {}

  @usableFromInline package var droppedInAll: UInt64 { dropped.reduce(0, +) }
}

@usableFromInline package struct ConnectionCounts: Hashable, Sendable {
  @usableFromInline package var opened: UInt64 = 0
  @usableFromInline package var failed: UInt64 = 0
  /// By the raw value of the `DropReason` that ended them.
  @usableFromInline package var closed = [UInt64](repeating: 0, count: DropReason.allCases.count)
}

/// Counts of failures in processes and on disks, whether caused by a fault or by the plan's own settings.
@usableFromInline package struct IncidentCounts: Hashable, Sendable {
  /// The number of times that a process ended for any reason, including its own exit.
  @usableFromInline package var crashes: UInt64 = 0
  /// The number of times that a process exited on its own.
  @usableFromInline package var exits: UInt64 = 0
  @usableFromInline package var recordsTorn: UInt64 = 0
  /// The number of damaged or misplaced records that starting processes found.
  @usableFromInline package var damageFound: UInt64 = 0
  @usableFromInline package var syncsFailed: UInt64 = 0
  @usableFromInline package var syncsLost: UInt64 = 0
  @usableFromInline package var writesMisdirected: UInt64 = 0
}

/// What a fault did: its occurrences, and a count for each kind of effect.
@usableFromInline package struct FaultRecord: Hashable, Sendable {
  @usableFromInline package enum Effect: Int, Sendable, CaseIterable {
    case processesCrashed, recordsLost, processesPaused, inputsDelayed, messagesCut, messagesHeld, messagesAffected,
      syncsAffected, recordsTorn, recordsSurvived, recordsDamaged, damageFound, disksWiped, syncsFailed, syncsLost,
      syncsStalled, writesMisdirected, messagesFiltered, messagesCorrupted,
      clocksChanged, processesSlowed, processesReconfigured, workDelayed, memoryLeaked,
      processesKilled, commandsGiven, clocksRead, syncedRecordsLost, recordsSpared, disksSpared, readingsFalsified,
      changesLost, threadsHeld, callsFailed, hostsStopped, serversStopped, serversKilled, serversStarted,
      nodesRetired,
      actionsFailed

    @usableFromInline package var name: StaticText {
      switch self {
      case .processesCrashed: "processes_crashed"
      case .recordsLost: "unsynced_records_lost"
      case .processesPaused: "processes_paused"
      case .inputsDelayed: "inputs_delayed"
      case .messagesCut: "messages_cut"
      case .messagesHeld: "messages_held"
      case .messagesAffected: "messages_affected"
      case .syncsAffected: "syncs_affected"
      case .recordsTorn: "unsynced_records_torn"
      case .recordsSurvived: "unsynced_records_survived"
      case .recordsDamaged: "records_damaged"
      case .damageFound: "damaged_records_found"
      case .disksWiped: "disks_wiped"
      case .syncsFailed: "syncs_failed"
      case .syncsLost: "syncs_lost"
      case .syncsStalled: "syncs_stalled"
      case .writesMisdirected: "writes_misdirected"
      case .processesSlowed: "processes_slowed"
      case .clocksChanged: "clocks_changed"
      case .processesReconfigured: "processes_reconfigured"
      case .commandsGiven: "commands_given"
      case .messagesFiltered: "messages_filtered"
      case .messagesCorrupted: "messages_corrupted"
      case .workDelayed: "work_delayed"
      case .memoryLeaked: "bytes_leaked"
      case .processesKilled: "processes_killed"
      case .clocksRead: "changed_clocks_read"
      case .syncedRecordsLost: "synced_records_lost"
      case .recordsSpared: "records_spared"
      case .disksSpared: "disks_spared"
      case .readingsFalsified: "readings_falsified"
      case .changesLost: "unsynced_changes_lost"
      case .hostsStopped: "idle_hosts_stopped"
      case .serversStopped: "servers_stopped"
      case .serversKilled: "servers_killed"
      case .serversStarted: "servers_started"
      case .nodesRetired: "nodes_retired"
      case .actionsFailed: "actions_failed"
      case .threadsHeld: "threads_held"
      case .callsFailed: "calls_failed"
      }
    }

    /// Whether a program can notice this effect. It cannot notice damage that is never read, a slow process that has no
    /// inputs, a changed clock that is never read, a lost sync without a crash, or what the disk budget has prevented.
    var isNoticeable: Bool {
      switch self {
      case .recordsDamaged, .processesSlowed, .clocksChanged, .syncsLost, .recordsSpared, .disksSpared,
        .actionsFailed:
        false
      default: true
      }
    }
  }

  /// The place at which a fault has begun, and since when its events were counted.
  @usableFromInline package struct Trigger: Hashable, Sendable {
    package let place: FaultPlace
    package let since: Instant
  }

  @usableFromInline package struct Occurrence: Hashable, Sendable {
    @usableFromInline package var from: Instant
    /// When it ended; nil while it is active.
    @usableFromInline package var until: Instant?
    @usableFromInline package var hosts: [NodeID]
    /// The index of the branch of a repeating fault; 0 for other faults.
    @usableFromInline package var branch: Int
    /// The action with every selector replaced by hosts; nil if it is not recorded.
    @usableFromInline package var action: FaultAction?
    /// When it is due to end; nil if it ended at once.
    @usableFromInline package var due: Instant?
    /// The key of its other random choices: the id of a fault, and how often that fault had begun before.
    @usableFromInline package var choiceKey: PlannedFault.ChoiceKey?
    package var trigger: Trigger?
    /// What real programs have lost by it, one sentence each.
    package var losses: [String] = []
    /// Where and why an action has failed: `on n2: it is down`.
    package var failure: String?

    @usableFromInline package init(
      from: Instant, until: Instant?, hosts: [NodeID], branch: Int, action: FaultAction? = nil, due: Instant? = nil,
      choiceKey: PlannedFault.ChoiceKey? = nil, trigger: Trigger? = nil
    ) {
      self.trigger = trigger
      self.from = from
      self.until = until
      self.hosts = hosts
      self.branch = branch
      self.action = action
      self.due = due
      self.choiceKey = choiceKey
    }
  }

  @usableFromInline package var id: UInt32
  @usableFromInline package var name: String
  /// Whether the fault has a fixed time. Such a fault must have an effect in every run.
  @usableFromInline package var timed: Bool
  @usableFromInline package var occurrences: [Occurrence] = []
  /// The number of occurrences that found no target in time.
  @usableFromInline package var withoutTarget: UInt64 = 0
  /// By `Effect.rawValue`.
  @usableFromInline package var effects = [UInt64](repeating: 0, count: Effect.allCases.count)

  @usableFromInline package init(id: UInt32, name: String, timed: Bool) {
    self.id = id
    self.name = name
    self.timed = timed
  }

  /// Whether the fault had an effect that a program could notice.
  @usableFromInline package var hadEffect: Bool {
    Effect.allCases.contains { $0.isNoticeable && effects[$0.rawValue] > 0 }
  }

  /// Whether a timed fault had no effect, or the disk budget kept it from harming at least one of its disks.
  package var provesNothing: Bool { timed && (!hadEffect || effects[Effect.disksSpared.rawValue] > 0) }
}

/// The results of a run, for reports and files.
@usableFromInline package struct Recording: Hashable, Sendable {
  /// The name of each process, by index: `n1`, `n2`, … for nodes and `c1`, … for clients.
  @usableFromInline package var processes: [String]
  @usableFromInline package var history: [HistoryEvent] = []
  package var output = ProcessOutput()
  /// When the cluster became ready. The times of the scenario count from then.
  package var readyAt = Instant.zero
  /// The nodes that are not there at the end.
  package var absent: [NodeID] = []
  /// For each process, when its latest incarnation began.
  package var lastStarts: [Instant] = []
  package var exported = ExportedTelemetry()
  package var traces = Traces()
  package var metrics = SampledMetrics()
  @usableFromInline package var messages = MessageCounts()
  @usableFromInline package var incidents = IncidentCounts()
  @usableFromInline package var faults: [FaultRecord] = []
  /// How many random choices each process has used.
  @usableFromInline package var draws: [Draws] = []

  @usableFromInline package struct Draws: Hashable, Sendable {
    /// How often each of the program's durations was drawn.
    package let lengths: [UInt64]
    /// The number of incarnations that have ended.
    package let incarnations: UInt64
    package let syncs: UInt64
  }

  /// The number of messages of each kind on each link that was used, in order of first use.
  @usableFromInline package var links: [LinkDraws] = []

  @usableFromInline package struct LinkDraws: Hashable, Sendable {
    package let from: NodeID
    package let to: NodeID
    /// By kind.
    package let messages: [UInt64]
  }

  /// The parts per million by which each host's clocks run fast, as drawn for this run.
  @usableFromInline package var clockDrifts: [Int64] = []
  /// The indices in the plan of fixed choices that the run never made.
  @usableFromInline package var unmadeChoices: [Int] = []

  @usableFromInline package init(processes: [String]) { self.processes = processes }
}
