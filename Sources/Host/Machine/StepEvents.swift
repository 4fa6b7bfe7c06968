import FaultlineNode
import FaultlinePrimitives
import FaultlineRuntime

/// What the hosts have done in one event of the simulation, for the driver. A host knows only its own clock, so the
/// driver adds the time.
final class StepEvents {
  enum Event {
    /// A client has opened a connection or sent a datagram.
    case dialed
    case checkedHealth(RepeatingCommand.Result)
    case startedServer
  }

  private var events: [(host: Int, event: Event)] = []

  var isEmpty: Bool { events.isEmpty }

  func add(_ event: Event, of host: Int) { events.append((host, event)) }
  func take() -> [(host: Int, event: Event)] { exchange(&events, with: []) }

  /// Adds the events of a step that `host` has just taken.
  func add(_ input: Input<MachineProgram>, _ effects: borrowing Effects<MachineProgram>, of host: ClusterHost) {
    guard host.index >= host.cluster.nodes else {
      if host.hasStartedServer(on: input) { add(.startedServer, of: host.index) }
      for result in host.events.health where host.history.hasServed { add(.checkedHealth(result), of: host.index) }
      return
    }
    effects.items.forEachBorrowed { effect in
      guard case .send(.packet(let message), _, _, _) = effect else { return }
      if [.syn, .datagram].contains(message.packet.kind) { add(.dialed, of: host.index) }
    }
  }
}

extension ClusterHost {
  /// Whether the host's server, or the host itself, has started in its last step.
  func hasStartedServer(on input: Input<MachineProgram>) -> Bool {
    if case .started = input { true } else { events.hasStarted }
  }
}
