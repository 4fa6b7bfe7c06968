import CFaultlineVirtualTime
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld
import Foundation

/// The places for which the faults of a run wait. All of its machines share the object.
package final class WatchedPlaces {
  fileprivate struct Watch {
    let number: UInt32
    let place: FaultPlace
    let pattern: TextPattern?
    var seen = 0
  }

  /// The most functions that the faults of a scenario can name.
  package static let mostFunctions = 64

  fileprivate var watches: [Watch] = []
  /// The functions of all planned places, because a breakpoint is set when its file is loaded.
  fileprivate let functions: [String]
  /// For each function, the number of planned places that have not been reached.
  fileprivate var open: [Int]
  /// The files that the nodes have loaded, by their identity.
  fileprivate var executables: [ObjectIdentifier: Executable] = [:]

  package init(planned: [FaultPlace] = []) {
    let names = planned.compactMap { if case .function(let name) = $0.event { name } else { nil } }
    functions = Array(Set(names).sorted().prefix(Self.mostFunctions))
    open = functions.map { name in names.count { $0 == name } }
  }

  package func watch(_ place: FaultPlace, for number: UInt32) {
    let pattern = if case .line(let text) = place.event { TextPattern(text) } else { TextPattern?.none }
    watches.append(Watch(number: number, place: place, pattern: pattern))
  }

  package func unwatch(_ number: UInt32) {
    guard let position = watches.firstIndex(where: { $0.number == number }) else { return }
    guard case .function(let name) = watches.remove(at: position).place.event else { return }
    if let function = functions.firstIndex(of: name) { open[function] -= 1 }
  }

  /// A sentence for each place that a fault still waits for.
  package func doubts(_ names: (NodeID) -> String) -> [String] {
    watches.map { watch in
      let start = "no fault began \(watch.place.words(names))"
      if case .function(let name) = watch.place.event,
        executables.values.allSatisfy({ $0.functions(named: name).isEmpty })
      {
        let similar = Executable.names(like: name, in: Array(executables.values))
        let hint =
          similar.isEmpty
          ? "only machine code with symbols has functions" : "the nearest are \(similar.joined(separator: ", "))"
        return "\(start): no file that a node has loaded has this function; \(hint)"
      }
      return "\(start): the run had \(watch.seen == 0 ? "none" : "only \(HumanFormat.count(UInt64(watch.seen)))")"
    }
  }
}

/// Follows the programs of one machine while they run: it passes their changes to the disk, halts them at places, and lets their
/// calls fail.
package final class MachineObserver {
  private let node: NodeID
  private let places: WatchedPlaces
  package var disk: HostedDisk?
  package var errors: [CallError] = []
  /// If crash points are listed: the number of partial states of each.
  package var crashStates: Int?
  /// nil unless sightings are listed.
  package var probes: FunctionProbes?
  /// Whether the cluster is not ready yet. No fault can begin then, so there are no crash points.
  package var awaitsCluster = false
  /// Gets each process that crashes, while its memory can still be read.
  package var inspectCrash: ((StoppedProcess) -> Void)?
  private var output = LineBuffer()
  private var counts: [FaultPlace.Event: Int] = [:]

  // What the owner takes after each turn.
  package var news: [SystemNews] = []
  /// Lines for the log.
  package var notes: [String] = []
  package var crashPoints: [CrashPoint] = []
  package var sightings: [Sighting.Event] = []
  /// A short write counts too. Linux makes one if the disk is full, so a program may stop at it.
  package var hasFailedCall = false

  package init(of node: NodeID = NodeID(0), _ places: WatchedPlaces = WatchedPlaces()) {
    self.node = node
    self.places = places
  }

  /// The machine must not outlive this object.
  var functions: vt_observer {
    vt_observer(
      context: Unmanaged.passUnretained(self).toOpaque(),
      take_change: { MachineObserver.at($0).disk?.take($1!.pointee) },
      halts_at: { MachineObserver.at($0).halts(at: $1!.pointee) },
      fails_at: { MachineObserver.at($0).failure(at: $1!.pointee) },
      find_functions: {
        let found = MachineObserver.at($0).functions(in: String(cString: $1!)).prefix($3)
        $2!.update(from: Array(found), count: found.count)
        return found.count
      },
      take_crash: { MachineObserver.at($0).take(crashOf: StoppedProcess([$1!.pointee], signal: $2)) },
      find_probes: {
        let probes = MachineObserver.at($0).probes?.probes(in: String(cString: $1!))
        $2!.pointee = probes?.baseAddress
        return probes?.count ?? 0
      },
      take_probe: { MachineObserver.at($0).take($1!.pointee) })
  }

  private static func at(_ context: UnsafeMutableRawPointer?) -> MachineObserver {
    Unmanaged<MachineObserver>.fromOpaque(context!).takeUnretainedValue()
  }

  var interest: vt_interest {
    var interest = vt_interest(
      changes: disk?.followsChanges ?? false, coverage: probes != nil, actions: 0, functions: 0)
    // Breakpoints are set when a file is loaded, which is before the cluster is ready.
    for function in places.open.indices where places.open[function] > 0 {
      interest.functions |= 1 << UInt64(function)
    }
    guard disk?.isBeingSetUp != true, !awaitsCluster else { return interest }
    var calls =
      errors.flatMap(\.calls) + (crashStates == nil && probes == nil ? [] : FaultPlace.Call.changes + [.send])
    for watch in places.watches where watch.place.nodes.contains(node) {
      switch watch.place.event {
      case .before(let some), .after(let some): calls += some
      case .line: interest.actions |= 1 << VT_AT_OUTPUT.rawValue
      case .function: interest.actions |= 1 << VT_AT_FUNCTION.rawValue
      }
    }
    for call in calls { interest.actions |= 1 << call.action.rawValue }
    return interest
  }

  private func take(crashOf process: StoppedProcess) {
    let stack = process.functions(of: 0, atMost: 12).joined(separator: " ← ")
    if !stack.isEmpty { notes.append("(\(process.name) crashes in \(stack))") }
    inspectCrash?(process)
  }

  private func take(_ probe: vt_probe) {
    if let probes { sightings.append(.function(probes.name(of: probe))) }
  }

  // MARK: Places

  private func halts(at place: vt_place) -> Bool {
    let call = place.call
    if let call, let crashStates { list(call, place, parts: crashStates) }
    if let call, call != .read, probes != nil, place.is_after {
      sightings.append(.call(call, path: String(cString: place.path)))
    }
    let lines = output.lines(after: UnsafeRawBufferPointer(start: place.bytes, count: place.count))
    let before = news.count
    for (position, watch) in places.watches.enumerated()
    where watch.place.nodes.contains(node) && watch.seen < watch.place.nth {
      var count = 0
      switch watch.place.event {
      case .before(let calls) where !place.is_after, .after(let calls) where place.is_after:
        if let call, calls.contains(call), place.matches(watch.place.path) { count = 1 }
      case .line: count = lines.count { watch.pattern?.matches(String(decoding: $0, as: UTF8.self)) ?? false }
      case .function(let name) where place.action == VT_AT_FUNCTION:
        if places.functions[Int(place.function)] == name { count = 1 }
      default: break
      }
      guard count > 0, !watch.place.needsUnsynced || disk?.hasUnsyncedChanges == true else { continue }
      places.watches[position].seen += count
      if watch.seen + count >= watch.place.nth { news.append(.reached(watch.number)) }
    }
    guard news.count > before else { return false }
    let stack = StackTrace.functions(of: place).joined(separator: " ← ")
    notes.append("(a fault begins \(place.words)" + (stack.isEmpty ? ")" : ", in \(stack))"))
    return true
  }

  /// Lists the first and the last moment of each state of the disk, and each moment after which a peer may know more.
  private func list(_ call: FaultPlace.Call, _ place: vt_place, parts: Int) {
    guard FaultPlace.Call.changes.contains(call) || call == .send && place.is_after else { return }
    let event: FaultPlace.Event = place.is_after ? .after([call]) : .before([call])
    counts[event, default: 0] += 1
    let named = FaultPlace(event, on: [node], nth: counts[event, default: 0])
    crashPoints.append(CrashPoint(named, states: disk?.crashStates(parts: parts) ?? []))
  }

  private func failure(at place: vt_place) -> Int32 {
    guard let call = place.call,
      let error = errors.last(where: { $0.calls.contains(call) && place.matches($0.path) })
    else { return 0 }
    news.append(.callFailed)
    hasFailedCall = true
    let outcome = error.outcome == .short ? "takes half of its bytes" : "fails with \(error.outcome.rawValue)"
    // A program may repeat the call without end.
    if notes.count < 10 { notes.append("(\(place.subject) \(outcome))") }
    switch error.outcome {
    case .inputOutput: return EIO
    case .noSpace: return ENOSPC
    case .short: return Int32(VT_SHORT)
    }
  }

  private func functions(in path: String) -> [vt_function] {
    guard let file = Executable.at(path) else { return [] }
    places.executables[ObjectIdentifier(file)] = file
    return places.functions.enumerated().flatMap { number, name in
      file.functions(named: name).compactMap { address in
        file.offset(of: address).map { vt_function(offset: $0, address: address, function: Int32(number)) }
      }
    }
  }
}

extension FaultPlace.Call {
  fileprivate var action: vt_action { vt_action(UInt32(Self.allCases.firstIndex(of: self) ?? 0)) }
}

extension vt_place {
  fileprivate var call: FaultPlace.Call? {
    action.rawValue <= VT_AT_SEND.rawValue ? FaultPlace.Call.allCases[Int(action.rawValue)] : nil
  }

  private var paths: [String] { [path, other_path].map { String(cString: $0) }.filter { !$0.isEmpty } }

  fileprivate func matches(_ pattern: String?) -> Bool {
    pattern.map { pattern in paths.contains { $0.isMatched(by: pattern) } } ?? true
  }

  /// `before the rename of a.tmp to a`
  fileprivate var words: String {
    guard call != nil else { return action == VT_AT_OUTPUT ? "after a line of output" : "at a call" }
    return (is_after ? "after " : "before ") + subject
  }

  /// `the rename of a.tmp to a`
  fileprivate var subject: String {
    guard let call else { return "a call" }
    let name = [.truncate: "truncation", .create: "creation", .remove: "removal"][call] ?? call.rawValue
    let files = paths.map { $0 == "." ? "the working directory" : $0 }.joined(separator: " to ")
    return files.isEmpty ? "a \(name)" : "the \(name) of \(files)"
  }
}
