import FaultlineCommand
import FaultlineControlLoop
import FaultlineIncludedPrograms

struct MoveKeysFirst: RemediationPlanner {
  let name = "move_keys_first"

  func plan(_ question: Question, _ context: inout PolicyContext) -> Advice {
    .act(question.remediations.contains(.failover) ? .failover : question.remediations[0])
  }
}

struct SuspectNeighbors: FaultAnalyzer {
  let name = "suspect_neighbors"

  func analyze(_ seen: NodeObservation, _ context: inout PolicyContext) -> [Diagnosis] {
    seen.situation.value(.foreignLoad) > 0.5 ? [Diagnosis(.runaway, seen.node)] : []
  }
}

struct AvoidBusyHosts: LoopController {
  let name = "avoid_busy_hosts"

  func control(_ seen: NodeObservation, _ context: inout PolicyContext) -> [Command] {
    [Command(seen.situation.value(.foreignLoad) > 0.5 ? .failover : .release, seen.node)]
  }
}

IncludedPrograms.add(policies: [MoveKeysFirst(), SuspectNeighbors(), AvoidBusyHosts()])
await FaultlineTool.main()
