import FaultlineSystem

/// What becomes of a new run if its directory may hold an earlier one. A run never replaces one with another outcome or
/// with more evidence, nor one that somebody has edited.
enum RunPlacement {
  /// The new run has all the evidence of the earlier one. The other files in the directory are kept.
  case replace(keeping: [OutputDirectory.Item])
  /// The earlier run has the same outcome and more evidence.
  case alreadyThere
  case elsewhere

  /// One piece of evidence. Compressing a file does not change it.
  private struct Evidence: Hashable {
    let name: String
    let subject: String
  }

  static let reportName: String = "report.html"

  /// - Parameter trustsEarlier: whether files that are there already may become part of the run's directory.
  init(of new: [OutputManifest.Entry], in directory: OutputDirectory, trustsEarlier: Bool) {
    self = .elsewhere
    guard let items = try? directory.items() else { return }
    let earlier = items.filter(Self.belongsToRun)
    let others = items.filter { !Self.belongsToRun($0) }
    let names = Set(new.map { Self.plainName($0.name) })
    guard earlier.allSatisfy(\.isOwn), trustsEarlier || others.isEmpty,
      !others.contains(where: { names.contains(Self.plainName($0.name)) })
    else { return }

    let (had, has) = (Self.evidence(in: earlier.compactMap(\.entry)), Self.evidence(in: new))
    if had.isSubset(of: has) {
      self = .replace(keeping: others)
    } else if trustsEarlier, has.isSubset(of: had) {
      self = .alreadyThere
    }
  }

  /// Whether an item was stored as a part of a run, unlike the user's notes or the scenario that `shrink` wrote.
  static func belongsToRun(_ item: OutputDirectory.Item) -> Bool {
    item.entry?.kind == .run || item.entry != nil && item.name == reportName
  }

  private static func plainName(_ name: String) -> String {
    name.hasSuffix(".gz") ? String(name.dropLast(3)) : name
  }

  private static func evidence(in entries: [OutputManifest.Entry]) -> Set<Evidence> {
    Set(entries.compactMap { entry in entry.subject.map { Evidence(name: plainName(entry.name), subject: $0) } })
  }
}
